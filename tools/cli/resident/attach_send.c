/* The requests of `craton key attach`.
 *
 * With approvals on, each request is an act, and a repeated command must send the same keys
 * together again. So a key that is attached already keeps its place in its batch, although it is
 * not sent. */
#include "common/base/array.h"
#include "common/cryptoki/key/resident_key.h"
#include "common/messages/bytes.h"
#include "tools/cli/resident/attach.h"
#include <string.h>

/* The time that a request gets for each key, in addition to [timeouts] command. A smart card takes
 * seconds for one proof. */
#define PROOF_MS 4000

struct attach_batch {
	const struct member_offers *member;
	struct attach_item *items[ATTACH_KEYS_MAX];
	ProtobufCBinaryData references[ATTACH_KEYS_MAX];
	size_t count;

	/* True if the member was connected, so that it may have received the request. */
	bool is_sent;

	/* True if the member has said on connecting that it does not serve. */
	bool was_out_of_service;
};

/* Returns the first instance of `key` that is not refused, on `member` unless that is NULL. */
static const struct key_instance *find_usable(const struct merged_key *key,
                                              const struct member_offers *member)
{
	for (size_t i = 0; i < key->count; i++) {
		const struct key_instance *instance = &key->instances[i];
		if ((!member || instance->member == member) && !*instance->facts->refusal)
			return instance;
	}
	return NULL;
}

/* Instances without an identity and a check value only look alike. If one member may have attached
 * such a key, the next one could attach a second key of the same name. */
static bool may_send(const struct attach_item *item)
{
	const Craton__OfferedKey *facts = item->instance->facts;
	return !item->is_in_doubt || facts->identity.len || facts->check_value.len;
}

/* Fills the batch from the key `next` on, and returns the key with which the next batch begins. */
static size_t fill_batch(struct attachment *job, size_t next, struct attach_batch *batch)
{
	for (size_t places = 0; next < job->keys.count && places < ATTACH_KEYS_MAX; next++) {
		const struct merged_key *key = &job->keys.list[next];
		const struct key_instance *instance = find_usable(key, batch->member);
		struct attach_item *item = &job->items[next];
		if (!instance)
			continue;

		if (item->state == ATTACH_OPEN && may_send(item)) {
			item->instance = instance;
			batch->items[batch->count] = item;
			batch->references[batch->count++] = instance->facts->reference;
			places++;
		} else if (item->state == ATTACH_DONE_EARLIER &&
		           instance == find_usable(key, NULL)) {
			places++;
		}
	}
	return next;
}

static enum err exchange_batch(struct attachment *job, struct attach_batch *batch,
                               struct reply_codes *codes, Craton__Reply **out,
                               struct complaint *complaint)
{
	struct admin *admin = &job->catalog.admin;
	Craton__KeyAttach body = CRATON__KEY_ATTACH__INIT;
	body.slot = job->slot;
	body.references = batch->references;
	body.n_references = batch->count;

	struct id request_id = id_random();
	Craton__Request *request = REQUEST_FOR(key_attach, &body);
	request->request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	request->timeout_ms = (uint32_t)admin->config.command_ms +
	                      (uint32_t)batch->count * PROOF_MS;

	struct admin_connection connection;
	enum err err = admin_connect(admin, batch->member->member, &connection, complaint);
	if (err == ERR_OK) {
		const Craton__NodeHealth *health = connection.hello->hello->health;
		batch->is_sent = true;
		batch->was_out_of_service = strcmp(health->state, "serving") != 0;
		err = admin_exchange(&connection, request, admin->config.command_ms, out,
		                     complaint);
	}
	*codes = connection.codes;
	admin_disconnect(&connection);
	return err;
}

