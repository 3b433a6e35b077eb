/* Entry and exit of every PKCS#11 function: lets a call begin only if the library is initialized in
 * this process.
 *
 * In a forked child the gate is closed until the child calls C_Initialize itself. The library then
 * starts with a new state and leaves the parent's connections, threads and memory untouched. When
 * the process exits without C_Finalize, the gate closes for good, and running calls get a short
 * time to return. */
#pragma once
#include "pkcs11/session/library.h"

/* Begins a call; after CKR_OK it must end with gate_leave. CKR_CRYPTOKI_NOT_INITIALIZED.
 * CKR_GENERAL_ERROR: the application's mutex cannot be locked. */
CK_RV gate_enter(struct library **library);
void gate_leave(void);
/* For a call that is about to wait without a time limit: unlocks the application's mutex, so that
 * calls of other threads can run. Does nothing where the library uses locks of the operating
 * system. */
void gate_unlock_mutex(void);
/* Locks that mutex again after the wait. CKR_GENERAL_ERROR: it cannot be locked, and the call has
 * ended (no gate_leave). */
CK_RV gate_lock_mutex(void);
/* C_Initialize (`arguments` may be NULL) and C_Finalize. */
CK_RV gate_open(const CK_C_INITIALIZE_ARGS *arguments, const struct operation_functions *functions);
CK_RV gate_close(void);
