/* The token calls of an exchange, which is one test of a mechanism in both directions, such as
 * signing and verifying (question_exchange.h). */
#include "backend/key/use/parts.h"
#include "backend/key/physical.h"
#include "backend/key/wrap.h"
#include "backend/survey/question/question_exchange.h"
#include "backend/survey/question/question_reference.h"
#include "backend/token/answer.h"
#include <stdlib.h>
#include <string.h>

#define OUTPUT_SIZE_MAX (64u << 10)

struct question_request {
	struct exchange *exchange;
	struct question_keys *keys;
	struct domain *domain;
	CK_FLAGS use;
	const struct blob *data;
	struct loaded_key *key;
	CK_MECHANISM *mechanism;
	struct buf output;
	bool is_sealed;
};

static Craton__CryptKind find_crypt_kind(CK_FLAGS use)
{
	switch (use) {
	case CKF_SIGN:
		return CRATON__CRYPT_KIND__SIGN;
	case CKF_VERIFY:
		return CRATON__CRYPT_KIND__VERIFY;
	case CKF_SIGN_RECOVER:
		return CRATON__CRYPT_KIND__SIGN_RECOVER;
	case CKF_VERIFY_RECOVER:
		return CRATON__CRYPT_KIND__VERIFY_RECOVER;
	case CKF_ENCRYPT:
		return CRATON__CRYPT_KIND__ENCRYPT;
	default:
		return CRATON__CRYPT_KIND__DECRYPT;
	}
}

static const struct blob *find_input(const struct question_request *call)
{
	return call->use == CKF_VERIFY ? &call->exchange->input.data : call->data;
}

static struct bytes find_signature(const struct question_request *call)
{
	const struct buf *signature = call->exchange->signature;
	return signature ? (struct bytes){ signature->data, signature->size }
	                 : (struct bytes){ call->data->data, call->data->size };
}

static CK_RV call_whole(struct question_request *call)
{
	const struct blob *input = find_input(call);
	struct bytes signature = find_signature(call);
	return operate(domain_token(call->domain), find_crypt_kind(call->use), call->mechanism,
	               call->key, input->data, input->size, signature.data,
	               call->use == CKF_VERIFY ? signature.size : 0, &call->output);
}

/* Makes the call as a multi-part operation. The parts have uneven sizes, so that they cross the
 * boundaries of cipher blocks, and one part is empty. */
static CK_RV call_in_parts(struct question_request *call)
{
	static const size_t sizes[] = { 5, 0, 16, 1, 53, 19, SIZE_MAX };
	const struct blob *input = find_input(call);
	struct bytes signature = find_signature(call);
	struct parts parts = { .token = NULL };
	CK_RV rv = parts_begin(&parts, domain_token(call->domain), find_crypt_kind(call->use),
	                       call->mechanism, call->key);

	for (size_t i = 0, at = 0; rv == CKR_OK && i < sizeof sizes / sizeof *sizes; i++) {
		size_t size = sizes[i] < input->size - at ? sizes[i] : input->size - at;
		rv = parts_update(&parts, &(struct bytes){ input->data + at, size }, &call->output);
		at += size;
	}

	if (rv == CKR_OK)
		rv = parts_final(&parts, &signature, &call->output);
	parts_end(&parts, rv == CKR_OK ? rv : CKR_OPERATION_ACTIVE);
	return rv;
}

static CK_RV call_wrap(struct question_request *call)
{
	struct loaded_key *target;
	CK_RV rv = question_keys_borrow(call->keys, call->exchange->target->object, &target);
	if (rv != CKR_OK)
		return rv;

	rv = wrap_key(call->domain, call->mechanism, call->key, target, &call->output);
	key_cache_return(call->keys->cache, target);
	return rv;
}

/* Writes the value of the secret key `object` to the call's output. If the token does not reveal
 * the value, the key's seal is written instead. Equal secrets have equal seals, so the key can
 * still be compared with others under the same domain keys. */
static CK_RV read_secret(struct question_request *call, const Craton__Object *object)
{
	CK_RV rv = unseal_value(call->domain, object, CKA_VALUE, &call->output);
	if (rv == CKR_OK || answer_is_inconclusive(rv))
		return rv;

	call->is_sealed = true;
	buf_reset(&call->output);
	buf_add(&call->output, object->sealed->wrapped.data, object->sealed->wrapped.len);
	return CKR_OK;
}

