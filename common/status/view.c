#include "common/status/view.h"
#include "common/status/sharing.h"
#include "common/status/status_private.h"
#include "common/wire/duty.h"
#include "common/wire/levels.h"
#include <stdlib.h>
#include <string.h>

#define SILENCE_MS 3000 /* a peer that runs sends something twice a second */

bool view_is_heard(bool is_connected, int64_t heard_ms_ago)
{
	return is_connected && heard_ms_ago >= 0 && heard_ms_ago < SILENCE_MS;
}

static const Craton__PeerStatus *find_peer(const Craton__Status *status, const char *name)
{
	for (size_t i = 0; i < status->n_peers; i++)
		if (strcmp(status->peers[i]->name, name) == 0)
			return status->peers[i];
	return NULL;
}

bool view_hears_leader(const Craton__Status *status)
{
	if (status->in_contact || strcmp(status->role, "learner") != 0)
		return status->in_contact;
	const Craton__PeerStatus *leader = find_peer(status, status->leader);
	return leader && leader->connected;
}

const char *view_name_version(const char *version)
{
	return *version ? version : "unknown";
}

const char *view_get_node(const struct view_member *member)
{
	return member->answer.status && *member->answer.status->node ? member->answer.status->node
	                                                             : member->answer.name;
}

bool view_belongs(const struct view_member *member)
{
	return !member->answer.is_foreign && !member->answer.is_left_behind;
}

bool view_is_removed(const struct view_member *member)
{
	return member->record && member->record->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED;
}

bool status_has_setting(const Craton__Status *status, const char *name, const char *value)
{
	for (size_t i = 0; i < status->n_settings; i++)
		if (strcmp(status->settings[i]->name, name) == 0)
			return strcmp(status->settings[i]->value, value) == 0;
	return false;
}

bool status_awaits_floor(const Craton__Status *status)
{
	return status && status->applied_index && status->level < LEVEL_FLOOR &&
	       node_state_parse(status->state) == NODE_STARTING;
}

bool view_has_hung_disk(const struct view_member *member)
{
	return member->vitals.numbers[VITAL_DISK_STALL_MS] > 0 && !member->is_suspended;
}

bool view_is_stalled(size_t voters, size_t working, size_t stalled)
{
	return stalled && working <= voters / 2;
}

bool view_may_serve(const struct view_member *member)
{
	return view_belongs(member) && !member->is_witness && member->is_running &&
	       (!member->has_vitals || member->vitals.numbers[VITAL_STATE] == NODE_SERVING);
}

/* ---- one member, from its own answer */

static bool is_heard(const Craton__PeerStatus *peer)
{
	return view_is_heard(peer->connected, peer->heard_ms_ago);
}

static void begin_vitals(struct vitals *vitals, const char *state, bool has_majority)
{
	*vitals = (struct vitals){ .numbers = { [VITAL_STATE] = node_state_parse(state),
		                                [VITAL_HAS_MAJORITY] = has_majority,
		                                [VITAL_FAILED_AGO_S] = -1 } };
}

static void read_status(const Craton__Status *status, struct view_member *member)
{
	if (!vitals_unpack(status->vitals.data, status->vitals.len, &member->vitals))
		begin_vitals(&member->vitals, status->state, status->in_contact);
	member->is_voter = strcmp(status->role, "learner") != 0 &&
	                   member->vitals.numbers[VITAL_IS_OUTSIDE] <= 0;
	member->is_witness = status->is_witness;
	member->is_suspended = status->is_suspended;
	member->is_isolated = !*status->leader || !view_hears_leader(status);
	member->lag = member->vitals.numbers[VITAL_LAG];
	member->duty = status->duty;
	member->version = view_name_version(status->version);
	member->voters_reached = member->is_voter;
	for (size_t i = 0; i < status->n_peers; i++)
		member->voters_reached += status->peers[i]->voter && is_heard(status->peers[i]);
}

static void read_health(const Craton__NodeHealth *health, struct view_member *member)
{
	begin_vitals(&member->vitals, health->state, health->in_contact);
	member->vitals.numbers[VITAL_CERTIFICATE_S] = member->answer.certificate_s;
	member->is_witness = health->is_witness;
	member->vitals.numbers[VITAL_DISK_STALL_MS] = health->disk_stall_ms;
	member->is_suspended = health->is_suspended && !health->disk_stall_ms;
	member->is_isolated = !health->in_contact;
	member->version = health->version;
	member->voters_reached = health->voters_connected;
}

static void read_answer(const struct view_answer *answer, struct view_member *member)
{
	*member = (struct view_member){ .answer = *answer,
		                        .lag = -1,
		                        .version = view_name_version("") };
	member->has_answered = member->is_running = member->has_vitals = answer->status ||
	                                                                 answer->health;
	if (answer->status)
		read_status(answer->status, member);
	else if (answer->health)
		read_health(answer->health, member);
	else
		member->vitals.numbers[VITAL_CERTIFICATE_S] = answer->certificate_s;
}

