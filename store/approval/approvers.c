/* Applies the event that adds or removes an approver (an administrator who may vote), or renews an
 * approver's key. */
#include "store/approval/approval_private.h"
#include "store/parts.h"
#include "common/wire/transport/identity.h"
#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

static bool is_name(const char *name)
{
	size_t size = strlen(name);
	return size > 0 && size <= APPROVER_NAME_MAX && strspn(name, NAME_CHARACTERS) == size;
}

bool approver_set_is_well_formed(const Craton__ApproverSet *set)
{
	const Craton__Approver *approver = set->approver;
	struct identity identity;

	if (!approver)
		return false;
	if (set->change == CRATON__APPROVER_CHANGE__APPROVER_REMOVE)
		return is_name(approver->name);
	if (!approver->certificate || approver->certificate->key.len != SHA256_SIZE)
		return false;

	if (set->change == CRATON__APPROVER_CHANGE__APPROVER_RENEW)
		return true;
	return set->change == CRATON__APPROVER_CHANGE__APPROVER_ADD && is_name(approver->name) &&
	       identity_parse_short(&identity, approver->certificate->identity) &&
	       identity.kind == IDENTITY_ADMIN;
}

/* Returns the existing approver that the event concerns: the sender for a renewal, and otherwise
 * the approver with the name in the event. Returns NULL if there is none. */
static const Craton__Approver *find_subject(const Craton__Approvals *state,
                                            const Craton__Event *event)
{
	if (event->approver_set->change == CRATON__APPROVER_CHANGE__APPROVER_RENEW)
		return approvals_find_actor(state, event->actor);
	return approvals_find_name(state, event->approver_set->approver->name);
}

enum outcome approver_judge_change(const Craton__Approvals *state, const Craton__Event *event)
{
	const Craton__ApproverSet *set = event->approver_set;
	if (!approver_set_is_well_formed(set))
		return OUTCOME_MALFORMED;

	const Craton__Approver *subject = find_subject(state, event);
	bool is_added = set->change == CRATON__APPROVER_CHANGE__APPROVER_ADD;
	if (!is_added && !subject)
		return OUTCOME_NOT_FOUND;
	if (set->change == CRATON__APPROVER_CHANGE__APPROVER_REMOVE)
		return OUTCOME_DONE;

	for (size_t i = 0; i < state->n_approvers; i++) {
		const Craton__Approver *other = state->approvers[i];
		if (other != subject &&
		    approval_key_equal(&other->certificate->key, &set->approver->certificate->key))
			return OUTCOME_CONFLICT;
		if (is_added &&
		    (other == subject || strcmp(other->certificate->identity,
		                                set->approver->certificate->identity) == 0))
			return OUTCOME_CONFLICT;
	}

	return is_added && state->n_approvers >= APPROVERS_MAX ? OUTCOME_OVER_QUOTA : OUTCOME_DONE;
}

/* Deletes the pending requests for approval that were made with `key`. It is called when an
 * approver replaces that key, while the cluster's format level is below ROUTINE_RENEWAL_LEVEL. The
 * limit of ACTS_OF_ASKER_MAX pending requests applies to each key, so an approver could otherwise
 * evade it by changing keys. */
static enum err drop_acts_of(struct directory *directory, const Craton__Approvals *state,
                             const ProtobufCBinaryData *key)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < state->n_acts; i++)
		if (approval_key_equal(&state->acts[i]->asker->key, key))
			err = table_act_write(directory, state->acts[i]->id, NULL);
	return err;
}

/* Replaces an approver's old key `from` by the new key `to` in the request for approval `act`, both
 * as its requester and among its votes. The request may have a vote by `to` already, from a time
 * when that key belonged to another approver. That vote is discarded, so that the key does not
 * count twice. */
static enum err move_act(struct directory *directory, const Craton__Act *act,
                         const ProtobufCBinaryData *from, const Craton__CertificateInfo *to)
{
	ProtobufCBinaryData votes[APPROVERS_MAX];
	Craton__CertificateInfo requester = *act->asker;
	Craton__Act moved = *act;
	moved.asker = &requester;
	moved.votes = votes;
	moved.n_votes = 0;

	if (approval_key_equal(&requester.key, from)) {
		requester.key = to->key;
		requester.forms = to->forms;
	}

	for (size_t i = 0; i < act->n_votes && i < APPROVERS_MAX; i++) {
		if (approval_key_equal(&act->votes[i], from))
			votes[moved.n_votes++] = to->key;
		else if (!approval_key_equal(&act->votes[i], &to->key))
			votes[moved.n_votes++] = act->votes[i];
	}
	return table_act_write(directory, act->id, &moved);
}