/* Checks an unwrapped private key: it must unseal, and make a signature that is valid for the key
 * that was wrapped. The call's output is left empty. */
static CK_RV use_private_key(struct question_request *call, const Craton__Object *object)
{
	const struct fixed_key *target = &call->exchange->target->fixed;
	struct question_input input = { .row = mechanism_find(target->type == CKK_RSA ? CKM_RSA_PKCS
		                                                                      : CKM_ECDSA),
		                        .data.size = 32 };
	CK_MECHANISM mechanism = { input.row.type, NULL, 0 };
	struct blob signature = { 0 };
	struct loaded_key *key;
	fixed_bytes("data", input.data.data, input.data.size);

	CK_RV rv = question_keys_borrow(call->keys, object, &key);
	if (rv != CKR_OK)
		return rv;

	rv = operate(domain_token(call->domain), CRATON__CRYPT_KIND__SIGN, &mechanism, key,
	             input.data.data, input.data.size, NULL, 0, &call->output);
	key_cache_return(call->keys->cache, key);

	if (rv == CKR_OK &&
	    (!blob_add(&signature, call->output.data, call->output.size) ||
	     reference_check_signature(&input, target, &signature) == VERDICT_WRONG))
		rv = CKR_WRAPPED_KEY_INVALID;
	buf_reset(&call->output);
	return rv;
}

/* Unwraps or derives a key, reads or checks it, and removes it from the token again. */
static CK_RV call_for_key(struct question_request *call)
{
	const struct question_input *input = &call->exchange->input;
	Craton__Object *object = question_create_template(
		call->use == CKF_UNWRAP ? call->exchange->target->request.type : input->new_type,
		input->new_size);
	if (!object)
		return CKR_HOST_MEMORY;

	CK_RV rv = call->use == CKF_UNWRAP
	                   ? unwrap_key(call->domain, call->mechanism, call->key, call->data->data,
	                                call->data->size, object)
	                   : derive_key(call->domain, call->mechanism, call->key, object);
	if (rv == CKR_OK)
		rv = object_class(object) == CKO_SECRET_KEY ? read_secret(call, object)
		                                            : use_private_key(call, object);

	question_keys_discard(call->keys, object);
	return rv;
}

/* Encapsulates a secret, and makes the ciphertext the call's output. The secret is stored in
 * exchange->input.data, where an encryption test keeps its plaintext. The same code can then check
 * a decapsulation and a decryption. */
static CK_RV encapsulate_secret(struct question_request *call, Craton__Object *object)
{
	struct blob *secret = &call->exchange->input.data;
	struct buf ciphertext;
	buf_init(&ciphertext, OUTPUT_SIZE_MAX);
	CK_RV rv = encapsulate_key(call->domain, call->mechanism, call->key, object, &ciphertext);
	if (rv == CKR_OK)
		rv = read_secret(call, object);

	secret->size = 0;
	if (rv == CKR_OK && !blob_add(secret, call->output.data, call->output.size))
		rv = CKR_BUFFER_TOO_SMALL;

	buf_finish(&call->output);
	call->output = ciphertext;
	return rv;
}

static CK_RV decapsulate_secret(struct question_request *call, Craton__Object *object)
{
	CK_RV rv = decapsulate_key(call->domain, call->mechanism, call->key,
	                           (struct bytes){ call->data->data, call->data->size }, object);
	return rv == CKR_OK ? read_secret(call, object) : rv;
}

static CK_RV call_kem(struct question_request *call)
{
	Craton__Object *object = question_create_template(CKK_GENERIC_SECRET, 0);
	if (!object)
		return CKR_HOST_MEMORY;

	CK_RV rv = call->use == CKF_ENCAPSULATE ? encapsulate_secret(call, object)
	                                        : decapsulate_secret(call, object);
	question_keys_discard(call->keys, object);
	return rv;
}

/* Moves a post-quantum signature, which is too long for a struct blob, to exchange->signature. The
 * call's output becomes the signature's digest. */
