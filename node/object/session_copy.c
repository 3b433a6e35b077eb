#include "node/object/session_copy.h"
#include "common/base/array.h"
#include "common/cryptoki/key/key_state.h"
#include "node/object/object.h"
#include "store/object/history.h"
#include <stdlib.h>

constexpr CK_FLAGS PRODUCING_USES = CKF_ENCRYPT | CKF_WRAP | CKF_SIGN | CKF_SIGN_RECOVER |
                                    CKF_ENCAPSULATE;

/* The parts of loaded_key.source_check. The key cache's epoch is in the bits above these. */
constexpr uint64_t SOURCE_CHECKED = 1;
constexpr uint64_t SOURCE_RETIRED = 2;
constexpr unsigned SOURCE_EPOCH_SHIFT = 2;

/* The value of loaded_key.source_check for a key that is no copy. */
constexpr uint64_t SOURCE_NONE = UINT64_MAX;

bool retirement_clears(CK_ATTRIBUTE_TYPE type)
{
	static const CK_ATTRIBUTE_TYPE flags[] = { KEY_PRODUCING_USES };
	for (size_t i = 0; i < COUNT(flags); i++)
		if (flags[i] == type)
			return true;
	return false;
}

/* ---- The source's state */

/* Returns false if `object` is no session copy of a key, or a released one. */
static bool find_source(const Craton__Object *object, struct id *out)
{
	struct attribute_list view = object_list(object);
	struct bytes source = attribute_list_bytes(&view, CKA_CRATON_COPY_SOURCE);
	if (!id_from_bytes(out, source.data, source.size) ||
	    attribute_list_bool(&view, CKA_TOKEN, false))
		return false;

	CK_OBJECT_CLASS class = attribute_list_ulong(&view, CKA_CLASS, CKO_DATA);
	return class == CKO_SECRET_KEY || class == CKO_PRIVATE_KEY || class == CKO_PUBLIC_KEY;
}

/* A key that was only ever meant to decrypt is not retired. `craton key retire` gives a key an end
 * date, but in a full slot only the history shows the retirement. */
static enum err read_retirement(struct directory *directory, uint32_t slot, const struct id *id,
                                bool *is_retired)
{
	Craton__Object *source;
	enum err err = directory_object(directory, slot, id, &source, nullptr);
	if (err != ERR_OK)
		return err;

	struct attribute_list view = object_list(source);
	bool is_producing = key_is_producing(&view);
	*is_retired = !is_producing && attribute_list_bytes(&view, CKA_END_DATE).size;
	object_destroy(source);

	if (is_producing || *is_retired)
		return ERR_OK;
	return directory_has_retirement(directory, slot, id, is_retired);
}

CK_RV session_copy_read_source(struct context *context, const Craton__Object *object,
                               bool *is_retired)
{
	struct id source;
	*is_retired = false;
	if (!find_source(object, &source))
		return CKR_OK;

	/* The request has the index at which the copy was made, so this node knows its source. */
	enum err err = read_retirement(context->node->directory, object->slot, &source, is_retired);
	if (err == ERR_NOT_FOUND)
		return CKR_OBJECT_HANDLE_INVALID;
	return context_fail_err(context, err, "reading the source of a copy");
}

/* Every change or destruction of a token object advances the cache's epoch. The epoch is read
 * before the directory, so a result is never taken for newer than it is. */
static CK_RV check_source(struct context *context, struct loaded_key *key, bool *is_retired)
{
	uint64_t last = atomic_load(&key->source_check);
	struct id source;
	if (last == SOURCE_NONE)
		return CKR_OK;

	if (!last && !find_source(key->object, &source)) {
		atomic_store(&key->source_check, SOURCE_NONE);
		return CKR_OK;
	}

	uint64_t epoch = key_cache_epoch(context->node->key_cache);
	uint64_t current = epoch << SOURCE_EPOCH_SHIFT | SOURCE_CHECKED;
	*is_retired = last & SOURCE_RETIRED;
	if ((last & ~SOURCE_RETIRED) == current)
		return CKR_OK;

	CK_RV rv = session_copy_read_source(context, key->object, is_retired);
	if (rv == CKR_OK)
		atomic_store(&key->source_check, *is_retired ? current | SOURCE_RETIRED : current);
	return rv;
}

CK_RV session_copy_check_use(struct context *context, struct loaded_key *key, CK_FLAGS use)
{
	bool is_retired = false;
	struct id id;

	CK_RV rv = check_source(context, key, &is_retired);
	if (rv == CKR_OK && is_retired && (use & PRODUCING_USES))
		return CKR_KEY_FUNCTION_NOT_PERMITTED;
	if (rv != CKR_OBJECT_HANDLE_INVALID)
		return rv;

	/* A destroyed key does not stay in the token. */
	if (id_from_bytes(&id, key->object->id.data, key->object->id.len))
		key_cache_remove(context->node->key_cache, &id);
	return CKR_KEY_HANDLE_INVALID;
}

/* ---- Releasing */

/* The released copy has a new id, because nodes may have the old one in their key caches. */
static CK_RV release_copy(struct context *context, Craton__Object *copy, Craton__Object **out)
{
	const Craton__ObjectRef ref = { .id = copy->id, .carried = copy };
	struct bytes destroyed = bytes_of_field(context->request->destroy_object->id);
	struct attribute_list attributes = {};
	struct id id = id_random(), source;

	CK_RV rv = session_object_check(context, &ref);
	if (rv != CKR_OK)
		return rv;

	struct attribute_list view = object_list(copy);
	if (!rules_visible(&context->asker, &view) || !find_source(copy, &source) ||
	    !bytes_equal((struct bytes){ source.bytes, ID_SIZE }, destroyed))
		return CKR_OBJECT_HANDLE_INVALID;

	if (attribute_list_copy(&attributes, view.items, view.count) != ERR_OK ||
	    attribute_list_set(&attributes, CKA_CRATON_COPY_SOURCE, "", 0) != ERR_OK) {
		attribute_list_finish(&attributes);
		return CKR_HOST_MEMORY;
	}

	*out = object_create(copy->slot, &id, &attributes);
	if (!*out)
		return CKR_HOST_MEMORY;

	(*out)->defers_check_value = copy->defers_check_value;
	rv = object_seal_anew(context, copy, &(struct attribute_list){}, *out);
	return rv == CKR_OK ? session_object_seal(context->node, *out) : rv;
}

static CK_RV release_copies(struct context *context)
{
	const Craton__DestroyObject *asked = context->request->destroy_object;
	Craton__Created *body = REPLY_BODY(context->reply, CREATED, created);
	if (body)
		body->carried = calloc(asked->n_copies, sizeof(Craton__Object *));
	if (!body || !body->carried)
		return CKR_HOST_MEMORY;

	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < asked->n_copies; i++) {
		rv = release_copy(context, asked->copies[i], &body->carried[i]);
		body->n_carried += body->carried[i] != nullptr;
	}
	return rv;
}

CK_RV session_copies_release(struct context *context)
{
	size_t count = context->request->destroy_object->n_copies;
	if (!count || count > COPIES_RELEASED_MAX)
		return context_set_done(context);

	CK_RV rv = release_copies(context);
	if (rv == CKR_OK)
		return CKR_OK;

	/* After a fault, another member repeats the request. Otherwise the key is destroyed, so the
	 * call has succeeded, and the copies share that state. */
	reply_drop_body(context->reply);
	return context->reply->fault == CRATON__FAULT__FAULT_NONE ? context_set_done(context) : rv;
}
