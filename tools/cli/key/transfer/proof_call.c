#include "tools/cli/key/transfer/proof_call.h"
#include "common/base/id.h"
#include "common/cryptoki/curve.h"
#include "common/cryptoki/mechanism_form.h"
#include "common/cryptoki/openssl_key.h"
#include "tools/cli/key/transfer/wrapping.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <string.h>

#define TEST_PREFIX "craton moved key test "
#define RANDOM_SIZE WRAPPING_KEY_SIZE
#define GCM_IV_SIZE 12
#define GCM_TAG_BITS 128
#define CTR_COUNTER_BITS 128

/* The longest output is a signature of SLH-DSA, with 49,856 bytes. */
#define OUTPUT_SIZE_MAX (1 << 16)

/* ---- Test values */

static void make_signing_input(const struct mechanism_facts *facts, struct proof_call *call)
{
	uint8_t text[sizeof TEST_PREFIX + RANDOM_SIZE] = TEST_PREFIX;
	random_bytes(text + sizeof TEST_PREFIX, RANDOM_SIZE);

	bool takes_digest = facts->type == CKM_RSA_PKCS || facts->type == CKM_RSA_PKCS_PSS ||
	                    facts->type == CKM_ECDSA || facts->type == CKM_DSA;
	if (!takes_digest) {
		memcpy(call->input, text, sizeof text);
		call->input_size = sizeof text;
		return;
	}

	const struct hash_facts *hash = hash_facts(CKM_SHA256);
	size_t info_size = facts->type == CKM_RSA_PKCS ? hash->info_size : 0;
	memcpy(call->input, hash->info, info_size);
	sha256(&(struct bytes){ text, sizeof text }, 1, call->input + info_size);
	call->input_size = info_size + SHA256_SIZE;
}

static bool make_rsa_ciphertext(const struct attribute_list *key, struct proof_call *call)
{
	uint8_t text[RANDOM_SIZE];
	const struct oaep_hash *hash = NULL;
	random_bytes(text, sizeof text);

	if (call->mechanism.mechanism == CKM_RSA_PKCS_OAEP) {
		hash = &oaep_hashes[OAEP_SHA1];
		call->mechanism = wrapping_make_oaep(hash);
	}

	call->input_size = sizeof call->input;
	return wrapping_encrypt_on_host(key, hash, (struct bytes){ text, sizeof text }, call->input,
	                                &call->input_size);
}

/* The test value of ECDH is the public point of a new key on the same curve. */
static bool make_peer_point(const struct attribute_list *key, struct proof_call *call)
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
	EVP_PKEY_free(peer);

	/* Tokens truncate a shared secret at different ends, so the whole secret is compared. */
	call->derived_size = algorithm ? call->input_size : call->input_size / 2;
	return is_made;
}

/* ---- Parameters */

static void set_parameter(struct proof_call *call, const void *parameter, size_t size)
{
	call->mechanism.pParameter = (void *)parameter;
	call->mechanism.ulParameterLen = size;
}

static bool choose_pss(const struct mechanism_facts *facts, struct proof_call *call)
{
	CK_MECHANISM_TYPE hash = facts->hash ? facts->hash : CKM_SHA256;
	for (size_t i = 0; i < OAEP_HASH_COUNT; i++) {
		if (oaep_hashes[i].parameter.hashAlg != hash)
			continue;

		call->parameter.pss = (CK_RSA_PKCS_PSS_PARAMS){ hash, oaep_hashes[i].parameter.mgf,
			                                        hash_facts(hash)->size };
		set_parameter(call, &call->parameter, sizeof call->parameter.pss);
		return true;
	}
	return false;
}

/* With the base as the peer's value, the shared secret is the key's own public value. */
static bool choose_dh(const struct attribute_list *key, struct proof_call *call)
{
	struct bytes base = attribute_list_bytes(key, CKA_BASE);
	set_parameter(call, base.data, base.size);
	call->derived_size = bytes_skip_zeros(attribute_list_bytes(key, CKA_PRIME)).size;
	return base.size > 0;
}

static bool choose_parameter(const struct mechanism_facts *facts, const struct attribute_list *key,
                             struct proof_call *call)
{
	const struct form *form = mechanism_form(mechanism_find(facts->type), false);
	if (!form || !form->min)
		return true;

	switch (form->kind) {
	case FORM_BYTES:
		set_parameter(call, call->iv, form->min);
		return form->min == form->max && form->min <= sizeof call->iv;
	case FORM_PSS:
		return choose_pss(facts, call);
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
		if (!make_peer_point(key, call))
			return false;
		call->parameter.ecdh = (CK_ECDH1_DERIVE_PARAMS){ CKD_NULL, 0, NULL,
			                                         call->input_size, call->input };
		set_parameter(call, &call->parameter, sizeof call->parameter.ecdh);
		return true;
	case FORM_STRING:
		call->parameter.string = (CK_KEY_DERIVATION_STRING_DATA){ call->input,
			                                                  call->input_size };
		set_parameter(call, &call->parameter, sizeof call->parameter.string);
		return true;
	default:
		return false;
	}
}

/* Other derivations would reveal the key, or a fixed secret that an application derives too. */
static bool is_harmless_derivation(CK_MECHANISM_TYPE type)
{
	return type == CKM_ECDH1_DERIVE || type == CKM_ECDH1_COFACTOR_DERIVE ||
	       type == CKM_DH_PKCS_DERIVE || type == CKM_AES_ECB_ENCRYPT_DATA ||
	       type == CKM_DES3_ECB_ENCRYPT_DATA;
}

