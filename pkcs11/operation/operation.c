#include "pkcs11/operation/operations.h"
#include "pkcs11/session/failure.h"
#include "pkcs11/session/request.h"
#include "common/base/secret.h"
#include <stdlib.h>
#include <string.h>

static void forget_result(struct operation *operation)
{
	if (operation->has_result)
		buf_finish(&operation->result);
	operation->has_result = false;
}

void operation_end(struct operation *operation)
{
	if (!operation->is_active)
		return;

	object_release(operation->key);
	mechanism_free(operation->mechanism);
	if (operation->prehash.context)
		prehash_drop(&operation->prehash);
	if (operation->uses_parts)
		parts_finish(&operation->parts);
	secret_destroy(operation->pin);
	free(operation->given_iv);
	free(operation->signature);
	forget_result(operation);

	secret_wipe(operation, sizeof *operation);
}

CK_RV operation_end_with(struct operation *operation, CK_RV rv)
{
	operation_end(operation);
	return rv;
}

struct operation *operation_find(struct session *session, Craton__CryptKind kind)
{
	struct operation *operation = &session->operations->crypt[kind];
	return operation->is_active ? operation : NULL;
}

/* A result that waits for a larger output buffer needs no second login. */
static CK_RV check_login(struct session *session, const struct operation *operation,
                         bool is_length_query)
{
	if (operation->needs_pin && !operation->has_result && !is_length_query)
		return CKR_USER_NOT_LOGGED_IN;
	if (!operation->is_private)
		return CKR_OK;
	return login_check_key(&session->library->login, operation->login);
}

CK_RV operation_enter(struct session *session, Craton__CryptKind kind, bool is_length_query,
                      struct operation **operation)
{
	*operation = operation_find(session, kind);
	if (!*operation)
		return CKR_OPERATION_NOT_INITIALIZED;

	CK_RV rv = check_login(session, *operation, is_length_query);
	if (rv != CKR_OK)
		return operation_end_with(*operation, rv);
	return CKR_OK;
}

CK_RV operation_enter_whole(struct session *session, Craton__CryptKind kind, struct bytes data,
                            const void *out, const CK_ULONG *out_size, struct operation **operation)
{
	CK_RV rv = operation_enter(session, kind, !out, operation);
	if (rv != CKR_OK)
		return rv;

	if ((*operation)->has_parts)
		return operation_end_with(*operation, CKR_OPERATION_NOT_INITIALIZED);
	if (!out_size || check_bytes(data.data, data.size) != CKR_OK)
		return operation_end_with(*operation, CKR_ARGUMENTS_BAD);
	return CKR_OK;
}

/* ---- the result */

bool operation_is_long(const struct operation *operation, size_t size)
{
	size_t size_max = operation->facts ? PIECE_SIZE_MAX : FRAME_SIZE_MAX / 2;
	return size > size_max && !operation->parts.is_one_part;
}

/* Checks the length of data for an RSA key here, because tokens return different errors for it. RFC
 * 8017, 7.2.1 and 9.2: PKCS #1 adds 11 bytes. */
static CK_RV check_size(const struct operation *operation, size_t size)
{
	size_t added = operation->mechanism->type == CKM_RSA_PKCS ? 11 : 0;
	bool is_raw = operation->mechanism->type == CKM_RSA_PKCS ||
	              operation->mechanism->type == CKM_RSA_X_509;
	size_t modulus = is_raw ? operation->key->brief->modulus_size : 0;
	if (!modulus || operation->kind == CRATON__CRYPT_KIND__VERIFY_RECOVER)
		return CKR_OK;

	if (operation->kind == CRATON__CRYPT_KIND__DECRYPT)
		return size == modulus ? CKR_OK : CKR_ENCRYPTED_DATA_LEN_RANGE;
	return size + added <= modulus ? CKR_OK : CKR_DATA_LEN_RANGE;
}

/* Performs an operation whose data is too long for one request, or that a member has begun. `out`
 * takes over the buffer of the result instead of a copy, because the result may be long. */
