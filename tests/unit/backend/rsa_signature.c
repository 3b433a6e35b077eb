/* With the exponent 1, a signature is its own encoded block. */
#include "common/cryptoki/arithmetic/rsa_block.h"
#include "tests/check.h"
#include <string.h>

#define SIZE 64

static uint8_t block[SIZE];

static void encode_text(uint8_t filler)
{
	static const uint8_t end[] = { 0, 't', 'e', 'x', 't' };
	memset(block, filler, sizeof block);
	block[0] = 0;
	block[1] = filler ? 1 : 0;
	memcpy(block + sizeof block - sizeof end, end, sizeof end);
}

/* `text` NULL: it is to be recovered. */
static bool is_wrong(CK_MECHANISM_TYPE type, const char *text)
{
	struct attribute_list key = { NULL, 0 };
	uint8_t modulus[SIZE];
	memset(modulus, 0xf1, sizeof modulus);
	CHECK_EQUAL(attribute_list_set(&key, CKA_MODULUS, modulus, sizeof modulus), ERR_OK);
	CHECK_EQUAL(attribute_list_set(&key, CKA_PUBLIC_EXPONENT, "\1", 1), ERR_OK);
	bool result = rsa_block_is_wrong(rsa_numbers_of(&key), type,
	                                 text ? &(struct bytes){ text, strlen(text) } : NULL,
	                                 (struct bytes){ block, sizeof block });
	attribute_list_finish(&key);
	return result;
}

static void right_signature_is_never_called_wrong(void)
{
	encode_text(0xff);
	CU_ASSERT_FALSE(is_wrong(CKM_RSA_PKCS, "text"));
	CU_ASSERT_FALSE(is_wrong(CKM_RSA_PKCS, NULL));
	CU_ASSERT_FALSE(is_wrong(CKM_RSA_PKCS_PSS, "any"));
	encode_text(0);
	CU_ASSERT_FALSE(is_wrong(CKM_RSA_X_509, "text"));
	CU_ASSERT_FALSE(is_wrong(CKM_RSA_X_509, NULL));
}

static void signature_of_other_data_or_with_other_padding_is_wrong(void)
{
	encode_text(0xff);
	CU_ASSERT_TRUE(is_wrong(CKM_RSA_PKCS, "test"));
	CU_ASSERT_TRUE(is_wrong(CKM_RSA_PKCS, "ext"));
	CU_ASSERT_TRUE(is_wrong(CKM_RSA_X_509, "text"));
	encode_text(0xfe);
	CU_ASSERT_TRUE(is_wrong(CKM_RSA_PKCS, "text"));
	CU_ASSERT_TRUE(is_wrong(CKM_RSA_PKCS, NULL));
	encode_text(0);
	CU_ASSERT_TRUE(is_wrong(CKM_RSA_X_509, ""));
}

TESTS("backend: rsa_signature", SAY(right_signature_is_never_called_wrong),
      SAY(signature_of_other_data_or_with_other_padding_is_wrong))
