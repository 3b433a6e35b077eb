#include "backend/key/resident/key_test.h"
#include "backend/key/make/learn.h"
#include "backend/key/use/operate_private.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/base/clock.h"
#include "common/messages/bytes.h"
#include <openssl/evp.h>
#include <string.h>

#define IDENTITY_PREFIX "craton resident key test "

/* The time in milliseconds for which the test of a key goes on trying other mechanisms after
 * CKR_DEVICE_ERROR. That return code may mean that the token refuses the mechanism, or that the
 * device is lost. Refusals come quickly, so they fit into this time. Each call to a lost device may
 * wait for a timeout, so the limit then ends the test early. */
#define DOUBT_MS 2000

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

	if (proof_use_makes_object(call->use))
		return key->source->ops->prove(key->source, key->object, call, out);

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
		.operate = key->source || !proof_use_makes_object(method->use) ? operate_key : NULL,
		.context = key,
	};
	if (!proof_call_prepare(method, &key->attributes, public_key, seed, call))
		return CKR_MECHANISM_INVALID;
	return proof_call_run(call, &tested, out);
}

/* ---- Choosing the method of a test: a mechanism, and the operation that is performed with it */

static struct proof_walk begin_walk(const struct found_key *key)
{
	return (struct proof_walk){ .suspects_aes = key->source != NULL };
}

/* Returns true if the operation `method` yields a hash by which all members recognise the same key
 * in their tokens. For a secret key, it must be one of the fixed tests in enum key_test, whose
 * output is the same on every token. For a private key, a public key must be able to verify its
 * result. */
static bool gives_identity(const struct proof_method *method)
{
	return method->test != KEY_TEST_ANY || proof_method_is_checkable(method);
}

/* Returns false if the test operation `method` would create an object, as a derivation does, and
 * the key is in a second token. That is a token which the node uses besides its own, only for keys
 * that are already in it. The node never creates objects there, not even session objects. */
static bool suits_token(const struct found_key *key, const struct proof_method *method)
{
	return !proof_use_makes_object(method->use) || !key->source || key->source->ops->prove;
}

static bool is_usable(const struct found_key *key, const struct proof_method *method)
{
	return gives_identity(method) && suits_token(key, method) &&
	       proof_method_is_permitted(method, &key->attributes);
}

const char *key_test_explain_refusal(const struct found_key *key)
{
	const struct attribute_list *attributes = &key->attributes;
	if (attribute_list_bool(attributes, CKA_ALWAYS_AUTHENTICATE, false))
		return "the key wants the token's PIN for each use (CKA_ALWAYS_AUTHENTICATE)";

	bool fits_type = false, fits_use = false, fits_own_token = false;
	for (struct proof_walk walk = begin_walk(key); proof_walk_next(&walk, attributes);) {
		if (is_usable(key, &walk.method))
			return NULL;
		if (!gives_identity(&walk.method))
			continue;

		fits_type = true;
		fits_use |= attribute_list_bool(attributes, walk.method.use, false);
		fits_own_token |= proof_method_is_permitted(&walk.method, attributes);
	}

	if (!fits_type)
		return "the key cannot be proved: it is no RSA, EC, Edwards, AES or HMAC key";
	if (fits_own_token)
		return "the key cannot be proved: it may only derive, wrap or unwrap, which a key "
		       "in "
		       "a second token cannot do in the slot; it needs a node's own token";
	if (!fits_use)
		return "the key cannot be proved: it has no use that works on a test value. A "
		       "secret "
		       "key that may only verify or unwrap needs one more, such as CKA_WRAP";
	return "the key cannot be proved: its CKA_ALLOWED_MECHANISMS has no basic mechanism, "
	       "such as CKM_RSA_PKCS, CKM_ECDSA or CKM_AES_CBC";
}

/* Returns true if `rv` clearly says that the token refuses this call. A vague failure does not
 * count, because the same call may work later. */
