#include "backend/key/resident/key_test.h"
#include "backend/key/make/learn.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/base/id.h"
#include "common/cryptoki/key_state.h"
#include "common/cryptoki/mechanism_table.h"
#include "common/cryptoki/signature_check.h"
#include "common/messages/bytes.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <string.h>

#define TEST_PREFIX "craton resident key test "
#define BLOCK_SIZE 16
#define GCM_IV_SIZE 12

/* The size in bytes of the longest result of a test, which is that of RSA-16384. */
#define RESULT_SIZE_MAX 2048

/* One call with which a key can be tested. Calls with the same `test` give the same output, so
 * tokens that allow different cipher modes still agree on a key's identity. */
static const struct test_call {
	CK_MECHANISM_TYPE mechanism;

	/* The attribute that permits the call: CKA_SIGN, CKA_ENCRYPT or CKA_DECRYPT. */
	CK_ATTRIBUTE_TYPE use;

	enum key_test test;

	/* The hash in the parameter of RSA-OAEP. */
	CK_MECHANISM_TYPE hash;
} test_calls[] = {
	{ CKM_RSA_PKCS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_RSA_PKCS_PSS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA256_RSA_PKCS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA384_RSA_PKCS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA512_RSA_PKCS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA256_RSA_PKCS_PSS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_RSA_PKCS_OAEP, CKA_DECRYPT, KEY_TEST_ANY, CKM_SHA256 },
	{ CKM_RSA_PKCS_OAEP, CKA_DECRYPT, KEY_TEST_ANY, CKM_SHA_1 },
	{ CKM_RSA_PKCS, CKA_DECRYPT, KEY_TEST_ANY, 0 },
	{ CKM_ECDSA, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_ECDSA_SHA256, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_ECDSA_SHA384, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_ECDSA_SHA512, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_EDDSA, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_AES_ECB, CKA_ENCRYPT, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_CBC, CKA_ENCRYPT, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_CBC_PAD, CKA_ENCRYPT, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_ECB, CKA_DECRYPT, KEY_TEST_AES_DECRYPT, 0 },
	{ CKM_AES_CBC, CKA_DECRYPT, KEY_TEST_AES_DECRYPT, 0 },
	{ CKM_AES_CMAC, CKA_SIGN, KEY_TEST_AES_CMAC, 0 },
	{ CKM_AES_GCM, CKA_ENCRYPT, KEY_TEST_AES_GCM, 0 },
	{ CKM_SHA256_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA256, 0 },
	{ CKM_SHA384_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA384, 0 },
	{ CKM_SHA512_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA512, 0 },
	{ CKM_SHA224_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA224, 0 },
	{ CKM_SHA_1_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA1, 0 },
};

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

static CK_RV run_call(const struct found_key *key, CK_ATTRIBUTE_TYPE use, CK_MECHANISM *mechanism,
                      struct bytes data, struct buf *out)
{
	Craton__CryptKind kind = CRATON__CRYPT_KIND__SIGN;
	if (use == CKA_ENCRYPT)
		kind = CRATON__CRYPT_KIND__ENCRYPT;
	else if (use == CKA_DECRYPT)
		kind = CRATON__CRYPT_KIND__DECRYPT;

	buf_reset(out);
	return found_key_operate(key, kind, mechanism, data, (struct bytes){ NULL, 0 }, out);
}

/* ---- The calls that a key's attributes permit */

static bool fits_type(const struct test_call *call, const struct attribute_list *key)
{
	bool is_secret = attribute_list_ulong(key, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY;
	CK_KEY_TYPE type = attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE);
	return is_secret == (call->test != KEY_TEST_ANY) &&
	       mechanism_takes_key_type(call->mechanism, type);
}

static bool fits_use(const struct test_call *call, const struct attribute_list *key)
{
	return fits_type(call, key) && attribute_list_bool(key, call->use, false);
}

static bool is_permitted(const struct test_call *call, const struct attribute_list *key)
{
	return fits_use(call, key) && key_allows_mechanism(key, call->mechanism);
}

