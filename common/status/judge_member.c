/* The conditions of the findings about one member. */
#include "common/base/array.h"
#include "common/cryptoki/mechanism/disclosure.h"
#include "common/status/resident.h"
#include "common/status/expiry.h"
#include "common/status/standalone.h"
#include "common/status/status_private.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LAG_MAX 1000 /* entries */
/* bytes, beyond twice the directory: a snapshot and a backup each copy it */
#define DISK_FREE_MIN (UINT64_C(512) << 20)
#define FAILED_RECENTLY_S 300
#define REPAIRS_TOLERATED 2 /* in 30 days */
#define UNCHECKED_S_MAX (3 * STATUS_DAY_S)
#define CONNECTING_MS 10000 /* after its start, a node may not have all connections yet */

/* The complaint of a command begins with the member's name. */
static const char *skip_name(const char *complaint, const char *name)
{
	size_t size = strlen(name);
	return strncmp(complaint, name, size) == 0 && strncmp(complaint + size, ": ", 2) == 0
	               ? complaint + size + 2
	               : complaint;
}

/* The leader that has found that the member does not reach it; NULL: there is none. */
static const Craton__Member *find_unreached_leader(const struct cluster_view *view,
                                                   const struct view_member *member)
{
	for (const struct view_member *other = view->members;
	     member->record && other < view->members + view->count; other++)
		if (other->record && other->vitals.numbers[VITAL_UNHEARD] > 0 &&
		    (uint64_t)other->vitals.numbers[VITAL_UNHEARD] == member->record->id)
			return other->record;
	return NULL;
}

/* False if nothing else is known of the member. One that craton.conf does not list counts as
 * reachable while its peers hear it. */
static bool judge_reach(const struct judging *judging, const struct view_member *member)
{
	const struct view_answer *answer = &member->answer;
	const char *informed = judging->view->informed ? judging->view->informed->answer.name : "";
	if (!view_belongs(member)) {
		judge_report(judging,
		             answer->is_left_behind ? FINDING_LEFT_BEHIND : FINDING_FOREIGN,
		             answer->name, NO_DETAILS);
		return false;
	}
	if (view_is_removed(member) && !answer->status) {
		if (answer->is_listed)
			judge_report(judging, FINDING_REMOVED, answer->name, NO_DETAILS);
		return false;
	}
	if (member->record && member->record->is_revoked) {
		judge_report(judging, FINDING_REVOKED, answer->name, NO_DETAILS);
		return false;
	}
	if (answer->is_too_old || answer->is_not_serving) {
		judge_report(judging, answer->is_too_old ? FINDING_TOO_OLD : FINDING_REFUSING,
		             answer->name, DETAILS(skip_name(answer->complaint, answer->name)));
		return false;
	}
	const Craton__Member *leader = member->is_running
	                                       ? NULL
	                                       : find_unreached_leader(judging->view, member);
	if (leader)
		judge_report(judging, FINDING_UNHEARD, answer->name,
		             DETAILS(leader->name, leader->address));
	else if (answer->complaint && (answer->is_listed || !member->is_running))
		judge_report(judging,
		             member->is_running ? FINDING_UNANSWERED_HERE : FINDING_UNANSWERED,
		             answer->name,
		             DETAILS(skip_name(answer->complaint, answer->name), informed));
	else if (!member->is_running && member->peer)
		judge_report(judging, FINDING_UNREACHABLE, answer->name, NO_DETAILS);
	else if (!member->has_answered && member->peer && judging->view->file &&
	         !member->is_witness)
		judge_report(judging, FINDING_UNLISTED, answer->name, DETAILS(informed));
	return member->is_running;
}

static void add_with_reason(const struct judging *judging, enum finding_id id,
                            const struct view_member *member, enum vital_text which)
{
	char reason[VITAL_TEXT_SIZE + 2];
	snprintf(reason, sizeof reason, "%s%s", *member->vitals.texts[which] ? ": " : "",
	         member->vitals.texts[which]);
	judge_report(judging, id, member->answer.name, DETAILS(reason));
}

