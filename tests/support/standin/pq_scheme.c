#include "tests/support/standin/pq_scheme.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <string.h>

#define TOY_NONCE_SIZE 32
#define SIGNATURE_MAX 49856

static const struct pq_set sets[] = {
	{ "ML-KEM-512", CKK_ML_KEM, CKP_ML_KEM_512, 1, 64, 800, 1632, 768 },
	{ "ML-KEM-768", CKK_ML_KEM, CKP_ML_KEM_768, 2, 64, 1184, 2400, 1088 },
	{ "ML-KEM-1024", CKK_ML_KEM, CKP_ML_KEM_1024, 3, 64, 1568, 3168, 1568 },
	{ "ML-DSA-44", CKK_ML_DSA, CKP_ML_DSA_44, 17, 32, 1312, 2560, 2420 },
	{ "ML-DSA-65", CKK_ML_DSA, CKP_ML_DSA_65, 18, 32, 1952, 4032, 3309 },
	{ "ML-DSA-87", CKK_ML_DSA, CKP_ML_DSA_87, 19, 32, 2592, 4896, 4627 },
	{ "SLH-DSA-SHA2-128s", CKK_SLH_DSA, CKP_SLH_DSA_SHA2_128S, 20, 48, 32, 64, 7856 },
	{ "SLH-DSA-SHA2-128f", CKK_SLH_DSA, CKP_SLH_DSA_SHA2_128F, 21, 48, 32, 64, 17088 },
	{ "SLH-DSA-SHA2-192s", CKK_SLH_DSA, CKP_SLH_DSA_SHA2_192S, 22, 72, 48, 96, 16224 },
	{ "SLH-DSA-SHA2-192f", CKK_SLH_DSA, CKP_SLH_DSA_SHA2_192F, 23, 72, 48, 96, 35664 },
	{ "SLH-DSA-SHA2-256s", CKK_SLH_DSA, CKP_SLH_DSA_SHA2_256S, 24, 96, 64, 128, 29792 },
	{ "SLH-DSA-SHA2-256f", CKK_SLH_DSA, CKP_SLH_DSA_SHA2_256F, 25, 96, 64, 128, 49856 },
	{ "SLH-DSA-SHAKE-128s", CKK_SLH_DSA, CKP_SLH_DSA_SHAKE_128S, 26, 48, 32, 64, 7856 },
	{ "SLH-DSA-SHAKE-128f", CKK_SLH_DSA, CKP_SLH_DSA_SHAKE_128F, 27, 48, 32, 64, 17088 },
	{ "SLH-DSA-SHAKE-192s", CKK_SLH_DSA, CKP_SLH_DSA_SHAKE_192S, 28, 72, 48, 96, 16224 },
	{ "SLH-DSA-SHAKE-192f", CKK_SLH_DSA, CKP_SLH_DSA_SHAKE_192F, 29, 72, 48, 96, 35664 },
	{ "SLH-DSA-SHAKE-256s", CKK_SLH_DSA, CKP_SLH_DSA_SHAKE_256S, 30, 96, 64, 128, 29792 },
	{ "SLH-DSA-SHAKE-256f", CKK_SLH_DSA, CKP_SLH_DSA_SHAKE_256F, 31, 96, 64, 128, 49856 },
};
#define SET_COUNT (sizeof sets / sizeof *sets)

const struct pq_set *pq_find_set(CK_KEY_TYPE type, CK_ULONG number)
{
	for (size_t i = 0; i < SET_COUNT; i++)
		if (sets[i].type == type && sets[i].number == number)
			return &sets[i];
	return NULL;
}

/* ---- the toy scheme */

static void hash_parts(const EVP_MD *digest, const void *first, size_t first_size,
                       const void *second, size_t second_size, uint8_t *out, size_t size)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	if (!context || !EVP_DigestInit(context, digest) ||
	    !EVP_DigestUpdate(context, first, first_size) ||
	    !EVP_DigestUpdate(context, second, second_size) ||
	    !(EVP_MD_get_flags(digest) & EVP_MD_FLAG_XOF ? EVP_DigestFinalXOF(context, out, size)
	                                                 : EVP_DigestFinal(context, out, NULL)))
		abort();
	EVP_MD_CTX_free(context);
}