static bool has_call(bool (*fits)(const struct test_call *, const struct attribute_list *),
                     const struct attribute_list *key)
{
	for (size_t i = 0; i < COUNT(test_calls); i++)
		if (fits(&test_calls[i], key))
			return true;
	return false;
}

const char *key_test_explain_refusal(const struct attribute_list *attributes)
{
	if (attribute_list_bool(attributes, CKA_ALWAYS_AUTHENTICATE, false))
		return "the key wants the token's PIN for each use (CKA_ALWAYS_AUTHENTICATE)";
	if (!has_call(fits_type, attributes))
		return "the key cannot be proved: it is no RSA, EC, Edwards, AES or HMAC key";
	if (!has_call(fits_use, attributes))
		return "the key cannot be proved: its token lets it neither sign, encrypt nor "
		       "decrypt a test value";
	if (!has_call(is_permitted, attributes))
		return "the key cannot be proved: its CKA_ALLOWED_MECHANISMS has no basic "
		       "mechanism, "
		       "such as CKM_RSA_PKCS, CKM_ECDSA or CKM_AES_CBC";
	return NULL;
}

/* Returns true if the token has clearly refused a call, so that the next call should be tried.
 * After a failure without a reason, the same call may work later. Going on would then make a secret
 * key's identity depend on chance. */
static bool is_clear_refusal(CK_RV rv)
{
	return rv != CKR_OK && answer_classify(rv) == ANSWER_CALL;
}

/* ---- Private keys */

/* A fresh test value, in the form that one mechanism takes. */
struct test_value {
	uint8_t data[sizeof TEST_PREFIX + SHA256_SIZE];
	size_t size;
};

static struct test_value make_test_text(void)
{
	struct test_value text = { TEST_PREFIX, sizeof text.data };
	random_bytes(text.data + sizeof TEST_PREFIX, SHA256_SIZE);
	return text;
}

static struct test_value make_signing_input(CK_MECHANISM_TYPE mechanism)
{
	struct test_value text = make_test_text();
	if (mechanism == CKM_EDDSA || mechanism_facts(mechanism)->hash)
		return text;

	const struct hash_facts *hash = hash_facts(CKM_SHA256);
	size_t info_size = mechanism == CKM_RSA_PKCS ? hash->info_size : 0;
	struct test_value input = { .size = info_size + SHA256_SIZE };
	memcpy(input.data, hash->info, info_size);
	sha256(&(struct bytes){ text.data, text.size }, 1, input.data + info_size);
	return input;
}

/* Returns the public key that has made `signature`: `likely`, or that of a companion. */
static EVP_PKEY *find_signer(const struct found_key *key, EVP_PKEY *likely,
                             const CK_MECHANISM *mechanism, struct bytes data,
                             struct bytes signature)
{
	if (likely && signature_check(likely, mechanism, data, signature) == SIGNATURE_RIGHT)
		return EVP_PKEY_up_ref(likely) == 1 ? likely : NULL;

	for (size_t i = 0; i < key->companions.named_count; i++) {
		EVP_PKEY *other = owner_object_make_public_key(&key->companions.list[i]);
		if (other && signature_check(other, mechanism, data, signature) == SIGNATURE_RIGHT)
			return other;
		EVP_PKEY_free(other);
	}
	return NULL;
}

static bool keep_signature(const struct test_value *digest, const struct buf *signature,
                           struct point_signature *out)
{
	if (!signature->size || signature->size > sizeof out->numbers)
		return false;

	memcpy(out->digest, digest->data, sizeof out->digest);
	memcpy(out->numbers, signature->data, signature->size);
	out->size = signature->size;
	return true;
}

/* An EC private key has no attribute with its public point, but two signatures reveal it. `result`
 * holds the signature of `first`. */
static CK_RV recover_signer(const struct found_key *key, const struct test_value *first,
                            struct buf *result, EVP_PKEY **out)
{
	struct point_signature signatures[POINT_SIGNATURE_COUNT];
	if (!keep_signature(first, result, &signatures[0]))
		return CKR_OK;