/* A stream cipher without an IV, such as RC4, would reveal its only key stream. */
static bool has_fixed_stream(const struct mechanism_facts *facts, const struct proof_call *call)
{
	return facts->result == RESULT_INPUT && !facts->block_size && !call->mechanism.pParameter;
}

bool proof_call_prepare(const struct mechanism_facts *facts, CK_ATTRIBUTE_TYPE use,
                        const struct attribute_list *key, struct proof_call *out)
{
	*out = (struct proof_call){
		.use = use,
		.mechanism.mechanism = facts->type,
		.input_size = RANDOM_SIZE,
		.derived_size = RANDOM_SIZE,
	};
	random_bytes(out->input, RANDOM_SIZE);
	random_bytes(out->iv, sizeof out->iv);

	if (use == CKA_DERIVE && !is_harmless_derivation(facts->type))
		return false;
	if (facts->type == CKM_DH_PKCS_DERIVE)
		return choose_dh(key, out);
	if (use == CKA_DECRYPT && facts->key_type == CKK_RSA)
		return make_rsa_ciphertext(key, out);

	/* A random ciphertext has no valid padding or tag. */
	if (use == CKA_DECRYPT && facts->result != RESULT_INPUT)
		return false;

	if (use == CKA_SIGN)
		make_signing_input(facts, out);
	return choose_parameter(facts, key, out) && !has_fixed_stream(facts, out);
}

/* ---- Calls */

/* The operation's next call reports a failure of this login. */
static void log_in_for_use(const struct proof_key *key)
{
	const struct key_session *session = key->session;
	if (session->pin && attribute_list_bool(&key->attributes, CKA_ALWAYS_AUTHENTICATE, false))
		session->p11->C_Login(session->handle, CKU_CONTEXT_SPECIFIC, session->pin->data,
		                      session->pin->size);
}

static CK_RV run_operation(struct proof_call *call, const struct proof_key *key, uint8_t *out,
                           CK_ULONG *size)
{
	const struct key_session *session = key->session;
	CK_C_SignInit begin = session->p11->C_SignInit;
	CK_C_Sign finish = session->p11->C_Sign;
	if (call->use == CKA_ENCRYPT) {
		begin = session->p11->C_EncryptInit;
		finish = session->p11->C_Encrypt;
	} else if (call->use == CKA_DECRYPT) {
		begin = session->p11->C_DecryptInit;
		finish = session->p11->C_Decrypt;
	}

	CK_RV rv = begin(session->handle, &call->mechanism, key->handle);
	if (rv != CKR_OK)
		return rv;

	log_in_for_use(key);
	return finish(session->handle, call->input, call->input_size, out, size);
}

static CK_RV run_derivation(struct proof_call *call, const struct proof_key *key, void *out,
                            CK_ULONG *size)
{
	const struct key_session *session = key->session;
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_GENERIC_SECRET),
		KEY_ATTRIBUTE(CKA_VALUE_LEN, call->derived_size),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false),
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, false),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, true),
	};
	CK_OBJECT_HANDLE derived = 0;
	CK_RV rv = session->p11->C_DeriveKey(session->handle, &call->mechanism, key->handle,
	                                     KEY_TEMPLATE(template), &derived);
	if (rv != CKR_OK)
		return rv;

	CK_ATTRIBUTE value = { CKA_VALUE, out, *size };
	rv = session->p11->C_GetAttributeValue(session->handle, derived, &value, 1);
	*size = value.ulValueLen;
	session->p11->C_DestroyObject(session->handle, derived);
	return rv;
}

static CK_RV run_wrapping(struct proof_call *call, const struct proof_key *key, uint8_t *out,
                          CK_ULONG *size)
{
	const struct key_session *session = key->session;
	CK_OBJECT_HANDLE sample = 0;
	CK_RV rv = wrapping_import_aes(session, call->input, &sample);
	if (rv != CKR_OK)
		return rv;

	rv = session->p11->C_WrapKey(session->handle, &call->mechanism, key->handle, sample, out,
	                             size);
	session->p11->C_DestroyObject(session->handle, sample);
	return rv;
}

CK_RV proof_call_run(struct proof_call *call, const struct proof_key *key, struct buf *out)
{
	CK_ULONG size = OUTPUT_SIZE_MAX;
	buf_init(out, size);
	uint8_t *output = buf_extend(out, size);
	if (!output)
		return CKR_HOST_MEMORY;

	uint8_t iv[sizeof call->iv];
	memcpy(iv, call->iv, sizeof iv);

	CK_RV rv;
	if (call->use == CKA_DERIVE)
		rv = run_derivation(call, key, output, &size);
	else if (call->use == CKA_WRAP)
		rv = run_wrapping(call, key, output, &size);
	else
		rv = run_operation(call, key, output, &size);
	out->size = rv == CKR_OK ? size : 0;

	/* A token that chooses the IV itself gives another output each time. */
	if (rv == CKR_OK && memcmp(iv, call->iv, sizeof iv) != 0)
		return CKR_MECHANISM_PARAM_INVALID;
	if (rv == CKR_USER_NOT_LOGGED_IN &&
	    attribute_list_bool(&key->attributes, CKA_ALWAYS_AUTHENTICATE, false))
		return CKR_KEY_FUNCTION_NOT_PERMITTED;
	return rv;
}