/* ---- one member, from what another one says */

static int64_t count_entries(uint64_t applied, uint64_t committed)
{
	return committed > applied && committed - applied < INT64_MAX
	               ? (int64_t)(committed - applied)
	               : 0;
}

/* A report is up to a sample old, so its index is compared with the informed member's only if the
 * peer does not hear the leader itself. */
static void read_peer(const Craton__Status *facts, const Craton__PeerStatus *peer,
                      struct view_member *member)
{
	const int64_t *numbers = member->vitals.numbers;
	member->is_running = is_heard(peer);
	bool has_report = vitals_unpack(peer->vitals.data, peer->vitals.len, &member->vitals);
	member->has_vitals = member->is_running && has_report;
	if (!member->has_vitals)
		member->vitals = (struct vitals){
			.numbers = { [VITAL_RUNNER] = has_report ? numbers[VITAL_RUNNER] : 0 }
		};
	member->is_suspended = member->is_running && peer->is_suspended;
	member->is_isolated = member->has_vitals && !numbers[VITAL_HAS_MAJORITY] &&
	                      numbers[VITAL_FOLLOWS_LEADER] <= 0;
	member->duty = peer->duty;
	member->version = view_name_version(peer->version);
	if (numbers[VITAL_HAS_MAJORITY])
		member->lag = numbers[VITAL_LAG];
	else if (peer->match_index)
		member->lag = count_entries(peer->match_index, facts->commit_index);
	else if (member->has_vitals)
		member->lag = count_entries((uint64_t)numbers[VITAL_APPLIED], facts->commit_index);
}

/* ---- the whole */

static int64_t rank_answer(const struct view_answer *answer)
{
	if (answer->is_foreign || answer->is_left_behind)
		return 0;
	if (answer->health)
		return 1 + (int64_t)answer->health->voters_connected +
		       (answer->health->in_contact ? INT64_C(1) << 32 : 0);
	if (!answer->status)
		return 0;
	if (answer->status->is_partial)
		return 1;
	return 2 + 2 * (answer->status->in_contact != 0) +
	       (strcmp(answer->status->role, "leader") == 0);
}

/* `count` if there is none. */
static size_t find_informed(const struct view_answer *answers, size_t count)
{
	size_t found = count;
	for (size_t i = 0; i < count; i++)
		if (rank_answer(&answers[i]) > (found < count ? rank_answer(&answers[found]) : 0))
			found = i;
	return found;
}

static struct view_member *find_member(const struct cluster_view *view, const char *node)
{
	for (size_t i = 0; i < view->count; i++)
		if (strcmp(view_get_node(&view->members[i]), node) == 0)
			return &view->members[i];
	return NULL;
}

/* The present member of that name, or else the last one that was removed. */
static const Craton__Member *find_record(const struct cluster_view *view, const char *name)
{
	const Craton__Member *found = NULL;
	for (size_t i = 0; i < view->record_count; i++)
		if (strcmp(view->records[i]->name, name) == 0 &&
		    (!found || found->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED))
			found = view->records[i];
	return found;
}

bool view_is_working_voter(const struct view_member *member)
{
	return member->is_voter && view_belongs(member) && member->is_running &&
	       !member->is_suspended && !view_has_hung_disk(member) && !member->is_isolated &&
	       member->vitals.numbers[VITAL_ABSTAINS] <= 0;
}

static void count_voter(struct cluster_view *view, const struct view_member *member)
{
	if (!member->is_voter)
		return;

	view->voters++;
	view->voters_working += view_is_working_voter(member);
	view->voters_stalled += view_has_hung_disk(member) &&
	                        member->vitals.numbers[VITAL_DISK_STALL_MS] >= VIEW_DISK_STALLED_MS;
}

static void add_peer(struct cluster_view *view, const Craton__PeerStatus *peer)
{
	struct view_member *member = find_member(view, peer->name);
	if (!member) {
		const Craton__Member *record = find_record(view, peer->name);
		member = &view->members[view->count++];
		read_answer(
			&(struct view_answer){ .name = peer->name,
		                               .address = record ? record->client_address : "" },
			member);
	}
	member->peer = peer;
	member->is_voter = peer->voter;
	if (!member->has_answered)
		read_peer(view->facts, peer, member);
	count_voter(view, member);
}

static void add_configuration(struct cluster_view *view)
{
	count_voter(view, view->informed);
	for (size_t i = 0; i < view->facts->n_peers; i++)
		add_peer(view, view->facts->peers[i]);
}

/* A client learns only the numbers. */
static void count_voters_for_client(struct cluster_view *view, const Craton__NodeHealth *health)
{
	view->witnesses = health->witnesses;
	view->tokens = health->tokens;
	view->tokens_working = health->tokens_working;
	view->voters = health->voters;
	view->voters_working = health->voters_working;
	view->voters_stalled = health->voters_stalled;
}

