#include "tools/commands/removal/live_cluster.h"
#include "backend/domain/domain.h"
#include "common/base/path.h"
#include "common/pki/authority.h"
#include "common/status/view.h"
#include "tools/admin/member_status.h"
#include "tools/setup/setup.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NODE_MS 3000 /* for each step of asking the node */

/* A node measures its report every two seconds, and sends it up to half a second later. */
#define REPORT_TRANSIT_MS 1000 /* the longest time from measuring a report to its arrival */
#define REPORTS_WAIT_MS 6000   /* the longest wait for a new report of every peer */
#define REPORTS_PAUSE_MS 100   /* between two requests for the status */

/* Returns a reply with a status, or NULL with the reason in `why`. */
static Craton__Reply *ask_node(const struct node_config *config, const struct id *cluster,
                               struct complaint *why)
{
	Craton__Reply *reply = NULL;
	struct local_call local = { .socket = &config->unix_listen,
		                    .program = "cratond domain retire",
		                    .connect_ms = NODE_MS,
		                    .reply_ms = NODE_MS };
	bool has_replied = config->listens_unix &&
	                   local_call_run(&local, REQUEST_FOR(status, NULL), &reply) == ERR_OK;

	if (!has_replied || !reply->status || !id_equal(&local.cluster, cluster))
		complaint_set(why, "node %s does not answer on a Unix socket", config->name);
	else if (!reply->status->in_contact)
		complaint_set(why, "node %s has no contact with a majority", config->name);
	else
		return reply;

	reply_free(reply);
	return NULL;
}

/* Returns the reply of the first member that serves, or NULL. */
static Craton__Reply *ask_members(struct admin *admin, const struct id *cluster)
{
	static struct member_status answers[MEMBERS_MAX];
	Craton__Reply *reply = NULL;
	size_t count = admin->config.member_count;
	member_status_fetch(admin, answers);

	for (size_t i = 0; i < count && !reply; i++) {
		const Craton__Status *status = member_status(&answers[i]);
		if (!member_is_serving(&answers[i]) || !id_equal(&answers[i].cluster, cluster) ||
		    !view_names_domain(status))
			continue;

		reply = answers[i].reply;
		answers[i].reply = NULL;
	}
	member_status_release(answers, count);
	return reply;
}

/* A `reply` of NULL leaves the last status in place. */
static void take_reply(struct live_cluster *live, Craton__Reply *reply)
{
	if (!reply)
		return;

	reply_free(live->reply);
	live->reply = reply;
	live->status = reply->status;
}

static void try_settings(const char *file, const struct id *cluster, struct live_cluster *live)
{
	if (admin_open(file, IDENTITY_ADMIN, &live->admin, &live->why) != ERR_OK)
		return;

	take_reply(live, ask_members(&live->admin, cluster));
	live->is_admin_open = live->status != NULL;
	if (live->status)
		return;

	complaint_set(&live->why, "no member of this cluster serves at the addresses in %s", file);
	admin_close(&live->admin);
}

static struct path find_usual_settings(void)
{
	const char *file = getenv("CRATON_ADMIN_CONF"), *folder = getenv("CRATON_AUTHORITY");
	char usual[PATH_MAX];

	if (file && *file)
		return path_format("%s", file);
	if (folder && *folder)
		return path_join(folder, "admin.conf");
	if (authority_default_folder(usual, NULL) == ERR_OK)
		return path_join(usual, "admin.conf");
	return (struct path){ "" };
}

static void ask_as_administrator(const struct node_config *config, const struct id *cluster,
                                 struct live_cluster *live)
{
	struct path noted = setup_find_spare_admin(config), usual = find_usual_settings();
	complaint_set(&live->why, "no admin.conf was found (CRATON_ADMIN_CONF can name one)");

	if (path_exists(noted))
		try_settings(noted.text, cluster, live);
	if (!live->status && path_exists(usual) && strcmp(noted.text, usual.text) != 0)
		try_settings(usual.text, cluster, live);
}

