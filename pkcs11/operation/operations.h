/* The container for all operations of one session, and the state that the operations of all
 * sessions share. The code in pkcs11/session treats both as opaque, and handles them only through
 * `operation_functions`. */
#pragma once
#include "pkcs11/operation/digest.h"
#include "pkcs11/operation/fitness.h"
#include "pkcs11/operation/message.h"
#include "pkcs11/operation/operation.h"
#include "pkcs11/operation/search.h"
#include "pkcs11/operation/state.h"
#include "pkcs11/session/session.h"

/* The operations of one session. In an all-zero struct, no operation is active. */
struct operations {
	/* The operations that use a key, such as signing, indexed by Craton__CryptKind. */
	struct operation crypt[OPERATION_KINDS];

	/* The message-based processes (C_Message*Init), indexed by Craton__CryptKind. An entry is
	 * NULL if no process of that kind is active. */
	struct message_process *messages[MESSAGE_KINDS];

	struct digest digest;

	/* The search that C_FindObjectsInit has started, or NULL if no search is active. */
	struct search *search;
};

/* The state that the operations of all sessions share. */
struct shared_operations {
	/* The operation states that C_GetOperationState has saved. */
	struct states states;

	/* The combinations of key size and mechanism that the members' tokens have accepted. */
	struct fitness fitness;
};

/* The callbacks with which pkcs11/session creates and ends the state of operations. C_Initialize
 * passes them to gate_open. */
extern const struct operation_functions operation_functions;

/* ---- Context-specific logins (PKCS#11 2.40, section 5.6: CKU_CONTEXT_SPECIFIC)
 *
 * Each such login allows one use of a key with CKA_ALWAYS_AUTHENTICATE. The library stores the PIN
 * until the operation uses it. */

/* Returns true if any operation or message-based process of the session is waiting for
 * C_Login(CKU_CONTEXT_SPECIFIC). */
bool operations_need_login(const struct session *session);

/* Gives a copy of the PIN to every operation and message-based process of the session that is
 * waiting for a context-specific login. A member must already have accepted the PIN. Returns
 * CKR_HOST_MEMORY if memory runs out. */
CK_RV operations_store_pin(struct session *session, const void *pin, size_t size);