static void take_result(const Craton__KeyAttachReply *reply, struct attach_item *item)
{
	const Craton__AttachResult *result = NULL;
	struct bytes reference = bytes_of_field(item->instance->facts->reference);
	for (size_t i = 0; i < reply->n_results && !result; i++)
		if (bytes_equal(bytes_of_field(reply->results[i]->reference), reference))
			result = reply->results[i];

	const char *member = item->instance->member->name;
	if (result && *result->refusal) {
		complaint_set(&item->failure, "%s: %s", member, result->refusal);
		return;
	}
	if (!result || !id_from_bytes(&item->object, result->object.data, result->object.len)) {
		complaint_set(&item->failure, "%s: its reply lacks this key", member);
		return;
	}

	item->identity = hex_format(result->identity.data, result->identity.len);
	item->state = ATTACH_DONE;
	if (result->was_attached && !item->is_in_doubt)
		item->state = ATTACH_DONE_EARLIER;
}

/* Returns true if the keys of a failed request may be attached, now or once its log entry is
 * committed. */
static bool may_take_effect(const struct attach_batch *batch, const struct reply_codes *codes)
{
	if (codes->fault == CRATON__FAULT__FAULT_NONE)
		return batch->is_sent && codes->rv == CKR_OK;

	/* A node also gives this fault if it stops while it waits for the commit. */
	if (codes->fault == CRATON__FAULT__FAULT_NOT_SERVING)
		return !batch->was_out_of_service;
	return codes->fault == CRATON__FAULT__FAULT_NO_MAJORITY;
}

static void note_doubt(const struct attach_batch *batch)
{
	for (size_t i = 0; i < batch->count; i++) {
		batch->items[i]->is_in_doubt = true;
		complaint_set(
			&batch->items[i]->failure,
			"%s has not confirmed the request, which may still take effect. If `craton "
			"key list` lacks the key, repeat this command; --member chooses another "
			"member",
			batch->member->name);
	}
}

static enum err note_act(struct attachment *job, const struct attach_batch *batch, uint32_t act,
                         struct complaint *complaint)
{
	for (size_t i = 0; i < batch->count; i++)
		batch->items[i]->state = ATTACH_WAITS_FOR_VOTES;

	if (!ARRAY_APPEND(job->acts, job->act_count, act))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	return ERR_OK;
}

/* Returns ERR_BUSY if the member has failed, so that another one may succeed. */
static enum err send_batch(struct attachment *job, struct attach_batch *batch,
                           struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	struct reply_codes codes;

	enum err err = exchange_batch(job, batch, &codes, &reply, complaint);
	if (codes.waiting_act)
		return note_act(job, batch, codes.waiting_act, complaint);
	if (codes.fault == CRATON__FAULT__FAULT_REFUSED)
		return ERR_REFUSED;
	if (codes.rv == CKR_DEVICE_MEMORY || codes.rv == CKR_SLOT_ID_INVALID)
		return key_explain(codes.rv, complaint, "%s: cannot attach", batch->member->name);
	if (err != ERR_OK && may_take_effect(batch, &codes))
		note_doubt(batch);
	if (err != ERR_OK)
		return ERR_BUSY;

	for (size_t i = 0; i < batch->count; i++)
		take_result(reply->key_attach, batch->items[i]);
	reply_free(reply);
	return ERR_OK;
}

static enum err send_to_member(struct attachment *job, const struct member_offers *member,
                               struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (size_t next = 0; err == ERR_OK && next < job->keys.count;) {
		struct attach_batch batch = { .member = member };
		next = fill_batch(job, next, &batch);
		if (batch.count)
			err = send_batch(job, &batch, complaint);
	}
	return err;
}

enum err attachment_send(struct attachment *job, struct complaint *complaint)
{
	for (size_t i = 0; i < job->lists.count; i++) {
		enum err err = send_to_member(job, &job->lists.members[i], complaint);
		if (err == ERR_BUSY)
			fprintf(stderr, "craton: warning: %s\n", complaint->text);
		else if (err != ERR_OK)
			return err;
	}
	return ERR_OK;
}