void live_cluster_open(const struct node_config *config, const struct id *cluster,
                       struct live_cluster *out)
{
	*out = (struct live_cluster){ .status = NULL };
	if (config->is_spare)
		ask_as_administrator(config, cluster, out);
	else
		take_reply(out, ask_node(config, cluster, &out->why));
}

static const Craton__PeerStatus *find_peer(const Craton__Status *status, const char *name)
{
	for (size_t i = 0; i < status->n_peers; i++)
		if (strcmp(status->peers[i]->name, name) == 0)
			return status->peers[i];
	return NULL;
}

/* A peer that has lost its connection during the wait still owes its report. */
static bool owes_report(const Craton__PeerStatus *peer, const Craton__Status *earlier)
{
	const Craton__PeerStatus *before = find_peer(earlier, peer->name);
	if (!before)
		return peer->connected;
	if (!peer->connected && !before->connected)
		return false;
	if (!peer->vitals.len)
		return true;

	return before->vitals.len == peer->vitals.len &&
	       memcmp(before->vitals.data, peer->vitals.data, peer->vitals.len) == 0;
}

static bool are_reports_newer(const Craton__Status *status, const Craton__Status *earlier)
{
	for (size_t i = 0; i < status->n_peers; i++)
		if (owes_report(status->peers[i], earlier))
			return false;
	return true;
}

static bool has_connected_peer(const Craton__Status *status)
{
	for (size_t i = 0; i < status->n_peers; i++)
		if (status->peers[i]->connected)
			return true;
	return false;
}

static Craton__Reply *ask_again(const struct node_config *config, const struct id *cluster,
                                struct live_cluster *live)
{
	if (config->is_spare)
		return ask_members(&live->admin, cluster);
	return ask_node(config, cluster, &live->why);
}

bool live_cluster_await_reports(const struct node_config *config, const struct id *cluster,
                                struct live_cluster *live)
{
	deadline_ms deadline = deadline_in(REPORTS_WAIT_MS);
	if (!has_connected_peer(live->status))
		return true;

	/* Let the reports arrive that are on their way, so that they do not count as new. */
	usleep(REPORT_TRANSIT_MS * 1000);

	/* One more request is made after the deadline. For a spare, one request can use up the
	 * whole wait, because member_status_fetch waits up to twice for each silent host. */
	Craton__Reply *earlier = NULL;
	bool is_current = false, is_last = false;
	while (!is_current && !is_last) {
		is_last = deadline_passed(deadline);
		Craton__Reply *reply = ask_again(config, cluster, live);
		if (!earlier) {
			earlier = reply;
		} else if (reply) {
			is_current = are_reports_newer(reply->status, earlier->status);
			take_reply(live, reply);
		}

		if (!is_current)
			usleep(REPORTS_PAUSE_MS * 1000);
	}

	reply_free(earlier);
	return is_current;
}

void live_cluster_close(struct live_cluster *live)
{
	reply_free(live->reply);
	if (live->is_admin_open)
		admin_close(&live->admin);
}

bool live_cluster_uses_domain(const struct live_cluster *live, const uint8_t *id)
{
	return live->status && live->status->domain.len == DOMAIN_ID_SIZE &&
	       memcmp(live->status->domain.data, id, DOMAIN_ID_SIZE) == 0;
}

Craton__SpareToken *live_cluster_find_spare(const struct live_cluster *live, const char *label,
                                            const char *serial)
{
	for (size_t i = 0; live->status && i < live->status->n_spares; i++) {
		Craton__SpareToken *spare = live->status->spares[i];
		if (strcmp(spare->label, label) == 0 && strcmp(spare->serial, serial) == 0)
			return spare;
	}
	return NULL;
}

enum err live_cluster_remove_spare(struct live_cluster *live, Craton__SpareToken *spare,
                                   struct complaint *complaint)
{

	Craton__SpareSet body = CRATON__SPARE_SET__INIT;
	body.token = spare;
	body.is_removed = true;
	return admin_mutate_retrying(&live->admin, REQUEST_FOR(spare_set, &body), NULL, complaint);
}