static bool has_damaged_state(const struct view_member *member)
{
	const Craton__Status *status = member->answer.status;
	const Craton__NodeHealth *health = member->answer.health;
	return *member->vitals.texts[VITAL_STATE_DAMAGE] || (status && status->is_partial) ||
	       (health && health->has_damaged_state);
}

static void judge_state(const struct judging *judging, const struct view_member *member)
{
	static const enum finding_id ids[] = {
		[NODE_STARTING] = FINDING_STARTING,
		[NODE_STOPPING] = FINDING_STOPPING,
		[NODE_TOKEN_OUT] = FINDING_TOKEN_OUT,
		[NODE_TOKEN_HANGS] = FINDING_TOKEN_HANGS,
		[NODE_STATE_COUNT] = FINDING_NOT_SERVING,
		[NODE_NEEDS_ENROLMENT] = FINDING_NEEDS_ENROLMENT,
	};
	int64_t state = member->vitals.numbers[VITAL_STATE];
	const char *algorithms = member->vitals.texts[VITAL_FAILING_ALGORITHMS];

	if (has_damaged_state(member))
		add_with_reason(judging, FINDING_STATE_DAMAGED, member, VITAL_STATE_DAMAGE);
	if (*algorithms)
		judge_report(judging, FINDING_COMPUTES_WRONGLY, member->answer.name,
		             DETAILS(algorithms));

	bool is_explained = *algorithms && state == NODE_TOKEN_OUT;
	if (status_awaits_floor(member->answer.status) && *member->answer.status->waits_for)
		judge_report(judging, FINDING_BELOW_FLOOR, member->answer.name,
		             DETAILS(member->answer.status->waits_for));
	else if (member->has_vitals && state != NODE_SERVING && !is_explained)
		add_with_reason(judging,
		                member->is_witness && state == NODE_STARTING
		                        ? FINDING_WITNESS_STARTING
		                        : ids[state],
		                member, VITAL_TOKEN_TROUBLE);
	if (member->is_suspended && !has_damaged_state(member))
		add_with_reason(judging, FINDING_WRITE_FAILED, member, VITAL_WRITE_FAILURE);
	if (!member->has_vitals)
		judge_report(judging, FINDING_SILENT, member->answer.name, NO_DETAILS);
}

static const char *describe_minority(const Craton__Status *status)
{
	if (!status || status->is_witness || status->is_partial || status_awaits_floor(status))
		return "";
	if (status_has_setting(status, "minority", "refuse") ||
	    status_has_setting(status, "reads", "linearizable"))
		return ". It refuses to use keys";
	return ". Existing keys work, but none can be created, changed or destroyed";
}

static void judge_hung_disk(const struct judging *judging, const struct view_member *member)
{
	if (!view_has_hung_disk(member))
		return;

	enum finding_id id = member->is_isolated ? FINDING_DISK_HANGS : FINDING_DISK_SLOW;
	int64_t stall_s = (member->vitals.numbers[VITAL_DISK_STALL_MS] + 999) / 1000;
	judge_report(judging, id, member->answer.name, DETAILS(NUMBER(stall_s)));
}

static bool cannot_write(const struct view_member *member)
{
	return (member->is_suspended && !has_damaged_state(member)) || view_has_hung_disk(member);
}

/* A member that knows a leader and its commits lacks neither a connection nor a right clock. */
static void report_isolation(const struct judging *judging, const struct view_member *member)
{
	const Craton__Status *status = member->answer.status;
	int64_t lag = member->vitals.numbers[VITAL_LAG];
	bool hears_leader = !status || *status->leader;

	if (hears_leader && lag > 0)
		judge_report(judging, FINDING_ISOLATED_BY_LAG, member->answer.name,
		             DETAILS(NUMBER(lag), lag == 1 ? "entry" : "entries"));
	else
		judge_report(judging, FINDING_ISOLATED, member->answer.name, NO_DETAILS);
}