/* Transfers the requests for approval and the votes of an approver's old key `from` to the new key
 * `to`. The outcome becomes OUTCOME_TOO_MANY_ACTS if both keys together have more pending requests
 * than one key may have. */
static enum err move_acts(struct directory *directory, const Craton__Approvals *state,
                          const ProtobufCBinaryData *from, const Craton__CertificateInfo *to,
                          struct request_record *record)
{
	size_t count = 0;
	for (size_t i = 0; i < state->n_acts; i++) {
		const ProtobufCBinaryData *requester = &state->acts[i]->asker->key;
		count += approval_key_equal(requester, from) ||
		         approval_key_equal(requester, &to->key);
	}
	if (count > ACTS_OF_ASKER_MAX) {
		record->outcome = OUTCOME_TOO_MANY_ACTS;
		return ERR_OK;
	}

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < state->n_acts; i++)
		err = move_act(directory, state->acts[i], from, to);
	return err;
}

/* Stores or removes the approver, and appends the audit record of that change. */
static enum err write_change(struct directory *directory, Craton__ApproverChange change,
                             const Craton__Approver *approver)
{
	static const char *const actions[] = { "approver.add", "approver.remove",
		                               "approver.renew" };
	struct audit_detail detail;

	audit_detail_begin(&detail);
	audit_detail_add(&detail, "identity=%s", approver->certificate->identity);
	audit_detail_add_hex(&detail, " key=", approver->certificate->key.data,
	                     approver->certificate->key.len);
	struct audit_change record = { .action = actions[change],
		                       .label = approver->name,
		                       .detail = detail.text };

	enum err err = table_approver_write(
		directory, approver->name,
		change == CRATON__APPROVER_CHANGE__APPROVER_REMOVE ? NULL : approver);
	return err == ERR_OK ? audit_append_change(directory, &record) : err;
}

/* Adds, removes or renews the approver, after approver_judge_change has accepted the event. The
 * outcome becomes OUTCOME_LOCKED if the approver's new key is revoked. */
static enum err change_approver(struct directory *directory, const Craton__Approvals *state,
                                const Craton__Event *event, struct request_record *record)
{
	const Craton__ApproverSet *set = event->approver_set;
	const Craton__Approver *subject = find_subject(state, event),
			       *named = subject ? subject : set->approver;
	Craton__Approver approver = CRATON__APPROVER__INIT;
	Craton__Revocation revocation = CRATON__REVOCATION__NOT_REVOKED;

	if (set->change == CRATON__APPROVER_CHANGE__APPROVER_REMOVE)
		return write_change(directory, set->change, named);

	Craton__CertificateInfo certificate = *set->approver->certificate;
	certificate.identity = named->certificate->identity;
	approver.name = named->name;
	approver.certificate = &certificate;

	enum err err = certificates_judge_entry(&directory->writer, &certificate, &revocation);
	if (revocation != CRATON__REVOCATION__NOT_REVOKED) {
		record->outcome = OUTCOME_LOCKED;
		return err;
	}

	bool is_routine = directory->level >= ROUTINE_RENEWAL_LEVEL;
	if (is_routine && certificate.expires_ms)
		certificate.recorded_ms = directory->now_ms;

	if (err == ERR_OK && subject && is_routine)
		err = move_acts(directory, state, &subject->certificate->key, &certificate, record);
	else if (err == ERR_OK && subject)
		err = drop_acts_of(directory, state, &subject->certificate->key);
	if (err != ERR_OK || record->outcome != OUTCOME_DONE)
		return err;

	return write_change(directory, set->change, &approver);
}

static enum err apply_approver_set(struct directory *directory, const Craton__Event *event,
                                   struct request_record *record)
{
	Craton__Approvals *state = NULL;
	if (directory->level < APPROVALS_LEVEL)
		return ERR_OK;

	enum err err = approvals_prune(directory, &state);
	if (err == ERR_OK)
		record->outcome = approver_judge_change(state, event);
	if (err == ERR_OK && record->outcome == OUTCOME_DONE)
		err = change_approver(directory, state, event, record);

	craton__approvals__free_unpacked(state, NULL);
	return err;
}

const struct event_kind event_approver_set = { apply_approver_set, NULL, NULL,
	                                       EVENT_REVOKES_NOTHING };