static bool is_clear_refusal(CK_RV rv)
{
	return rv != CKR_OK && answer_classify(rv) == ANSWER_CALL;
}

/* The combined outcome of the mechanisms with which a key has been tested so far. */
struct attempts {
	CK_RV rv;

	/* The deadline for trying further mechanisms. The first CKR_DEVICE_ERROR sets it, and it is
	 * 0 until then. */
	deadline_ms doubt_until;
};

/* Merges the result `rv` of testing a key with one mechanism into `attempts`. An earlier failure
 * that may be transient is not replaced by the refusal of a later mechanism. Otherwise the key
 * would seem unusable for good. */
static void note_attempt(struct attempts *attempts, CK_RV rv, deadline_ms doubt_until)
{
	if (rv == CKR_DEVICE_ERROR && !attempts->doubt_until)
		attempts->doubt_until = doubt_until;

	/* An earlier CKR_TEMPLATE_INCONSISTENT tells more about the cause than a later mechanism's
	 * refusal, such as of its parameter. So keep the earlier code. */
	if (attempts->rv == CKR_TEMPLATE_INCONSISTENT && is_clear_refusal(rv))
		return;

	bool is_weaker = answer_is_refusal(rv) && attempts->rv == CKR_DEVICE_ERROR;
	if (is_clear_refusal(attempts->rv) || !(is_clear_refusal(rv) || is_weaker))
		attempts->rv = rv;
}

/* Returns true if the test of `key` should go on with the next mechanism. It does so after a
 * refusal. For a resident key, one that stays in its owner's token, it also goes on after
 * CKR_DEVICE_ERROR until attempts->doubt_until. Some modules return CKR_DEVICE_ERROR if the key may
 * only be used with another hash algorithm. */
static bool may_try_another(const struct found_key *key, const struct attempts *attempts)
{
	if (attempts->rv == CKR_DEVICE_ERROR)
		return key->source && !deadline_passed(attempts->doubt_until);
	return answer_is_refusal(attempts->rv);
}

/* ---- Private keys */

/* Returns the public key that verifies the token's `output`, or NULL. It tries `likely` first. For
 * a signature it then tries the public keys and certificates that have the private key's id or
 * label. The caller frees the result. */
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
	if (!signature->size || signature->size > sizeof out->numbers ||
	    call->input_size > sizeof out->digest)
		return false;

	memcpy(out->digest, call->input, call->input_size);
	out->digest_size = call->input_size;
	memcpy(out->numbers, signature->data, signature->size);
	out->size = signature->size;
	return true;
}

/* Computes the public key of an EC private key from two of its signatures, because no attribute of
 * such a key holds the public point. The caller passes the signature of the call `first` in
 * `result`, and this function makes the second. */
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

/* Finds the public key of a private key by using the key in the token. It tries each usable
 * mechanism from the index `*position` on, until the token performs one. With `is_single`, only the
 * first usable mechanism is tried. After a success, `*position` is the index after the mechanism
 * that has worked. */
static CK_RV walk_private(const struct found_key *key, EVP_PKEY *likely, bool is_single,
                          size_t *position, EVP_PKEY **out)
{
	struct proof_walk walk = { .next = *position };
	struct attempts attempts = { .rv = CKR_KEY_FUNCTION_NOT_PERMITTED };
	struct buf result = { .size = 0 };

	while (may_try_another(key, &attempts) && proof_walk_next(&walk, &key->attributes)) {
		const struct proof_method *method = &walk.method;
		if (!is_usable(key, method))
			continue;

		/* Two groups of mechanisms are a last resort, tried only if the token has clearly
		 * refused all mechanisms so far. The many rare mechanisms would burden a failing
		 * token. A mechanism that does not sign gives a result that cannot be checked
		 * without the expected public key, `likely`, and that outcome would hide the
		 * token's earlier error code. */
		bool is_last_resort = !walk.is_common || (!likely && method->use != CKA_SIGN);
		if (is_last_resort && !is_clear_refusal(attempts.rv))
			break;

		/* Run the test. While several mechanisms are tried, the refusal of a rare one is
		 * not recorded, so that the result keeps the token's reason for refusing a common
		 * one. */
		deadline_ms doubt_until = deadline_in(DOUBT_MS);
		CK_RV rv = test_private_by(key, method, likely, &result, out);
		if (walk.is_common || is_single || !answer_is_refusal(rv))
			note_attempt(&attempts, rv, doubt_until);
		if (is_single)
			break;
	}

	if (*out)
		*position = walk.next;
	buf_finish(&result);
	return attempts.rv == CKR_OK && !*out ? CKR_SIGNATURE_INVALID : attempts.rv;
}

