/* The checks of the safeguards that the cluster's own records show. Each adds to the findings that
 * checkup.c has placed under it. */
#include "common/base/text/quantity.h"
#include "common/base/revealing.h"
#include "common/cryptoki/mechanism/disclosure.h"
#include "common/status/approvers.h"
#include "common/status/standalone.h"
#include "tools/cli/checkup/checkup_private.h"
#include <string.h>

/* A follower saves at least once a day. */
#define FOLLOWER_SILENCE_MS_MAX (26 * HOUR_MS)

/* After this time, a follower counts as switched off on purpose. */
#define FOLLOWER_RETIRED_MS (30 * DAY_MS)

/* A follower saves a change within seconds, and a standalone server has no other copy. */
#define STANDALONE_LAG_MS_MAX 30000

/* A monthly `craton cluster verify` stays below this age. */
#define VERIFIED_MS_MAX (35 * DAY_MS)

#define ADVICE_BACKUP \
	"run `craton backup save FILE`, and set up `systemctl enable --now craton-backup.timer` " \
	"as in \"Nightly backups\" in backups.md"
#define ADVICE_FOLLOWER \
	"on the host that takes the backups, run `systemctl enable --now craton-backup-follow`; " \
	"`journalctl -u craton-backup-follow` shows its errors"
#define ADVICE_STANDALONE_BACKUP \
	"if the server has a backup folder, run `systemctl restart craton-backup-follow`; " \
	"`journalctl -u craton-backup-follow` shows its errors. Otherwise run `craton backup " \
	"save FILE` regularly"
#define ADVICE_VERIFY "run `craton cluster verify`"
#define ADVICE_GRACE "run `craton cluster set keep-destroyed 7d`"
#define ADVICE_APPROVER "`craton approver add NAME --certificate FILE`"

/* ---- safeguards against a failure or a loss */

/* Passes the check and returns true if the server has nothing to lose. */
static bool pass_if_nothing_is_stored(struct checkup *checkup)
{
	if (!standalone_needs_no_backup(checkup->view))
		return false;

	CHECKUP_PASS(checkup,
	             "not needed: all keys are in the HSMs, and `cratond standalone` makes "
	             "the rest again");
	return true;
}

static const char *advise_backup(const struct checkup *checkup, const char *for_cluster)
{
	return checkup->view->is_standalone ? ADVICE_STANDALONE_BACKUP : for_cluster;
}

/* Unlike the findings, this also asks for a backup before the first key is made. */
void checkup_check_backup(struct checkup *checkup)
{
	int64_t taken_ms = checkup->view->facts->backup_ms;
	struct status_words age = checkup_format_age(checkup, taken_ms);
	const char *remedy = advise_backup(checkup, ADVICE_BACKUP);
	if (pass_if_nothing_is_stored(checkup))
		return;

	/* The finding backup_old_domain has reported this case. */
	if (!taken_ms && checkup->view->facts->domain_replaced_ms)
		return;

	if (taken_ms <= 0)
		checkup_add_line(checkup, CHECKUP_ERROR, remedy, "no backup was taken yet");
	else if (taken_ms < checkup->view->wall_ms - STATUS_BACKUP_AGE_S * 1000)
		checkup_add_line(checkup, CHECKUP_ERROR, remedy, "the last backup is %s old",
		                 age.text);

	CHECKUP_PASS(checkup, "the last backup is %s old", age.text);
}

static const Craton__BackupFailure *find_failing_follower(const Craton__Status *facts)
{
	for (size_t i = 0; i < facts->n_backup_failures; i++)
		if (facts->backup_failures[i]->is_follower)
			return facts->backup_failures[i];
	return NULL;
}

void checkup_check_follower(struct checkup *checkup)
{
	const struct cluster_view *view = checkup->view;
	int64_t last_ms = view->facts->follower_ms;
	struct status_words age = checkup_format_age(checkup, last_ms);
	const char *remedy = advise_backup(checkup, ADVICE_FOLLOWER);
	int64_t lag_ms = status_measure_backup_lag_ms(view->facts, view->wall_ms);
	if (pass_if_nothing_is_stored(checkup))
		return;

	const Craton__BackupFailure *failure = find_failing_follower(view->facts);
	if (failure)
		checkup_add_line(checkup, CHECKUP_ERROR, "the check `backup` names the cause",
		                 "the follower on %s has no current backup", failure->host);
	else if (last_ms < view->wall_ms - FOLLOWER_RETIRED_MS)
		checkup_add_line(checkup, CHECKUP_WARNING, remedy,
		                 "no follower runs, so a new key is in no backup until the next "
		                 "one is taken");
	else if (last_ms < view->wall_ms - FOLLOWER_SILENCE_MS_MAX || status_is_backup_behind(view))
		checkup_add_line(checkup, CHECKUP_ERROR, remedy,
		                 "the follower has stopped saving; it last reported %s ago",
		                 age.text);
	else if (view->is_standalone && lag_ms > STANDALONE_LAG_MS_MAX)
		checkup_add_line(
			checkup, CHECKUP_WARNING, remedy,
			"the follower seems to have stopped: a change of %lld s ago is only "
			"on this host's disk",
			(long long)(lag_ms / 1000));

	CHECKUP_PASS(checkup, "a follower has saved, and its latest audit record is %s old",
	             age.text);
}

