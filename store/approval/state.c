/* Reads and writes the approvers and the pending requests for approval ("acts" in the code), and
 * decides which votes count. */
#include "common/base/array.h"
#include "store/approval/approval_private.h"
#include "store/parts.h"
#include "store/cluster/cluster_setting.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLOCK_SLACK_MS (3600 * QUANTITY_SECOND_MS)

/* ---- counting */

bool approval_key_equal(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b)
{
	return a->len == SHA256_SIZE && b->len == SHA256_SIZE &&
	       memcmp(a->data, b->data, SHA256_SIZE) == 0;
}

const Craton__Approver *approvals_find_voter(const Craton__Approvals *state,
                                             const ProtobufCBinaryData *key)
{
	for (size_t i = 0; i < state->n_approvers; i++)
		if (!state->approvers[i]->is_revoked &&
		    approval_key_equal(&state->approvers[i]->certificate->key, key))
			return state->approvers[i];
	return NULL;
}

const Craton__Approver *approvals_find_actor(const Craton__Approvals *state,
                                             const Craton__CertificateInfo *actor)
{
	const Craton__Approver *approver = actor ? approvals_find_voter(state, &actor->key) : NULL;
	return approver && strcmp(approver->certificate->identity, actor->identity) == 0 ? approver
	                                                                                 : NULL;
}

const Craton__Approver *approvals_find_name(const Craton__Approvals *state, const char *name)
{
	for (size_t i = 0; i < state->n_approvers; i++)
		if (strcmp(state->approvers[i]->name, name) == 0)
			return state->approvers[i];
	return NULL;
}

size_t approvals_count_voters(const Craton__Approvals *state)
{
	size_t count = 0;
	for (size_t i = 0; i < state->n_approvers; i++)
		count += !state->approvers[i]->is_revoked;
	return count;
}

bool act_is_approved(const Craton__Approvals *state, const Craton__Act *act, int64_t now_ms)
{
	size_t votes = 0;
	for (size_t i = 0; i < act->n_votes; i++)
		votes += approvals_find_voter(state, &act->votes[i]) != NULL;
	return votes >= state->required || (act->due_ms && now_ms >= act->due_ms);
}

static enum err check_revoked(struct database *database, const Craton__CertificateInfo *certificate,
                              bool *is_revoked)
{
	Craton__Revocation revocation = CRATON__REVOCATION__NOT_REVOKED;
	enum err err = certificate->key.len
	                       ? certificates_judge_entry(database, certificate, &revocation)
	                       : ERR_OK;
	*is_revoked = revocation != CRATON__REVOCATION__NOT_REVOKED;
	return err;
}

/* Sets *has_ended if a request for approval is no longer valid, for one of these reasons:
 *
 * - The cluster was restored or recovered after the request was made.
 * - The request has expired, or its requester's certificate is revoked.
 * - It is dated far in the future, by a leader whose clock has since been corrected.
 * - Approvals are switched off.
 *
 * The last reason does not end root's request to switch approvals off, which takes effect without
 * votes after a delay (at `due_ms`). A thief could otherwise make that delay start over, by
 * switching approvals off and on again. */
static enum err check_end(struct database *database, const Craton__Approvals *state,
                          const Craton__Act *act, int64_t now_ms, bool *has_ended)
{
	uint64_t era = 0;
	enum err err = era_read(database, &era);

	*has_ended = act->index <= era || now_ms >= act->expires_ms ||
	             now_ms + CLOCK_SLACK_MS < act->asked_ms || (!state->required && !act->due_ms);
	return err == ERR_OK && !*has_ended ? check_revoked(database, act->asker, has_ended) : err;
}

/* ---- reading */

bool approvals_setting_is_well_formed(const char *name, const struct bytes *value)
{
	Craton__Act *act = NULL;
	Craton__Approver *approver = NULL;

	if (setting_is_of_type(name, SETTING_ACT))
		act = craton__act__unpack(NULL, value->size, value->data);
	else
		approver = craton__approver__unpack(NULL, value->size, value->data);

	bool is_act = act && act->asker &&
	              (!act->asker->key.len || act->asker->key.len == SHA256_SIZE);
	bool is_well_formed = is_act || (approver && approver->certificate &&
	                                 approver->certificate->key.len == SHA256_SIZE);

	craton__act__free_unpacked(act, NULL);
	craton__approver__free_unpacked(approver, NULL);
	return is_well_formed;
}

/* Appends the approver in a setting to the Approvals in `context`. Approvers are checked before
 * they are stored, so unpacking can fail only for lack of memory. */
