/* Checks and computes signatures and ciphertexts with OpenSSL, as the reference for a token's
 * results. Results of key pairs may be randomised, so they are verified or decrypted, and not
 * compared byte by byte. */
#include "backend/survey/question/question_reference.h"
#include "common/cryptoki/arithmetic/rsa_padding.h"
#include "common/cryptoki/arithmetic/signature_check.h"
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

static enum verdict verdict_of(bool is_right)
{
	return is_right ? VERDICT_RIGHT : VERDICT_WRONG;
}

/* ---- signatures */

/* Checks a signature of a key pair. An RSA signature must have the size of the modulus. EdDSA with
 * a parameter is not checked, because OpenSSL 3.0 supports neither contexts nor prehashing. Even an
 * empty parameter selects Ed25519ctx, and RFC 8032 leaves the result for an empty context open. */
static enum signature_verdict check_pair_signature(const struct question_input *input,
                                                   const struct fixed_key *key,
                                                   const struct blob *signature)
{
	CK_MECHANISM *mechanism;
	if (!key->pair ||
	    (question_form(input->row) == FORM_EDDSA && input->mechanism.parameter_case) ||
	    mechanism_from_wire(input->row, &input->mechanism, false, NULL, &mechanism) != CKR_OK)
		return SIGNATURE_UNCHECKED;

	enum signature_verdict verdict = signature_check(
		key->pair, mechanism, (struct bytes){ input->data.data, input->data.size },
		(struct bytes){ signature->data, signature->size });
	free(mechanism);

	if (verdict == SIGNATURE_RIGHT && key->type == CKK_RSA &&
	    signature->size != key_modulus_size(&key->shared_parts))
		return SIGNATURE_WRONG;
	return verdict;
}

enum verdict reference_check_signature(const struct question_input *input,
                                       const struct fixed_key *key, const struct blob *signature)
{
	struct blob mac;
	if (!key->shared_parts.count)
		return reference_compute_mac(input, key, &mac)
		               ? verdict_of(blob_equal(&mac, signature))
		               : VERDICT_NONE;

	enum signature_verdict verdict = check_pair_signature(input, key, signature);
	return verdict == SIGNATURE_UNCHECKED ? VERDICT_NONE
	                                      : verdict_of(verdict == SIGNATURE_RIGHT);
}

static bool set_pss(EVP_PKEY_CTX *context, const Craton__PssParameter *given)
{
	CK_RSA_PKCS_PSS_PARAMS pss = { given->hash, given->mgf, given->salt_size };
	return rsa_padding_set(context, &(CK_MECHANISM){ CKM_RSA_PKCS_PSS, &pss, sizeof pss });
}

static bool sign_eddsa(const struct fixed_key *key, const struct blob *data, struct blob *out)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	bool is_done = context &&
	               EVP_DigestSignInit_ex(context, NULL, NULL, digest_context(), NULL, key->pair,
	                                     NULL) == 1 &&
	               EVP_DigestSign(context, out->data, &out->size, data->data, data->size) == 1;
	EVP_MD_CTX_free(context);
	return is_done;
}

bool reference_sign(const struct question_input *input, const struct fixed_key *key,
                    struct blob *out)
{
	const struct mechanism_facts *facts = input->row.facts;
	struct blob digest = input->data;
	if (!key->pair || !facts ||
	    (facts->hash && !reference_compute_hash(facts->hash, &input->data, &digest)))
		return false;

	out->size = sizeof out->data;
	if (question_form(input->row) == FORM_EDDSA)
		return sign_eddsa(key, &input->data, out);

	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key->pair, NULL);
	bool is_done = context && EVP_PKEY_sign_init(context) == 1 &&
	               set_pss(context, input->mechanism.pss) &&
	               EVP_PKEY_sign(context, out->data, &out->size, digest.data, digest.size) == 1;
	EVP_PKEY_CTX_free(context);
	return is_done;
}

/* ---- ciphertexts */

