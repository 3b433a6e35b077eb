/* Checks and computes signatures and ciphertexts with OpenSSL, as the reference for a token's
 * results. Results of key pairs may be randomised, so they are verified or decrypted, and not
 * compared byte by byte. */
#include "backend/survey/question/question_reference.h"
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <string.h>

static enum verdict verdict_of(bool is_right)
{
	return is_right ? VERDICT_RIGHT : VERDICT_WRONG;
}

static const char *name_hash(CK_MECHANISM_TYPE hash)
{
	return hash_facts(hash) ? hash_facts(hash)->name : "";
}

/* ---- signatures */

/* Builds the block of `size` bytes that RSA signs for `data`. It has the padding of PKCS #1 v1.5
 * (RFC 8017, 9.2), or leading zeros for raw RSA. */
static bool pad_block(const struct question_input *input, const struct blob *data, size_t size,
                      struct blob *out)
{
	const struct hash_facts *hash = input->row.facts->info ? hash_facts(input->row.facts->hash)
	                                                       : NULL;
	size_t info_size = hash ? hash->info_size : 0;
	bool is_raw = input->row.type == CKM_RSA_X_509;
	if (data->size + info_size + (is_raw ? 0 : 11) > size)
		return false;

	out->size = size - data->size - info_size;
	memset(out->data, is_raw ? 0 : 0xff, out->size);
	if (!is_raw) {
		out->data[0] = out->data[out->size - 1] = 0;
		out->data[1] = 1;
	}
	return blob_add(out, hash ? hash->info : NULL, info_size) &&
	       blob_add(out, data->data, data->size);
}

static enum verdict check_rsa_block(const struct question_input *input, const struct fixed_key *key,
                                    const struct blob *data, const struct blob *signature)
{
	struct blob wanted, found = { .size = sizeof found.data };
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key->pair, NULL);
	enum verdict verdict = VERDICT_NONE;
	if (context && input->row.type != CKM_RSA_9796 &&
	    pad_block(input, data, key_modulus_size(&key->shared_parts), &wanted) &&
	    EVP_PKEY_verify_recover_init(context) == 1 &&
	    EVP_PKEY_CTX_set_rsa_padding(context, RSA_NO_PADDING) == 1)
		verdict = verdict_of(signature->size == wanted.size &&
		                     EVP_PKEY_verify_recover(context, found.data, &found.size,
		                                             signature->data,
		                                             signature->size) == 1 &&
		                     blob_equal(&found, &wanted));

	EVP_PKEY_CTX_free(context);
	return verdict;
}

static bool set_pss(EVP_PKEY_CTX *context, const Craton__PssParameter *pss)
{
	const OSSL_PARAM hash[] = { OSSL_PARAM_construct_utf8_string(OSSL_SIGNATURE_PARAM_DIGEST,
		                                                     (char *)name_hash(pss->hash),
		                                                     0),
		                    OSSL_PARAM_END };
	return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) == 1 &&
	       EVP_PKEY_CTX_set_params(context, hash) == 1 &&
	       EVP_PKEY_CTX_set_rsa_mgf1_md_name(context, name_hash(question_hash_of_mgf(pss->mgf)),
	                                         NULL) == 1 &&
	       EVP_PKEY_CTX_set_rsa_pss_saltlen(context, (int)pss->salt_size) == 1;
}

/* Verifies `signature` of `digest` with OpenSSL. `pss` is the parameter of an RSA-PSS signature, or
 * NULL for ECDSA and DSA. */
static enum verdict check_digest(const struct fixed_key *key, const Craton__PssParameter *pss,
                                 const struct blob *digest, const struct blob *signature)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key->pair, NULL);
	int result = -1;
	if (context && EVP_PKEY_verify_init(context) == 1 && (!pss || set_pss(context, pss)))
		result = EVP_PKEY_verify(context, signature->data, signature->size, digest->data,
		                         digest->size);
	EVP_PKEY_CTX_free(context);
	return result < 0 ? VERDICT_NONE : verdict_of(result == 1);
}

/* Converts an ECDSA or DSA signature from the form of PKCS#11, which is r followed by s, to the DER
 * form that OpenSSL needs. That form is the same for both algorithms. */
