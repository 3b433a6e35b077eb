/* Chooses the parameter and the test value of a proof's call. */
#include "common/base/array.h"
#include "common/base/id.h"
#include "common/cryptoki/arithmetic/mgf.h"
#include "common/cryptoki/arithmetic/rsa_padding.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/mechanism/mechanism_form.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/cryptoki/proof/proof_call.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <string.h>

#define TEST_PREFIX "craton key test "
#define GCM_IV_SIZE 12
#define GCM_TAG_BITS 128
#define CTR_COUNTER_BITS 128

/* ---- Test values. Each begins as the seed in call->input. */

/* With an IV of zeros, the first block of CBC is that of ECB. So is CTR's first block for zeros, if
 * the counter is the test value. */
static void make_numbered_input(struct proof_call *call)
{
	call->input_size = call->derived_size = PROOF_BLOCK_SIZE;
	if (call->mechanism.mechanism == CKM_AES_GCM)
		memcpy(call->iv, call->input + PROOF_BLOCK_SIZE, GCM_IV_SIZE);

	if (call->mechanism.mechanism == CKM_AES_CTR) {
		memcpy(call->iv, call->input, PROOF_BLOCK_SIZE);
		memset(call->input, 0, PROOF_BLOCK_SIZE);
	}
}

static void make_iv(struct proof_call *call)
{
	uint8_t digest[SHA256_SIZE];
	sha256(&(struct bytes){ call->input, PROOF_SEED_SIZE }, 1, digest);
	memcpy(call->iv, digest, sizeof call->iv);
}

static void make_signing_input(const struct proof_method *method, struct proof_call *call)
{
	uint8_t text[sizeof TEST_PREFIX + PROOF_SEED_SIZE] = TEST_PREFIX;
	memcpy(text + sizeof TEST_PREFIX, call->input, PROOF_SEED_SIZE);

	CK_MECHANISM_TYPE type = method->mechanism;
	bool takes_digest = type == CKM_RSA_PKCS || type == CKM_RSA_PKCS_PSS || type == CKM_ECDSA ||
	                    type == CKM_DSA;
	if (!takes_digest) {
		memcpy(call->input, text, sizeof text);
		call->input_size = sizeof text;
		return;
	}

	/* SHA-256 is cut or filled with zeros, because the host's policy may forbid the other hash.
	 */
	const struct hash_facts *hash = hash_facts(method->hash ? method->hash : CKM_SHA256);
	size_t info_size = type == CKM_RSA_PKCS ? hash->info_size : 0;
	memcpy(call->input, hash->info, info_size);
	sha256(&(struct bytes){ text, sizeof text }, 1, call->input + info_size);
	call->input_size = info_size + hash->size;
}

static bool make_rsa_ciphertext(const struct proof_method *method, EVP_PKEY *public_key,
                                struct proof_call *call)
{
	CK_RSA_PKCS_OAEP_PARAMS oaep = { method->hash, mgf_of_hash(method->hash),
		                         CKZ_DATA_SPECIFIED, NULL, 0 };
	CK_MECHANISM padding = { CKM_RSA_PKCS, NULL, 0 };
	if (method->hash)
		padding = (CK_MECHANISM){ CKM_RSA_PKCS_OAEP, &oaep, sizeof oaep };

	memcpy(call->expected, call->input, PROOF_SEED_SIZE);
	call->expected_size = PROOF_SEED_SIZE;

	call->input_size = sizeof call->input;
	return rsa_padding_encrypt(public_key, &padding,
	                           (struct bytes){ call->expected, PROOF_SEED_SIZE }, call->input,
	                           &call->input_size);
}

/* A token need not reveal a key that it has unwrapped, so that key is known by what it encrypts. */
static bool make_wrapped_key(const struct proof_method *method, EVP_PKEY *public_key,
                             struct proof_call *call)
{
	static const uint8_t zeros[PROOF_BLOCK_SIZE];
	if (!make_rsa_ciphertext(method, public_key, call))
		return false;