static CK_RV perform_in_parts(struct session *session, struct operation *operation,
                              struct bytes data, struct bytes signature, struct buf *out)
{
	struct parts_state *parts = &operation->parts;
	bool is_remote = operation->uses_parts && parts_are_remote(parts);
	operation->uses_parts = true;

	CK_RV rv;
	if (is_remote)
		rv = parts_last(session, operation, signature, NULL);
	else
		rv = parts_whole(session, operation, data, signature, NULL);

	if (rv == CKR_OK && out) {
		buf_finish(out);
		*out = parts->pending;
		buf_init(&parts->pending, out->size_max);
	}
	return rv;
}

/* Hashes the remaining data and writes the input of the mechanism operation->facts->raw. */
static CK_RV hash_data(struct operation *operation, struct bytes data,
                       uint8_t hash[PREHASH_SIZE_MAX], size_t *size)
{
	if (!operation->has_parts)
		prehash_drop(&operation->prehash); /* left by an earlier single-part call */

	CK_RV rv = prehash_add(&operation->prehash, operation->facts, data);
	if (rv != CKR_OK)
		return rv;
	return prehash_finish(&operation->prehash, operation->facts, hash, size);
}

/* Performs the whole operation, or the rest of an operation in parts. */
static CK_RV perform_operation(struct session *session, struct operation *operation,
                               struct bytes data, struct bytes signature, struct buf *out)
{
	uint8_t hash[PREHASH_SIZE_MAX];
	Craton__Mechanism mechanism = *operation->mechanism;
	struct crypt_request whole = { .mechanism = &mechanism,
		                       .stage = CRATON__CRYPT_STAGE__WHOLE,
		                       .data = data,
		                       .signature = signature };

	CK_RV rv;
	if (operation->hashes_here) {
		mechanism.type = operation->facts->raw;
		whole.data.data = hash;
		rv = hash_data(operation, data, hash, &whole.data.size);
		if (rv != CKR_OK)
			return rv;
	} else {
		rv = check_size(operation, data.size);
		if (rv != CKR_OK)
			return rv;

		bool is_remote = operation->uses_parts && parts_are_remote(&operation->parts);
		if (is_remote || operation_is_long(operation, data.size))
			return perform_in_parts(session, operation, data, signature, out);
	}

	return operation_request(session, operation, &whole, out);
}

size_t operation_result_size(const struct operation *operation, size_t input_size, bool *exact)
{
	if (!operation->has_fixed_size)
		return mechanism_result_size(operation->mechanism, operation_use(operation->kind),
		                             &operation->key->attributes, input_size, exact);

	*exact = operation->fixed_size.is_exact;
	return operation->fixed_size.size;
}

/* PKCS#11 5.2: a NULL output buffer requests the length; a short one gives CKR_BUFFER_TOO_SMALL and
 * the length. The application then repeats the call with a larger buffer. The hash of the data
 * tells whether the kept result belongs to the repeated call. */
static CK_RV deliver_result(struct operation *operation, struct bytes data, CK_BYTE_PTR out,
                            CK_ULONG_PTR out_size)
{
	CK_RV rv = copy_output(operation->result.data, operation->result.size, 1, out, out_size);
	if (rv == CKR_OK && out)
		return operation_end_with(operation, CKR_OK);

	sha256(&data, 1, operation->result_of);
	return rv;
}

static bool is_result_of(const struct operation *operation, struct bytes data)
{
	uint8_t hash[SHA256_SIZE];
	if (!operation->has_result)
		return false;

	sha256(&data, 1, hash);
	return secret_equal(hash, sizeof hash, operation->result_of, sizeof hash);
}

/* CKA_ALWAYS_AUTHENTICATE: a login is valid for one use of the key, even if the result still waits
 * for a larger output buffer. */
void operation_wipe_pin(struct operation *operation)
{
	if (operation->pin)
		operation->needs_pin = true;
	secret_destroy(operation->pin);
	operation->pin = NULL;
}

