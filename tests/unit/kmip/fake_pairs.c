#include "tests/unit/kmip/fake_pairs.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/cryptoki/key/openssl_key.h"
#include "tools/kmip/service/object/pair_parts.h"
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <stdlib.h>

static const struct attribute_list *current_key;
static CK_MECHANISM_TYPE current_mechanism;
static CK_RSA_PKCS_PSS_PARAMS current_pss;

static bool is_rsa(const struct attribute_list *object)
{
	return attribute_list_ulong(object, CKA_KEY_TYPE, CKK_EC) == CKK_RSA;
}

static void store_parts(const EVP_PKEY *key, bool is_private, struct attribute_list *object)
{
	struct pair_parts parts;
	if (!pair_parts_init(&parts, is_rsa(object), is_private) ||
	    !pair_parts_take_key(&parts, key))
		abort();

	for (size_t i = 0; i < parts.count; i++)
		(void)attribute_list_set(object, parts.list[i].type, parts.list[i].pValue,
		                         parts.list[i].ulValueLen);

	pair_parts_finish(&parts);
}

static EVP_PKEY *make_key(const struct attribute_list *public_key)
{
	static EVP_PKEY *rsa_key;
	if (!is_rsa(public_key)) {
		int curve = openssl_key_find_curve(attribute_list_bytes(public_key, CKA_EC_PARAMS));
		return EVP_PKEY_Q_keygen(digest_context(), NULL, "EC", OBJ_nid2sn(curve));
	}

	if (!rsa_key)
		rsa_key = EVP_PKEY_Q_keygen(digest_context(), NULL, "RSA", (size_t)1024);

	return EVP_PKEY_dup(rsa_key);
}

void fake_pairs_generate(struct attribute_list *public_key, struct attribute_list *private_key)
{
	EVP_PKEY *key = make_key(public_key);

	store_parts(key, false, public_key);
	store_parts(key, true, private_key);
	EVP_PKEY_free(key);
}

CK_RV fake_pairs_begin(const CK_MECHANISM *mechanism, const struct attribute_list *key)
{
	current_key = key;
	current_mechanism = mechanism->mechanism;
	if (current_mechanism == CKM_RSA_PKCS_PSS)
		current_pss = *(const CK_RSA_PKCS_PSS_PARAMS *)mechanism->pParameter;

	if (current_mechanism != CKM_RSA_PKCS_OAEP)
		return CKR_OK;

	const CK_RSA_PKCS_OAEP_PARAMS *oaep = mechanism->pParameter;
	bool is_sha1 = oaep->hashAlg == CKM_SHA_1 && oaep->mgf == CKG_MGF1_SHA1;
	return is_sha1 ? CKR_OK : CKR_MECHANISM_PARAM_INVALID;
}

static EVP_PKEY_CTX *create_context(void)
{
	struct pair_parts parts;
	if (!pair_parts_init(&parts, is_rsa(current_key), true))
		abort();

	for (size_t i = 0; i < parts.count; i++)
		pair_parts_set(&parts, i, attribute_list_bytes(current_key, parts.list[i].type));

	EVP_PKEY *key = pair_parts_build_key(&parts);
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key, NULL);
	EVP_PKEY_free(key);
	pair_parts_finish(&parts);
	return context;
}

/* Replaces the DER of an ECDSA signature with r and s, and returns their size. */
static size_t flatten_ecdsa(const EVP_PKEY *key, uint8_t *signature, size_t size)
{
	const uint8_t *next = signature;
	ECDSA_SIG *numbers = d2i_ECDSA_SIG(NULL, &next, (long)size);
	int half = (EVP_PKEY_get_bits(key) + 7) / 8;

	BN_bn2binpad(ECDSA_SIG_get0_r(numbers), signature, half);
	BN_bn2binpad(ECDSA_SIG_get0_s(numbers), signature + half, half);
	ECDSA_SIG_free(numbers);
	return 2 * (size_t)half;
}

CK_RV fake_pairs_sign(struct bytes input, CK_BYTE *output, CK_ULONG *size)
{
	EVP_PKEY_CTX *context = create_context();
	EVP_PKEY_sign_init(context);
	if (current_mechanism == CKM_RSA_PKCS_PSS) {
		const EVP_MD *hash = digest_algorithm(hash_facts(current_pss.hashAlg)->name);
		EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING);
		EVP_PKEY_CTX_set_signature_md(context, hash);
		EVP_PKEY_CTX_set_rsa_pss_saltlen(context, (int)current_pss.sLen);
	}

	size_t length = *size;
	bool is_done = EVP_PKEY_sign(context, output, &length, input.data, input.size) == 1;
	if (is_done && current_mechanism == CKM_ECDSA)
		length = flatten_ecdsa(EVP_PKEY_CTX_get0_pkey(context), output, length);

	EVP_PKEY_CTX_free(context);
	*size = length;
	return is_done ? CKR_OK : CKR_DATA_LEN_RANGE;
}

CK_RV fake_pairs_decrypt(struct bytes input, CK_BYTE *output, CK_ULONG *size)
{
	EVP_PKEY_CTX *context = create_context();
	EVP_PKEY_decrypt_init(context);
	if (current_mechanism == CKM_RSA_X_509)
		EVP_PKEY_CTX_set_rsa_padding(context, RSA_NO_PADDING);
	if (current_mechanism == CKM_RSA_PKCS_OAEP)
		EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING);

	size_t length = *size;
	bool is_done = EVP_PKEY_decrypt(context, output, &length, input.data, input.size) == 1;

	EVP_PKEY_CTX_free(context);
	*size = length;
	return is_done ? CKR_OK : CKR_ENCRYPTED_DATA_INVALID;
}