static void expand_bytes(const void *first, size_t first_size, const void *second,
                         size_t second_size, uint8_t *out, size_t size)
{
	hash_parts(EVP_shake256(), first, first_size, second, second_size, out, size);
}

/* Makes each 12-bit coefficient of ML-KEM smaller than the modulus. */
static void reduce_coefficients(uint8_t *data, size_t size)
{
	for (size_t i = 0; i < size; i++)
		data[i] &= 0x77;
}

/* The public key depends on the first 32 bytes of the private key, which contains it, or its hash,
 * at the standard's place. Coefficients are in range. */
static void complete_toy_key(struct pq_key *key)
{
	const struct pq_set *set = key->set;
	uint8_t *private_end = key->private + set->private_size;
	if (key->has_seed)
		expand_bytes(set->name, strlen(set->name), key->seed, set->seed_size, key->private,
		             set->private_size);
	if (set->type == CKK_ML_KEM)
		reduce_coefficients(key->private, set->public_size - 32);
	expand_bytes(set->name, strlen(set->name), key->private, 32, key->public, set->public_size);
	if (set->type == CKK_ML_DSA) {
		memcpy(key->public, key->private, 32);
		expand_bytes(key->public, set->public_size, "", 0, key->private + 64, 64);
		memset(key->private + 128, 0, set->private_size - 128);
	} else if (set->type == CKK_ML_KEM) {
		reduce_coefficients(key->public, set->public_size);
		memcpy(private_end - 64 - set->public_size, key->public, set->public_size);
		hash_parts(EVP_sha3_256(), key->public, set->public_size, "", 0, private_end - 64,
		           32);
	} else {
		memcpy(private_end - set->public_size, key->public, set->public_size);
	}
}

/* A toy signature is a nonce, which the caller has written, and a hash of the public key, the
 * nonce, the context and the data. */
static void finish_toy_signature(const struct pq_key *key, const struct pq_message *message,
                                 uint8_t *signature)
{
	uint8_t state[32];
	expand_bytes(key->public, key->set->public_size, signature, TOY_NONCE_SIZE, state,
	             sizeof state);
	expand_bytes(state, sizeof state, message->context, message->context_size, state,
	             sizeof state);
	expand_bytes(state, sizeof state, message->data, message->size, signature + TOY_NONCE_SIZE,
	             key->set->output_size - TOY_NONCE_SIZE);
}

/* ---- OpenSSL */

/* NULL if the toy scheme is used. */
static EVP_PKEY_CTX *find_algorithm(const struct pq_set *set)
{
	ERR_set_mark();
	EVP_PKEY_CTX *context = switch_on(TOY_SCHEME)
	                                ? NULL
	                                : EVP_PKEY_CTX_new_from_name(NULL, set->name, NULL);
	ERR_pop_to_mark();
	return context;
}

static bool is_toy(const struct pq_set *set)
{
	EVP_PKEY_CTX *context = find_algorithm(set);
	bool is_missing = !context;
	EVP_PKEY_CTX_free(context);
	return is_missing;
}

static EVP_PKEY *import_key(const struct pq_key *key)
{
	EVP_PKEY *imported = NULL;
	EVP_PKEY_CTX *context = find_algorithm(key->set);
	OSSL_PARAM private[] = { OSSL_PARAM_octet_string("priv", (void *)key->private,
		                                         key->set->private_size),
		                 OSSL_PARAM_END };
	OSSL_PARAM public[] = { OSSL_PARAM_octet_string("pub", (void *)key->public,
		                                        key->set->public_size),
		                OSSL_PARAM_END };
	if (EVP_PKEY_fromdata_init(context) == 1)
		EVP_PKEY_fromdata(context, &imported,
		                  key->has_private ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY,
		                  key->has_private ? private : public);
	EVP_PKEY_CTX_free(context);
	return imported;
}

static EVP_PKEY *expand_seed(struct pq_key *key)
{
	EVP_PKEY *expanded = NULL;
	EVP_PKEY_CTX *context = find_algorithm(key->set);
	OSSL_PARAM seed[] = { OSSL_PARAM_octet_string("seed", key->seed, key->set->seed_size),
		              OSSL_PARAM_END };
	if (EVP_PKEY_keygen_init(context) == 1 && EVP_PKEY_CTX_set_params(context, seed) == 1)
		EVP_PKEY_generate(context, &expanded);
	EVP_PKEY_CTX_free(context);
	return expanded;
}