/* Some tokens drop a number's leading zeros. A padded RSA ciphertext, or both halves of an ECDSA
 * signature together, practically never have more zero bytes to drop than this. */
#define DROPPED_ZEROS_MAX 16

#define FULL_TAG_SIZE 16

/* Releases up to 0.5.0 let a token ignore the tag length. Such a ciphertext has a full tag, so its
 * plaintext is shorter than the parameter suggests. */
static bool is_rest_of_full_tag(const struct operation *operation, size_t missing)
{
	bool exact;
	size_t tag_size = mechanism_result_size(operation->mechanism, CKF_ENCRYPT,
	                                        &operation->key->attributes, 0, &exact);
	return operation->kind == CRATON__CRYPT_KIND__DECRYPT &&
	       missing == FULL_TAG_SIZE - tag_size;
}

bool operation_is_cut_short(const struct operation *operation, size_t size, size_t exact_size)
{
	if (exact_size == SIZE_MAX || size >= exact_size)
		return false;

	const struct mechanism_facts *facts = operation->facts;
	size_t missing = exact_size - size;
	if (facts->result == RESULT_TAGGED)
		return !is_rest_of_full_tag(operation, missing);

	/* The halves r and s must stay equally long. */
	if (facts->result == RESULT_ORDER_TWICE && facts->key_type == CKK_EC)
		return missing % 2 || missing > DROPPED_ZEROS_MAX;

	if (facts->result != RESULT_MODULUS)
		return true;

	/* Signatures are exempt, because the node checks them. So is raw RSA, which can give any
	 * number, however small. */
	return operation->kind == CRATON__CRYPT_KIND__ENCRYPT && facts->type != CKM_RSA_X_509 &&
	       missing > DROPPED_ZEROS_MAX;
}

CK_RV operation_finish(struct session *session, struct operation *operation, struct bytes data,
                       CK_BYTE_PTR out, CK_ULONG_PTR out_size)
{
	bool exact;
	size_t size = operation_result_size(operation, data.size, &exact);
	CK_RV rv = CKR_OK;

	/* A length query needs only an upper bound, but a short buffer is rejected here only if the
	 * length is exact. */
	if (size != SIZE_MAX && (!out || exact)) {
		if (report_length(size, out, out_size, &rv))
			return rv;
	}

	if (!is_result_of(operation, data)) {
		forget_result(operation);
		buf_init(&operation->result, FRAME_SIZE_MAX);
		operation->has_result = true;
		if (operation->needs_pin)
			rv = CKR_USER_NOT_LOGGED_IN;
		else
			rv = perform_operation(session, operation, data, (struct bytes){ NULL, 0 },
			                       &operation->result);
		operation_wipe_pin(operation);
	}

	if (rv == CKR_OK && exact &&
	    operation_is_cut_short(operation, operation->result.size, size))
		rv = failure_reject_length();
	if (rv == CKR_OK)
		return deliver_result(operation, data, out, out_size);
	operation_end(operation);
	return rv;
}

#define SIGNATURE_SIZE_MAX (1u << 20) /* bytes */

CK_RV operation_keep_signature(struct operation *operation, struct bytes signature)
{
	if (check_bytes(signature.data, signature.size) != CKR_OK)
		return CKR_ARGUMENTS_BAD;
	if (signature.size > SIGNATURE_SIZE_MAX)
		return CKR_SIGNATURE_LEN_RANGE;

	operation->signature = malloc(signature.size + 1); /* not NULL for an empty one either */
	if (!operation->signature)
		return CKR_HOST_MEMORY;

	if (signature.size)
		memcpy(operation->signature, signature.data, signature.size);
	operation->signature_size = signature.size;
	return CKR_OK;
}

#define ORDER_SIZE_MAX 66 /* bytes, for P-521 */

/* ECDSA: "For signatures passed to a token for verification, the signature may have a shorter
 * length": r and s may both lack leading zeros. Tokens need the full length. */
