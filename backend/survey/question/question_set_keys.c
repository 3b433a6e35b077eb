/* Uses OpenSSL to build the fixed ML-KEM, ML-DSA and SLH-DSA keys, and to check a token's results
 * with them. Algorithms and parameters are named by strings, because the OpenSSL that the program
 * is built with may lack them. */
#include "backend/survey/question/question_reference.h"
#include "common/cryptoki/key/parameter_set.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>

/* ---- fixed keys */

static EVP_PKEY *generate_from_seed(const char *algorithm, struct blob *seed)
{
	const OSSL_PARAM parameters[] = {
		OSSL_PARAM_construct_octet_string("seed", seed->data, seed->size), OSSL_PARAM_END
	};
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(digest_context(), algorithm, NULL);
	EVP_PKEY *pair = NULL;
	if (context && EVP_PKEY_keygen_init(context) == 1 &&
	    EVP_PKEY_CTX_set_params(context, parameters) == 1)
		EVP_PKEY_generate(context, &pair);
	EVP_PKEY_CTX_free(context);
	return pair;
}

static bool copy_value(const EVP_PKEY *pair, const char *name, struct attribute_list *out)
{
	uint8_t value[PARAMETER_SET_PRIVATE_SIZE_MAX];
	size_t size = 0;
	return EVP_PKEY_get_octet_string_param(pair, name, value, sizeof value, &size) == 1 &&
	       attribute_list_set(out, CKA_VALUE, value, size) == ERR_OK;
}

/* Builds the test key of the post-quantum parameter set `set` from a fixed seed. An SLH-DSA key has
 * no CKA_SEED. For such a key, OpenSSL takes a seed that becomes the first three quarters of the
 * private key (FIPS 205, 9.1). */
bool fixed_key_init_set(struct fixed_key *key, const struct parameter_set *set)
{
	struct blob *seed = &key->value;
	seed->size = set->seed_size ? set->seed_size : set->private_size / 4 * 3;
	fixed_bytes("private value", seed->data, seed->size);

	key->pair = generate_from_seed(set->name, seed);
	bool is_good = key->pair &&
	               copy_value(key->pair, OSSL_PKEY_PARAM_PRIV_KEY, &key->secret_parts) &&
	               copy_value(key->pair, OSSL_PKEY_PARAM_PUB_KEY, &key->public_parts) &&
	               attribute_list_set_ulong(&key->shared_parts, CKA_PARAMETER_SET,
	                                        set->value) == ERR_OK &&
	               (!set->seed_size || attribute_list_set(&key->secret_parts, CKA_SEED,
	                                                      seed->data, seed->size) == ERR_OK);
	ERR_clear_error();
	return is_good;
}

/* ---- signatures */

/* Appends the object identifier of `hash` and the message's digest to `out`. If the mechanism does
 * not hash, the call's data is that digest already. */
static bool add_prehash(const struct question_input *input, const struct prehash_facts *hash,
                        struct blob *out)
{
	const uint8_t oid[] = { 0x06, 0x09, 0x60, 0x86, 0x48,     0x01,
		                0x65, 0x03, 0x04, 0x02, hash->arc };
	if (!input->row.facts->prehash)
		return blob_add(out, oid, sizeof oid) &&
		       blob_add(out, input->data.data, input->data.size);

	uint8_t digest[EVP_MAX_MD_SIZE];
	EVP_MD *algorithm = EVP_MD_fetch(digest_context(), hash->name, NULL);
	EVP_MD_CTX *context = algorithm ? EVP_MD_CTX_new() : NULL;
	bool is_done = context && EVP_DigestInit_ex(context, algorithm, NULL) == 1 &&
	               EVP_DigestUpdate(context, input->data.data, input->data.size) == 1 &&
	               (EVP_MD_get_flags(algorithm) & EVP_MD_FLAG_XOF
	                        ? EVP_DigestFinalXOF(context, digest, hash->size)
	                        : EVP_DigestFinal_ex(context, digest, NULL)) == 1;

	EVP_MD_CTX_free(context);
	EVP_MD_free(algorithm);
	return is_done && blob_add(out, oid, sizeof oid) && blob_add(out, digest, hash->size);
}

/* Builds M', the encoded message that ML-DSA signs (FIPS 204, 5.2 and 5.4). SLH-DSA (FIPS 205) uses
 * the same encoding. */
static bool encode_message(const struct question_input *input, struct blob *out)
{
	const struct prehash_facts *hash = prehash_facts(
		input->variant->number ? input->variant->value : input->row.facts->prehash);
	ProtobufCBinaryData context = input->mechanism.parameter_case
	                                      ? input->mechanism.sign_context->context
	                                      : (ProtobufCBinaryData){ 0, NULL };
	const uint8_t header[] = { hash != NULL, (uint8_t)context.len };

	out->size = 0;
	if (!blob_add(out, header, sizeof header) || !blob_add(out, context.data, context.len))
		return false;
	return hash ? add_prehash(input, hash, out)
	            : blob_add(out, input->data.data, input->data.size);
}

enum verdict reference_check_set_signature(const struct question_input *input,
                                           const struct fixed_key *key, const struct buf *signature)
{
	int encodes_message = 0;
	const OSSL_PARAM parameters[] = {
		OSSL_PARAM_construct_int("message-encoding", &encodes_message), OSSL_PARAM_END
	};
	struct blob message;
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	enum verdict verdict = VERDICT_NONE;

	if (context && encode_message(input, &message) &&
	    EVP_DigestVerifyInit_ex(context, NULL, NULL, digest_context(), NULL, key->pair,
	                            parameters) == 1)
		verdict = EVP_DigestVerify(context, signature->data, signature->size, message.data,
		                           message.size) == 1
		                  ? VERDICT_RIGHT
		                  : VERDICT_WRONG;

	EVP_MD_CTX_free(context);
	return verdict;
}

/* ---- encapsulation */

enum verdict reference_check_encapsulation(const struct fixed_key *key,
                                           const struct blob *ciphertext, const struct blob *secret)
{
	struct blob standard = { .size = sizeof standard.data };
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key->pair, NULL);
	enum verdict verdict = VERDICT_NONE;
	if (context && EVP_PKEY_decapsulate_init(context, NULL) == 1) {
		bool is_done = EVP_PKEY_decapsulate(context, standard.data, &standard.size,
		                                    ciphertext->data, ciphertext->size) == 1;
		verdict = is_done && blob_equal(&standard, secret) ? VERDICT_RIGHT : VERDICT_WRONG;
	}
	EVP_PKEY_CTX_free(context);
	return verdict;
}