static bool complete_real_key(struct pq_key *key)
{
	EVP_PKEY *real = key->has_seed ? expand_seed(key) : import_key(key);
	bool is_done = real &&
	               EVP_PKEY_get_octet_string_param(real, "priv", key->private,
	                                               sizeof key->private, NULL) &&
	               EVP_PKEY_get_octet_string_param(real, "pub", key->public, sizeof key->public,
	                                               NULL);
	EVP_PKEY_free(real);
	return is_done;
}

/* Signs into `out`, or verifies `given` if `out` is NULL. */
static bool run_real_signature(const struct pq_key *key, const struct pq_message *message,
                               uint8_t *out, const uint8_t *given)
{
	int is_deterministic = message->is_deterministic;
	size_t size = key->set->output_size;
	OSSL_PARAM parameters[] = { OSSL_PARAM_octet_string("context-string",
		                                            (void *)message->context,
		                                            message->context_size),
		                    OSSL_PARAM_int("deterministic", &is_deterministic),
		                    OSSL_PARAM_END };
	EVP_PKEY *real = import_key(key);
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	bool is_done =
		real && context &&
		(out ? EVP_DigestSignInit_ex : EVP_DigestVerifyInit_ex)(
			context, NULL, NULL, NULL, NULL, real, parameters) == 1 &&
		(out ? EVP_DigestSign(context, out, &size, message->data, message->size)
	             : EVP_DigestVerify(context, given, size, message->data, message->size)) == 1;
	EVP_MD_CTX_free(context);
	EVP_PKEY_free(real);
	return is_done;
}

/* Encapsulates into `out`, or decapsulates `given` if `out` is NULL. */
static bool run_real_kem(const struct pq_key *key, uint8_t *out, const uint8_t *given,
                         uint8_t secret[PQ_SECRET_SIZE])
{
	size_t size = key->set->output_size, secret_size = PQ_SECRET_SIZE;
	EVP_PKEY *real = import_key(key);
	EVP_PKEY_CTX *context = real ? EVP_PKEY_CTX_new_from_pkey(NULL, real, NULL) : NULL;
	bool is_done =
		context &&
		(out ? EVP_PKEY_encapsulate_init : EVP_PKEY_decapsulate_init)(context, NULL) == 1 &&
		(out ? EVP_PKEY_encapsulate(context, out, &size, secret, &secret_size)
	             : EVP_PKEY_decapsulate(context, secret, &secret_size, given, size)) == 1;
	EVP_PKEY_CTX_free(context);
	EVP_PKEY_free(real);
	return is_done;
}

/* ---- keys and operations */

bool pq_complete_key(struct pq_key *key)
{
	const struct pq_key given = *key;
	if (is_toy(key->set))
		complete_toy_key(key);
	else if (!complete_real_key(key))
		return false;
	key->has_private = true;
	key->has_seed = key->has_seed && key->set->type != CKK_SLH_DSA;
	return !given.has_private ||
	       memcmp(given.private, key->private, key->set->private_size) == 0;
}

bool pq_sign_message(const struct pq_key *key, const struct pq_message *message, uint8_t *signature)
{
	if (!is_toy(key->set))
		return run_real_signature(key, message, signature, NULL);
	memset(signature, 0, TOY_NONCE_SIZE);
	if (!message->is_deterministic && RAND_bytes(signature, TOY_NONCE_SIZE) != 1)
		return false;
	finish_toy_signature(key, message, signature);
	return true;
}

bool pq_verify_message(const struct pq_key *key, const struct pq_message *message,
                       const uint8_t *signature)
{
	uint8_t expected[SIGNATURE_MAX];
	if (!is_toy(key->set))
		return run_real_signature(key, message, NULL, signature);
	memcpy(expected, signature, TOY_NONCE_SIZE);
	finish_toy_signature(key, message, expected);
	return memcmp(expected, signature, key->set->output_size) == 0;
}

bool pq_encapsulate_secret(const struct pq_key *key, uint8_t *ciphertext,
                           uint8_t secret[PQ_SECRET_SIZE])
{
	if (!is_toy(key->set))
		return run_real_kem(key, ciphertext, NULL, secret);
	return RAND_bytes(ciphertext, (int)key->set->output_size) == 1 &&
	       pq_decapsulate_secret(key, ciphertext, secret);
}

