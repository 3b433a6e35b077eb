/* The steps of a request for approval (an "act" in the code): an administrator makes it, approvers
 * vote for it, and then it is used or withdrawn. */
#include "store/approval/approval_private.h"
#include "store/parts.h"
#include "store/cluster/cluster_setting.h"
#include <string.h>

/* The most nodes that can use one approval. It is more than a cluster has members. */
#define DONE_BY_MAX 64

/* An event that is being applied, and the state of the approvals before it. */
struct approval_step {
	struct directory *directory;
	const Craton__Event *event;
	struct request_record *record;
	Craton__Approvals *state;
};

/* Appends an audit record about a request for approval. Its detail has the approvers whose votes
 * count, the number of votes required, and the request's description. */
static enum err record_act(const struct approval_step *step, const char *action,
                           const Craton__Act *act)
{
	struct setting_name label = setting_name_member("", act->id);
	struct audit_detail detail;
	size_t count = 0;

	audit_detail_begin(&detail);
	audit_detail_add(&detail, "votes=");
	for (size_t i = 0; i < act->n_votes; i++) {
		const Craton__Approver *voter = approvals_find_voter(step->state, &act->votes[i]);
		if (voter)
			audit_detail_add(&detail, "%s%s", count++ ? "," : "", voter->name);
	}
	audit_detail_add(&detail, " required=%u act=%s", step->state->required, act->words);

	return audit_append_change(step->directory,
	                           &(struct audit_change){ .action = action,
	                                                   .label = label.text,
	                                                   .detail = detail.text });
}

bool event_is_from_root(const Craton__Event *event)
{
	return !event->actor && event->source && event->source->is_local;
}

static bool is_asker(const Craton__Event *event, const Craton__Act *act)
{
	if (!event->actor)
		return !act->asker->key.len;
	return approval_key_equal(&event->actor->key, &act->asker->key);
}

/* ---- using */

static bool is_done_by(const Craton__Act *act, const char *node)
{
	for (size_t i = 0; i < act->n_done_by; i++)
		if (strcmp(act->done_by[i], node) == 0)
			return true;
	return false;
}

static const Craton__Act *find_act(const struct approval_step *step, const char *words)
{
	for (size_t i = 0; i < step->state->n_acts; i++) {
		const Craton__Act *act = step->state->acts[i];
		if (is_asker(step->event, act) && strcmp(act->words, words) == 0 &&
		    !is_done_by(act, step->event->source->node))
			return act;
	}
	return NULL;
}

/* Notes that the event's node has used the approval `act`, which each node may use once. The
 * request stays stored for the other nodes. Every other request that some nodes have used already
 * is deleted. The present change may reverse the change of such a request, so the remaining nodes
 * must not make that older change any more. */
static enum err use_on_node(const struct approval_step *step, const Craton__Act *act)
{
	char *done_by[DONE_BY_MAX];
	Craton__Act rest = *act;
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < step->state->n_acts; i++)
		if (step->state->acts[i]->n_done_by)
			err = table_act_write(step->directory, step->state->acts[i]->id, NULL);
	if (err != ERR_OK || act->n_done_by >= DONE_BY_MAX)
		return err;

	for (size_t i = 0; i < act->n_done_by; i++)
		done_by[i] = act->done_by[i];
	done_by[rest.n_done_by++] = step->event->source->node;
	rest.done_by = done_by;
	return table_act_write(step->directory, act->id, &rest);
}

/* Called after `act` has approved giving the domain keys to a spare token. Rewrites the request's
 * text so that its votes now approve adding that token to the cluster's list of spares. A token
 * that holds the domain keys should always be in that list, so this needs no second round of
 * votes. */
static enum err pass_to_spare(const struct approval_step *step, const Craton__Act *act,
                              const Craton__SpareToken *token)
{
	Craton__Act rest = *act;
	struct buf words;

	buf_init(&words, ACT_WORDS_MAX);
	act_describe_spare(token, &words);
	buf_add_u8(&words, 0);
	rest.words = (char *)words.data;

	enum err err = ERR_NO_MEMORY;
	if (!words.failed)
		err = table_act_write(step->directory, act->id, &rest);

	buf_finish(&words);
	return err;
}

static enum err use_act(const struct approval_step *step, const Craton__Act *act)
{
	const Craton__ActBegun *begun = NULL;
	if (step->event->change_case == CRATON__EVENT__CHANGE_ACT_BEGUN)
		begun = step->event->act_begun;

	enum err err = record_act(step, "approval.use", act);
	if (err != ERR_OK)
		return err;