static void add_informed(struct cluster_view *view, const struct view_member *informed)
{
	view->informed = informed;
	view->facts = informed->answer.status;
	if (view->facts && !view->records) {
		view->records = view->facts->members;
		view->record_count = view->facts->n_members;
	}
	if (view->facts)
		add_configuration(view);
	else if (informed->answer.health)
		count_voters_for_client(view, informed->answer.health);
}

/* Only the nodes of the configuration count: a craton.conf may list others. */
static void count_token(struct cluster_view *view, const struct view_member *member)
{
	if (!view->facts || (!member->peer && member != view->informed))
		return;
	view->witnesses += member->is_witness;
	view->tokens += !member->is_witness;
	view->tokens_working += view_may_serve(member);
}

static bool is_standalone(const struct cluster_view *view)
{
	if (!view->facts || !status_has_setting(view->facts, "layout", "standalone"))
		return false;

	struct sharing sharing;
	sharing_find(view, &sharing);
	return sharing.hosts <= 1;
}

bool view_init(struct cluster_view *view, const struct view_answer *answers, size_t count,
               const Craton__MemberListReply *list, const char *file, int64_t wall_ms)
{
	size_t informed = find_informed(answers, count);
	size_t peer_count = informed < count && answers[informed].status
	                            ? answers[informed].status->n_peers
	                            : 0;
	*view = (struct cluster_view){ .records = list ? list->members : NULL,
		                       .record_count = list ? list->n_members : 0,
		                       .file = file,
		                       .wall_ms = wall_ms };
	view->members = calloc(count + peer_count + 1, sizeof *view->members);
	if (!view->members)
		return false;
	for (; view->count < count; view->count++)
		read_answer(&answers[view->count], &view->members[view->count]);
	if (informed < count)
		add_informed(view, &view->members[informed]);
	for (struct view_member *member = view->members; member < view->members + view->count;
	     member++) {
		member->record = view_belongs(member) ? find_record(view, view_get_node(member))
		                                      : NULL;
		if (!member->has_answered && member->record)
			member->is_witness = member->record->is_witness;
		count_token(view, member);
		view->has_majority |= view_belongs(member) &&
		                      member->vitals.numbers[VITAL_HAS_MAJORITY] &&
		                      !member->is_isolated;
	}

	if (view->has_majority &&
	    view_is_stalled(view->voters, view->voters_working, view->voters_stalled)) {
		view->has_majority = false;
		view->is_stalled = true;
	}

	view->is_standalone = is_standalone(view);
	if (view->facts && (view->facts->is_partial || status_awaits_floor(view->facts)))
		view->facts = NULL;
	return true;
}

void view_finish(struct cluster_view *view)
{
	free(view->members);
	*view = (struct cluster_view){ 0 };
}

/* ---- words */

const char *view_name_own_state(enum node_state state, bool is_witness)
{
	return is_witness && state == NODE_SERVING ? "running" : node_state_name(state);
}

const char *view_name_state(const struct view_member *member)
{
	int64_t state = member->vitals.numbers[VITAL_STATE];
	if (!member->is_running || (member->answer.is_listed && !member->has_answered))
		return "unreachable";
	if (!view_belongs(member))
		return member->answer.is_left_behind ? "left behind" : "another cluster";
	if (!member->has_vitals)
		return "connected";
	if (state == NODE_SERVING && member->is_isolated)
		return "isolated";
	return member->answer.status && !member->is_witness
	               ? member->answer.status->state
	               : view_name_own_state((enum node_state)state, member->is_witness);
}

const char *view_name_role(const struct cluster_view *view, const struct view_member *member)
{
	if (member->answer.status)
		return member->answer.status->role;
	if (!member->is_voter)
		return "learner";
	if (!member->is_running)
		return "voter";
	return view->facts && strcmp(view->facts->leader, member->answer.name) == 0 ? "leader"
	                                                                            : "follower";
}

const char *view_name_duty(Craton__Duty duty)
{
	const char *name = duty_name(duty);
	return name ? name : "unknown";
}

const char *view_name_member_duty(const struct view_member *member)
{
	return member->is_witness ? "witness" : view_name_duty(member->duty);
}

const char *view_find_protection(const struct cluster_view *view, const struct view_member *member)
{
	for (size_t i = 0; view->facts && i < view->facts->n_tokens; i++)
		if (strcmp(view->facts->tokens[i]->node, view_get_node(member)) == 0)
			return view->facts->tokens[i]->level;
	return "";
}

const ProtobufCBinaryData *view_find_domain(const struct cluster_view *view)
{
	for (size_t i = 0; i < view->count; i++) {
		const Craton__Status *status = view->members[i].answer.status;
		if (status && view_belongs(&view->members[i]) && view_names_domain(status))
			return &status->domain;
	}
	return NULL;
}

bool view_names_domain(const Craton__Status *status)
{
	static const uint8_t unknown[32];
	return status->domain.len == sizeof unknown &&
	       memcmp(status->domain.data, unknown, sizeof unknown) != 0;
}
