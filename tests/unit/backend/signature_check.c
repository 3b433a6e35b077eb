/* The check of a resident key's signatures, against signatures that OpenSSL makes. */
#include "common/cryptoki/arithmetic/signature_check.h"
#include "tests/check.h"
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

static const struct bytes text = { "some text", 9 };

struct made_signature {
	uint8_t data[256];
	size_t size;
};

static void unpack_ecdsa(EVP_PKEY *key, struct made_signature *signature)
{
	const uint8_t *der = signature->data;
	ECDSA_SIG *numbers = d2i_ECDSA_SIG(NULL, &der, (long)signature->size);
	int half = (EVP_PKEY_get_bits(key) + 7) / 8;

	BN_bn2binpad(ECDSA_SIG_get0_r(numbers), signature->data, half);
	BN_bn2binpad(ECDSA_SIG_get0_s(numbers), signature->data + half, half);
	signature->size = 2 * (size_t)half;
	ECDSA_SIG_free(numbers);
}

static struct made_signature sign_text(EVP_PKEY *key, CK_MECHANISM_TYPE type)
{
	struct made_signature signature = { .size = sizeof signature.data };
	const char *digest = type == CKM_EDDSA ? NULL : "SHA384";
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	EVP_PKEY_CTX *settings;

	EVP_DigestSignInit_ex(context, &settings, digest, digest_context(), NULL, key, NULL);
	if (type == CKM_SHA384_RSA_PKCS_PSS) {
		EVP_PKEY_CTX_set_rsa_padding(settings, RSA_PKCS1_PSS_PADDING);
		EVP_PKEY_CTX_set_rsa_pss_saltlen(settings, RSA_PSS_SALTLEN_DIGEST);
	}
	CHECK_EQUAL(EVP_DigestSign(context, signature.data, &signature.size, text.data, text.size),
	            1);
	EVP_MD_CTX_free(context);

	if (type == CKM_ECDSA_SHA384)
		unpack_ecdsa(key, &signature);
	return signature;
}

/* Frees both keys. Many rounds give ECDSA numbers with and without a high bit or a leading zero. */
static void check_keys_apart(const CK_MECHANISM *mechanism, EVP_PKEY *key, EVP_PKEY *other)
{
	for (int round = 0; round < 16; round++) {
		struct made_signature made = sign_text(key, mechanism->mechanism);
		struct bytes signature = { made.data, made.size };
		struct bytes shorter = { text.data, text.size - 1 }, empty = { made.data, 0 };

		CHECK_EQUAL(signature_check(key, mechanism, text, signature), SIGNATURE_RIGHT);
		CHECK_EQUAL(signature_check(other, mechanism, text, signature), SIGNATURE_WRONG);
		CHECK_EQUAL(signature_check(key, mechanism, shorter, signature), SIGNATURE_WRONG);
		CHECK_EQUAL(signature_check(key, mechanism, text, empty), SIGNATURE_WRONG);
	}

	EVP_PKEY_free(other);
	EVP_PKEY_free(key);
}

#define GENERATE(...) EVP_PKEY_Q_keygen(digest_context(), NULL, __VA_ARGS__)
#define TWO_KEYS(...) GENERATE(__VA_ARGS__), GENERATE(__VA_ARGS__)

static void rsa_signature_fits_only_its_key_and_data(void)
{
	CK_RSA_PKCS_PSS_PARAMS pss = { CKM_SHA384, CKG_MGF1_SHA384, 48 };
	check_keys_apart(&(CK_MECHANISM){ CKM_SHA384_RSA_PKCS, NULL, 0 },
	                 TWO_KEYS("RSA", (size_t)1024));
	check_keys_apart(&(CK_MECHANISM){ CKM_SHA384_RSA_PKCS_PSS, &pss, sizeof pss },
	                 TWO_KEYS("RSA", (size_t)1024));
}

