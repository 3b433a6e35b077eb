/* Handles one page of `craton cluster verify`: the node unseals a range of the stored objects to
 * test them. It uses one token session at a time and bypasses the key cache, so applications keep
 * their loaded keys. */
#include "backend/key/check/opening.h"
#include "backend/key/physical.h"
#include "backend/token/answer.h"
#include "common/messages/bytes.h"
#include "node/health/health.h"
#include "node/holders.h"
#include "node/proof/proof.h"
#include "node/request/contact.h"
#include "store/read/walk.h"
#include <stdlib.h>
#include <string.h>

#define PAGE_MS 1000
#define PAGE_OBJECTS_MAX 256
#define NAME_SIZE_MAX 128
#define ATTEMPTS_MAX 3

/* ---- Opening a seal */

/* Unseals (unwraps) `object` as a test, and returns the verdict. If the token fails, or was full
 * and keys could be evicted, the test is repeated on new sessions, for at most ATTEMPTS_MAX
 * attempts. */
static enum seal_verdict open_seal(struct node *node, const Craton__Object *object, CK_RV *rv)
{
	enum seal_verdict verdict = SEAL_TOKEN_FAILED;
	for (unsigned attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
		token_want_fresh_sessions(attempt > 0);
		verdict = opening_verify(node->domain, object, rv);
		token_want_fresh_sessions(false);

		if (*rv == CKR_WRONG_RESULT)
			health_ask_for_self_test(node->health);
		if (!key_cache_make_room_after(node->key_cache, *rv) &&
		    verdict != SEAL_TOKEN_FAILED)
			break;
	}
	return verdict;
}

/* Returns the result to report for an object whose seal is intact. */
static Craton__VerifyResult classify_sound(struct node *node, const Craton__Object *object,
                                           const struct id *id)
{
	if (!object->sealed)
		return CRATON__VERIFY_RESULT__VERIFY_NO_SEAL;
	if (!object_is_resident(object))
		return CRATON__VERIFY_RESULT__VERIFY_OPENED;

	/* A resident key stays in the tokens of the members that hold it. Report only whether this
	 * node is listed among them. A real test would make a signature with the key, which its
	 * owner has not asked for. */
	const struct holder_view *view = holders_borrow(node->holders);
	const struct holder *self = holder_view_find(view, (uint64_t)node->config->id);
	bool is_held = self && holder_has_key(self, id);
	holders_return(node->holders, view);
	return is_held ? CRATON__VERIFY_RESULT__VERIFY_HELD
	               : CRATON__VERIFY_RESULT__VERIFY_NOT_HELD;
}

/* Returns true if this node's token may have refused `object` only because it does not support such
 * keys. That is so if the token is known not to unwrap this kind of key from other members. It is
 * also so if another member's token is of a different model, unless the key is AES-256. Every token
 * supports AES-256, because the domain keys need it. */
static bool may_lack_support(const struct node *node, const Craton__Object *object)
{
	struct attribute_list attributes = object_list(object);
	bool is_aes_256 = object_key_type(object) == CKK_AES &&
	                  attribute_list_ulong(&attributes, CKA_VALUE_LEN, 0) == 32;
	return proofs_open_elsewhere(node, object) ||
	       (proofs_are_tokens_unlike(node) && !is_aes_256);
}

static CK_RV judge_object(struct context *context, const Craton__Object *object,
                          const struct id *id, Craton__VerifiedObject *out)
{
	struct node *node = context->node;
	CK_RV rv;
	enum seal_verdict verdict = open_seal(node, object, &rv);
	if (verdict == SEAL_SOUND) {
		out->result = classify_sound(node, object, id);
		return CKR_OK;
	}

	struct complaint reason = { "its seal is damaged" };
	if (verdict != SEAL_DAMAGED)
		complaint_set(&reason, "the token answered %s", answer_describe(rv).text);

	/* If the token is full or out of order, its error says nothing about this object. So the
	 * whole request fails instead. */
	if (verdict == SEAL_TOKEN_FAILED &&
	    (answer_classify(rv) == ANSWER_MEMORY || domain_probe(node->domain) != CKR_OK)) {
		health_tell(node->health);
		return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING, "%s", reason.text);
	}

	out->result = CRATON__VERIFY_RESULT__VERIFY_FAILED;
	if (verdict == SEAL_UNSUPPORTED && may_lack_support(node, object))
		out->result = CRATON__VERIFY_RESULT__VERIFY_UNSUPPORTED;
	out->reason = strdup(reason.text);
	return out->reason ? CKR_OK : CKR_HOST_MEMORY;
}

