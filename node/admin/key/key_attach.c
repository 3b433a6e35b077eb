/* Handles the request to attach resident keys, which are keys that stay in a member's own token, to
 * a slot. This node first proves that it holds each key, by a test operation with it. The directory
 * then records the key. A key that fails the test is refused, but the request's other keys are
 * still attached. */
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "node/object/object.h"
#include "node/request/audit.h"
#include "node/resident/attachment.h"
#include "node/resident/residents.h"
#include "store/level.h"
#include "store/object/resident.h"
#include <stdlib.h>
#include <string.h>

/* The state of one request. */
struct attaching {
	struct context *context;
	struct slot_record slot;
	struct key_catalog *catalog;

	/* The input for a test operation with a secret key. The output serves as that key's
	 * fingerprint (its identity). The input is derived from a domain's HMAC key, so no client
	 * chooses it. It is also constant, so that the fingerprint in a request for approval still
	 * matches when the command is repeated after the vote. */
	uint8_t test_input[PROOF_SEED_SIZE];

	/* The event's contents: the keys that have passed their test and are not yet in the
	 * slot. */
	Craton__KeysAttached *change;
};

static CK_RV refuse_key(Craton__AttachResult *result, const char *reason)
{
	char *copy = strdup(reason);
	if (!copy)
		return CKR_HOST_MEMORY;

	result->refusal = copy;
	return CKR_OK;
}

/* Fails the request because the list of offered keys may be out of date, and starts a new search of
 * the token. */
static CK_RV fail_as_outdated(struct attaching *attaching)
{
	residents_ask_for_search(attaching->context->node->residents);
	return context_fail(
		attaching->context, CRATON__FAULT__FAULT_BUSY,
		"the token with the offered keys is busy, out of service or has changed; "
		"try again");
}

static CK_RV refuse_unproved(struct attaching *attaching, const struct source_key *key, CK_RV rv,
                             Craton__AttachResult *result)
{
	if (!source_key_is_current(key) || rv == CKR_SESSION_COUNT)
		return fail_as_outdated(attaching);
	if (rv == CKR_USER_NOT_LOGGED_IN)
		return refuse_key(result, "the key wants the token's PIN for each use");
	if (rv == CKR_SIGNATURE_INVALID)
		return refuse_key(result,
		                  "the key cannot be proved: the token has no public key or "
		                  "certificate with its id or label that fits it");
	if (rv == CKR_TEMPLATE_INCONSISTENT)
		return refuse_key(result,
		                  "the key cannot be proved: it may only wrap, unwrap or derive, "
		                  "and its template or its token refuses the test's extractable "
		                  "session key. The slot needs such keys too");

	struct complaint reason;
	complaint_set(&reason, "the key cannot be proved: the token answers a test with %s",
	              answer_describe(rv).text);
	return refuse_key(result, reason.text);
}

static bool has_object(const struct attaching *attaching, const struct id *id)
{
	Craton__Object *object = NULL;
	uint64_t version;
	enum err err = directory_object(attaching->context->node->directory, attaching->slot.slot,
	                                id, &object, &version);
	object_destroy(object);
	return err == ERR_OK;
}

static CK_RV accept_key(Craton__AttachResult *result, const struct id *id, const uint8_t *identity)
{
	bool is_set = wire_set_bytes(&result->object, id->bytes, ID_SIZE) &&
	              wire_set_bytes(&result->identity, identity, RESIDENT_IDENTITY_SIZE);
	return is_set ? CKR_OK : CKR_HOST_MEMORY;
}

static CK_RV add_to_event(struct attaching *attaching, const struct source_key *key,
                          Craton__ResidentRecord *record, Craton__AttachResult *result)
{
	struct context *context = attaching->context;
	Craton__AttachedKey *attached = MESSAGE_APPEND(attaching->change, keys);
	if (!attached)
		return CKR_HOST_MEMORY;

	CK_RV rv = attachment_build(&attaching->slot, key, record, attached);
	if (rv == CKR_OK)
		return context_check_rv(
			context, seal_resident(context->node->domain, record, attached->key));

	attaching->change->n_keys--;
	craton__attached_key__free_unpacked(attached, NULL);

	struct complaint reason;
	complaint_set(
		&reason,
		"the key, its public key or a certificate has attributes that the slot refuses: %s",
		answer_describe(rv).text);
	return refuse_key(result, reason.text);
}

