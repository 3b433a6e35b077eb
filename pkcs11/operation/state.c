#include "pkcs11/operation/operations.h"
#include "pkcs11/session/request.h"
#include "common/base/secret.h"
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

/* SIGN, VERIFY, ENCRYPT, DECRYPT: the other kinds have only single-part calls and so no state to
 * save */
#define KINDS 4

/* The state as the application gets it: the id of saved operations in the library. */
struct exported_state {
	uint8_t magic[4];
	uint8_t version[4];
	struct id id;
};
static const struct exported_state state_start = { { 'C', 'r', 'O', 'S' },
	                                           { 0, 0, 0, 1 },
	                                           { { 0 } } };

struct saved_operations {
	atomic_uint references;
	struct id id;
	size_t size; /* bytes of data kept in the operations */
	struct operation crypt[KINDS];
	struct digest digest;
};

static void end_saved(struct saved_operations *saved)
{
	for (size_t i = 0; i < KINDS; i++)
		operation_end(&saved->crypt[i]);
	digest_end(&saved->digest, CKR_OK);
}

static void saved_release(struct saved_operations *saved)
{
	if (!saved || atomic_fetch_sub(&saved->references, 1) > 1)
		return;
	end_saved(saved);
	free(saved);
}

/* ---- copies */

static CK_RV copy_hash(const EVP_MD_CTX *from, EVP_MD_CTX **to)
{
	*to = from ? EVP_MD_CTX_new() : NULL;
	if (!from || (*to && EVP_MD_CTX_copy_ex(*to, from) == 1))
		return CKR_OK;
	EVP_MD_CTX_free(*to);
	*to = NULL;
	return CKR_HOST_MEMORY;
}

/* Leaves out operation->iv, which points to the application's memory and is not part of the
 * state. */
static CK_RV copy_operation(struct session *session, const struct operation *from,
                            struct operation *to)
{
	Craton__Mechanism *mechanism = mechanism_copy(from->mechanism);
	if (!mechanism)
		return CKR_HOST_MEMORY;
	operation_start(session, to, from->kind, mechanism, object_hold(from->key));
	to->has_parts = from->has_parts;
	to->uses_parts = from->uses_parts;
	to->stream = from->stream;
	to->continuation.source = from->continuation.source;
	to->parts.added = from->parts.added;
	if (from->parts.kept.size)
		buf_add(&to->parts.kept, from->parts.kept.data, from->parts.kept.size);
	CK_RV rv = to->parts.kept.failed ? CKR_HOST_MEMORY
	                                 : copy_hash(from->prehash.context, &to->prehash.context);
	if (rv == CKR_OK && from->signature)
		rv = operation_keep_signature(
			to, (struct bytes){ from->signature, from->signature_size });
	if (rv != CKR_OK)
		operation_end(to);
	return rv;
}

/* `to` has no operations yet, and is to be ended after an error too. */
static CK_RV copy_operations(struct session *session, const struct operation crypt[KINDS],
                             const struct digest *digest, struct saved_operations *to)
{
	to->digest = *digest;
	CK_RV rv = copy_hash(digest->context, &to->digest.context);
	for (size_t i = 0; rv == CKR_OK && i < KINDS; i++) {
		if (!crypt[i].is_active)
			continue;
		to->size += crypt[i].parts.kept.size;
		rv = copy_operation(session, &crypt[i], &to->crypt[i]);
	}
	return rv;
}

/* ---- what can be saved */

/* An operation cannot be saved if a member performs it, if it needs or has a PIN, or if its result
 * waits for a larger output buffer. */
static bool is_saveable(const struct operation *operation)
{
	const struct parts_state *parts = &operation->parts;
	bool is_here = !parts_are_remote(parts) && !parts->is_over_limit &&
	               !parts->multipart.is_lost && parts->pending.size == 0;
	return is_here && !operation->has_result && !operation->needs_pin && !operation->pin;
}

/* C_SetOperationState takes one encryption key and one authentication key, so two operations that
 * need the same argument cannot be saved together. */
static CK_RV check_session(const struct session *session)
{
	const struct operation *all = session->operations->crypt;
	bool is_any = session->operations->digest.context != NULL;
	for (size_t i = 0; i < OPERATION_KINDS; i++) {
		is_any |= all[i].is_active;
		if (all[i].is_active && (i >= KINDS || !is_saveable(&all[i])))
			return CKR_STATE_UNSAVEABLE;
	}
	bool has_both_ciphers = all[CRATON__CRYPT_KIND__ENCRYPT].is_active &&
	                        all[CRATON__CRYPT_KIND__DECRYPT].is_active;
	bool has_both_signs = all[CRATON__CRYPT_KIND__SIGN].is_active &&
	                      all[CRATON__CRYPT_KIND__VERIFY].is_active;
	if (has_both_ciphers || has_both_signs)
		return CKR_STATE_UNSAVEABLE;
	return is_any ? CKR_OK : CKR_OPERATION_NOT_INITIALIZED;
}

static CK_RV create_saved(struct session *session, struct saved_operations **out)
{
	const struct operations *operations = session->operations;
	struct saved_operations *saved = calloc(1, sizeof *saved);
	if (!saved)
		return CKR_HOST_MEMORY;
	saved->references = 1;
	saved->id = id_random();
	CK_RV rv = copy_operations(session, operations->crypt, &operations->digest, saved);
	if (rv == CKR_OK)
		*out = saved;
	else
		saved_release(saved);
	return rv;
}

/* ---- the table of saved states */

void states_init(struct states *states)
{
	pthread_mutex_init(&states->lock, NULL);
}

void states_finish(struct states *states)
{
	for (size_t i = 0; i < STATES_MAX; i++)
		saved_release(states->list[i]);
	pthread_mutex_destroy(&states->lock);
}

