/* craton cluster show | set, and craton member set. */
#include "common/base/terminal/prompt.h"
#include "tools/admin/left_so_pin.h"
#include "tools/cli/approval/approval.h"
#include "tools/cli/checkup/undecided.h"
#include "common/base/path.h"
#include "common/wire/levels.h"
#include "tools/cli/member/member.h"
#include "tools/cli/status.h"
#include "common/wire/duty.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static void print_settings(const Craton__Status *status)
{
	static struct table table;
	table_init(&table, "NAME VALUE");
	for (size_t i = 0; i < status->n_settings; i++) {
		table_add(&table, "%s", status->settings[i]->name);
		table_add(&table, "%s", status->settings[i]->value);
	}
	table_print(&table, stdout);
}

ADMIN_COMMAND(cluster_show_run)(struct admin *admin, const struct options *options,
                                struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	struct complaint why = { "" };
	enum err err = cluster_facts_fetch(admin, &reply, &why);
	const char *first = admin->standings[0].err != ERR_OK ? admin->standings[0].complaint.text
	                                                      : why.text;
	if (err != ERR_OK)
		return complain(complaint, ERR_CLOSED, "no member answers; first error: %s",
		                admin->config.member_count ? first : "craton.conf lists no member");
	if (options->json)
		json_print(status_settings_to_json(reply->status));
	else
		print_settings(reply->status);
	reply_free(reply);
	return ERR_OK;
}

/* A lower value may not be in force yet. */
static void print_delay(struct admin *admin, const char *name)
{
	bool is_grace = strcmp(name, "keep-destroyed") == 0;
	bool is_audit = strcmp(name, "audit-size") == 0 || strcmp(name, "audit-retention") == 0;
	Craton__Reply *reply = NULL;
	admin->needs_current = false;
	if (!(is_grace || is_audit) || cluster_facts_fetch(admin, &reply, NULL) != ERR_OK)
		return;
	const Craton__Status *facts = reply->status;
	if (is_grace ? facts->grace && facts->grace->next_period_at_ms : facts->audit_hold_seconds)
		json_put_bool(json_result(), "delayed", true);
	if (is_grace && facts->grace && facts->grace->next_period_at_ms)
		printf("The present period runs out first: %s.\n",
		       status_describe_grace(facts).text);
	if (is_audit && facts->audit_hold_seconds)
		printf("The lower value takes effect in %" PRIu64
		       " h. To apply it now, set it as root on a node.\n",
		       (facts->audit_hold_seconds + 3599) / 3600);
	reply_free(reply);
}

/* Says first which running applications a setting can stop. */
static void warn_of_setting(const char *name, const char *value)
{
	bool needs_majority = (strcmp(name, "minority") == 0 && strcmp(value, "refuse") == 0) ||
	                      (strcmp(name, "reads") == 0 && strcmp(value, "linearizable") == 0);
	if (needs_majority)
		fprintf(stderr, "craton: warning: applications will fail whenever they reach no "
		                "member that is in contact with a majority\n");
}

static enum err change_setting(struct admin *admin, const char *name, const char *value,
                               struct complaint *complaint)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	/* protobuf-c's strings are not const; packing only reads them */
	body.name = (char *)(uintptr_t)name;
	body.value = (char *)(uintptr_t)value;
	warn_of_setting(name, value);
	return admin_mutate(admin, REQUEST_FOR(cluster_set, &body), NULL, complaint);
}

/* Returns NULL without --json, and if no member answers. The caller releases the result. */
static json_t *fetch_settings(struct admin *admin)
{
	Craton__Reply *reply = NULL;
	if (!json_result_is_wanted() || cluster_facts_fetch(admin, &reply, NULL) != ERR_OK)
		return NULL;

	json_t *settings = status_settings_to_json(reply->status);
	reply_free(reply);
	return settings;
}

/* Sets "changed" in the JSON result, and releases `before`. It compares the values that the nodes
 * report before and after, because the typed value may be another spelling of the same one. */
static void report_change(struct admin *admin, const char *name, json_t *before)
{
	json_t *after = fetch_settings(admin);
	json_put_bool(json_result(), "changed",
	              !json_equal(json_object_get(before, name), json_object_get(after, name)));
	json_decref(after);
	json_decref(before);
}