	EVP_CIPHER *aes = EVP_CIPHER_fetch(digest_context(), "AES-256-ECB", NULL);
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	int size = 0;
	bool is_made = aes && context &&
	               EVP_EncryptInit_ex2(context, aes, call->expected, NULL, NULL) == 1 &&
	               EVP_EncryptUpdate(context, call->expected, &size, zeros, sizeof zeros) == 1;

	call->expected_size = (size_t)size;
	EVP_CIPHER_CTX_free(context);
	EVP_CIPHER_free(aes);
	return is_made;
}

static void expect_shared_secret(EVP_PKEY *peer, EVP_PKEY *public_key, struct proof_call *call)
{
	size_t size = sizeof call->expected;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), peer, NULL);

	if (context && EVP_PKEY_derive_init(context) == 1 &&
	    EVP_PKEY_derive_set_peer(context, public_key) == 1 &&
	    EVP_PKEY_derive(context, call->expected, &size) == 1)
		call->expected_size = size;
	EVP_PKEY_CTX_free(context);
}

/* The test value of ECDH is the public point of a new key on the same curve. */
static bool make_peer_point(const struct attribute_list *key, EVP_PKEY *public_key,
                            struct proof_call *call)
{
	struct bytes params = attribute_list_bytes(key, CKA_EC_PARAMS);
	const char *algorithm = curve_algorithm(params);
	EVP_PKEY *peer = NULL;
	if (algorithm)
		peer = EVP_PKEY_Q_keygen(digest_context(), NULL, algorithm);
	else
		peer = EVP_PKEY_Q_keygen(digest_context(), NULL, "EC",
		                         OBJ_nid2sn(openssl_key_find_curve(params)));

	bool is_made = peer && EVP_PKEY_get_octet_string_param(
				       peer, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, call->input,
				       sizeof call->input, &call->input_size);
	if (is_made && public_key && call->mechanism.mechanism == CKM_ECDH1_DERIVE)
		expect_shared_secret(peer, public_key, call);
	EVP_PKEY_free(peer);

	/* Tokens truncate a shared secret at different ends, so the whole secret is compared. */
	call->derived_size = algorithm ? call->input_size : call->input_size / 2;
	return is_made;
}

static bool make_input(const struct proof_method *method, const struct attribute_list *key,
                       EVP_PKEY *public_key, struct proof_call *call)
{
	const struct mechanism_facts *facts = mechanism_facts(method->mechanism);
	if (method->test != KEY_TEST_ANY) {
		make_numbered_input(call);
		return true;
	}
	if (method->use == CKA_DECRYPT && facts->key_type == CKK_RSA)
		return make_rsa_ciphertext(method, public_key, call);
	if (method->use == CKA_UNWRAP)
		return make_wrapped_key(method, public_key, call);
	if (method->use == CKA_DERIVE && facts->key_type == CKK_EC)
		return make_peer_point(key, public_key, call);

	make_iv(call);
	if (method->use == CKA_SIGN)
		make_signing_input(method, call);

	/* A random ciphertext has no valid padding or tag. */
	return method->use != CKA_DECRYPT || facts->result == RESULT_INPUT;
}

/* ---- Parameters */

static void set_parameter(struct proof_call *call, const void *parameter, size_t size)
{
	call->mechanism.pParameter = (void *)parameter;
	call->mechanism.ulParameterLen = size;
}

static bool choose_pss(const struct proof_method *method, const struct mechanism_facts *facts,
                       struct proof_call *call)
{
	CK_MECHANISM_TYPE hash = facts->hash ? facts->hash : method->hash;
	if (!hash)
		hash = CKM_SHA256;

	call->parameter.pss = (CK_RSA_PKCS_PSS_PARAMS){ hash, mgf_of_hash(hash),
		                                        hash_facts(hash)->size };
	set_parameter(call, &call->parameter, sizeof call->parameter.pss);
	return call->parameter.pss.mgf != 0;
}

