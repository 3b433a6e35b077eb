/* What is found out of a token by trying: here SoftHSM's, which is known. */
#include "backend/token/module.h"
#include "tests/unit/backend/house.h"
#include <string.h>

static struct house house;

static CK_ULONG count_objects(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session)
{
	CK_OBJECT_HANDLE found[16];
	CK_ULONG count = 0;
	CU_ASSERT_FATAL(p11->C_FindObjectsInit(session, NULL, 0) == CKR_OK);
	CU_ASSERT_FATAL(p11->C_FindObjects(session, found, 16, &count) == CKR_OK);
	CU_ASSERT_FATAL(p11->C_FindObjectsFinal(session) == CKR_OK);
	return count;
}

static enum err find(CK_MECHANISM_TYPE named, struct traits *traits, struct complaint *complaint)
{
	struct token *token = house.tokens[0];
	CK_SESSION_HANDLE session;
	CU_ASSERT_FATAL(token_borrow(token, &session) == CKR_OK);
	CK_ULONG before = count_objects(token_functions(token), session);
	enum err err = traits_find(token_module(token), session, named, traits, complaint);
	CHECK_EQUAL(count_objects(token_functions(token), session), before);
	token_return(token, session, CKR_OK);
	return err;
}

static void softhsm_traits_are_found(void)
{
	struct complaint complaint = { "" };
	struct traits traits;
	house_open(&house, 1);
	CHECK_EQUAL(find(0, &traits, &complaint), ERR_OK);
	CHECK_EQUAL(traits.key_wrap, CKM_AES_KEY_WRAP_PAD);
	CU_ASSERT(!traits.keeps_length);
	CU_ASSERT(traits.copies);
	CU_ASSERT(traits.unwraps_sensitive);
	CU_ASSERT(traits.shares_objects);
	CU_ASSERT(traits.takes_clear_keys);
	CU_ASSERT(traits.unwraps_named_open);
	CHECK_EQUAL(traits.ec_public_value, 0);
	house_close(&house);
}

/* RFC 3394: as long for 32 bytes, and another result. */
static void wrong_wrap_mechanism_is_refused(void)
{
	struct complaint complaint = { "" };
	struct traits traits;
	house_open(&house, 1);
	CHECK_EQUAL(find(CKM_AES_KEY_WRAP, &traits, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "wrap_mechanism"));
	house_close(&house);
}

TESTS("backend: traits", SAY(softhsm_traits_are_found), SAY(wrong_wrap_mechanism_is_refused))