static CK_RV prove_key(struct attaching *attaching, struct source_key *key,
                       Craton__ResidentRecord *record, Craton__AttachResult *result)
{
	CK_RV rv = source_key_identify(key, attaching->test_input, record);
	struct id id = attachment_derive_id(&attaching->slot, bytes_of_field(record->identity));
	residents_count_proof(attaching->context->node->residents, attaching->slot.slot,
	                      &(ProtobufCBinaryData){ ID_SIZE, id.bytes },
	                      &source_key_get_found(key)->attributes, rv);
	if (rv != CKR_OK)
		return refuse_unproved(attaching, key, rv, result);

	result->was_attached = has_object(attaching, &id);
	if (!result->was_attached)
		rv = add_to_event(attaching, key, record, result);
	if (rv != CKR_OK || result->refusal[0])
		return rv;
	return accept_key(result, &id, record->identity.data);
}

static CK_RV prepare_entry(struct attaching *attaching, const struct catalog_entry *entry,
                           Craton__AttachResult *result)
{
	struct residents *residents = attaching->context->node->residents;
	struct catalog_binding binding = residents_get_binding(residents, entry);
	result->was_attached = has_object(attaching, &binding.object);
	if (result->was_attached)
		return accept_key(result, &binding.object, binding.identity);

	const char *refusal = key_catalog_explain_refusal(entry);
	if (refusal)
		return refuse_key(result, refusal);
	if (!source_key_is_current(entry->key))
		return fail_as_outdated(attaching);

	Craton__ResidentRecord *record = message_create(&craton__resident_record__descriptor);
	if (!record)
		return CKR_HOST_MEMORY;

	CK_RV rv = prove_key(attaching, entry->key, record, result);
	craton__resident_record__free_unpacked(record, NULL);
	return rv;
}

static CK_RV prepare_key(struct attaching *attaching, struct bytes reference,
                         Craton__AttachResult *result)
{
	const struct key_catalog *catalog = attaching->catalog;
	if (!result || !wire_set_bytes(&result->reference, reference.data, reference.size))
		return CKR_HOST_MEMORY;

	size_t index = key_catalog_find(catalog, reference);
	if (index == catalog->count ||
	    strcmp(catalog->entries[index].slot_serial, attaching->slot.serial) != 0)
		return refuse_key(result, "the member does not offer this key to the slot; root on "
		                          "its host does that with `cratond offer`");

	const struct catalog_entry *entry = &catalog->entries[index];
	const struct found_key *found = source_key_get_found(entry->key);
	struct bytes label = attribute_list_bytes(&found->attributes, CKA_LABEL);
	if (!wire_set_bytes(&result->label, label.data, label.size))
		return CKR_HOST_MEMORY;

	return prepare_entry(attaching, entry, result);
}

static CK_RV commit_keys(struct attaching *attaching)
{
	struct context *context = attaching->context;
	Craton__KeysAttached *change = attaching->change;
	Craton__Event event = EVENT_OF(KEYS_ATTACHED, keys_attached, change);
	struct id key = change_key(attaching->slot.slot, &context->request->request_id, 0);
	struct request_record record;

	change->slot = attaching->slot.slot;
	change->life = attaching->slot.life;

	for (size_t i = 0; i < change->n_keys; i++) {
		enum err err = attachment_drop_duplicates(context->node->directory,
		                                          change->keys[i]);
		if (err != ERR_OK)
			return context_fail_err(context, err, "searching the slot");
	}

	/* The slot's growth is stated as just one byte. The directory checks the real size against
	 * the quota, because only it knows which of the public keys and certificates are in the
	 * slot already. */
	CK_RV rv = growth_commit(context, &key, &event, (struct slot_usage){ .bytes = 1 }, &record);
	if (rv == CKR_OK)
		rv = change_rv(&record, CKR_SLOT_ID_INVALID);
	return rv == CKR_OK ? change_spread(context, &record) : rv;
}

/* Copies to attaching->test_input the input from which the fingerprint of the attached `key` was
 * computed. Returns CKR_ENCRYPTED_DATA_INVALID if the key's record has no such input, or is not
 * authentic. */
