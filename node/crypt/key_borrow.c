/* Borrows a request's key from the key cache. A key that is not cached is first loaded into the
 * token, from the directory or from the sealed object that the request carries. */
#include "node/crypt/crypt.h"
#include "node/crypt/resident_use.h"
#include "node/proof/proof.h"
#include "node/object/object.h"
#include "node/object/session_copy.h"
#include <assert.h>

static bool is_key(const Craton__Object *object)
{
	struct attribute_list view = object_list(object);
	switch (attribute_list_ulong(&view, CKA_CLASS, CKO_DATA)) {
	case CKO_PUBLIC_KEY:
	case CKO_PRIVATE_KEY:
	case CKO_SECRET_KEY:
		return true;
	default:
		return false;
	}
}

/* Loads the key `object` into the token and borrows it. Takes ownership of `object`. `is_checked`
 * says that the caller has verified the object's MAC already. */
static CK_RV load(struct context *context, uint64_t epoch, Craton__Object *object, bool is_checked,
                  struct loaded_key **out)
{
	CK_RV rv = CKR_KEY_HANDLE_INVALID;
	if (is_key(object))
		rv = context_claim_memory(context, craton__object__get_packed_size(object));
	if (rv != CKR_OK) {
		object_destroy(object);
		return rv;
	}

	if (object_is_resident(object))
		return resident_load(context, epoch, object, out);

	/* If this token may be the wrong one for the key, a failure to load it tells the client
	 * library to try another member. That applies to a sealed (wrapped) key, and to a kind of
	 * key that other members are known to load. */
	bool is_left_to_others = object->sealed || proofs_open_elsewhere(context->node, object);
	struct key_cache *key_cache = context->node->key_cache;
	if (is_checked)
		rv = key_cache_load_checked(key_cache, epoch, object, out);
	else
		rv = key_cache_load(key_cache, epoch, object, out);

	if (is_left_to_others)
		return context_check_opened(context, rv);
	return context_check_rv(context, rv);
}

/* Reads a token object's key from the directory and loads it. No lock is held, so the key may be
 * destroyed between these two steps. The cache's count of removals (`epoch`) is therefore read
 * first, which lets the cache detect that. */
static CK_RV load_stored(struct context *context, const struct id *id, struct loaded_key **out)
{
	struct node *node = context->node;
	Craton__Object *object;
	uint64_t version;
	uint64_t epoch = key_cache_epoch(node->key_cache);

	enum err err = directory_object(node->directory, context->request->slot, id, &object,
	                                &version);
	if (err == ERR_NOT_FOUND)
		return context_fail(context, CRATON__FAULT__FAULT_UNKNOWN_OBJECT,
		                    "this node does not know the object");
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading a key");

	return load(context, epoch, object, false, out);
}

/* Loads a session key, whose sealed object the library sends with the request. */
static CK_RV load_carried(struct context *context, const Craton__ObjectRef *ref,
                          struct loaded_key **out)
{
	struct found_object found;
	uint64_t epoch = key_cache_epoch(context->node->key_cache);
	CK_RV rv = object_find(context, ref, &found);
	if (rv != CKR_OK)
		return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_KEY_HANDLE_INVALID : rv;

	/* The object has no secret value, so its field `sealed` holds only a MAC and no wrapped
	 * key. object_find has verified that MAC, so the field is dropped. */
	if (found.object->sealed->kind == SEALED_NO_KEY) {
		craton__sealed__free_unpacked(found.object->sealed, NULL);
		found.object->sealed = NULL;
	}

	return load(context, epoch, found.object, true, out);
}

CK_RV key_borrow(struct context *context, const Craton__ObjectRef *ref, struct loaded_key **out)
{
	struct key_cache *key_cache = context->node->key_cache;
	struct id id;
	if (!ref || !id_from_bytes(&id, ref->id.data, ref->id.len))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "a key id must have %d bytes", ID_SIZE);

	*out = key_cache_borrow(key_cache, &id);
	/* A cached key of another slot is treated as if it were not in the cache. */
	if (*out && ((*out)->object->slot != context->request->slot ||
	             ((*out)->resident && resident_evict_outdated(context, *out)))) {
		key_cache_return(key_cache, *out);
		*out = NULL;
	}

	CK_RV rv = CKR_OK;
	if (!*out) {
		if (ref->carried)
			rv = load_carried(context, ref, out);
		else
			rv = load_stored(context, &id, out);
	}

	if (rv != CKR_OK)
		return rv;

	assert(*out);
	usage_note_object(&context->client->usage, (*out)->object);
	if ((*out)->resident)
		rv = resident_admit(context, *out);
	else
		rv = session_copy_check_use(context, *out, 0);

	if (rv != CKR_OK) {
		key_cache_return(key_cache, *out);
		*out = NULL;
	}
	return rv;
}