void checkup_check_spare(struct checkup *checkup)
{
	const Craton__Status *status = checkup->view->facts;
	if (checkup->line_count)
		return;

	for (size_t i = 0; i < status->n_spares; i++)
		checkup_add_line(checkup, CHECKUP_OK, "", "%s last passed its check on %s",
		                 status->spares[i]->name,
		                 status_format_date(status->spares[i]->passed_ms).text);

	if (!pass_if_nothing_is_stored(checkup))
		CHECKUP_PASS(checkup,
		             "not needed: either token opens the backups after the loss of "
		             "the other, but nothing does after the loss of both");
}

/* Only a failed run is an error, so that a cluster stays ready after its upgrade. */
void checkup_check_verify(struct checkup *checkup)
{
	const Craton__Status *status = checkup->view->facts;
	int64_t passed_ms = status->verify_passed_ms, wall_ms = checkup->view->wall_ms;

	if (status->verify_failed_ms)
		checkup_add_line(checkup, CHECKUP_ERROR, ADVICE_VERIFY ", and follow its advice",
		                 "`craton cluster verify` failed on %s",
		                 status_format_time(status->verify_failed_ms).text);
	if (!passed_ms) {
		checkup_add_line(checkup, CHECKUP_WARNING, ADVICE_VERIFY,
		                 "`craton cluster verify` has not passed %s",
		                 status->era ? "since the last restore, recovery or new domain"
		                             : "yet");
		return;
	}

	bool is_current = !status->verify_failed_ms && passed_ms > wall_ms - VERIFIED_MS_MAX &&
	                  passed_ms < wall_ms + DAY_MS;
	checkup_add_line(
		checkup, is_current ? CHECKUP_OK : CHECKUP_WARNING, is_current ? "" : ADVICE_VERIFY,
		"`craton cluster verify` last passed on %s", status_format_time(passed_ms).text);
}

void checkup_check_grace(struct checkup *checkup)
{
	const Craton__GraceStatus *grace = checkup->view->facts->grace;
	char period[QUANTITY_TEXT_SIZE];
	if ((!grace || !grace->period_ms) && pass_if_nothing_is_stored(checkup))
		return;

	checkup_add_undecided(checkup);
	if (checkup->line_count || !grace)
		return;

	if (!grace->period_ms)
		checkup_add_line(checkup, CHECKUP_WARNING, ADVICE_GRACE,
		                 "keep-destroyed is off, so a destroyed key cannot be undeleted");
	else if (grace->next_period_at_ms && !grace->next_period_ms)
		checkup_add_line(checkup, CHECKUP_WARNING, ADVICE_GRACE,
		                 "keep-destroyed will be off from %s",
		                 status_format_time(grace->next_period_at_ms).text);
	else
		CHECKUP_PASS(checkup, "a destroyed key can be undeleted for %s",
		             quantity_format(QUANTITY_DURATION, grace->period_ms, period));
}

/* ---- safeguards against misuse */

void checkup_check_slots(struct checkup *checkup)
{
	const Craton__SlotListReply *slots = checkup->facts->slots;
	if (!slots) {
		checkup_add_line(checkup, CHECKUP_UNKNOWN, "`craton slot list` says why",
		                 "the current list of slots could not be read");
		return;
	}

	checkup_add_undecided(checkup);
	if (checkup->line_count)
		return;

	for (size_t i = 0; i < slots->n_list; i++)
		if (!slots->list[i]->n_allowed)
			checkup_add_line(checkup, CHECKUP_OK, "",
			                 "slot %u (%s) is open to every client, as was chosen",
			                 slots->list[i]->slot, slots->list[i]->label);
	CHECKUP_PASS(checkup, "no slot is open to every client");
}

/* Only a slot from an earlier release can lack a quota without a choice. */
static void check_quota(struct checkup *checkup, const Craton__SlotInfo *slot)
{
	if (slot->objects_max || slot->bytes_max ||
	    slot->choices & CRATON__SLOT_CHOICE__CHOSEN_QUOTA)
		return;

	struct path remedy = path_format(
		"run `craton slot set %u --max-objects 1000000 --max-bytes 1GiB`", slot->slot);
	checkup_add_line(checkup, CHECKUP_WARNING, remedy.text,
	                 "slot %u (%s) has no quota, so one application can fill the disks",
	                 slot->slot, slot->label);
}

void checkup_check_limits(struct checkup *checkup)
{
	const Craton__SlotListReply *slots = checkup->facts->slots;
	if (!slots)
		checkup_add_line(checkup, CHECKUP_WARNING, "`craton slot list` says why",
		                 "the limits of the slots could not be read");
	else
		for (size_t i = 0; i < slots->n_list; i++)
			check_quota(checkup, slots->list[i]);

	checkup_add_undecided(checkup);
	CHECKUP_PASS(checkup,
	             "each slot has a quota and requires a login, unless the opposite was chosen");
}

