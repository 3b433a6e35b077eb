#include "backend/key/resident/key_test.h"
#include "backend/key/make/learn.h"
#include "backend/key/use/operate_private.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/messages/bytes.h"
#include <openssl/evp.h>
#include <string.h>

#define IDENTITY_PREFIX "craton resident key test "

CK_RV found_key_operate(const struct found_key *key, Craton__CryptKind kind,
                        CK_MECHANISM *mechanism, struct bytes data, struct bytes signature,
                        struct buf *out)
{
	Craton__Mechanism *wire;
	CK_RV rv = mechanism_to_wire(mechanism, false, &wire);
	if (rv != CKR_OK)
		return rv;

	const struct source_operation operation = {
		.kind = kind,
		.mechanism = mechanism,
		.wire = wire,
		.data = data,
		.signature = signature,
	};
	rv = key->source->ops->operate(key->source, key->object, &operation, out);

	craton__mechanism__free_unpacked(wire, NULL);
	return rv;
}

static CK_RV operate_key(const void *context, struct proof_call *call, struct buf *out)
{
	const struct found_key *key = context;
	const struct bytes data = { call->input, call->input_size }, none = { NULL, 0 };

	Craton__CryptKind kind = CRATON__CRYPT_KIND__SIGN;
	if (call->use == CKA_ENCRYPT)
		kind = CRATON__CRYPT_KIND__ENCRYPT;
	else if (call->use == CKA_DECRYPT)
		kind = CRATON__CRYPT_KIND__DECRYPT;

	if (key->source)
		return found_key_operate(key, kind, &call->mechanism, data, none, out);
	return operate_on(key->p11, key->session, kind, &call->mechanism, key->object.handle, &data,
	                  &none, out);
}

static CK_RV run_method(const struct found_key *key, const struct proof_method *method,
                        EVP_PKEY *public_key, const uint8_t *seed, struct proof_call *call,
                        struct buf *out)
{
	const struct proof_key tested = {
		.p11 = key->p11,
		.session = key->session,
		.handle = key->object.handle,
		.operate = operate_key,
		.context = key,
	};
	if (!proof_call_prepare(method, &key->attributes, public_key, seed, call))
		return CKR_MECHANISM_INVALID;
	return proof_call_run(call, &tested, out);
}

/* Every member must compute the same identity for a resident key, without creating an object. */
static bool suits_resident(const struct proof_method *method)
{
	return method->test != KEY_TEST_ANY ||
	       (proof_method_is_checkable(method) && method->use != CKA_DERIVE);
}

const char *key_test_explain_refusal(const struct attribute_list *attributes)
{
	if (attribute_list_bool(attributes, CKA_ALWAYS_AUTHENTICATE, false))
		return "the key wants the token's PIN for each use (CKA_ALWAYS_AUTHENTICATE)";

	bool fits_type = false, fits_use = false;
	for (struct proof_walk walk = { .next = 0 }; proof_walk_next(&walk, attributes);) {
		if (!suits_resident(&walk.method))
			continue;
		if (proof_method_is_permitted(&walk.method, attributes))
			return NULL;
		fits_type = true;
		fits_use |= attribute_list_bool(attributes, walk.method.use, false);
	}

	if (!fits_type)
		return "the key cannot be proved: it is no RSA, EC, Edwards, AES or HMAC key";
	if (!fits_use)
		return "the key cannot be proved: its token lets it neither sign, encrypt nor "
		       "decrypt a test value";
	return "the key cannot be proved: its CKA_ALLOWED_MECHANISMS has no basic mechanism, "
	       "such as CKM_RSA_PKCS, CKM_ECDSA or CKM_AES_CBC";
}

/* Returns true if the token has clearly refused a call, so that the next call should be tried.
 * After a failure without a reason, the same call may work later. Going on would then make a secret
 * key's identity depend on chance. */
static bool is_clear_refusal(CK_RV rv)
{
	return rv != CKR_OK && answer_classify(rv) == ANSWER_CALL;
}

/* ---- Private keys */

/* Returns the public key that fits `output`: `likely`, or for a signature that of a companion. */
static EVP_PKEY *find_public_key(const struct found_key *key, EVP_PKEY *likely,
                                 const struct proof_call *call, struct bytes output)
{
	if (proof_call_check(call, likely, output) == SIGNATURE_RIGHT)
		return EVP_PKEY_up_ref(likely) == 1 ? likely : NULL;

	for (size_t i = 0; call->use == CKA_SIGN && i < key->companions.named_count; i++) {
		EVP_PKEY *other = owner_object_make_public_key(&key->companions.list[i]);
		if (proof_call_check(call, other, output) == SIGNATURE_RIGHT)
			return other;
		EVP_PKEY_free(other);
	}
	return NULL;
}

static bool keep_signature(const struct proof_call *call, const struct buf *signature,
                           struct point_signature *out)
{
	if (!signature->size || signature->size > sizeof out->numbers)
		return false;

	memcpy(out->digest, call->input, sizeof out->digest);
	memcpy(out->numbers, signature->data, signature->size);
	out->size = signature->size;
	return true;
}

/* An EC private key has no attribute with its public point, but two signatures reveal it. `result`
 * holds the signature of `first`. */
