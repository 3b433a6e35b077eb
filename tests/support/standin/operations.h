/* The operation that each session began last. A node has one at a time on a session. */
#pragma once
#include "tests/support/standin/switches.h"

#define SHORT_DATA_MAX 16384 /* bytes */

struct operation {
	CK_SESSION_HANDLE session;
	CK_MECHANISM_TYPE mechanism;
	CK_FLAGS use; /* CKF_SIGN, CKF_ENCRYPT … */
};

void operation_note(const struct operation *operation);
/* The operation of `session`; 0: all. */
void operations_forget(CK_SESSION_HANDLE session);
/* Before C_EncryptInit: with own-iv, writes a new IV into the parameter of CKM_AES_GCM. */
CK_RV operation_make_iv(CK_SESSION_HANDLE session, const CK_MECHANISM *mechanism);
/* Ends the session's operation, as a refused call does. Returns `rv`. */
CK_RV operation_end(CK_SESSION_HANDLE session, CK_RV rv);