static void judge_contact(const struct judging *judging, const struct view_member *member)
{
	const struct cluster_view *view = judging->view;
	const char *name = member->answer.name;
	size_t suspended = 0;
	if (!member->is_isolated && !(view->is_stalled && member->has_answered))
		return;

	for (size_t i = 0; i < view->count; i++)
		suspended += view->members[i].is_voter && cannot_write(&view->members[i]);
	if (suspended < view->voters_stalled) /* a client does not learn which members vote */
		suspended = view->voters_stalled;

	if (member->vitals.numbers[VITAL_IS_OUTSIDE] > 0 && member->has_answered)
		judge_report(judging, FINDING_NOT_A_MEMBER, name, NO_DETAILS);
	else if (!view->has_majority && member->has_answered && suspended)
		judge_report(judging, FINDING_NO_MAJORITY_OF_DISKS, name,
		             DETAILS(NUMBER(suspended), NUMBER(view->voters)));
	else if (!view->has_majority && member->has_answered)
		judge_report(judging, FINDING_NO_MAJORITY, name,
		             DETAILS(NUMBER(member->voters_reached), NUMBER(view->voters),
		                     describe_minority(member->answer.status)));
	else if (!member->is_suspended && !view_has_hung_disk(member))
		report_isolation(judging, member);
}

static void judge_address(const struct judging *judging, const struct view_member *member)
{
	const struct cluster_view *view = judging->view;
	for (const struct view_member *other = view->members;
	     member->record && other < view->members + view->count; other++) {
		int64_t id = other->vitals.numbers[VITAL_MISADDRESSED];
		if (view_belongs(other) && id > 0 && (uint64_t)id == member->record->id) {
			judge_report(judging, FINDING_MISADDRESSED, member->answer.name,
			             DETAILS(member->record->address, other->answer.name));
			return;
		}
	}
}

static bool is_settled_voter(const struct view_member *member)
{
	const Craton__Status *status = member->answer.status;
	return status && view_belongs(member) && member->is_voter && !member->is_isolated &&
	       status->started_ms_ago > CONNECTING_MS;
}

/* Two followers work without a connection between them, until the leader fails. */
static void judge_links(const struct judging *judging, const struct view_member *member)
{
	const struct cluster_view *view = judging->view;
	for (size_t i = 0; is_settled_voter(member) && i < member->answer.status->n_peers; i++) {
		const Craton__PeerStatus *peer = member->answer.status->peers[i];
		if (view_is_heard(peer->connected, peer->heard_ms_ago))
			continue;
		for (const struct view_member *other = view->members;
		     other < view->members + view->count; other++)
			if (is_settled_voter(other) &&
			    strcmp(view_get_node(other), peer->name) == 0)
				judge_report(judging, FINDING_LINK_DOWN, member->answer.name,
				             DETAILS(other->answer.name));
	}
}

static bool has_other_digest(const Craton__Status *a, const Craton__Status *b)
{
	bool are_comparable = a && b && a->applied_index && a->applied_index == b->applied_index &&
	                      a->digest.len && a->digest.len == b->digest.len;
	return are_comparable && memcmp(a->digest.data, b->digest.data, a->digest.len) != 0;
}

/* Members that have applied the same entries must have the same directory. */
static void judge_digest(const struct judging *judging, const struct view_member *member)
{
	for (const struct view_member *other = judging->view->members; other < member; other++)
		if (view_belongs(other) && !has_damaged_state(member) &&
		    !has_damaged_state(other) &&
		    has_other_digest(member->answer.status, other->answer.status)) {
			judge_report(judging, FINDING_DIRECTORY_DIFFERS, member->answer.name,
			             DETAILS(other->answer.name,
			                     NUMBER(member->answer.status->applied_index)));
			return;
		}
}

