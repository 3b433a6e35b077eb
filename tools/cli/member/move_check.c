#include "tools/cli/member/member.h"
#include "common/base/terminal/advice.h"
#include "common/wire/host_names.h"
#include "tools/cli/status.h"
#include "common/wire/transport/socket.h"
#include <string.h>
#include <unistd.h>

#define PROBE_PATIENCE_MS 10000
#define RESTART_S 2

static bool may_listen_at(const char *listen, const char *address)
{
	struct address parsed;
	return strcmp(listen, address) == 0 ||
	       (address_parse(&parsed, listen, NULL) == ERR_OK && address_is_wildcard(&parsed));
}

static bool leads_to_clone(const struct cluster_view *view, const char *name, const char *address)
{
	for (size_t i = 0; i < view->count; i++) {
		const Craton__Status *status = view_belongs(&view->members[i])
		                                       ? view->members[i].answer.status
		                                       : NULL;
		for (size_t j = 0; status && j < status->n_peers; j++) {
			const Craton__PeerStatus *peer = status->peers[j];
			if (strcmp(peer->name, name) == 0 && peer->connected && *peer->clone &&
			    may_listen_at(peer->clone, address))
				return true;
		}
	}
	return false;
}

struct probe_result {
	bool was_tried;
	char node[IDENTITY_NAME_MAX + 1]; /* empty: no node answered */
};

static void probe_through(struct admin *admin, const struct client_member *through,
                          const char *address, struct probe_result *result)
{
	Craton__AddressProbe body = CRATON__ADDRESS_PROBE__INIT;
	Craton__Reply *reply = NULL;
	body.address = (char *)(uintptr_t)address;
	if (admin_call_member(admin, through, REQUEST_FOR(address_probe, &body), PROBE_PATIENCE_MS,
	                      &reply, NULL) != ERR_OK)
		return;

	struct address parsed;
	if (reply->address_probe->is_unresolved && address_parse(&parsed, address, NULL) == ERR_OK)
		fprintf(stderr, "craton: warning: on the host of %s, %s\n", through->name,
		        advice_explain_unresolved(parsed.host).text);

	result->was_tried = true;
	snprintf(result->node, sizeof result->node, "%s", reply->address_probe->node);
	reply_free(reply);
}

/* The nodes try it, since the administrator's host need not be on their network. The moved node
 * itself is the last resort. */
static struct probe_result probe_address(struct admin *admin, const struct cluster_view *view,
                                         const struct view_member *moved, const char *address)
{
	struct probe_result result = { .was_tried = false };
	for (size_t i = 0; i < admin->config.member_count && !*result.node; i++)
		if (&view->members[i] != moved && view->members[i].has_answered &&
		    view_belongs(&view->members[i]))
			probe_through(admin, &admin->config.members[i], address, &result);
	if (!result.was_tried && moved->has_answered)
		probe_through(admin, &admin->config.members[moved - view->members], address,
		              &result);
	return result;
}

/* Two nodes that have swapped their addresses pass through a third one, at which neither
 * listens. */
static bool has_swapped(struct admin *admin, const struct cluster_view *view,
                        const struct view_member *moved)
{
	struct probe_result result = probe_address(admin, view, moved, moved->record->address);
	return *result.node && strcmp(result.node, moved->record->name) != 0;
}

/* A script may move a node before it restarts it, so only an operator at a terminal is stopped. */
static enum err check_running(struct admin *admin, const struct cluster_view *view,
                              const struct view_member *moved, const char *address,
                              struct complaint *complaint)
{
	const char *name = moved->record->name;
	struct probe_result result = probe_address(admin, view, moved, address);
	if (!result.was_tried || strcmp(result.node, name) == 0)
		return ERR_OK;
	if (*result.node)
		return complain(
			complaint, ERR_REFUSED,
			"node %s answers at %s, not %s; give the [raft] listen address of %s",
			result.node, address, name, name);
	if (has_swapped(admin, view, moved))
		fprintf(stderr,
		        "craton: %s does not answer at %s; move it again once its own address is "
		        "free\n",
		        name, address);
	else if (!isatty(STDIN_FILENO))
		fprintf(stderr,
		        "craton: %s runs, but does not answer at %s yet; `craton status` fails "
		        "until it is restarted there\n",
		        name, address);
	else
		return complain(complaint, ERR_REFUSED,
		                "%s runs, but does not answer at %s; change its [raft] listen and "
		                "restart it first, or correct the "
		                "address. --force records the address unchecked",
		                name, address);
	return ERR_OK;
}