static enum err add_approver(void *context, const char *name, const struct bytes *value)
{
	Craton__Approvals *state = context;
	Craton__Approver *approver = craton__approver__unpack(NULL, value->size, value->data);
	(void)name;

	if (approver && ARRAY_APPEND(state->approvers, state->n_approvers, approver))
		return ERR_OK;
	craton__approver__free_unpacked(approver, NULL);
	return ERR_NO_MEMORY;
}

static enum err add_act(void *context, const char *name, const struct bytes *value)
{
	Craton__Approvals *state = context;
	Craton__Act *act = craton__act__unpack(NULL, value->size, value->data);
	(void)name;
	if (act && ARRAY_APPEND(state->acts, state->n_acts, act))
		return ERR_OK;
	craton__act__free_unpacked(act, NULL);
	return ERR_NO_MEMORY;
}

static enum err load_state(struct database *database, Craton__Approvals **out)
{
	uint64_t required = 0;
	Craton__Approvals *state = *out = malloc(sizeof *state);
	if (!state)
		return ERR_NO_MEMORY;

	craton__approvals__init(state);
	enum err err = cluster_setting_read(database, SETTING_APPROVALS, &required);
	state->required = (uint32_t)required;

	if (err == ERR_OK)
		err = settings_visit(database, SETTING_APPROVER, add_approver, state);

	for (size_t i = 0; err == ERR_OK && i < state->n_approvers; i++) {
		bool is_revoked;
		err = check_revoked(database, state->approvers[i]->certificate, &is_revoked);
		state->approvers[i]->is_revoked = is_revoked;
	}

	return err == ERR_OK ? settings_visit(database, SETTING_ACT, add_act, state) : err;
}

/* Removes the requests for approval that have ended from `state`. Unless `directory` is NULL, it
 * also deletes their rows. */
static enum err drop_ended(struct database *database, struct directory *directory,
                           Craton__Approvals *state, int64_t now_ms)
{
	for (size_t i = state->n_acts; i-- > 0;) {
		bool has_ended;
		enum err err = check_end(database, state, state->acts[i], now_ms, &has_ended);
		if (err == ERR_OK && has_ended && directory)
			err = table_act_write(directory, state->acts[i]->id, NULL);
		if (err != ERR_OK)
			return err;

		if (has_ended) {
			craton__act__free_unpacked(state->acts[i], NULL);
			state->acts[i] = state->acts[--state->n_acts];
		}
	}
	return ERR_OK;
}

enum err approvals_prune(struct directory *directory, Craton__Approvals **out)
{
	enum err err = load_state(&directory->writer, out);
	return err == ERR_OK ? drop_ended(&directory->writer, directory, *out, directory->now_ms)
	                     : err;
}

static enum err count_votes(const Craton__Approvals *state, Craton__Act *act, int64_t now_ms)
{
	act->is_approved = act_is_approved(state, act, now_ms);
	for (size_t i = 0; i < act->n_votes; i++) {
		const Craton__Approver *voter = approvals_find_voter(state, &act->votes[i]);
		if (!voter)
			continue;

		char *name = strdup(voter->name);
		if (!name || !ARRAY_APPEND(act->voters, act->n_voters, name)) {
			free(name);
			return ERR_NO_MEMORY;
		}
	}
	return ERR_OK;
}

enum err approvals_read(struct directory *directory, int64_t wall_ms, Craton__Approvals **out)
{
	struct database *reader = NULL;
	Craton__Approvals *state = NULL;

	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = load_state(reader, &state);
	if (err == ERR_OK)
		err = drop_ended(reader, NULL, state, wall_ms);
	for (size_t i = 0; err == ERR_OK && i < state->n_acts; i++)
		err = count_votes(state, state->acts[i], wall_ms);
	readers_return(directory->readers, reader);

	*out = err == ERR_OK ? state : NULL;
	if (err != ERR_OK)
		craton__approvals__free_unpacked(state, NULL);
	return err;
}

/* ---- writing */

enum err table_act_write(struct directory *directory, uint32_t id, const Craton__Act *act)
{
	struct setting_name name = setting_name_member(SETTING_ACT, id);
	return act ? table_setting_write_message(directory, name.text, &act->base)
	           : table_setting_remove(directory, name.text);
}

enum err table_approver_write(struct directory *directory, const char *name,
                              const Craton__Approver *approver)
{
	struct setting_name setting;
	snprintf(setting.text, sizeof setting.text, SETTING_APPROVER "%s", name);
	return approver ? table_setting_write_message(directory, setting.text, &approver->base)
	                : table_setting_remove(directory, setting.text);
}