	struct test_value second = make_signing_input(CKM_ECDSA);
	CK_RV rv = run_call(key, CKA_SIGN, &(CK_MECHANISM){ CKM_ECDSA, NULL, 0 },
	                    (struct bytes){ second.data, second.size }, result);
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

static CK_RV test_by_signing(const struct found_key *key, const struct test_call *call,
                             EVP_PKEY *likely, struct buf *result, EVP_PKEY **out)
{
	CK_RSA_PKCS_PSS_PARAMS pss = { CKM_SHA256, CKG_MGF1_SHA256, SHA256_SIZE };
	CK_MECHANISM mechanism = { call->mechanism, NULL, 0 };
	if (call->mechanism == CKM_RSA_PKCS_PSS || call->mechanism == CKM_SHA256_RSA_PKCS_PSS)
		mechanism = (CK_MECHANISM){ call->mechanism, &pss, sizeof pss };

	struct test_value input = make_signing_input(call->mechanism);
	struct bytes data = { input.data, input.size };
	CK_RV rv = run_call(key, CKA_SIGN, &mechanism, data, result);

	/* The standard demands a parameter for Ed448, and some tokens insist on it. */
	CK_EDDSA_PARAMS pure = { .phFlag = CK_FALSE };
	if (call->mechanism == CKM_EDDSA && rv == CKR_MECHANISM_PARAM_INVALID) {
		mechanism = (CK_MECHANISM){ call->mechanism, &pure, sizeof pure };
		rv = run_call(key, CKA_SIGN, &mechanism, data, result);
	}
	if (rv != CKR_OK)
		return rv;

	*out = find_signer(key, likely, &mechanism, data, bytes_of_buf(result));
	if (!*out && call->mechanism == CKM_ECDSA)
		return recover_signer(key, &input, result, out);
	return CKR_OK;
}

/* Returns the size of the ciphertext, or 0 if OpenSSL refuses. */
static size_t encrypt_text(EVP_PKEY *key, const struct test_call *call,
                           const struct test_value *text, uint8_t out[RESULT_SIZE_MAX])
{
	size_t size = RESULT_SIZE_MAX;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key, NULL);
	bool is_ready = context && EVP_PKEY_get_size(key) <= RESULT_SIZE_MAX &&
	                EVP_PKEY_encrypt_init(context) == 1;

	if (is_ready && call->hash) {
		const char *hash = hash_facts(call->hash)->name;
		is_ready = EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) == 1 &&
		           EVP_PKEY_CTX_set_rsa_oaep_md_name(context, hash, NULL) == 1;
	}
	if (!is_ready || EVP_PKEY_encrypt(context, out, &size, text->data, text->size) != 1)
		size = 0;

	EVP_PKEY_CTX_free(context);
	ERR_clear_error();
	return size;
}

static CK_RV test_by_decrypting(const struct found_key *key, const struct test_call *call,
                                EVP_PKEY *likely, struct buf *result, EVP_PKEY **out)
{
	CK_ULONG mgf = call->hash == CKM_SHA_1 ? CKG_MGF1_SHA1 : CKG_MGF1_SHA256;
	CK_RSA_PKCS_OAEP_PARAMS oaep = { call->hash, mgf, CKZ_DATA_SPECIFIED, NULL, 0 };
	CK_MECHANISM mechanism = { call->mechanism, NULL, 0 };
	if (call->hash)
		mechanism = (CK_MECHANISM){ call->mechanism, &oaep, sizeof oaep };
	if (!likely)
		return CKR_OK;

	uint8_t encrypted[RESULT_SIZE_MAX];
	struct test_value text = make_test_text();
	size_t size = encrypt_text(likely, call, &text, encrypted);
	if (!size)
		return CKR_MECHANISM_INVALID;

	CK_RV rv = run_call(key, CKA_DECRYPT, &mechanism, (struct bytes){ encrypted, size },
	                    result);
	bool is_right = bytes_equal(bytes_of_buf(result), (struct bytes){ text.data, text.size });
	if (rv == CKR_OK && is_right && EVP_PKEY_up_ref(likely) == 1)
		*out = likely;
	return rv;
}