static CK_RV read_test_input(struct attaching *attaching, const struct resident_entry *key)
{
	struct node *node = attaching->context->node;
	Craton__Object *object = NULL;
	uint64_t version;
	CK_RV rv = CKR_ENCRYPTED_DATA_INVALID;
	if (directory_object(node->directory, key->slot, &key->id, &object, &version) != ERR_OK)
		return rv;

	Craton__ResidentRecord *record = resident_record_unpack(object);
	if (record && record->test_input.len == PROOF_SEED_SIZE) {
		memcpy(attaching->test_input, record->test_input.data, PROOF_SEED_SIZE);
		rv = seal_check(node->domain, object);
	}

	craton__resident_record__free_unpacked(record, NULL);
	object_destroy(object);
	return rv;
}

/* Chooses the input from which the fingerprints of secret keys are computed. It is copied from a
 * key that is attached already, and is derived from the domain keys only if no attached key has
 * one. Deriving it each time would change it when the domain keys are replaced. One key could then
 * get a second fingerprint, and be attached twice. */
static CK_RV choose_test_input(struct attaching *attaching)
{
	struct context *context = attaching->context;
	struct resident_entry *keys = NULL;
	size_t count = 0;
	enum err err = directory_resident_keys(context->node->directory, &keys, &count);
	if (err != ERR_OK)
		return context_fail_err(context, err, "listing the resident keys");

	CK_RV rv = CKR_ENCRYPTED_DATA_INVALID;
	for (size_t i = 0; rv == CKR_ENCRYPTED_DATA_INVALID && i < count; i++)
		rv = read_test_input(attaching, &keys[i]);
	free(keys);

	if (rv == CKR_ENCRYPTED_DATA_INVALID)
		rv = domain_mac_confirmed(context->node->domain, "resident test input", NULL, 0,
		                          attaching->test_input);
	return context_check_rv(context, rv);
}

static CK_RV attach_keys(struct attaching *attaching, const Craton__KeyAttach *body)
{
	struct context *context = attaching->context;
	struct node *node = context->node;
	Craton__KeyAttachReply *reply = REPLY_BODY(context->reply, KEY_ATTACH, key_attach);
	if (!reply || !attaching->change)
		return CKR_HOST_MEMORY;

	CK_RV rv = choose_test_input(attaching);
	for (size_t i = 0; rv == CKR_OK && i < body->n_references; i++)
		rv = prepare_key(attaching, bytes_of_field(body->references[i]),
		                 MESSAGE_APPEND(reply, results));
	if (rv != CKR_OK || !attaching->change->n_keys)
		return rv;

	/* Testing the keys may have used up the request's time, so the commit gets a new deadline.
	 */
	context->deadline = deadline_in(context->patience_ms);
	rv = commit_keys(attaching);

	/* Wait briefly until this node has published that it holds the new keys. Only then do the
	 * other members send applications here. */
	if (rv == CKR_OK) {
		residents_wake(node->residents);
		residents_update(node->residents, false,
		                 context_deadline_in(context, context->patience_ms / 2));
	}
	return rv;
}

CK_RV answer_key_attach(struct context *context)
{
	const Craton__KeyAttach *body = context->request->key_attach;
	struct attaching attaching = { .context = context };
	if (body->n_references > ATTACH_KEYS_MAX)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "a request may attach at most %d keys", ATTACH_KEYS_MAX);

	enum err err = directory_slot(context->node->directory, body->slot, &attaching.slot);
	if (err == ERR_NOT_FOUND)
		return CKR_SLOT_ID_INVALID;
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slot");

	attaching.catalog = residents_borrow_catalog(context->node->residents);
	attaching.change = message_create(&craton__keys_attached__descriptor);
	CK_RV rv = attach_keys(&attaching, body);

	craton__keys_attached__free_unpacked(attaching.change, NULL);
	key_catalog_release(attaching.catalog);
	return rv;
}

void audit_key_attach(struct audit *audit)
{
	log_audit(audit, "attach keys slot=%u label=\"%s\" count=%zu", audit->target->slot,
	          audit->target->slot_label, audit->request->key_attach->n_references);
}
