/* The functions in this header help the node to interpret a vague error code from a token, such as
 * CKR_GENERAL_ERROR. The application's input may have been wrong, or the token may be failing.
 *
 * A control is a call of the same PKCS#11 function with a correct input and a temporary key. It
 * distinguishes a token that rejects one input from a token whose function fails for every
 * input. */
#pragma once
#include "backend/token/token.h"
#include "common/base/crypto/digest.h"
#include "common/cryptoki/attribute/attributes.h"

/* The result of testing a token function with a correct input (control_run). */
struct control_result {
	/* The token's return code for the test call with a correct input. It is also CKR_OK if the
	 * test could not be made, because the token refuses to create the key or the input for the
	 * test. */
	CK_RV rv;

	/* The return code that the token gave for a deliberately wrong MAC, if C_Verify was the
	 * function under test. On some tokens that code depends on the thread's earlier errors. */
	CK_RV wrong_mac_rv;
};

/* Tests whether the token's function for `use` works with a correct input and a temporary key. It
 * borrows a session. There are tests for CKF_VERIFY, CKF_DECRYPT and CKF_UNWRAP. Any other use
 * returns CKR_OK without a token call. */
struct control_result control_run(struct token *token, CK_FLAGS use);

/* Runs known_mac_fails on a token that is open and suspended. */
bool control_finds_wrong_mac(struct token *token);