CK_RV key_test_private(const struct found_key *key, EVP_PKEY *likely, EVP_PKEY **out)
{
	struct buf result;
	buf_init(&result, RESULT_SIZE_MAX);
	*out = NULL;

	CK_RV rv = CKR_KEY_FUNCTION_NOT_PERMITTED;
	for (size_t i = 0; answer_is_refusal(rv) && i < COUNT(test_calls); i++) {
		const struct test_call *call = &test_calls[i];
		if (!is_permitted(call, &key->attributes))
			continue;

		CK_RV call_rv;
		if (call->use == CKA_SIGN)
			call_rv = test_by_signing(key, call, likely, &result, out);
		else
			call_rv = test_by_decrypting(key, call, likely, &result, out);

		/* A later refusal must not make a transient failure look final. */
		if (is_clear_refusal(rv) || !is_clear_refusal(call_rv))
			rv = call_rv;
	}

	buf_finish(&result);
	return rv == CKR_OK && !*out ? CKR_SIGNATURE_INVALID : rv;
}

/* ---- Secret keys */

/* The data is the first half of `input`, and the IV of GCM comes from its second half. With an IV
 * of zeros, the first block of CBC is that of ECB. */
static CK_RV run_secret_call(const struct found_key *key, const struct test_call *call,
                             const uint8_t input[KEY_TEST_INPUT_SIZE], struct buf *result)
{
	uint8_t zeros[BLOCK_SIZE] = { 0 }, iv[GCM_IV_SIZE];
	memcpy(iv, input + BLOCK_SIZE, sizeof iv);
	CK_GCM_PARAMS gcm = { iv, sizeof iv, 8 * sizeof iv, NULL, 0, 8UL * BLOCK_SIZE };

	CK_MECHANISM mechanism = { call->mechanism, NULL, 0 };
	if (call->mechanism == CKM_AES_CBC || call->mechanism == CKM_AES_CBC_PAD)
		mechanism = (CK_MECHANISM){ call->mechanism, zeros, sizeof zeros };
	else if (call->mechanism == CKM_AES_GCM)
		mechanism = (CK_MECHANISM){ call->mechanism, &gcm, sizeof gcm };

	CK_RV rv = run_call(key, call->use, &mechanism, (struct bytes){ input, BLOCK_SIZE },
	                    result);
	if (rv != CKR_OK)
		return rv;

	/* A token that chooses the IV itself gives another output each time. */
	if (memcmp(iv, input + BLOCK_SIZE, sizeof iv) != 0)
		return CKR_MECHANISM_PARAM_INVALID;
	return result->size < BLOCK_SIZE ? CKR_DEVICE_ERROR : CKR_OK;
}

CK_RV key_test_secret(const struct found_key *key, enum key_test *test,
                      const uint8_t input[KEY_TEST_INPUT_SIZE],
                      uint8_t identity[RESIDENT_IDENTITY_SIZE])
{
	struct buf result;
	buf_init(&result, RESULT_SIZE_MAX);

	CK_RV rv = CKR_KEY_FUNCTION_NOT_PERMITTED;
	for (size_t i = 0; is_clear_refusal(rv) && i < COUNT(test_calls); i++) {
		const struct test_call *call = &test_calls[i];
		bool is_wanted = *test == KEY_TEST_ANY || *test == call->test;
		if (!is_wanted || !is_permitted(call, &key->attributes))
			continue;

		rv = run_secret_call(key, call, input, &result);
		if (rv == CKR_OK)
			*test = call->test;
	}

	if (rv == CKR_OK) {
		const struct bytes parts[] = {
			{ TEST_PREFIX, strlen(TEST_PREFIX) },
			{ result.data, BLOCK_SIZE },
		};
		sha256(parts, COUNT(parts), identity);
	}

	buf_finish(&result);
	return rv;
}