static void salt_of_another_length_is_told_from_a_wrong_signature(void)
{
	CK_RSA_PKCS_PSS_PARAMS pss = { CKM_SHA384, CKG_MGF1_SHA384, 11 };
	const CK_MECHANISM mechanism = { CKM_SHA384_RSA_PKCS_PSS, &pss, sizeof pss };
	EVP_PKEY *key = GENERATE("RSA", (size_t)1024);
	struct made_signature made = sign_text(key, mechanism.mechanism);
	struct bytes signature = { made.data, made.size };

	CHECK_EQUAL(signature_check(key, &mechanism, text, signature), SIGNATURE_OTHER_SALT);
	made.data[1] ^= 1;
	CHECK_EQUAL(signature_check(key, &mechanism, text, signature), SIGNATURE_WRONG);
	EVP_PKEY_free(key);
}

static void curve_signature_fits_only_its_key_and_data(void)
{
	const CK_MECHANISM ecdsa = { CKM_ECDSA_SHA384, NULL, 0 }, eddsa = { CKM_EDDSA, NULL, 0 };
	check_keys_apart(&ecdsa, TWO_KEYS("EC", "P-256"));
	check_keys_apart(&ecdsa, TWO_KEYS("EC", "P-521"));
	check_keys_apart(&eddsa, TWO_KEYS("ED25519"));
	check_keys_apart(&eddsa, TWO_KEYS("ED448"));
}

static void unknown_variant_is_neither_right_nor_wrong(void)
{
	CK_EDDSA_PARAMS prehashed = { .phFlag = CK_TRUE };
	const CK_MECHANISM eddsa = { CKM_EDDSA, &prehashed, sizeof prehashed };
	const CK_MECHANISM vendors = { CKM_VENDOR_DEFINED, NULL, 0 };
	EVP_PKEY *key = GENERATE("ED25519");

	CHECK_EQUAL(signature_check(key, &eddsa, text, text), SIGNATURE_UNCHECKED);
	CHECK_EQUAL(signature_check(key, &vendors, text, text), SIGNATURE_UNCHECKED);
	EVP_PKEY_free(key);
}

static void raw_rsa_signature_fits_only_its_number(void)
{
	const CK_MECHANISM raw = { CKM_RSA_X_509, NULL, 0 };
	EVP_PKEY *key = GENERATE("RSA", (size_t)1024);

	/* The number 1 is its own signature under every key. */
	const uint8_t one[128] = { [127] = 1 };
	const struct bytes signature = { one, sizeof one };
	CHECK_EQUAL(signature_check(key, &raw, (struct bytes){ "\1", 1 }, signature),
	            SIGNATURE_RIGHT);
	CHECK_EQUAL(signature_check(key, &raw, text, signature), SIGNATURE_WRONG);
	EVP_PKEY_free(key);
}

static void ecdsa_signature_of_zeros_is_wrong(void)
{
	const CK_MECHANISM ecdsa = { CKM_ECDSA_SHA384, NULL, 0 };
	EVP_PKEY *key = GENERATE("EC", "P-256");
	struct made_signature made = sign_text(key, ecdsa.mechanism);
	const struct bytes signature = { made.data, made.size };
	CHECK_EQUAL(signature_check(key, &ecdsa, text, signature), SIGNATURE_RIGHT);

	memset(made.data, 0, made.size);
	CHECK_EQUAL(signature_check(key, &ecdsa, text, signature), SIGNATURE_WRONG);
	EVP_PKEY_free(key);
}

TESTS("backend: signature_check", SAY(rsa_signature_fits_only_its_key_and_data),
      SAY(salt_of_another_length_is_told_from_a_wrong_signature),
      SAY(curve_signature_fits_only_its_key_and_data),
      SAY(unknown_variant_is_neither_right_nor_wrong), SAY(raw_rsa_signature_fits_only_its_number),
      SAY(ecdsa_signature_of_zeros_is_wrong))