/* ---- The page */

static bool copy_name(const Craton__Object *object, CK_ATTRIBUTE_TYPE type,
                      ProtobufCBinaryData *out)
{
	struct attribute_list attributes = object_list(object);
	struct bytes name = attribute_list_bytes(&attributes, type);
	return wire_set_bytes(out, name.data,
	                      name.size < NAME_SIZE_MAX ? name.size : NAME_SIZE_MAX);
}

static bool describe_object(const struct walked_object *walked, Craton__VerifiedObject *out)
{
	const Craton__Object *object = walked->object;
	ProtobufCBinaryData packed;
	uint8_t hash[SHA256_SIZE];
	if (!wire_pack(&object->base, &packed))
		return false;
	sha256(&(struct bytes){ packed.data, packed.len }, 1, hash);
	free(packed.data);

	struct cursor cursor = cursor_over(hash, sizeof hash);
	out->fingerprint = cursor_u64(&cursor);
	out->place = walked->place;
	out->version = walked->version;
	out->is_destroyed = walked->is_destroyed;
	out->slot = object->slot;
	out->object_class = object_class(object);
	return wire_set_bytes(&out->id, object->id.data, object->id.len) &&
	       copy_name(object, CKA_LABEL, &out->label) && copy_name(object, CKA_ID, &out->key_id);
}

/* Verifies one object, adds the result to the reply, and tells the key cache whether the key is
 * damaged. `epoch` is the cache's count of removals from before the object was read. It keeps the
 * cache from noting a key that was destroyed in between. */
static CK_RV add_object(struct context *context, const struct walked_object *walked, uint64_t epoch)
{
	Craton__VerifyPage *page = context->reply->verify_objects;
	Craton__VerifiedObject *entry = MESSAGE_APPEND(page, objects);
	if (!entry || !describe_object(walked, entry))
		return CKR_HOST_MEMORY;

	struct damaged_key key = { .slot = entry->slot };
	id_from_bytes(&key.id, entry->id.data, entry->id.len);
	CK_RV rv = judge_object(context, walked->object, &key.id, entry);
	if (rv == CKR_OK && !walked->is_destroyed)
		key_cache_note_opening(context->node->key_cache, epoch, key,
		                       entry->result == CRATON__VERIFY_RESULT__VERIFY_FAILED);
	return rv;
}

/* Verifies the object that follows the last one in `page`. Clears page->more if the requested range
 * has no further object. */
static CK_RV add_next_object(struct context *context, Craton__VerifyPage *page)
{
	const Craton__VerifyObjects *range = context->request->verify_objects;
	struct directory *directory = context->node->directory;
	uint64_t after = page->n_objects ? page->objects[page->n_objects - 1]->place : range->after;
	uint64_t epoch = key_cache_epoch(context->node->key_cache);

	struct walked_object walked = { .object = NULL };
	enum err err;
	if (range->is_destroyed)
		err = directory_walk_destroyed(directory, after, &walked);
	else
		err = directory_walk_objects(directory, after, &walked);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return context_fail_err(context, err, "reading an object");

	page->more = err == ERR_OK && walked.place <= range->last;
	CK_RV rv = page->more ? add_object(context, &walked, epoch) : CKR_OK;
	craton__object__free_unpacked(walked.object, NULL);
	return rv;
}

CK_RV answer_verify_objects(struct context *context)
{
	uint32_t count_max = context->request->verify_objects->count_max;
	if (count_max > PAGE_OBJECTS_MAX)
		count_max = PAGE_OBJECTS_MAX;
	if (!contact_reach(context, context->request->index_min))
		return CKR_FUNCTION_FAILED;

	Craton__VerifyPage *page = REPLY_BODY(context->reply, VERIFY_OBJECTS, verify_objects);
	if (!page)
		return CKR_HOST_MEMORY;

	deadline_ms end = context_deadline_in(context, PAGE_MS);
	CK_RV rv = add_next_object(context, page);
	while (rv == CKR_OK && page->more && page->n_objects < count_max && !deadline_passed(end))
		rv = add_next_object(context, page);
	return rv;
}