static void judge_expiry(const struct judging *judging, const struct view_member *member,
                         enum vital which, enum finding_id expired, enum finding_id expiring,
                         enum finding_id ageing)
{
	int64_t left_s = member->vitals.numbers[which], days = left_s / STATUS_DAY_S;
	char left[32];
	snprintf(left, sizeof left, "%" PRId64 " day%s", days, days == 1 ? "" : "s");
	if (left_s && left_s < STATUS_NOTICE_S)
		judge_report(judging,
		             left_s < 0                 ? expired
		             : left_s < STATUS_EXPIRY_S ? expiring
		                                        : ageing,
		             member->answer.name, DETAILS(left));
	if (which == VITAL_CERTIFICATE_S &&
	    expiry_is_overdue(left_s, member->vitals.numbers[VITAL_LIFETIME_S]))
		judge_report(judging, FINDING_RENEWAL_OVERDUE, member->answer.name, DETAILS(left));
}

static void judge_pin(const struct judging *judging, const struct view_member *member)
{
	static const enum finding_id ids[] = {
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_REFUSED] = FINDING_PIN_REFUSED,
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_BLOCKED] = FINDING_PIN_BLOCKED,
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_UNREADABLE] = FINDING_PIN_UNREADABLE,
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FILE_CHANGED] = FINDING_PIN_UNCHECKED,
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_NEEDS_RESTART] = FINDING_PIN_OLD,
	};
	int64_t state = member->vitals.numbers[VITAL_PIN_STATE];
	if (state > CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FITS && (size_t)state < COUNT(ids))
		judge_report(judging, ids[state], member->answer.name, NO_DETAILS);
}

static void judge_exposure(const struct judging *judging, const struct view_member *member)
{
	const int64_t *numbers = member->vitals.numbers;
	if (numbers[VITAL_PAIR_EXPOSES] > 0)
		judge_report(judging, FINDING_PAIR_EXPOSES, member->answer.name, NO_DETAILS);
	if (numbers[VITAL_TOKEN_EXPOSES] > 0)
		judge_report(judging, FINDING_TOKEN_EXPOSES, member->answer.name, NO_DETAILS);
}

static void judge_disclosure(const struct judging *judging, const struct view_member *member)
{
	const char *name = member->answer.name;
	int64_t flags = member->vitals.numbers[VITAL_DISCLOSURE];

	if (flags & DISCLOSURE_DERIVES)
		judge_report(judging, FINDING_TOKEN_DERIVES, name, NO_DETAILS);
	if (flags & DISCLOSURE_SHORTENS)
		judge_report(judging, FINDING_TOKEN_SHORTENS, name, NO_DETAILS);

	/* A token that does not serve has its own finding, and is tested when it returns. */
	if (flags == DISCLOSURE_UNTESTED && member->vitals.numbers[VITAL_STATE] == NODE_SERVING)
		judge_report(judging, FINDING_REVEAL_TEST_FAILED, name, NO_DETAILS);
}

static void judge_credentials(const struct judging *judging, const struct view_member *member)
{
	judge_expiry(judging, member, VITAL_CERTIFICATE_S, FINDING_CERTIFICATE_EXPIRED,
	             FINDING_CERTIFICATE_EXPIRING, FINDING_CERTIFICATE_AGEING);
	judge_expiry(judging, member, VITAL_AUTHORITY_S, FINDING_AUTHORITY_EXPIRED,
	             FINDING_AUTHORITY_EXPIRING, FINDING_AUTHORITY_AGEING);
	if (*member->vitals.texts[VITAL_RELOAD_FAILURE])
		add_with_reason(judging, FINDING_RELOAD_FAILED, member, VITAL_RELOAD_FAILURE);
	judge_pin(judging, member);
	judge_exposure(judging, member);
	judge_disclosure(judging, member);
}

