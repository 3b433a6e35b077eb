/* The operations of a session, and what the operations of all sessions share. */
#pragma once
#include "pkcs11/operation/digest.h"
#include "pkcs11/operation/fitness.h"
#include "pkcs11/operation/message.h"
#include "pkcs11/operation/operation.h"
#include "pkcs11/operation/search.h"
#include "pkcs11/operation/state.h"
#include "pkcs11/session/session.h"

struct operations {
	struct operation crypt[OPERATION_KINDS];         /* by Craton__CryptKind */
	struct message_process *messages[MESSAGE_KINDS]; /* by Craton__CryptKind; NULL: none */
	struct digest digest;
	struct search *search; /* NULL: none */
};
struct shared_operations {
	struct states states;   /* saved operations */
	struct fitness fitness; /* which keys members have accepted for which mechanisms */
};
extern const struct operation_functions operation_functions; /* for C_Initialize */

/* Context-specific logins (PKCS#11 2.40, 5.6: CKU_CONTEXT_SPECIFIC), each for one use of a key with
 * CKA_ALWAYS_AUTHENTICATE. The PIN is stored until the operation uses it. */

/* Whether an active operation, or the next message of a process, needs such a login. */
bool operations_need_login(const struct session *session);
/* Stores a PIN that a member has accepted, for all operations and messages that need it.
 * CKR_HOST_MEMORY. */
CK_RV operations_store_pin(struct session *session, const void *pin, size_t size);