static struct bytes pad_signature(const struct operation *operation, struct bytes signature,
                                  size_t size, uint8_t padded[2 * ORDER_SIZE_MAX])
{
	const struct mechanism_facts *facts = operation->facts;
	bool is_ecdsa = facts && facts->result == RESULT_ORDER_TWICE && facts->key_type == CKK_EC;
	if (!is_ecdsa || !signature.size || signature.size % 2 || signature.size >= size ||
	    size > 2 * ORDER_SIZE_MAX)
		return signature;

	size_t half = signature.size / 2;
	size_t zeros = (size - signature.size) / 2;
	memset(padded, 0, size);
	memcpy(padded + zeros, signature.data, half);
	memcpy(padded + 2 * zeros + half, (const uint8_t *)signature.data + half, half);
	return (struct bytes){ padded, size };
}

CK_RV operation_verify(struct session *session, struct operation *operation, struct bytes data,
                       struct bytes signature)
{
	uint8_t padded[2 * ORDER_SIZE_MAX];
	bool exact;
	size_t size = operation_result_size(operation, data.size, &exact);
	signature = pad_signature(operation, signature, size, padded);

	CK_RV rv = CKR_SIGNATURE_LEN_RANGE;
	if (size == SIZE_MAX || !exact || size == signature.size)
		rv = perform_operation(session, operation, data, signature, NULL);

	operation_end(operation);
	return rv;
}

/* ---- in parts */

void operation_begin_parts(struct operation *operation)
{
	if (operation->has_parts)
		return;

	forget_result(operation);
	prehash_drop(&operation->prehash);
	parts_reset(&operation->parts);
	operation->has_parts = operation->uses_parts = true;
}

CK_RV operation_continue_parts(struct operation *operation)
{
	operation_begin_parts(operation);
	if (operation->has_result || operation->parts.is_ended)
		return CKR_OPERATION_NOT_INITIALIZED;
	return CKR_OK;
}

CK_RV operation_add_part(struct session *session, struct operation *operation, struct bytes part)
{
	CK_RV rv = operation_continue_parts(operation);
	if (rv == CKR_OK)
		rv = check_bytes(part.data, part.size);
	if (rv != CKR_OK)
		return operation_end_with(operation, rv);

	if (operation->hashes_here)
		rv = prehash_add(&operation->prehash, operation->facts, part);
	else
		rv = parts_add(session, operation, part, false, NULL);
	if (rv != CKR_OK)
		return operation_end_with(operation, rv);
	return CKR_OK;
}

struct bytes operation_parts(const struct operation *operation)
{
	return (struct bytes){ operation->parts.kept.data, operation->parts.kept.size };
}

/* ---- requests */

static ProtobufCBinaryData wire_bytes(struct bytes bytes)
{
	/* read only */
	return (ProtobufCBinaryData){ bytes.size, (uint8_t *)(uintptr_t)bytes.data };
}

/* An empty buffer takes over the memory of the reply instead of a copy. */
static void move_result(ProtobufCBinaryData *result, struct buf *out)
{
	if (out->size || out->failed || result->len > out->size_max) {
		buf_add(out, result->data, result->len);
		return;
	}

	buf_finish(out);
	out->data = result->data;
	out->size = out->capacity = result->len;
	*result = (ProtobufCBinaryData){ 0, NULL };
}

/* An operation that begins again may reach a token that keeps the application's IV, after one that
 * has replaced it. */
static CK_RV take_iv(struct operation *operation, const ProtobufCBinaryData *iv, bool is_begin)
{
	const struct iv_place *place = &operation->iv;
	if (!iv->len && is_begin && operation->given_iv)
		memcpy(place->at, operation->given_iv, place->size);

	if (iv->len && iv->len == place->size && !operation->given_iv) {
		operation->given_iv = malloc(place->size);
		if (!operation->given_iv)
			return CKR_HOST_MEMORY;
		memcpy(operation->given_iv, place->at, place->size);
	}

	if (iv->len)
		operation->parts.has_made_iv = true;
	return iv_place_fill(place, iv);
}

