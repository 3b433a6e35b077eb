/* The list of checks, and the findings of `craton status` that belong to each. */
#include "common/base/array.h"
#include "tools/cli/checkup/checkup_private.h"
#include "tools/cli/checkup/undecided.h"
#include <stdarg.h>
#include <string.h>

#define CHECK_HEALTH "health"

void checkup_add_line(struct checkup *checkup, enum checkup_level level, const char *remedy,
                      const char *format, ...)
{
	char text[2048];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);

	if (level >= CHECKUP_UNKNOWN)
		checkup->is_ready = false;
	checkup->line_count++;
	checkup->visit(checkup->context,
	               &(struct checkup_line){ checkup->check, level, text, remedy });
}

static void add_undecided_line(void *context, const struct undecided *item)
{
	struct checkup *checkup = context;
	if (strcmp(item->check, checkup->check) == 0)
		checkup_add_line(checkup, CHECKUP_ERROR, item->remedy.text, "%s", item->text.text);
}

void checkup_add_undecided(struct checkup *checkup)
{
	undecided_list(checkup->view->facts, checkup->facts->slots, checkup->view->is_standalone,
	               add_undecided_line, checkup);
}

bool checkup_is_member(const struct view_member *member)
{
	return view_belongs(member) && !view_is_removed(member);
}

bool checkup_require_upkeep(struct checkup *checkup)
{
	bool is_complete = true;
	for (size_t i = 0; i < checkup->view->count; i++) {
		const struct view_member *member = &checkup->view->members[i];
		if (checkup->facts->upkeep[i] || !checkup_is_member(member))
			continue;

		/* The other nodes on the same host know all that a witness could tell. */
		if (member->is_witness && checkup->view->is_standalone)
			continue;

		is_complete = false;
		checkup_add_line(checkup, CHECKUP_UNKNOWN, "`craton status` says how to reach it",
		                 "node %s could not be asked", member->answer.name);
	}
	return is_complete;
}

struct status_words checkup_format_age(const struct checkup *checkup, int64_t then_ms)
{
	int64_t wall_ms = checkup->view->wall_ms;
	return status_format_age(then_ms >= 0 && then_ms < wall_ms ? wall_ms - then_ms : 0);
}

/* ---- findings */

struct finding_place {
	const char *code;

	/* The check that shows the finding, or NULL if a check has words of its own for it. */
	const char *check;

	enum checkup_level level;
};

static const struct finding_place finding_places[] = {
	{ "backup_old", NULL, CHECKUP_ERROR },
	{ "backup_behind", "backup", CHECKUP_ERROR },
	{ "backup_failing", "backup", CHECKUP_ERROR },
	{ "backup_old_domain", "backup", CHECKUP_ERROR },
	{ "spare_old_domain", "spare", CHECKUP_ERROR },
	{ "spare_missing", "spare", CHECKUP_ERROR },
	{ "spare_check_due", "spare", CHECKUP_ERROR },
	{ "spare_check_outdated", "spare", CHECKUP_WARNING },
	{ "spare_in_use", "spare", CHECKUP_WARNING },
	{ "approvals_ending", "approvers", CHECKUP_ERROR },
	{ "token_exposes_keys", "protection", CHECKUP_ERROR },
	{ "second_domain", "protection", CHECKUP_ERROR },
	{ "token_reveals_keys", "protection", CHECKUP_WARNING },
	{ "reveal_test_failed", "protection", CHECKUP_WARNING },
	{ "few_voters", "redundancy", CHECKUP_ERROR },
	{ "no_redundancy", "redundancy", CHECKUP_ERROR },
	{ "link_down", "redundancy", CHECKUP_ERROR },
	{ "one_token", "redundancy", CHECKUP_ERROR },
	{ "last_token", "redundancy", CHECKUP_ERROR },
	{ "last_holder", "redundancy", CHECKUP_ERROR },
	{ "key_without_holder", "redundancy", CHECKUP_ERROR },
	{ "calls_on_one_member", "redundancy", CHECKUP_WARNING },
	{ "shared_token", "redundancy", CHECKUP_WARNING },
	{ "shared_host", "redundancy", CHECKUP_WARNING },
	{ "one_host", "redundancy", CHECKUP_WARNING },
	{ "holder_lost", "redundancy", CHECKUP_WARNING },
	{ "key_missing", "redundancy", CHECKUP_WARNING },
	{ "standalone_one_token", "redundancy", CHECKUP_WARNING },
	{ "standalone_spread", CHECK_HEALTH, CHECKUP_WARNING },
	{ "renewal_overdue", CHECK_HEALTH, CHECKUP_ERROR },
	{ "certificate_ageing", CHECK_HEALTH, CHECKUP_WARNING },
	{ "rotation_due", CHECK_HEALTH, CHECKUP_WARNING },
	{ "state_repaired", CHECK_HEALTH, CHECKUP_WARNING },
	{ "state_unchecked", CHECK_HEALTH, CHECKUP_WARNING },
	{ "results_discarded", CHECK_HEALTH, CHECKUP_WARNING },
	{ "keys_do_not_open", CHECK_HEALTH, CHECKUP_WARNING },
	{ "library_outdated", CHECK_HEALTH, CHECKUP_WARNING },
	{ "member_outdated", CHECK_HEALTH, CHECKUP_WARNING },
	{ "upgrade_ready", CHECK_HEALTH, CHECKUP_WARNING },
};

