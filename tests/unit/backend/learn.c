/* Attributes read from a new key. The token is a few lines of this file. */
#include "backend/key/make/learn.h"
#include "tests/check.h"
#include <string.h>

static const uint8_t modulus[256] = { 0x80, [255] = 1 };
static const uint8_t made_exponent[3] = { 1, 0, 1 };

static CK_RV get_rsa(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_ATTRIBUTE *attributes,
                     CK_ULONG count)
{
	(void)session, (void)key;
	for (CK_ULONG i = 0; i < count; i++) {
		bool is_modulus = attributes[i].type == CKA_MODULUS;
		attributes[i].ulValueLen = is_modulus ? sizeof modulus : sizeof made_exponent;
		if (attributes[i].pValue)
			memcpy(attributes[i].pValue, is_modulus ? modulus : made_exponent,
			       attributes[i].ulValueLen);
	}
	return CKR_OK;
}

static void public_exponent_is_the_one_that_the_token_made(void)
{
	CK_FUNCTION_LIST token = { .C_GetAttributeValue = get_rsa };
	Craton__Object object = CRATON__OBJECT__INIT;
	struct attribute_list list = { NULL, 0 };
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_CLASS, CKO_PUBLIC_KEY), ERR_OK);
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_KEY_TYPE, CKK_RSA), ERR_OK);
	CHECK_EQUAL(attribute_list_set(&list, CKA_PUBLIC_EXPONENT, "\x03", 1), ERR_OK);
	object_take_list(&object, &list);
	CU_ASSERT_EQUAL(learn(&token, 1, 1, &object), CKR_OK);
	list = object_list(&object);
	const Craton__Attribute *exponent = attribute_list_get(&list, CKA_PUBLIC_EXPONENT);
	CU_ASSERT_FATAL(exponent != NULL);
	CU_ASSERT_EQUAL(exponent->value.len, sizeof made_exponent);
	CU_ASSERT(exponent->value.len == sizeof made_exponent &&
	          memcmp(exponent->value.data, made_exponent, sizeof made_exponent) == 0);
	attribute_list_finish(&list);
}

TESTS("backend: learn", SAY(public_exponent_is_the_one_that_the_token_made))
