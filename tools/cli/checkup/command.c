/* craton checkup: collects the facts, and prints the lines. */
#include "common/base/escape.h"
#include "common/base/host_mark.h"
#include "common/base/path.h"
#include "common/pki/authority.h"
#include "common/status/standalone.h"
#include "tools/admin/left_so_pin.h"
#include "tools/cli/checkup/checkup.h"
#include "tools/cli/slot/slots.h"
#include "tools/cli/status.h"
#include <stdlib.h>
#include <string.h>

static const char *const level_names[CHECKUP_LEVEL_COUNT] = {
	[CHECKUP_OK] = "ok",
	[CHECKUP_WARNING] = "warning",
	[CHECKUP_UNKNOWN] = "unknown",
	[CHECKUP_ERROR] = "error",
};

/* ---- output */

static void print_line(const struct checkup_line *line)
{
	char text[8192];
	escape_controls(text, sizeof text, line->text);
	printf("%-8s %s: %s\n", line->level == CHECKUP_ERROR ? "ERROR" : level_names[line->level],
	       line->check, text);

	escape_controls(text, sizeof text, line->remedy);
	if (*text)
		printf("%8s %s\n", "->", text);
}

struct verdict {
	size_t counts[CHECKUP_LEVEL_COUNT];

	/* The names of the checks with a warning, and the last of them. */
	struct path warned;
	const char *last_warned;
};

/* The lines of one check follow each other. */
static void note_line(struct verdict *verdict, const struct checkup_line *line)
{
	verdict->counts[line->level]++;
	if (line->level != CHECKUP_WARNING || strcmp(line->check, verdict->last_warned) == 0)
		return;

	verdict->warned = path_format("%s%s%s", verdict->warned.text,
	                              *verdict->last_warned ? ", " : "", line->check);
	verdict->last_warned = line->check;
	json_append(json_result_list("warnings"), json_from_text(line->check));
}

static void show_line(void *context, const struct checkup_line *line)
{
	note_line(context, line);
	if (!json_result_is_wanted()) {
		print_line(line);
		return;
	}

	json_t *object = json_append(json_result_list("checks"), json_object());
	json_put_text(object, "check", line->check);
	json_put_text(object, "level", level_names[line->level]);
	json_put_text(object, "text", line->text);
	json_put_text(object, "remedy", line->remedy);
}

static void print_verdict(const struct cluster_view *view, const struct verdict *verdict,
                          bool is_ready)
{
	const size_t *counts = verdict->counts;
	printf("\n");
	if (view->is_standalone)
		printf("Judged as a standalone server. It does not survive the failure of this "
		       "host%s.\n",
		       standalone_has_one_token(view) ? " or of its HSM" : ", or of all its HSMs");

	printf("%s for production. Errors: %zu, unknown: %zu, warnings: %zu",
	       is_ready ? "Ready" : "Not ready", counts[CHECKUP_ERROR], counts[CHECKUP_UNKNOWN],
	       counts[CHECKUP_WARNING]);
	if (counts[CHECKUP_WARNING])
		printf(" (%s)", verdict->warned.text);
	printf(".\n");
}

/* The error has no complaint, because the lines say why. */
static enum err show_checks(const struct checkup_facts *facts)
{
	struct verdict verdict = { .last_warned = "" };
	json_result_list("warnings");
	bool is_ready = checkup_judge(facts, show_line, &verdict);

	json_put_bool(json_result(), "ready", is_ready);
	json_put_bool(json_result(), "standalone", facts->view->is_standalone);
	if (!json_result_is_wanted())
		print_verdict(facts->view, &verdict, is_ready);
	if (is_ready)
		return ERR_OK;

	json_result_print();
	return ERR_NOT_YET;
}

/* ---- facts */

/* The replies that the facts point into. */
struct checkup_replies {
	struct member_reply members[MEMBERS_MAX];
	Craton__Reply *slots;
};