CK_RV key_test_private_again(const struct found_key *key, EVP_PKEY *likely, size_t *position,
                             EVP_PKEY **out)
{
	*out = NULL;
	if (*position) {
		size_t known = *position - 1;
		CK_RV rv = walk_private(key, likely, true, &known, out);
		if (!is_clear_refusal(rv) || rv == CKR_SIGNATURE_INVALID)
			return rv;
	}

	*position = 0;
	return walk_private(key, likely, false, position, out);
}

CK_RV key_test_private(const struct found_key *key, EVP_PKEY *likely, EVP_PKEY **out)
{
	size_t position = 0;
	return key_test_private_again(key, likely, &position, out);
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

/* Computes `identity`, a hash of the secret key's output for `input`. It uses the first mechanism
 * that fits `*test` and that the token performs. Sets `*has_doubt` if an earlier mechanism has
 * failed without a clear refusal. */
static CK_RV walk_secret(const struct found_key *key, enum key_test *test,
                         const uint8_t input[PROOF_SEED_SIZE],
                         uint8_t identity[RESIDENT_IDENTITY_SIZE], bool *has_doubt)
{
	struct proof_walk walk = begin_walk(key);
	struct attempts attempts = { .rv = CKR_KEY_FUNCTION_NOT_PERMITTED };
	const struct proof_method *method = &walk.method;

	while (may_try_another(key, &attempts) && proof_walk_next(&walk, &key->attributes)) {
		bool is_wanted = *test == KEY_TEST_ANY || *test == method->test;
		if (method->test == KEY_TEST_ANY || !is_wanted || !is_usable(key, method))
			continue;

		*has_doubt = !is_clear_refusal(attempts.rv);
		deadline_ms doubt_until = deadline_in(DOUBT_MS);
		note_attempt(&attempts, hash_output(key, method, input, identity), doubt_until);
	}

	if (attempts.rv == CKR_OK)
		*test = method->test;
	return attempts.rv;
}

/* Computes `identity`, a hash of the secret key's output for `input`, by which the key is
 * recognised. The hash depends on the mechanism, so a transient failure must not decide which
 * mechanism is chosen. If one has failed without a clear refusal and a later one has worked, the
 * choice is therefore made a second time. Only a failure that recurs counts as a refusal. */
CK_RV key_test_secret(const struct found_key *key, enum key_test *test,
                      const uint8_t input[PROOF_SEED_SIZE],
                      uint8_t identity[RESIDENT_IDENTITY_SIZE])
{
	enum key_test first = *test;
	bool has_doubt = false;

	CK_RV rv = walk_secret(key, &first, input, identity, &has_doubt);
	if (rv == CKR_OK && *test == KEY_TEST_ANY && has_doubt)
		return walk_secret(key, test, input, identity, &has_doubt);

	if (rv == CKR_OK)
		*test = first;
	return rv;
}

/* Computes a hash of the key's output for `input` with one of the rarer mechanisms. This is for
 * keys that key_test_secret cannot test. Each mechanism is run twice, and is accepted only if both
 * outputs are equal. A token may add randomness of its own, and such an output cannot identify the
 * key. */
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