static CK_RV keep_signature(struct question_request *call)
{
	struct buf *signature = call->exchange->signature;
	uint8_t digest[SHA256_SIZE];
	buf_reset(signature);
	buf_add(signature, call->output.data, call->output.size);
	sha256(&(struct bytes){ call->output.data, call->output.size }, 1, digest);
	buf_reset(&call->output);
	buf_add(&call->output, digest, sizeof digest);
	return signature->failed || call->output.failed ? CKR_HOST_MEMORY : CKR_OK;
}

/* If the token has chosen an IV of its own, this copies that IV into the exchange's input. The
 * decryption and the check with OpenSSL need the IV that was really used. */
static void keep_new_iv(struct exchange *exchange, const CK_MECHANISM *mechanism)
{
	struct bytes iv;
	if (!mechanism_new_iv(mechanism, &iv) || iv.size > sizeof exchange->input.iv)
		return;
	memcpy(exchange->input.iv, iv.data, iv.size);
	exchange->has_own_iv = true;
}

static void run_call(struct exchange *exchange, CK_FLAGS use, const struct blob *data,
                     CK_RV (*function)(struct question_request *), struct token_reply *out)
{
	const struct question_key *key = exchange->key;
	const Craton__Mechanism *wire = &exchange->input.mechanism;
	struct question_request call = { .exchange = exchange,
		                         .keys = exchange->keys,
		                         .domain = exchange->keys->survey->domain,
		                         .use = use,
		                         .data = data };
	bool is_public = key->public_object && (use & (CKF_VERIFY | CKF_VERIFY_RECOVER |
	                                               CKF_ENCRYPT | CKF_WRAP | CKF_ENCAPSULATE));
	buf_init(&call.output, OUTPUT_SIZE_MAX);

	CK_RV rv = question_keys_borrow(call.keys, is_public ? key->public_object : key->object,
	                                &call.key);
	if (rv == CKR_OK)
		rv = mechanism_from_wire(mechanism_find(wire->type), wire, false, &call.key->handle,
		                         &call.mechanism);
	if (rv == CKR_OK)
		rv = function(&call);

	if (rv == CKR_OK && use == CKF_SIGN && exchange->signature)
		rv = keep_signature(&call);
	if (rv == CKR_OK)
		keep_new_iv(exchange, call.mechanism);

	*out = (struct token_reply){ .rv = rv, .is_sealed = call.is_sealed };
	if (rv == CKR_OK && !blob_add(&out->output, call.output.data, call.output.size))
		out->rv = CKR_BUFFER_TOO_SMALL;

	key_cache_return(call.keys->cache, call.key);
	free(call.mechanism);
	buf_finish(&call.output);
}

/* Makes the test call. If it fails with a code that may be transient or gives no reason, the call
 * is made once more, and only the second result counts. After such a failure of either call, the
 * token is restarted if it has stopped working. */
static void confirm_call(struct exchange *exchange, CK_FLAGS use, const struct blob *data,
                         CK_RV (*function)(struct question_request *), struct token_reply *out)
{
	run_call(exchange, use, data, function, out);
	if (answer_classify(out->rv) == ANSWER_CALL)
		return;

	bool has_disabled_token = question_restore_token(exchange->keys, out->rv);
	run_call(exchange, use, data, function, out);
	out->disables_token = question_restore_token(exchange->keys, out->rv) && has_disabled_token;

	if (answer_classify(out->rv) == ANSWER_MEMORY && out->rv != CKR_HOST_MEMORY)
		exchange->keys->survey->out->is_doubtful = true;
}

void exchange_call(struct exchange *exchange, CK_FLAGS use, const struct blob *data,
                   struct token_reply *out)
{
	if (use == CKF_ENCAPSULATE || use == CKF_DECAPSULATE)
		confirm_call(exchange, use, data, call_kem, out);
	else
		confirm_call(exchange, use, data,
		             use == CKF_WRAP                          ? call_wrap
		             : use == CKF_UNWRAP || use == CKF_DERIVE ? call_for_key
		                                                      : call_whole,
		             out);
}

void exchange_call_parts(struct exchange *exchange, CK_FLAGS use, const struct blob *data,
                         struct token_reply *out)
{
	confirm_call(exchange, use, data, call_in_parts, out);
}