static void drop_locked(struct states *states, size_t at)
{
	if (states->list[at])
		states->size -= states->list[at]->size;
	saved_release(states->list[at]);
	states->list[at] = NULL;
}

static void add_saved(struct states *states, struct saved_operations *saved)
{
	pthread_mutex_lock(&states->lock);
	for (size_t i = 0; i < STATES_MAX && states->size + saved->size > STATES_SIZE_MAX; i++)
		drop_locked(states, (states->next + i) % STATES_MAX);
	drop_locked(states, states->next);
	states->list[states->next] = saved;
	states->size += saved->size;
	states->next = (states->next + 1) % STATES_MAX;
	pthread_mutex_unlock(&states->lock);
}

/* Takes a reference, because another thread may remove the state from the table. */
static struct saved_operations *find_saved(struct states *states, const struct id *id)
{
	struct saved_operations *found = NULL;
	pthread_mutex_lock(&states->lock);
	for (size_t i = 0; i < STATES_MAX && !found; i++)
		if (states->list[i] && id_equal(&states->list[i]->id, id))
			found = states->list[i];
	if (found)
		atomic_fetch_add(&found->references, 1);
	pthread_mutex_unlock(&states->lock);
	return found;
}

/* ---- the functions */

CK_RV state_save(struct session *session, CK_BYTE_PTR state, CK_ULONG_PTR size)
{
	struct saved_operations *saved = NULL;
	struct exported_state exported = state_start;
	if (!size)
		return CKR_ARGUMENTS_BAD;
	CK_RV rv = check_session(session);
	if (rv != CKR_OK || report_length(sizeof exported, state, size, &rv))
		return rv;
	*size = sizeof exported;
	rv = create_saved(session, &saved);
	if (rv != CKR_OK)
		return rv;
	exported.id = saved->id;
	add_saved(&session->library->shared_operations->states, saved);
	memcpy(state, &exported, sizeof exported);
	return CKR_OK;
}

/* "CKR_KEY_NEEDED … an operation … which requires a key", "CKR_KEY_NOT_NEEDED: an extraneous key
 * was supplied", "CKR_KEY_CHANGED: one of the keys specified is not the same key that was being
 * used in the original saved session". */
static CK_RV take_key(struct session *session, struct operation *operation, CK_OBJECT_HANDLE handle)
{
	if (!operation)
		return handle == CK_INVALID_HANDLE ? CKR_OK : CKR_KEY_NOT_NEEDED;
	if (handle == CK_INVALID_HANDLE)
		return CKR_KEY_NEEDED;
	struct object *key = session_object(session, handle);
	CK_RV rv = !key                                      ? CKR_KEY_HANDLE_INVALID
	           : id_equal(&key->id, &operation->key->id) ? CKR_OK
	                                                     : CKR_KEY_CHANGED;
	if (rv != CKR_OK) {
		object_release(key);
		return rv;
	}
	object_release(operation->key); /* its handle may have become invalid when a login ended */
	operation->key = key;
	return CKR_OK;
}

static struct operation *find_active(struct saved_operations *saved, Craton__CryptKind one,
                                     Craton__CryptKind other)
{
	if (saved->crypt[one].is_active)
		return &saved->crypt[one];
	return saved->crypt[other].is_active ? &saved->crypt[other] : NULL;
}

/* Ends all operations of the session and replaces them by the copy. */
static void replace_operations(struct session *session, const struct saved_operations *copy)
{
	struct operations *operations = session->operations;
	for (size_t i = 0; i < OPERATION_KINDS; i++)
		operation_end(&operations->crypt[i]);
	for (size_t i = 0; i < KINDS; i++)
		operations->crypt[i] = copy->crypt[i];
	digest_end(&operations->digest, CKR_OK);
	operations->digest = copy->digest;
}

/* Copies the state, because it may be restored again. */
static CK_RV restore_saved(struct session *session, const struct saved_operations *saved,
                           CK_OBJECT_HANDLE encryption_key, CK_OBJECT_HANDLE authentication_key)
{
	struct saved_operations copy = { .size = 0 };
	CK_RV rv = copy_operations(session, saved->crypt, &saved->digest, &copy);
	if (rv == CKR_OK)
		rv = take_key(session,
		              find_active(&copy, CRATON__CRYPT_KIND__ENCRYPT,
		                          CRATON__CRYPT_KIND__DECRYPT),
		              encryption_key);
	if (rv == CKR_OK)
		rv = take_key(
			session,
			find_active(&copy, CRATON__CRYPT_KIND__SIGN, CRATON__CRYPT_KIND__VERIFY),
			authentication_key);
	if (rv == CKR_OK)
		replace_operations(session, &copy);
	else
		end_saved(&copy);
	secret_wipe(&copy, sizeof copy); /* it may hold an incomplete block of plaintext */
	return rv;
}

CK_RV state_restore(struct session *session, const void *state, CK_ULONG size,
                    CK_OBJECT_HANDLE encryption_key, CK_OBJECT_HANDLE authentication_key)
{
	struct exported_state exported;
	if (!state)
		return CKR_ARGUMENTS_BAD;
	if (size != sizeof exported)
		return CKR_SAVED_STATE_INVALID;
	memcpy(&exported, state, sizeof exported);
	if (memcmp(&exported, &state_start, offsetof(struct exported_state, id)) != 0)
		return CKR_SAVED_STATE_INVALID;
	struct saved_operations *saved = find_saved(&session->library->shared_operations->states,
	                                            &exported.id);
	CK_RV rv = saved ? restore_saved(session, saved, encryption_key, authentication_key)
	                 : CKR_SAVED_STATE_INVALID;
	saved_release(saved);
	return rv;
}