static const struct view_member *find_present(const struct cluster_view *view, const char *name)
{
	for (const struct view_member *member = view->members; member < view->members + view->count;
	     member++)
		if (member->record && !view_is_removed(member) &&
		    strcmp(member->record->name, name) == 0)
			return member;
	return NULL;
}

static enum err check_move(struct admin *admin, const struct cluster_view *view, const char *name,
                           const char *address, bool is_forced, struct complaint *complaint)
{
	const struct view_member *moved = find_present(view, name);
	if (leads_to_clone(view, name, address))
		return complain(
			complaint, ERR_REFUSED,
			"%s still runs, and %s may be the address of its clone; " ADVICE_STOP_CLONE,
			name, address);

	bool is_in_contact = view->has_majority || view->is_stalled;
	if (is_forced || !is_in_contact || !moved || strcmp(moved->record->address, address) == 0)
		return ERR_OK;
	if (moved->is_running)
		return check_running(admin, view, moved, address, complaint);

	/* The probe still warns of a host name that the other nodes cannot resolve. */
	if (host_name_check(address, NULL) != ERR_OK)
		probe_address(admin, view, moved, address);
	fprintf(stderr,
	        "craton: %s is not running, so %s is not checked; see `craton status` after its "
	        "start\n",
	        name, address);
	return ERR_OK;
}

static size_t try_links(struct admin *admin, const struct cluster_view *view,
                        const struct view_member *from, const struct view_member *member,
                        bool warns)
{
	size_t failures = 0;
	for (const struct view_member *to = view->members; to < view->members + view->count; to++) {
		struct probe_result result = { .was_tried = false };
		if ((from == member) != (to == member) && to->is_running && to->record &&
		    !view_is_removed(to))
			probe_through(admin, &admin->config.members[from - view->members],
			              to->record->address, &result);
		bool has_failed = result.was_tried && strcmp(result.node, to->record->name) != 0;
		failures += has_failed;
		if (has_failed && warns)
			fprintf(stderr,
			        "craton: warning: %s cannot reach node %s at %s; " ADVICE_REACH(
					"%s") "\n",
			        from->record->name, to->record->name, to->record->address,
			        to->record->name);
	}
	return failures;
}

/* Returns the number of failures. */
static size_t try_member(struct admin *admin, const char *name, bool warns)
{
	struct cluster_status status;
	const struct view_member *member =
		cluster_status_fetch_all(admin, &status, &(struct complaint){ "" }) == ERR_OK
			? find_present(&status.view, name)
			: NULL;
	size_t failures = member && member->is_running && member->answer.complaint;
	if (failures && warns)
		fprintf(stderr,
		        "craton: warning: %s. That is its address for applications: open the port, "
		        "or repeat `cratond join` (on the first node: init) on "
		        "its host with the right --address\n",
		        member->answer.complaint);
	for (size_t i = 0; member && i < status.count; i++)
		if (status.view.members[i].has_answered && status.view.members[i].record)
			failures += try_links(admin, &status.view, &status.view.members[i], member,
			                      warns);
	cluster_status_release(&status);
	return failures;
}

/* At the end of a join, the service takes the node over, and so closes its ports for a moment. */
void links_check(struct admin *admin, const char *name)
{
	if (try_member(admin, name, false) && sleep(RESTART_S) == 0)
		try_member(admin, name, true);
}

enum err move_check(struct admin *admin, const char *name, const char *address, bool is_forced,
                    struct complaint *complaint)
{
	struct cluster_status status;
	admin_take_census(admin);
	enum err err = cluster_status_fetch(admin, &status, complaint);
	if (err == ERR_OK)
		err = check_move(admin, &status.view, name, address, is_forced, complaint);
	cluster_status_release(&status);
	return err;
}