	if (begun && begun->is_for_each_node)
		return use_on_node(step, act);
	if (begun && begun->spare)
		return pass_to_spare(step, act, begun->spare);
	return table_act_write(step->directory, act->id, NULL);
}

/* Applies the event if its request has enough votes, and otherwise sets OUTCOME_WAITS. The approval
 * is used up only if the change succeeds, so a failed change can be tried again. */
static enum err apply_if_approved(const struct approval_step *step, const struct event_kind *kind,
                                  const Craton__Act *act)
{
	if (!act_is_approved(step->state, act, step->directory->now_ms)) {
		step->record->outcome = OUTCOME_WAITS;
		step->record->slot = act->id;
		return ERR_OK;
	}

	enum err err = audit_apply_event(step->directory, kind, step->event, step->record);
	if (err != ERR_OK || step->record->outcome != OUTCOME_DONE)
		return err;

	return use_act(step, act);
}

/* ---- asking */

/* Returns true if the event's sender may make a further request for approval. Each sender may have
 * ACTS_OF_ASKER_MAX requests pending. All senders that are neither approvers nor root also share
 * the limit ACTS_OF_OTHERS_MAX. */
static bool has_place(const struct approval_step *step)
{
	size_t own = 0, others = 0;
	for (size_t i = 0; i < step->state->n_acts; i++) {
		const Craton__Act *act = step->state->acts[i];
		if (is_asker(step->event, act))
			own++;
		if (act->asker->key.len && !approvals_find_actor(step->state, act->asker))
			others++;
	}

	bool is_other = step->event->actor &&
	                !approvals_find_actor(step->state, step->event->actor);
	return own < ACTS_OF_ASKER_MAX && !(is_other && others >= ACTS_OF_OTHERS_MAX);
}

/* Sets the times of a new request. Root's request to switch approvals off also gets `due_ms`, the
 * time from which it counts as approved without votes. */
static enum err set_times(const struct approval_step *step, const struct act_words *words,
                          Craton__Act *act)
{
	uint64_t wait_ms = 0;
	bool is_rescue = event_is_from_root(step->event) && !words->required;
	enum err err = ERR_OK;
	if (is_rescue)
		err = cluster_setting_read(&step->directory->writer, SETTING_APPROVALS_WAIT,
		                           &wait_ms);

	act->asked_ms = step->directory->now_ms;
	act->due_ms = is_rescue ? act->asked_ms + (int64_t)wait_ms : 0;
	act->expires_ms = act->asked_ms + (int64_t)wait_ms + ACT_LIFE_MS;
	return err;
}

static enum err add_act(const struct approval_step *step, const struct event_kind *kind,
                        const struct act_words *words)
{
	const Craton__Event *event = step->event;
	Craton__CertificateInfo asker = CRATON__CERTIFICATE_INFO__INIT;
	Craton__Act act = CRATON__ACT__INIT;
	uint64_t era = 0;
	if (!has_place(step)) {
		step->record->outcome = OUTCOME_TOO_MANY_ACTS;
		return ERR_OK;
	}

	asker.identity = event->source->client;
	if (event->actor)
		asker = *event->actor;

	enum err err = era_read(&step->directory->writer, &era);
	act.index = step->record->index;
	act.id = (uint32_t)(act.index - era);
	act.words = (char *)words->text.data;
	act.asker = &asker;
	act.votes = &asker.key;
	act.n_votes = approvals_find_actor(step->state, event->actor) != NULL;

	if (err == ERR_OK)
		err = set_times(step, words, &act);
	if (err == ERR_OK)
		err = table_act_write(step->directory, act.id, &act);
	if (err == ERR_OK)
		err = record_act(step, "approval.request", &act);
	return err == ERR_OK ? apply_if_approved(step, kind, &act) : err;
}

static enum err apply_described(const struct approval_step *step, const struct event_kind *kind,
                                const struct act_words *words)
{
	if (words->text.size && words->approvers_left < words->required) {
		step->record->outcome = OUTCOME_TOO_FEW_APPROVERS;
		return ERR_OK;
	}

	if (!words->text.size || !step->state->required)
		return audit_apply_event(step->directory, kind, step->event, step->record);

	/* The event needs approval, but does not say who sent it, so it is rejected as stale. Nodes
	 * add the sender only once they have seen the cluster reach the format level AUDIT_LEVEL,
	 * so the proposing node was behind. */
	if (!step->event->source) {
		step->record->outcome = OUTCOME_STALE;
		return ERR_OK;
	}

	const Craton__Act *act = find_act(step, (const char *)words->text.data);
	if (act)
		return apply_if_approved(step, kind, act);
	return add_act(step, kind, words);
}