static bool encode_signature(const struct blob *signature, struct blob *out)
{
	int half = (int)signature->size / 2;
	ECDSA_SIG *pair = ECDSA_SIG_new();
	BIGNUM *r = BN_bin2bn(signature->data, half, NULL),
	       *s = BN_bin2bn(signature->data + half, half, NULL);
	unsigned char *end = out->data;

	bool is_set = pair && r && s && signature->size < sizeof out->data / 2 &&
	              ECDSA_SIG_set0(pair, r, s) == 1;
	bool is_done = is_set && i2d_ECDSA_SIG(pair, &end) > 0;

	if (!is_set) {
		BN_free(r);
		BN_free(s);
	}
	ECDSA_SIG_free(pair);
	out->size = (size_t)(end - out->data);
	return is_done;
}

/* Verifies an EdDSA signature. Returns VERDICT_NONE if the mechanism has a parameter, because
 * OpenSSL 3.0 supports neither contexts nor prehashing. Even an empty parameter cannot be checked:
 * with Ed25519 it selects Ed25519ctx, and RFC 8032 leaves the result for an empty context open. */
static enum verdict check_eddsa(const struct question_input *input, const struct fixed_key *key,
                                const struct blob *signature)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	enum verdict verdict = VERDICT_NONE;
	if (context && !input->mechanism.parameter_case &&
	    EVP_DigestVerifyInit_ex(context, NULL, NULL, digest_context(), NULL, key->pair, NULL) ==
	            1)
		verdict = verdict_of(EVP_DigestVerify(context, signature->data, signature->size,
		                                      input->data.data, input->data.size) == 1);
	EVP_MD_CTX_free(context);
	return verdict;
}

enum verdict reference_check_signature(const struct question_input *input,
                                       const struct fixed_key *key, const struct blob *signature)
{
	const struct mechanism_facts *facts = input->row.facts;
	struct blob digest = input->data, other;
	if (!key->shared_parts.count)
		return reference_compute_mac(input, key, &other)
		               ? verdict_of(blob_equal(&other, signature))
		               : VERDICT_NONE;

	if (!key->pair || !facts ||
	    (facts->hash && !reference_compute_hash(facts->hash, &input->data, &digest)))
		return VERDICT_NONE;

	if (question_form(input->row) == FORM_EDDSA)
		return check_eddsa(input, key, signature);
	if (question_form(input->row) == FORM_PSS)
		return check_digest(key, input->mechanism.pss, &digest, signature);
	if (key->type == CKK_RSA)
		return check_rsa_block(input, key, &digest, signature);
	return question_signs_randomly(input->row) && encode_signature(signature, &other)
	               ? check_digest(key, NULL, &digest, &other)
	               : VERDICT_NONE;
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

static bool set_oaep(EVP_PKEY_CTX *context, const Craton__OaepParameter *oaep)
{
	const OSSL_PARAM label[] = { OSSL_PARAM_construct_octet_string(
					     OSSL_ASYM_CIPHER_PARAM_OAEP_LABEL, oaep->label.data,
					     oaep->label.len),
		                     OSSL_PARAM_END };
	return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) == 1 &&
	       EVP_PKEY_CTX_set_rsa_oaep_md_name(context, name_hash(oaep->hash), NULL) == 1 &&
	       EVP_PKEY_CTX_set_rsa_mgf1_md_name(
		       context, name_hash(question_hash_of_mgf(oaep->mgf)), NULL) == 1 &&
	       (!oaep->label.len || EVP_PKEY_CTX_set_params(context, label) == 1);
}

static bool set_padding(EVP_PKEY_CTX *context, const struct question_input *input)
{
	if (question_form(input->row) == FORM_OAEP || question_form(input->row) == FORM_RSA_AES)
		return set_oaep(context, &input->oaep);
	if (input->row.type != CKM_RSA_PKCS && input->row.type != CKM_RSA_X_509)
		return false;
	return EVP_PKEY_CTX_set_rsa_padding(context, input->row.type == CKM_RSA_PKCS
	                                                     ? RSA_PKCS1_PADDING
	                                                     : RSA_NO_PADDING) == 1;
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
