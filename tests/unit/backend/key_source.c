/* The steps of a key source, on tokens that keep the standard less well than SoftHSM. */
#include "backend/token/key_source.h"
#include "common/base/array.h"
#include "tests/check.h"

static CK_ULONG objects_left;
static bool is_searching, hides_label;

/* The code for an attribute that the object lacks, and for a mechanism without a description. */
static CK_RV missing_rv;

static CK_RV begin_search(CK_SESSION_HANDLE session, CK_ATTRIBUTE *match, CK_ULONG length)
{
	(void)session;
	(void)match;
	(void)length;
	is_searching = true;
	return CKR_OK;
}

/* It returns fewer handles than it is asked for. */
static CK_RV continue_search(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *handles, CK_ULONG wanted,
                             CK_ULONG *count)
{
	(void)session;
	for (*count = 0; *count < wanted / 2 && objects_left; ++*count)
		handles[*count] = objects_left--;
	return CKR_OK;
}

static CK_RV end_search(CK_SESSION_HANDLE session)
{
	(void)session;
	is_searching = false;
	return CKR_OK;
}

/* The object has only CKA_SIGN and CKA_LABEL. The token stops at any other attribute. */
static CK_RV read_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                             CK_ATTRIBUTE *attributes, CK_ULONG count)
{
	(void)session;
	(void)object;
	for (CK_ULONG i = 0; i < count; i++) {
		bool is_label = attributes[i].type == CKA_LABEL && !hides_label;
		if (attributes[i].type != CKA_SIGN && !is_label)
			return missing_rv;

		*(CK_BYTE *)attributes[i].pValue = 1;
		attributes[i].ulValueLen = 1;
	}
	return CKR_OK;
}

static CK_RV list_mechanisms(CK_SLOT_ID slot, CK_MECHANISM_TYPE *types, CK_ULONG *count)
{
	(void)slot;
	types[0] = CKM_ECDSA;
	types[1] = CKM_DSA;
	types[2] = CKM_RSA_PKCS;
	*count = 3;
	return CKR_OK;
}

static CK_RV describe_mechanism(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *info)
{
	(void)slot;
	(void)info;
	return type == CKM_DSA ? missing_rv : CKR_OK;
}

static CK_FUNCTION_LIST functions = {
	.C_FindObjectsInit = begin_search,
	.C_FindObjects = continue_search,
	.C_FindObjectsFinal = end_search,
	.C_GetAttributeValue = read_attributes,
	.C_GetMechanismList = list_mechanisms,
	.C_GetMechanismInfo = describe_mechanism,
};

static void search_returns_all_objects_up_to_its_limit(void)
{
	const struct attribute_list any = { NULL, 0 };
	CK_OBJECT_HANDLE *handles;
	size_t count;

	objects_left = KEY_SOURCE_FOUND_MAX;
	CHECK_EQUAL(session_find_objects(&functions, 1, &any, &handles, &count), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(count, KEY_SOURCE_FOUND_MAX);
	CHECK_EQUAL(handles[count - 1], 1);
	free(handles);

	objects_left = KEY_SOURCE_FOUND_MAX + 1;
	CHECK_EQUAL(session_find_objects(&functions, 1, &any, &handles, &count), CKR_DEVICE_MEMORY);
	CHECK_EQUAL(count, 0);
	CHECK_EQUAL(is_searching, false);
}

static void reading_leaves_out_only_missing_attributes(void)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_DECRYPT, CKA_SIGN, CKA_ID, CKA_VALUE_LEN,
		                                   CKA_LABEL };
	static const CK_RV codes[] = { CKR_ATTRIBUTE_TYPE_INVALID, CKR_ATTRIBUTE_SENSITIVE, CKR_OK,
		                       CKR_GENERAL_ERROR, CKR_VENDOR_DEFINED };

	for (size_t i = 0; i < COUNT(codes); i++) {
		struct attribute_list list = { NULL, 0 };
		missing_rv = codes[i];

		CHECK_EQUAL(session_read_attributes(&functions, 1, 1, types, COUNT(types), &list),
		            CKR_OK);
		CHECK_EQUAL(list.count, 2);
		CHECK_EQUAL(attribute_list_bool(&list, CKA_SIGN, false), true);
		CHECK_EQUAL(attribute_list_bytes(&list, CKA_LABEL).size, 1);
		attribute_list_finish(&list);
	}
}

static void vague_code_for_label_or_all_attributes_fails_the_reading(void)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_ID, CKA_SIGN, CKA_LABEL };
	struct attribute_list list = { NULL, 0 };
	missing_rv = CKR_GENERAL_ERROR;
	CHECK_EQUAL(session_read_attributes(&functions, 1, 1, types, 1, &list), CKR_GENERAL_ERROR);

	hides_label = true;
	CHECK_EQUAL(session_read_attributes(&functions, 1, 1, types, 3, &list), CKR_GENERAL_ERROR);
	CHECK_EQUAL(list.count, 0);
	hides_label = false;
}

static void device_error_does_not_shorten_mechanism_list(void)
{
	struct source_description description;

	missing_rv = CKR_MECHANISM_INVALID;
	CHECK_EQUAL(slot_list_mechanisms(&functions, 0, &description), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(description.mechanism_count, 2);
	CHECK_EQUAL(description.mechanisms[0].type, CKM_RSA_PKCS);
	free(description.mechanisms);

	missing_rv = CKR_DEVICE_ERROR;
	CHECK_EQUAL(slot_list_mechanisms(&functions, 0, &description), CKR_DEVICE_ERROR);
	CU_ASSERT_PTR_NULL(description.mechanisms);
}

TESTS("key_source", SAY(search_returns_all_objects_up_to_its_limit),
      SAY(reading_leaves_out_only_missing_attributes),
      SAY(vague_code_for_label_or_all_attributes_fails_the_reading),
      SAY(device_error_does_not_shorten_mechanism_list))