static void check_votes(struct checkup *checkup, const Craton__Approvals *approvals)
{
	size_t usable = approvers_count_usable(approvals);
	if (usable < approvals->required)
		checkup_add_line(
			checkup, CHECKUP_ERROR,
			"renew an expired approver with `craton certificate issue admin:NAME --csr "
			"FILE`, or see \"If approvers' keys are lost\" in access.md",
			"no act can be approved: %u votes are needed, and %zu of %zu approvers can "
			"vote",
			approvals->required, usable, approvals->n_approvers);
	else if (usable == approvals->required)
		checkup_add_line(
			checkup, CHECKUP_ERROR, "add a further one with " ADVICE_APPROVER,
			"all %zu usable approvers must vote, so one lost key blocks every act",
			usable);

	for (size_t i = 0; i < approvals->n_approvers; i++) {
		const Craton__Approver *approver = approvals->approvers[i];
		if (!approver_is_usable(approver))
			checkup_add_line(
				checkup, CHECKUP_WARNING,
				"renew its certificate with `craton certificate issue admin:NAME "
				"--csr FILE`, or run `craton approver remove NAME`",
				"approver %s cannot vote: %s", approver->name,
				approver_name_state(approver));
	}
	CHECKUP_PASS(checkup, "%zu approvers can vote, and %u votes are needed", usable,
	             approvals->required);
}

void checkup_check_approvers(struct checkup *checkup)
{
	const Craton__Approvals *approvals = checkup->view->facts->approvals;
	if (!status_are_approvals_well_formed(approvals))
		checkup_add_line(checkup, CHECKUP_UNKNOWN, "`craton approver list` says why",
		                 "the list of approvers could not be read");
	else if (!approvals->required && checkup->view->is_standalone)
		CHECKUP_PASS(checkup,
		             "approvals are off, and root on this host can make any change");
	else if (!approvals->required && !approvals->n_approvers)
		CHECKUP_PASS(checkup,
		             "approvals are not set up, so one administrator alone can make any "
		             "change; with several administrators, see \"Approvals\" in access.md");
	else if (!approvals->required)
		checkup_add_line(
			checkup, CHECKUP_WARNING,
			"run " ADVICE_APPROVER
			" until there are three, then `craton cluster set approvals 2`",
			"approvals are off, so one administrator alone can make any change");
	else
		check_votes(checkup, approvals);
}

/* The findings report a failed test only for a member that serves. */
static bool is_test_pending(const struct view_member *member)
{
	const int64_t *numbers = member->vitals.numbers;
	if (!member->has_vitals)
		return true;
	return numbers[VITAL_DISCLOSURE] == DISCLOSURE_UNTESTED &&
	       numbers[VITAL_STATE] != NODE_SERVING;
}

/* A lower protection level is only a warning, because some tokens cannot achieve a higher one, and
 * the operator had to accept it. */
static void check_token_level(struct checkup *checkup, const struct view_member *member)
{
	const char *level = view_find_protection(checkup->view, member);
	const char *name = member->answer.name;

	/* The finding token_reveals_keys reports a node that runs. */
	if (strcmp(level, REVEALING_NAME) == 0 && member->is_running &&
	    (member->vitals.numbers[VITAL_DISCLOSURE] & (DISCLOSURE_DERIVES | DISCLOSURE_SHORTENS)))
		return;

	if (strcmp(level, REVEALING_NAME) == 0)
		checkup_add_line(checkup, CHECKUP_WARNING, "see " DISCLOSURE_PAGE,
		                 "the token of node %s has the level " REVEALING_NAME
		                 ", so root on its host can read every key",
		                 name);
	else if (strcmp(level, "user") == 0)
		checkup_add_line(checkup, CHECKUP_WARNING,
		                 "`cratond -c FILE domain check` on its host shows what the token "
		                 "lacks; see \"Protection levels\" in protection.md",
		                 "the token of node %s has the level user, so root on its host can "
		                 "read every key",
		                 name);
	else if (strcmp(level, "adopted") == 0)
		checkup_add_line(checkup, CHECKUP_WARNING,
		                 "review them with `cratond -c FILE domain check` on its host",
		                 "the token of node %s has the level adopted, so its keys are as "
		                 "safe as the attributes that you set",
		                 name);
	else if (strcmp(level, "trusted") != 0 || !member->is_running)
		checkup_add_line(checkup, CHECKUP_UNKNOWN,
		                 "`cratond -c FILE domain show` on its host shows it",
		                 "node %s does not report its token's protection", name);
	else if (is_test_pending(member))
		checkup_add_line(checkup, CHECKUP_WARNING, "`craton status` shows the node's state",
		                 "node %s has not reported whether its token reveals closed keys",
		                 name);
}

void checkup_check_protection(struct checkup *checkup)
{
	for (size_t i = 0; i < checkup->view->count; i++) {
		const struct view_member *member = &checkup->view->members[i];
		if (checkup_is_member(member) && !member->is_witness)
			check_token_level(checkup, member);
	}
	CHECKUP_PASS(checkup, "all tokens have the level trusted");
}