static void judge_resources(const struct judging *judging, const struct view_member *member)
{
	const int64_t *numbers = member->vitals.numbers,
		      connections_max = numbers[VITAL_CONNECTIONS_MAX];
	const char *name = member->answer.name;
	uint64_t directory_size = judging->view->facts ? judging->view->facts->directory_file_bytes
	                                               : 0;
	if (member->has_vitals && numbers[VITAL_FAILED_AGO_S] >= 0 &&
	    numbers[VITAL_FAILED_AGO_S] < FAILED_RECENTLY_S)
		judge_report(judging, FINDING_REQUESTS_FAILING, name, NO_DETAILS);
	if (numbers[VITAL_DISK_SIZE] > 0 &&
	    (uint64_t)numbers[VITAL_DISK_FREE] < DISK_FREE_MIN + 2 * directory_size)
		judge_report(judging, FINDING_DISK_LOW, name,
		             DETAILS(NUMBER(numbers[VITAL_DISK_FREE] / (1 << 20))));
	if (connections_max > 0 &&
	    numbers[VITAL_CONNECTIONS] >= connections_max - connections_max / 10)
		judge_report(judging, FINDING_CONNECTIONS_HIGH, name,
		             DETAILS(NUMBER(numbers[VITAL_CONNECTIONS]), NUMBER(connections_max)));
}

static bool is_within_a_day(int64_t age_s)
{
	return age_s > 0 && age_s < STATUS_DAY_S;
}

/* The age comes from another host, so it may be any number. */
static struct status_words format_seconds(int64_t age_s)
{
	return status_format_age((age_s < INT32_MAX ? age_s : INT32_MAX) * 1000);
}

static void judge_disk_history(const struct judging *judging, const struct view_member *member)
{
	const int64_t *numbers = member->vitals.numbers;
	const char *name = member->answer.name;
	if (is_within_a_day(numbers[VITAL_REPAIRED_AGO_S]))
		judge_report(judging, FINDING_STATE_REPAIRED, name,
		             DETAILS(format_seconds(numbers[VITAL_REPAIRED_AGO_S]).text));
	if (numbers[VITAL_REPAIRS] > REPAIRS_TOLERATED)
		judge_report(judging, FINDING_DISK_UNRELIABLE, name,
		             DETAILS(NUMBER(numbers[VITAL_REPAIRS])));
	if (numbers[VITAL_UNCONVERTED_STATES] > 0)
		judge_report(judging, FINDING_UNCONVERTED_STATE, name, NO_DETAILS);

	/* The time before the node's start does not count. */
	int64_t unchecked_s = numbers[VITAL_CHECKED_AGO_S];
	if (!unchecked_s || unchecked_s > numbers[VITAL_UPTIME_S])
		unchecked_s = numbers[VITAL_UPTIME_S];
	if (unchecked_s > UNCHECKED_S_MAX && !has_damaged_state(member))
		judge_report(judging, FINDING_STATE_UNCHECKED, name,
		             DETAILS(format_seconds(unchecked_s).text));
}

/* A token that fails its tests explains both findings, and has a finding of its own. */
static void judge_token_history(const struct judging *judging, const struct view_member *member)
{
	const int64_t *numbers = member->vitals.numbers;
	const char *name = member->answer.name;
	if (*member->vitals.texts[VITAL_FAILING_ALGORITHMS])
		return;

	if (is_within_a_day(numbers[VITAL_WRONG_RESULT_AGO_S]))
		judge_report(judging, FINDING_RESULTS_DISCARDED, name,
		             DETAILS(format_seconds(numbers[VITAL_WRONG_RESULT_AGO_S]).text,
		                     NUMBER(numbers[VITAL_WRONG_RESULTS])));

	int64_t unopened = numbers[VITAL_KEYS_UNOPENED];
	if (unopened > 0)
		judge_report(judging, FINDING_KEYS_UNOPENED, name,
		             DETAILS(NUMBER(unopened), unopened == 1 ? "" : "s"));
}

