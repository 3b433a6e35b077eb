/* Classifies the return codes of a token (PKCS#11 3.1, 5.1), which this file calls answers. The
 * class tells the node whether a failure concerns one call or the token, and whether a retry may
 * succeed. The node itself opens sessions, logs in, loads keys and begins operations, so a lost
 * session, login or key is never an application's mistake. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>

/* The backend's own code for a result that the token returned with CKR_OK, but that failed a check.
 * It counts as a transient failure. No application gets this code. */
#define CKR_WRONG_RESULT (CKR_VENDOR_DEFINED | 0x43720201UL)

/* The classes of a token's return codes, by what has failed and whether a retry may succeed. */
enum answer_class {
	/* A permanent result that concerns only this call. The application gets the code unchanged.
	 * CKR_OK is in this class. */
	ANSWER_CALL,

	/* A transient lack of memory or other resources for this call. The application gets the
	 * code unchanged. */
	ANSWER_MEMORY,

	/* A transient failure of the token, or of the connection to the token. */
	ANSWER_TOKEN,

	/* A transient failure: the node has lost a session, its login or an active operation. The
	 * call may succeed on another session. */
	ANSWER_SESSION,

	/* A transient failure: a key that the node had loaded has disappeared from the token. */
	ANSWER_KEY,

	/* A code that gives no reason, such as CKR_GENERAL_ERROR. It concerns only the call if the
	 * token is otherwise healthy. It counts as permanent if the same call gets it twice. */
	ANSWER_AMBIGUOUS,

	/* A vendor-defined code. Its meaning is unknown, but most such codes concern the device. */
	ANSWER_VENDOR,
};

/* Returns the class of `rv`. An unknown code that is not vendor-defined is ANSWER_CALL. */
enum answer_class answer_classify(CK_RV rv);

/* Returns true if `rv` is a failure that may go away by itself: its class is ANSWER_MEMORY,
 * ANSWER_TOKEN, ANSWER_SESSION or ANSWER_KEY. */
bool answer_is_transient(CK_RV rv);

/* Returns true if `rv` is a failure that is not transient. Only such a failure can show that the
 * token does not allow a call. */
bool answer_is_refusal(CK_RV rv);

/* Returns `rv` if it is a transient failure, and CKR_OK for any other code. Use it for an optional
 * step, which a healthy token may refuse. */
CK_RV answer_ignore_refusal(CK_RV rv);

/* Returns true if `rv` is a transient failure or a vendor-defined code. Such a code does not show
 * whether the token supports the call. */
bool answer_is_inconclusive(CK_RV rv);

/* A text about a return code. It is returned by value, so there is nothing to free. */
struct answer_text {
	char text[160];
};

/* Returns the name of `rv` for log lines and messages, such as "CKR_DEVICE_ERROR". An unknown code
 * is written as a hexadecimal number. */
struct answer_text answer_name(CK_RV rv);

/* Returns the name of `rv` with its meaning, such as "CKR_DEVICE_ERROR (the token or the connection
 * to it failed)". */
struct answer_text answer_describe(CK_RV rv);