static bool set_padding(EVP_PKEY_CTX *context, const struct question_input *input)
{
	const Craton__OaepParameter *given = &input->oaep;
	CK_RSA_PKCS_OAEP_PARAMS oaep = { given->hash, given->mgf, CKZ_DATA_SPECIFIED,
		                         given->label.data, given->label.len };
	if (question_form(input->row) == FORM_OAEP || question_form(input->row) == FORM_RSA_AES)
		return rsa_padding_set(context,
		                       &(CK_MECHANISM){ CKM_RSA_PKCS_OAEP, &oaep, sizeof oaep });
	return rsa_padding_set(context, &(CK_MECHANISM){ input->row.type, NULL, 0 });
}

static bool run_rsa(const struct question_input *input, const struct fixed_key *key, bool encrypts,
                    const uint8_t *data, size_t size, struct blob *out)
{
	EVP_PKEY_CTX *context =
		key->pair ? EVP_PKEY_CTX_new_from_pkey(digest_context(), key->pair, NULL) : NULL;
	out->size = sizeof out->data;
	bool is_done = context &&
	               (encrypts ? EVP_PKEY_encrypt_init : EVP_PKEY_decrypt_init)(context) == 1 &&
	               set_padding(context, input) &&
	               (encrypts ? EVP_PKEY_encrypt : EVP_PKEY_decrypt)(
			       context, out->data, &out->size, data, size) == 1;
	EVP_PKEY_CTX_free(context);
	return is_done;
}

/* Encrypts `in` in software with the mechanism in `input`. The result of CKM_RSA_AES_KEY_WRAP has
 * two parts: a temporary AES key that is encrypted with OAEP, and `in` wrapped under that AES
 * key. */
bool reference_encrypt(const struct question_input *input, const struct fixed_key *key,
                       const struct blob *in, struct blob *out)
{
	struct blob aes = { .size = 32 }, wrapped;
	if (key->type != CKK_RSA)
		return reference_run_cipher(input, key, true, in, out);
	if (question_form(input->row) != FORM_RSA_AES)
		return run_rsa(input, key, true, in->data, in->size, out);

	fixed_bytes("ephemeral key", aes.data, aes.size);
	return run_rsa(input, key, true, aes.data, aes.size, out) &&
	       reference_run_key_wrap(&aes, true, in, &wrapped) &&
	       blob_add(out, wrapped.data, wrapped.size);
}

bool reference_decrypt(const struct question_input *input, const struct fixed_key *key,
                       const struct blob *in, struct blob *out)
{
	struct blob aes, wrapped = { 0 };
	if (key->type != CKK_RSA)
		return reference_run_cipher(input, key, false, in, out);
	if (question_form(input->row) != FORM_RSA_AES)
		return run_rsa(input, key, false, in->data, in->size, out);

	size_t size = key_modulus_size(&key->shared_parts);
	return in->size > size && run_rsa(input, key, false, in->data, size, &aes) &&
	       blob_add(&wrapped, in->data + size, in->size - size) &&
	       reference_run_key_wrap(&aes, false, &wrapped, out);
}

/* ---- private keys */

bool reference_encode_private_key(const struct fixed_key *key, struct blob *out)
{
	PKCS8_PRIV_KEY_INFO *info = key->pair ? EVP_PKEY2PKCS8(key->pair) : NULL;
	unsigned char *der = NULL;
	int size = info ? i2d_PKCS8_PRIV_KEY_INFO(info, &der) : 0;
	out->size = 0;
	bool is_done = size > 0 && blob_add(out, der, (size_t)size);

	OPENSSL_free(der);
	PKCS8_PRIV_KEY_INFO_free(info);
	return is_done;
}

bool reference_holds_private_key(const struct fixed_key *key, const struct blob *encoded)
{
	const unsigned char *der = encoded->data, *content = NULL;
	int size = 0;
	PKCS8_PRIV_KEY_INFO *info = d2i_PKCS8_PRIV_KEY_INFO(NULL, &der, (long)encoded->size);
	bool holds = info && PKCS8_pkey_get0(NULL, &content, &size, NULL, info) == 1 &&
	             memmem(content, (size_t)size, key->value.data, key->value.size);
	PKCS8_PRIV_KEY_INFO_free(info);
	return holds;
}