ADMIN_COMMAND(cluster_set_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	json_t *before = fetch_settings(admin);
	enum err err = change_setting(admin, options->operand, options->value, complaint);
	json_put_text(json_result(), options->operand, options->value);
	if (err == ERR_OK)
		report_change(admin, options->operand, before);
	else
		json_decref(before);

	if (err == ERR_OK && strcmp(options->operand, "approvals") == 0)
		approvers_warn_if_few(admin);
	else if (err == ERR_OK)
		print_delay(admin, options->operand);
	else if (admin->codes.waiting_act && !admin->tls &&
	         strcmp(options->operand, "approvals") == 0 && strcmp(options->value, "off") == 0)
		complaint_set(
			complaint,
			"%s. Root needs no votes after a wait, whose end `craton status` shows",
			complaint->text);
	return err;
}

/* The node reads the mechanism's name, because it may know more of them. */
ADMIN_COMMAND(cluster_choose_run)(struct admin *admin, const struct options *options,
                                  struct complaint *complaint)
{
	char name[128];
	snprintf(name, sizeof name, "meaning %.80s%s", options->operand,
	         options->force ? " forced" : "");
	json_put_text(json_result(), "mechanism", options->operand);
	json_put_text(json_result(), "node", options->value);
	fprintf(stderr, "craton: warning: applications may then get other keys or ciphertexts "
	                "from these calls than before\n");
	return change_setting(admin, name, options->value, complaint);
}

/* Returns the number of members that answer with an earlier release, and describes them in `why`.
 */
static size_t find_older_members(const struct cluster_view *view, struct complaint *why)
{
	const struct view_member *first = NULL;
	struct path names = { "" };
	size_t count = 0;

	for (size_t i = 0; i < view->count; i++) {
		const struct view_member *member = &view->members[i];
		const Craton__Status *status = member->answer.status;
		if (!status || !view_belongs(member) || status->level_known >= LEVEL_KNOWN)
			continue;

		names = path_format("%s%snode %s runs cratond %s", names.text, first ? ", " : "",
		                    view_get_node(member), member->version);
		if (!first)
			first = member;
		count++;
	}

	if (first)
		complaint_set(
			why,
			"the upgrade is not finished while a node runs an earlier release than "
			"this command: %s. Install the new release on each, restart one after the "
			"other (`systemctl restart cratond@%s`), and repeat `craton cluster "
			"upgrade`",
			names.text, view_get_node(first));
	return count;
}

/* A node of an earlier release knows no higher level than its own, and so reports success. */
static enum err check_releases(struct admin *admin, enum err err, struct complaint *complaint)
{
	struct cluster_status status;
	struct complaint why = { "" };
	const struct cluster_view *view = &status.view;
	size_t older = 0;

	if (cluster_status_fetch_all(admin, &status, &why) == ERR_OK && view->facts &&
	    view->facts->level < LEVEL_KNOWN)
		older = find_older_members(view, &why);
	cluster_status_release(&status);

	return older ? complain(complaint, ERR_REFUSED, "%s", why.text) : err;
}

ADMIN_COMMAND(cluster_upgrade_run)(struct admin *admin, const struct options *options,
                                   struct complaint *complaint)
{
	left_so_pin_warn(admin);

	enum err err = admin_mutate(admin, REQUEST_FOR(cluster_upgrade, NULL), NULL, complaint);
	if (err == ERR_OK || admin->codes.fault == CRATON__FAULT__FAULT_MALFORMED)
		err = check_releases(admin, err, complaint);

	return err == ERR_OK ? undecided_offer(admin, options, complaint) : err;
}

static enum err confirm_draining(struct admin *admin, const struct options *options,
                                 struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = admin_read(admin, REQUEST_FOR(status, NULL), &reply, complaint);
	if (err != ERR_OK)
		return err;

	bool is_last_holder = member_warn_of_sole_keys(reply->status, options->operand,
	                                               MEMBER_IS_DRAINED);
	reply_free(reply);
	if (!is_last_holder || options->yes)
		return ERR_OK;
	return prompt_yes("Drain it? (yes/no)", complaint);
}

ADMIN_COMMAND(member_set_run)(struct admin *admin, const struct options *options,
                              struct complaint *complaint)
{
	Craton__MemberSet body = CRATON__MEMBER_SET__INIT;
	if (!duty_named(options->value, &body.duty))
		return complain(
			complaint, ERR_CONFIG,
			"member set: the duty must be active, standby or draining, not \"%s\"",
			options->value);

	if (body.duty == CRATON__DUTY__DUTY_DRAINING) {
		enum err err = confirm_draining(admin, options, complaint);
		if (err != ERR_OK)
			return err;
	}

	body.node = (char *)(uintptr_t)options->operand;
	json_put_text(json_result(), "name", options->operand);
	json_put_text(json_result(), "duty", options->value);
	return admin_mutate(admin, REQUEST_FOR(member_set, &body), NULL, complaint);
}
