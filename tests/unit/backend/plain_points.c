/* A token of PKCS#11 3.1: points on Edwards' curves are plain bytes there, and OCTET STRINGS in the
 * directory and on tokens of 3.0. */
#include "backend/key/make/learn.h"
#include "backend/key/seal_private.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>

#define ED25519 "\x06\x03\x2b\x65\x70"
static const uint8_t octets[34] = { 0x04, 32, 1, 2, 3, [33] = 9 };

static CK_RV create(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template_, CK_ULONG count,
                    CK_OBJECT_HANDLE *key)
{
	(void)session;
	for (CK_ULONG i = 0; i < count; i++)
		if (template_[i].type == CKA_EC_POINT &&
		    (template_[i].ulValueLen != 32 ||
		     memcmp(template_[i].pValue, octets + 2, 32) != 0))
			return CKR_ATTRIBUTE_VALUE_INVALID;
	*key = 1;
	return CKR_OK;
}

static void get_one(CK_ATTRIBUTE *attribute)
{
	const void *value = attribute->type == CKA_EC_POINT ? (const void *)(octets + 2) : ED25519;
	CK_ULONG size = attribute->type == CKA_EC_POINT ? 32 : 5;
	if (attribute->pValue)
		memcpy(attribute->pValue, value, size);
	attribute->ulValueLen = size;
}

static CK_RV get(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_ATTRIBUTE *attributes,
                 CK_ULONG count)
{
	(void)session, (void)key;
	for (CK_ULONG i = 0; i < count; i++)
		get_one(&attributes[i]);
	return CKR_OK;
}

static CK_FUNCTION_LIST token = { .C_CreateObject = create, .C_GetAttributeValue = get };

static Craton__Object public_key(void)
{
	Craton__Object object = CRATON__OBJECT__INIT;
	struct attribute_list list = { NULL, 0 };
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_CLASS, CKO_PUBLIC_KEY), ERR_OK);
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_KEY_TYPE, CKK_EC_EDWARDS), ERR_OK);
	CHECK_EQUAL(attribute_list_set(&list, CKA_EC_PARAMS, ED25519, 5), ERR_OK);
	object_take_list(&object, &list);
	return object;
}

static void what_such_a_token_makes_others_can_load(void)
{
	Craton__Object object = public_key();
	CU_ASSERT_EQUAL(learn(&token, 1, 1, &object), CKR_OK);
	struct attribute_list list = object_list(&object);
	const Craton__Attribute *point = attribute_list_get(&list, CKA_EC_POINT);
	CU_ASSERT(point && point->value.len == 34 && memcmp(point->value.data, octets, 34) == 0);
	attribute_list_finish(&list);
}

static void what_others_make_such_a_token_can_load(void)
{
	Craton__Object object = public_key();
	struct attribute_list list = object_list(&object);
	CK_OBJECT_HANDLE key = 0;
	CHECK_EQUAL(attribute_list_set(&list, CKA_EC_POINT, octets, sizeof octets), ERR_OK);
	object_take_list(&object, &list);
	CU_ASSERT_EQUAL(load_public_key(&(struct module){ .p11 = &token }, 1, &object, &key),
	                CKR_OK);
	CU_ASSERT_EQUAL(key, 1);
	attribute_list_finish(&list);
}

TESTS("backend: plain points", SAY(what_such_a_token_makes_others_can_load),
      SAY(what_others_make_such_a_token_can_load))