/* Any other finding is an error of the cluster's health, unless it is a mere note. */
static struct finding_place place_finding(const struct finding_rule *rule)
{
	for (size_t i = 0; i < COUNT(finding_places); i++)
		if (strcmp(finding_places[i].code, rule->code) == 0)
			return finding_places[i];

	const char *check = rule->severity == SEVERITY_NOTE ? NULL : CHECK_HEALTH;
	return (struct finding_place){ rule->code, check, CHECKUP_ERROR };
}

static void add_finding(void *context, const struct cluster_finding *finding)
{
	struct checkup *checkup = context;
	struct finding_place place = place_finding(finding->rule);
	if (!place.check || strcmp(place.check, checkup->check) != 0)
		return;

	/* On a standalone server, which may be left unattended, an old check of the spare is only a
	 * warning. */
	if (finding->id == FINDING_SPARE_CHECK_OLD && checkup->view->is_standalone)
		place.level = CHECKUP_WARNING;

	bool is_clause = finding->rule->traits & TRAIT_CLAUSE;
	if (*finding->subject)
		checkup_add_line(checkup, place.level, finding->remedy, "node %s%s %s",
		                 finding->subject, is_clause ? ":" : "", finding->text);
	else
		checkup_add_line(checkup, place.level, finding->remedy, "%s%s",
		                 is_clause ? "" : "the cluster ", finding->text);
}

/* ---- the checks */

static void check_health(struct checkup *checkup)
{
	CHECKUP_PASS(checkup, "`craton status` reports no other problem");
}

struct check_row {
	const char *name;
	checkup_check *run;
};

static const struct check_row check_rows[] = {
	{ CHECK_HEALTH, check_health },
	{ "redundancy", checkup_check_redundancy },
	{ "backup", checkup_check_backup },
	{ "follower", checkup_check_follower },
	{ "spare", checkup_check_spare },
	{ "verify", checkup_check_verify },
	{ "grace", checkup_check_grace },
	{ "authority_timer", checkup_check_authority_timer },
	{ "client_timers", checkup_check_client_timers },
	{ "authority_key", checkup_check_authority_key },
	{ "slots", checkup_check_slots },
	{ "limits", checkup_check_limits },
	{ "approvers", checkup_check_approvers },
	{ "protection", checkup_check_protection },
	{ "hardware", checkup_check_hardware },
	{ "derivation", checkup_check_derivation },
};

static void run_check(struct checkup *checkup, const struct check_row *row)
{
	const struct cluster_view *view = checkup->view;
	checkup->check = row->name;
	checkup->line_count = 0;

	bool is_current = view->facts && view->has_majority;
	if (is_current || row->run == check_health)
		status_judge(view, add_finding, checkup);

	if (!is_current)
		checkup_add_line(checkup, CHECKUP_UNKNOWN,
		                 "bring back the nodes that `craton status` names",
		                 "no member with a majority has answered");
	else
		row->run(checkup);
}

bool checkup_judge(const struct checkup_facts *facts, checkup_visitor *visit, void *context)
{
	struct checkup checkup = { facts, facts->view, visit, context, .is_ready = true };
	for (size_t i = 0; i < COUNT(check_rows); i++)
		run_check(&checkup, &check_rows[i]);
	return checkup.is_ready;
}
