/* A control: a call of the same PKCS#11 function with a right input and a key of its own. It tells a token that rejects one input from a token whose
 * function fails for all. */
#pragma once
#include "backend/token/token.h"

struct control_result {
	CK_RV rv;           /* CKR_OK also if the token refuses to prepare the control */
	CK_RV wrong_mac_rv; /* of CKF_VERIFY: the code that a wrong MAC gets now. With some tokens that depends on the thread's earlier errors */
};
/* For CKF_VERIFY, CKF_DECRYPT and CKF_UNWRAP; other uses have none, and pass. */
struct control_result control_run(struct token *token, CK_FLAGS use);