static CK_RV take_reply(struct operation *operation, Craton__CryptReply *reply, bool is_begin,
                        struct buf *out)
{
	/* Only the IV is taken. Other changes that a token makes to the parameter are ignored. */
	CK_RV rv = CKR_OK;
	if (operation->kind == CRATON__CRYPT_KIND__ENCRYPT)
		rv = take_iv(operation, &reply->iv, is_begin);
	if (rv != CKR_OK || !out)
		return rv;

	if (reply->data.len)
		move_result(&reply->data, out);
	return out->failed ? CKR_HOST_MEMORY : CKR_OK;
}

/* Replaces the key by its current version: it may have been changed or destroyed since C_*Init, and
 * a member that does not know of the change yet must not serve the request. A session object stays
 * as it was at C_*Init. */
static CK_RV renew_key(struct session *session, struct operation *operation)
{
	if (operation->key->carried || !atomic_load(&operation->key->is_outdated))
		return CKR_OK;

	struct object *now = objects_look_up(session->library->objects, operation->key->handle);
	if (!now)
		return CKR_KEY_HANDLE_INVALID;

	object_release(operation->key);
	operation->key = now;
	return CKR_OK;
}

CK_RV operation_request(struct session *session, struct operation *operation,
                        struct crypt_request *crypt, struct buf *out)
{
	struct request request = REQUEST_INIT;
	Craton__Crypt body = CRATON__CRYPT__INIT;
	Craton__ObjectRef ref = CRATON__OBJECT_REF__INIT;
	Craton__Reply *reply;

	/* A trial checks only the key and the mechanism, at C_*Init. */
	bool is_trial = crypt->stage == CRATON__CRYPT_STAGE__TRY;
	bool is_whole = is_trial || crypt->stage == CRATON__CRYPT_STAGE__WHOLE;
	/* Later stages carry neither key nor mechanism. */
	bool is_begin = is_whole || crypt->stage == CRATON__CRYPT_STAGE__FIRST;

	if (!is_trial && operation->needs_pin)
		return CKR_USER_NOT_LOGGED_IN;
	CK_RV rv = CKR_OK;
	if (!is_trial && is_begin)
		rv = renew_key(session, operation);
	if (rv != CKR_OK)
		return rv;

	body.kind = operation->kind;
	body.stage = crypt->stage;
	body.data = wire_bytes(crypt->data);
	body.signature = wire_bytes(crypt->signature);
	if (is_begin) {
		ref.id = (ProtobufCBinaryData){ ID_SIZE, operation->key->id.bytes };
		body.key = request.object = &ref;
		body.mechanism = (Craton__Mechanism *)(uintptr_t)crypt->mechanism; /* read only */
		request.about = operation->key;
		if (operation->pin)
			body.pin = (ProtobufCBinaryData){ operation->pin->size,
				                          operation->pin->data };
	}

	request.multipart = is_whole ? NULL : &operation->parts.multipart;
	request.is_look = is_trial;
	request.hint = operation->key->hint;
	request.continuation = crypt->continuation;
	request.index_min = operation->key->index;
	request.message.body_case = CRATON__REQUEST__BODY_CRYPT;
	request.message.crypt = &body;

	rv = session_send(session, &request, CRATON__REPLY__BODY_CRYPT, &reply);
	if (rv != CKR_OK)
		return rv_for_key(rv);

	crypt->has_more = reply->crypt->more;
	if (!is_trial)
		rv = take_reply(operation, reply->crypt, is_begin, out);
	reply_free(reply);
	return rv;
}

CK_RV operation_store_pin(struct operation *operation, const void *pin, size_t size)
{
	if (!operation->is_active || !operation->needs_pin)
		return CKR_OK;

	operation->pin = secret_create(pin, size);
	operation->needs_pin = operation->pin == NULL;
	return operation->pin ? CKR_OK : CKR_HOST_MEMORY;
}
