/* What a return code of a token means to the node. The node itself opens sessions, logs in, loads
 * keys and begins operations, so a lost session, login or key is never an application's mistake.
 * PKCS#11 3.1, 5.1. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>

enum answer_class {
	/* permanent, about this call: the application gets it as it is. CKR_OK is one */
	ANSWER_CALL,
	ANSWER_MEMORY, /* transient, about this call: the application gets it as it is */
	ANSWER_TOKEN,  /* transient: the token, or the way to it, failed */
	/* transient: a session, login or operation of the node's is gone; another session may do */
	ANSWER_SESSION,
	ANSWER_KEY, /* transient: a key that the node had loaded is gone */
	/* gives no reason: about the call if the token is well otherwise, permanent if the same
	 * call gets it twice */
	ANSWER_AMBIGUOUS,
	ANSWER_VENDOR, /* a code of the token's maker: ambiguous, and mostly about the device */
};

enum answer_class answer_classify(CK_RV rv);
/* True for any transient class. */
bool answer_is_transient(CK_RV rv);
/* True for a failure that is not transient: one that may pass is no rule of the token. */
bool answer_is_refusal(CK_RV rv);
/* For a step that a token may refuse: a token that lacks it has shown no fault. */
CK_RV answer_ignore_refusal(CK_RV rv);
/* True for transient and vendors' codes: they tell nothing lasting about what the token can do. */
bool answer_is_inconclusive(CK_RV rv);

struct answer_text {
	char text[160];
};
/* For log lines and messages: answer_name(rv).text is "CKR_DEVICE_ERROR", or the number of an
 * unknown code. */
struct answer_text answer_name(CK_RV rv);
/* The name and what it means: "CKR_DEVICE_ERROR (the token, or the way to it, failed)". */
struct answer_text answer_describe(CK_RV rv);