/* NULL if no member has seen one. */
static const char *find_clone(const struct cluster_view *view, const char *node)
{
	for (size_t i = 0; i < view->count; i++) {
		const Craton__Status *status = view_belongs(&view->members[i])
		                                       ? view->members[i].answer.status
		                                       : NULL;
		for (size_t j = 0; status && j < status->n_peers; j++)
			if (*status->peers[j]->clone && strcmp(status->peers[j]->name, node) == 0)
				return status->peers[j]->clone;
	}
	return NULL;
}

/* A witness has to lead while no other voter can take over. The other findings then say why. */
static void judge_witness(const struct judging *judging, const struct view_member *member)
{
	const struct cluster_view *view = judging->view;
	if (member->is_isolated || strcmp(view_name_role(view, member), "leader") != 0)
		return;
	for (const struct view_member *other = view->members; other < view->members + view->count;
	     other++)
		if (other->is_voter && view_may_serve(other) && !other->is_isolated &&
		    !other->is_suspended) {
			judge_report(judging, FINDING_WITNESS_LEADS, member->answer.name,
			             DETAILS(view_get_node(other)));
			return;
		}
}

static void judge_resident_keys(const struct judging *judging, const struct view_member *member)
{
	const struct cluster_view *view = judging->view;
	const char *name = member->answer.name;
	const char *node = view_get_node(member);

	const Craton__MemberHoldings *holdings = view_find_holdings(view, node);
	if (holdings && holdings->has_second_token && *holdings->trouble)
		judge_report(judging, FINDING_SECOND_TOKEN_OUT, name, DETAILS(holdings->trouble));

	if (holdings && holdings->missing && view_is_working_holder(view, node)) {
		struct key_tally missing = { .keys = 0 };
		key_tally_add(&missing, holdings->missing);
		judge_report(judging, FINDING_KEY_MISSING, name,
		             DETAILS(key_tally_format(&missing).text,
		                     status_describe_second_token(holdings).text));
	}

	struct key_tally sole = view_find_sole_keys(view, node, false);
	if (sole.keys && view_is_working_holder(view, node) && !standalone_has_one_token(view))
		judge_report(judging, FINDING_LAST_HOLDER, name,
		             DETAILS(key_tally_format(&sole).text));

	if (member->answer.status && member->answer.status->holds_back_so_pins)
		judge_report(judging, FINDING_SO_PINS_HELD_BACK, name, NO_DETAILS);
}

static void judge_running(const struct judging *judging, const struct view_member *member)
{
	const char *name = member->answer.name;
	judge_state(judging, member);
	judge_hung_disk(judging, member);
	judge_contact(judging, member);
	judge_address(judging, member);
	judge_links(judging, member);
	if (member->vitals.numbers[VITAL_ABSTAINS] > 0)
		judge_report(judging, FINDING_ABSTAINS, name, NO_DETAILS);
	if (member->lag > LAG_MAX && !view_has_hung_disk(member))
		judge_report(judging, FINDING_BEHIND, name, DETAILS(NUMBER(member->lag)));
	judge_digest(judging, member);
	judge_resources(judging, member);
	judge_disk_history(judging, member);
	judge_token_history(judging, member);
	judge_resident_keys(judging, member);
	if (member->is_witness)
		judge_witness(judging, member);
	else if (member->duty == CRATON__DUTY__DUTY_DRAINING)
		judge_report(judging, FINDING_DRAINING, name, NO_DETAILS);
}

void status_judge_member(const struct cluster_view *view, const struct view_member *member,
                         finding_visitor *visit, void *context)
{
	const struct judging judging = { view, visit, context };
	const char *clone = find_clone(view, view_get_node(member));
	if (judge_reach(&judging, member))
		judge_running(&judging, member);
	if (view_belongs(member))
		judge_credentials(&judging, member);
	if (clone)
		judge_report(&judging, FINDING_CLONED, member->answer.name, DETAILS(clone));
}