enum err approvals_apply_event(struct directory *directory, const struct event_kind *kind,
                               const Craton__Event *event, struct request_record *record)
{
	struct approval_step step = { directory, event, record, NULL };
	struct act_words words = { .required = 0 };
	if (directory->level < APPROVALS_LEVEL || !event_may_be_act(event))
		return audit_apply_event(directory, kind, event, record);
	if (event->actor && event->actor->key.len != SHA256_SIZE)
		return ERR_OK;

	enum err err = approvals_prune(directory, &step.state);
	if (err == ERR_OK)
		err = act_describe(directory, step.state, event, &words);
	if (err == ERR_OK)
		err = apply_described(&step, kind, &words);

	buf_finish(&words.text);
	craton__approvals__free_unpacked(step.state, NULL);
	return err;
}

static enum err apply_act_begun(struct directory *directory, const Craton__Event *event,
                                struct request_record *record)
{
	if (directory->level >= APPROVALS_LEVEL && event->source && event->act_begun->words[0])
		record->outcome = OUTCOME_DONE;
	return ERR_OK;
}

const struct event_kind event_act_begun = { apply_act_begun, NULL, NULL, EVENT_REVOKES_NOTHING };

/* ---- voting */

/* Gives or withdraws the vote of `voter`. The votes of keys that no longer belong to a valid
 * approver are dropped here, so a request never has more than APPROVERS_MAX votes. */
static enum err set_vote(const struct approval_step *step, const Craton__Act *act,
                         const Craton__Approver *voter, bool is_given)
{
	ProtobufCBinaryData votes[APPROVERS_MAX];
	Craton__Act changed = *act;
	changed.votes = votes;
	changed.n_votes = 0;

	for (size_t i = 0; i < act->n_votes && changed.n_votes < APPROVERS_MAX - 1; i++)
		if (approvals_find_voter(step->state, &act->votes[i]) &&
		    !approval_key_equal(&act->votes[i], &voter->certificate->key))
			votes[changed.n_votes++] = act->votes[i];
	if (is_given)
		votes[changed.n_votes++] = voter->certificate->key;

	enum err err = table_act_write(step->directory, act->id, &changed);
	if (err != ERR_OK)
		return err;

	return record_act(step, is_given ? "approval.vote" : "approval.unvote", &changed);
}

/* Applies a vote or a withdrawal. A withdrawal by the requester or by root deletes the whole
 * request. Other approvers can withdraw only their own votes. Otherwise a thief with an approver's
 * key could veto the revocation of that key. */
static enum err vote_on(const struct approval_step *step, const Craton__Act *act)
{
	const Craton__Event *event = step->event;
	const Craton__Approver *voter = approvals_find_actor(step->state, event->actor);
	bool is_withdrawn = event->approval_voted->is_withdrawn;
	bool removes_act = is_withdrawn && (is_asker(event, act) || event_is_from_root(event));

	step->record->outcome = voter || removes_act ? OUTCOME_DONE : OUTCOME_LOCKED;
	if (!removes_act)
		return voter ? set_vote(step, act, voter, !is_withdrawn) : ERR_OK;

	enum err err = table_act_write(step->directory, act->id, NULL);
	return err == ERR_OK ? record_act(step, "approval.withdraw", act) : err;
}

/* Applies an ApprovalVote event. The outcome is OUTCOME_NOT_FOUND if no pending request has the
 * vote's id and description, and OUTCOME_LOCKED if the sender may not vote. */
static enum err apply_approval_voted(struct directory *directory, const Craton__Event *event,
                                     struct request_record *record)
{
	const Craton__ApprovalVote *vote = event->approval_voted;
	struct approval_step step = { directory, event, record, NULL };
	if (directory->level < APPROVALS_LEVEL || !event->source)
		return ERR_OK;

	enum err err = approvals_prune(directory, &step.state);
	record->outcome = OUTCOME_NOT_FOUND;
	for (size_t i = 0; err == ERR_OK && i < step.state->n_acts; i++)
		if (step.state->acts[i]->id == vote->id &&
		    strcmp(step.state->acts[i]->words, vote->words) == 0)
			err = vote_on(&step, step.state->acts[i]);

	craton__approvals__free_unpacked(step.state, NULL);
	return err;
}

const struct event_kind event_approval_voted = { apply_approval_voted, NULL, NULL,
	                                         EVENT_REVOKES_NOTHING };
