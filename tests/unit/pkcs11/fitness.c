/* What makes a key unusable is said when an operation begins; a member is asked only where the
 * library can't tell, and once. */
#include "tests/unit/pkcs11/module.h"

static CK_BYTE iv[12], text[16];

static CK_RV begin(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_ULONG tag_bits)
{
	CK_GCM_PARAMS gcm = {
		.pIv = iv, .ulIvLen = sizeof iv, .ulIvBits = 8 * sizeof iv, .ulTagBits = tag_bits
	};
	CK_MECHANISM mechanism = { CKM_AES_GCM, &gcm, sizeof gcm };
	CK_RV rv = C_EncryptInit(session, &mechanism, key);
	if (rv == CKR_OK)
		EXPECT(C_EncryptInit(session, NULL, 0), CKR_OK); /* ends it */
	return rv;
}

static void a_parameter_that_tokens_may_refuse_is_tried_once(void)
{
	CK_SESSION_HANDLE session = module_start();
	CK_OBJECT_HANDLE key = make_aes(session, true, "key");
	EXPECT(begin(session, key, 128), CKR_OK);
	CU_ASSERT_EQUAL(module.toy.trials, 0); /* every token takes it */
	EXPECT(begin(session, key, 64), CKR_OK);
	iv[0]++;
	EXPECT(begin(session, key, 64), CKR_OK);
	CU_ASSERT_EQUAL(module.toy.trials, 1);
	EXPECT(begin(session, key, 32), CKR_OK);
	CU_ASSERT_EQUAL(module.toy.trials, 2);
	EXPECT(begin(session, key, 96), CKR_OK);
	CU_ASSERT_EQUAL(module.toy.trials, 3);
	module_stop();
}

static void what_a_token_refuses_is_refused_at_the_beginning(void)
{
	CK_SESSION_HANDLE session = module_start();
	CK_OBJECT_HANDLE key = make_aes(session, true, "key");
	CK_BYTE out[64];
	CK_ULONG size = sizeof out;
	for (unsigned i = 1; i <= 2; i++) {
		atomic_store(&module.toy.trial_rv, CKR_MECHANISM_PARAM_INVALID);
		EXPECT(begin(session, key, 64), CKR_MECHANISM_PARAM_INVALID);
		EXPECT(C_Encrypt(session, text, sizeof text, out, &size),
		       CKR_OPERATION_NOT_INITIALIZED);
		CU_ASSERT_EQUAL(module.toy.trials, i);
	}
	module_stop();
}

/* The call that has the data will tell. */
static void a_node_that_cannot_try_is_no_obstacle(void)
{
	CK_SESSION_HANDLE session = module_start();
	CK_OBJECT_HANDLE key = make_aes(session, true, "key");
	atomic_store(&module.toy.trial_rv, CKR_FUNCTION_FAILED);
	EXPECT(begin(session, key, 64), CKR_OK);
	CU_ASSERT_EQUAL(module.toy.trials, 1);
	atomic_store(&module.toy.trial_rv, CKR_MECHANISM_PARAM_INVALID);
	/* the failed trial was not recorded as a success */
	EXPECT(begin(session, key, 64), CKR_MECHANISM_PARAM_INVALID);
	module_stop();
}

TESTS("pkcs11 fitness", SAY(a_parameter_that_tokens_may_refuse_is_tried_once),
      SAY(what_a_token_refuses_is_refused_at_the_beginning),
      SAY(a_node_that_cannot_try_is_no_obstacle))