bool pq_decapsulate_secret(const struct pq_key *key, const uint8_t *ciphertext,
                           uint8_t secret[PQ_SECRET_SIZE])
{
	if (!is_toy(key->set))
		return run_real_kem(key, NULL, ciphertext, secret);
	expand_bytes(key->public, key->set->public_size, ciphertext, key->set->output_size, secret,
	             PQ_SECRET_SIZE);
	return true;
}

/* ---- PKCS#8, written from the end to the beginning */

static uint8_t *prepend_bytes(uint8_t *at, const void *bytes, size_t size)
{
	return memcpy(at - size, bytes, size);
}

/* The header of the element from `at` to `end`. */
static uint8_t *prepend_header(uint8_t *at, const uint8_t *end, uint8_t tag)
{
	size_t size = (size_t)(end - at);
	*--at = (uint8_t)size;
	if (size > 0xff)
		*--at = (uint8_t)(size >> 8);
	if (size > 0x7f)
		*--at = size > 0xff ? 0x82 : 0x81;
	*--at = tag;
	return at;
}

size_t pq_encode_key(const struct pq_key *key, enum pq_form form, uint8_t out[PQ_PKCS8_MAX])
{
	const struct pq_set *set = key->set;
	const uint8_t version_and_algorithm[] = { 2,
		                                  1,
		                                  0,
		                                  0x30,
		                                  11,
		                                  6,
		                                  9,
		                                  0x60,
		                                  0x86,
		                                  0x48,
		                                  1,
		                                  0x65,
		                                  3,
		                                  4,
		                                  set->type == CKK_ML_KEM ? 4 : 3,
		                                  set->last_arc };
	uint8_t *end = out + PQ_PKCS8_MAX, *at = end;
	if (set->type == CKK_SLH_DSA)
		at = prepend_bytes(at, key->private, set->private_size);
	else if (key->has_seed && form == PQ_FORM_SEED)
		at = prepend_header(prepend_bytes(at, key->seed, set->seed_size), end, 0x80);
	else
		at = prepend_header(prepend_bytes(at, key->private, set->private_size), end, 0x04);
	if (key->has_seed && form == PQ_FORM_BOTH)
		at = prepend_header(
			prepend_header(prepend_bytes(at, key->seed, set->seed_size), at, 0x04), end,
			0x30);
	at = prepend_bytes(prepend_header(at, end, 0x04), version_and_algorithm,
	                   sizeof version_and_algorithm);
	at = prepend_header(at, end, 0x30);
	memmove(out, at, (size_t)(end - at));
	return (size_t)(end - at);
}

/* Takes the values from the places that they have in this form, and checks that they encode to the
 * same bytes. */
static bool decode_form(const struct pq_set *set, enum pq_form form, const uint8_t *pkcs8,
                        size_t padded_size, struct pq_key *out)
{
	uint8_t encoded[PQ_PKCS8_MAX];
	*out = (struct pq_key){ .set = set,
		                .has_seed = form != PQ_FORM_EXPANDED,
		                .has_private = form != PQ_FORM_SEED };
	size_t size = pq_encode_key(out, form, encoded);
	if (size > padded_size || padded_size - size >= 8)
		return false;
	if (out->has_private)
		memcpy(out->private, pkcs8 + size - set->private_size, set->private_size);
	if (out->has_seed)
		memcpy(out->seed,
		       pkcs8 + size - (out->has_private ? set->private_size + 4 : 0) -
		               set->seed_size,
		       set->seed_size);
	pq_encode_key(out, form, encoded);
	return memcmp(encoded, pkcs8, size) == 0;
}

bool pq_decode_key(CK_KEY_TYPE type, const uint8_t *pkcs8, size_t size, struct pq_key *out)
{
	for (size_t i = 0; i < SET_COUNT; i++)
		for (enum pq_form form = PQ_FORM_SEED; sets[i].type == type && form <= PQ_FORM_BOTH;
		     form++)
			if ((type != CKK_SLH_DSA || form == PQ_FORM_EXPANDED) &&
			    decode_form(&sets[i], form, pkcs8, size, out))
				return pq_complete_key(out);
	return false;
}