/* With the base as the peer's value, the shared secret is the key's own public value. */
static bool choose_dh(const struct attribute_list *key, struct proof_call *call)
{
	struct bytes base = attribute_list_bytes(key, CKA_BASE);
	set_parameter(call, base.data, base.size);
	call->derived_size = bytes_skip_zeros(attribute_list_bytes(key, CKA_PRIME)).size;
	return base.size > 0;
}

static bool choose_parameter(const struct proof_method *method, struct proof_call *call)
{
	struct mechanism_row row = mechanism_find(method->mechanism);
	const struct form *form = mechanism_form(row, false);
	if (!form || !form->min)
		return true;

	switch (form->kind) {
	case FORM_BYTES:
		set_parameter(call, call->iv, form->min);
		return form->min == form->max && form->min <= sizeof call->iv;
	case FORM_PSS:
		return choose_pss(method, row.facts, call);
	case FORM_OAEP:
		call->parameter.oaep = (CK_RSA_PKCS_OAEP_PARAMS){ method->hash,
			                                          mgf_of_hash(method->hash),
			                                          CKZ_DATA_SPECIFIED, NULL, 0 };
		set_parameter(call, &call->parameter, sizeof call->parameter.oaep);
		return true;
	case FORM_GCM:
		call->parameter.gcm = (CK_GCM_PARAMS){ call->iv, GCM_IV_SIZE, 8UL * GCM_IV_SIZE,
			                               NULL,     0,           GCM_TAG_BITS };
		set_parameter(call, &call->parameter, sizeof call->parameter.gcm);
		return true;
	case FORM_CTR:
		call->parameter.ctr.ulCounterBits = CTR_COUNTER_BITS;
		memcpy(call->parameter.ctr.cb, call->iv, sizeof call->iv);
		set_parameter(call, &call->parameter, sizeof call->parameter.ctr);
		return true;
	case FORM_ECDH:
		call->parameter.ecdh = (CK_ECDH1_DERIVE_PARAMS){ CKD_NULL, 0, NULL,
			                                         call->input_size, call->input };
		set_parameter(call, &call->parameter, sizeof call->parameter.ecdh);
		return true;
	case FORM_STRING:
		call->parameter.string = (CK_KEY_DERIVATION_STRING_DATA){ call->input,
			                                                  call->input_size };
		set_parameter(call, &call->parameter, sizeof call->parameter.string);
		return true;
	case FORM_ENCRYPT_DATA_16:
		call->parameter.cbc_data.pData = call->input;
		call->parameter.cbc_data.length = call->input_size;
		memcpy(call->parameter.cbc_data.iv, call->iv, sizeof call->iv);
		set_parameter(call, &call->parameter, sizeof call->parameter.cbc_data);
		return true;
	default:
		return false;
	}
}

/* A stream cipher without an IV, such as RC4, would reveal its only key stream. */
static bool has_fixed_stream(const struct mechanism_facts *facts, const struct proof_call *call)
{
	return facts->result == RESULT_INPUT && !facts->block_size && !call->mechanism.pParameter;
}

bool proof_call_prepare(const struct proof_method *method, const struct attribute_list *key,
                        EVP_PKEY *public_key, const uint8_t *seed, struct proof_call *out)
{
	*out = (struct proof_call){
		.use = method->use,
		.mechanism.mechanism = method->mechanism,
		.input_size = PROOF_SEED_SIZE,
		.derived_size = PROOF_SEED_SIZE,
	};
	if (seed)
		memcpy(out->input, seed, PROOF_SEED_SIZE);
	else
		random_bytes(out->input, PROOF_SEED_SIZE);

	if (method->mechanism == CKM_DH_PKCS_DERIVE)
		return choose_dh(key, out);

	/* The thread's TLS connection shares OpenSSL's error queue. */
	bool has_input = make_input(method, key, public_key, out);
	ERR_clear_error();
	return has_input && choose_parameter(method, out) &&
	       !has_fixed_stream(mechanism_facts(method->mechanism), out);
}