/* The note of a node on this host is checked at once. */
static const Craton__Upkeep *take_upkeep(const Craton__Reply *reply)
{
	Craton__Upkeep *upkeep = reply ? reply->client_list->upkeep : NULL;
	if (upkeep && *upkeep->noted_key && upkeep->host == host_mark_machine() &&
	    path_is_absent(upkeep->noted_key))
		*upkeep->noted_key = '\0';
	return upkeep;
}

static void fetch_replies(struct admin *admin, struct checkup_replies *replies)
{
	Craton__ClientListRequest body = CRATON__CLIENT_LIST_REQUEST__INIT;
	body.wants_upkeep = true;
	admin_call_all(admin, REQUEST_FOR(client_list, &body), admin->config.connect_ms, true,
	               replies->members);

	struct complaint ignored = { "" };
	Craton__SlotListRequest slots = CRATON__SLOT_LIST_REQUEST__INIT;
	slots.wants_exposed_keys = true;
	/* `slots` stays NULL. */
	(void)admin_read(admin, REQUEST_FOR(slot_list, &slots), &replies->slots, &ignored);
}

/* Looks beside the settings, and beside the authority's key if this host has that. */
static struct path find_left_so_pin(const struct admin *admin, const char *local_key)
{
	struct path found = { "" };
	if (admin->config.file)
		found = left_so_pin_find(path_parent(admin->config.file).text);
	if (!*found.text && local_key)
		found = left_so_pin_find(path_parent(local_key).text);
	return found;
}

static enum err run_checks(struct admin *admin, const struct cluster_status *status,
                           const char *local_key, struct complaint *complaint)
{
	const struct cluster_view *view = &status->view;
	const Craton__Upkeep **upkeep = calloc(view->count + 1, sizeof(Craton__Upkeep *));
	if (!upkeep)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	struct checkup_replies replies = { .slots = NULL };
	if (view->has_majority)
		fetch_replies(admin, &replies);
	for (size_t i = 0; i < status->count; i++)
		if (view_belongs(&view->members[i]))
			upkeep[i] = take_upkeep(replies.members[i].reply);

	struct checkup_facts facts = { view, upkeep, .host = host_mark_machine(),
		                       .local_key = local_key };
	struct path so_pin = find_left_so_pin(admin, local_key);
	if (*so_pin.text)
		facts.left_so_pin = so_pin.text;
	if (replies.slots && !admin->is_stale)
		facts.slots = replies.slots->slot_list;
	enum err err = show_checks(&facts);

	for (size_t i = 0; i < MEMBERS_MAX; i++)
		reply_free(replies.members[i].reply);
	reply_free(replies.slots);
	free(upkeep);
	return err;
}

/* `key` stays empty if this host has none. */
static enum err find_local_key(const struct admin *admin, const struct options *options,
                               struct path *key, struct complaint *complaint)
{
	struct authority_files files;
	struct complaint cause = { "" };
	enum err err = authority_find(options->authority, admin->config.file, &files, &cause);
	if (err != ERR_OK && options->authority)
		return complain(complaint, err, "%s", cause.text);

	if (err == ERR_OK && !path_is_absent(files.key))
		*key = path_absolute(files.key);
	return ERR_OK;
}

ADMIN_COMMAND(checkup_run)(struct admin *admin, const struct options *options,
                           struct complaint *complaint)
{
	struct path key = { "" };
	enum err err = find_local_key(admin, options, &key, complaint);
	if (err != ERR_OK)
		return err;

	struct cluster_status status;
	admin->checks_pin = true;
	admin->accepts_partial = true;
	err = cluster_status_fetch_all(admin, &status, complaint);
	if (err == ERR_OK)
		err = cluster_status_check_access(admin, &status, complaint);
	if (err == ERR_OK)
		err = run_checks(admin, &status, *key.text ? key.text : NULL, complaint);
	cluster_status_release(&status);
	return err;
}
