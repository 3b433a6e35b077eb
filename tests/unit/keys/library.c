/* The check that refuses a library from before the previous release. */
#include "tools/keys/slot.h"
#include "tests/check.h"

static CK_INFO module_info;

static CK_RV get_info(CK_INFO *out)
{
	*out = module_info;
	return CKR_OK;
}

static bool judge_module(const char *manufacturer, CK_BYTE major, CK_BYTE minor)
{
	module_info = (CK_INFO){ .libraryVersion = { major, minor } };
	memset(module_info.manufacturerID, ' ', sizeof module_info.manufacturerID);
	for (size_t i = 0; manufacturer[i]; i++)
		module_info.manufacturerID[i] = (CK_UTF8CHAR)manufacturer[i];

	return key_slot_library_is_too_old(&(CK_FUNCTION_LIST){ .C_GetInfo = get_info });
}

static void library_before_0_6_is_too_old(void)
{
	CU_ASSERT_TRUE(judge_module("Craton", 0, 1));
	CU_ASSERT_TRUE(judge_module("Craton", 0, 5));
	CU_ASSERT_FALSE(judge_module("Craton", 0, 6));
	CU_ASSERT_FALSE(judge_module("Craton", 1, 0));
}

static void module_of_another_maker_may_have_any_version(void)
{
	CU_ASSERT_FALSE(judge_module("SoftHSM", 0, 1));
	CU_ASSERT_FALSE(judge_module("Cratonix", 0, 1));
}

TESTS("keys library", SAY(library_before_0_6_is_too_old),
      SAY(module_of_another_maker_may_have_any_version))