static CK_RV recover_signer(const struct found_key *key, const struct proof_method *method,
                            const struct proof_call *first, struct buf *result, EVP_PKEY **out)
{
	struct point_signature signatures[POINT_SIGNATURE_COUNT];
	if (!keep_signature(first, result, &signatures[0]))
		return CKR_OK;

	struct proof_call second;
	CK_RV rv = run_method(key, method, NULL, NULL, &second, result);
	if (rv != CKR_OK || !keep_signature(&second, result, &signatures[1]))
		return rv;

	struct attribute_list public_key = { NULL, 0 };
	struct bytes curve = attribute_list_bytes(&key->attributes, CKA_EC_PARAMS);
	rv = public_point_compute(curve, signatures, &public_key);
	if (rv == CKR_OK)
		*out = owner_object_make_public_key(&public_key);

	attribute_list_finish(&public_key);
	return rv;
}

static CK_RV test_private_by(const struct found_key *key, const struct proof_method *method,
                             EVP_PKEY *likely, struct buf *result, EVP_PKEY **out)
{
	if (!likely && method->use != CKA_SIGN)
		return CKR_OK;

	struct proof_call call;
	CK_RV rv = run_method(key, method, likely, NULL, &call, result);
	if (rv != CKR_OK)
		return rv;
	if (method->use == CKA_DERIVE && (!call.expected_size || !result->size))
		return CKR_MECHANISM_INVALID;

	*out = find_public_key(key, likely, &call, bytes_of_buf(result));
	if (!*out && method->mechanism == CKM_ECDSA)
		return recover_signer(key, method, &call, result, out);
	return CKR_OK;
}

CK_RV key_test_private(const struct found_key *key, EVP_PKEY *likely, EVP_PKEY **out)
{
	struct proof_walk walk = { .next = 0 };
	struct buf result = { .size = 0 };
	*out = NULL;

	CK_RV rv = CKR_KEY_FUNCTION_NOT_PERMITTED;
	while (answer_is_refusal(rv) && proof_walk_next(&walk, &key->attributes)) {
		const struct proof_method *method = &walk.method;
		bool is_suited = key->source ? suits_resident(method)
		                             : proof_method_is_checkable(method);
		if (!is_suited || !proof_method_is_permitted(method, &key->attributes))
			continue;

		/* A failing token is spared the many rare methods. */
		if (!walk.is_common && !is_clear_refusal(rv))
			break;

		/* The refusal of a rare method must not hide the reason for a common one. */
		CK_RV call_rv = test_private_by(key, method, likely, &result, out);
		if (!walk.is_common && answer_is_refusal(call_rv))
			continue;

		/* A later refusal must not make a transient failure look final. */
		if (is_clear_refusal(rv) || !is_clear_refusal(call_rv))
			rv = call_rv;
	}

	buf_finish(&result);
	return rv == CKR_OK && !*out ? CKR_SIGNATURE_INVALID : rv;
}

/* ---- Secret keys */

static CK_RV hash_output(const struct found_key *key, const struct proof_method *method,
                         const uint8_t input[PROOF_SEED_SIZE], uint8_t out[SHA256_SIZE])
{
	struct proof_call call;
	struct buf result = { .size = 0 };
	CK_RV rv = run_method(key, method, NULL, input, &call, &result);

	size_t size = method->test == KEY_TEST_ANY ? result.size : PROOF_BLOCK_SIZE;
	if (rv == CKR_OK && size < PROOF_OUTPUT_SIZE_MIN)
		rv = CKR_MECHANISM_INVALID;
	if (rv == CKR_OK && result.size < size)
		rv = CKR_DEVICE_ERROR;

	const struct bytes parts[] = {
		{ IDENTITY_PREFIX, strlen(IDENTITY_PREFIX) },
		{ result.data, size },
	};
	if (rv == CKR_OK)
		sha256(parts, COUNT(parts), out);
	buf_finish(&result);
	return rv;
}

CK_RV key_test_secret(const struct found_key *key, enum key_test *test,
                      const uint8_t input[PROOF_SEED_SIZE],
                      uint8_t identity[RESIDENT_IDENTITY_SIZE])
{
	struct proof_walk walk = { .next = 0 };
	const struct proof_method *method = &walk.method;

	CK_RV rv = CKR_KEY_FUNCTION_NOT_PERMITTED;
	while (is_clear_refusal(rv) && proof_walk_next(&walk, &key->attributes)) {
		bool is_wanted = *test == KEY_TEST_ANY || *test == method->test;
		if (method->test != KEY_TEST_ANY && is_wanted &&
		    proof_method_is_permitted(method, &key->attributes))
			rv = hash_output(key, method, input, identity);
	}

	if (rv == CKR_OK)
		*test = method->test;
	return rv;
}

/* A method counts only if its output repeats, because a token may add randomness of its own. */
CK_RV key_test_further(const struct found_key *key, const uint8_t input[PROOF_SEED_SIZE],
                       uint8_t digest[SHA256_SIZE])
{
	struct proof_walk walk = { .next = 0 };
	uint8_t first[SHA256_SIZE], again[SHA256_SIZE];

	CK_RV rv = CKR_KEY_FUNCTION_NOT_PERMITTED;
	while (is_clear_refusal(rv) && proof_walk_next(&walk, &key->attributes)) {
		if (walk.is_common || !proof_method_is_permitted(&walk.method, &key->attributes))
			continue;

		rv = hash_output(key, &walk.method, input, first);
		if (rv == CKR_OK)
			rv = hash_output(key, &walk.method, input, again);
		if (rv == CKR_OK && memcmp(first, again, sizeof first) != 0)
			rv = CKR_MECHANISM_INVALID;
	}

	if (rv == CKR_OK)
		memcpy(digest, first, sizeof first);
	return rv;
}
