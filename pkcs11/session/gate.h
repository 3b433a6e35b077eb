/* The gate through which PKCS#11 calls enter and leave the library. It lets a call begin only if
 * the library is initialized in this process. It also counts the running calls, so that C_Finalize
 * can wait for them. Between entering and leaving, pthread_cancel has no effect on the thread: the
 * cancellation stays pending.
 *
 * In a forked child, the gate is closed until the child calls C_Initialize itself. The library then
 * starts with a new state, and leaves the parent's connections, threads and memory untouched. When
 * the process exits without C_Finalize, the gate closes permanently, and running calls get a short
 * time to return.
 *
 * An application may pass its own mutex functions to C_Initialize without CKF_OS_LOCKING_OK. Every
 * call then holds one mutex made with these functions, which is called the application's mutex.
 * Among several slots, each has its own, so that a call that waits for one cluster does not block
 * the calls to another. */
#pragma once
#include "pkcs11/session/slot_set.h"

/* Begins a PKCS#11 call that names no slot or session, and stores the slots in `*slots`. After
 * CKR_OK, the caller must end the call with gate_leave. Returns CKR_CRYPTOKI_NOT_INITIALIZED if the
 * library is not initialized in this process, and CKR_GENERAL_ERROR if the application's LockMutex
 * fails. */
CK_RV gate_enter(const struct slot_set **slots);

/* Begins a call to the slot that slot_set_find returns for `id`. After CKR_OK, the caller must end
 * the call with gate_leave_slot. Returns CKR_SLOT_ID_INVALID, or an error of gate_enter. */
CK_RV gate_enter_slot(CK_SLOT_ID id, struct library **library);

/* Works like gate_enter_slot, for the only slot that can have a session with this handle. Returns
 * CKR_SESSION_HANDLE_INVALID if there is no such slot. */
CK_RV gate_enter_session(CK_SESSION_HANDLE handle, struct library **library);

/* Ends a call to one slot. The caller must not use `library` afterwards. */
void gate_leave_slot(const struct library *library);

/* Ends a call that gate_enter has begun. The caller must not use the library's state afterwards,
 * because C_Finalize may free it. */
void gate_leave(void);

/* Unlocks the application's mutex before a call that gate_enter has begun waits without a time
 * limit, so that the calls of other threads can run. It does nothing if the library uses the
 * operating system's locks. */
void gate_unlock_mutex(void);

/* Continues a call after gate_unlock_mutex. The thread leaves the gate for a moment, and ends there
 * if it has been cancelled, so the caller must hold nothing else. Then it enters again, and locks
 * the application's mutex. Returns CKR_CRYPTOKI_NOT_INITIALIZED if C_Finalize has begun by then,
 * and CKR_GENERAL_ERROR if locking fails. After an error, the caller must not call gate_leave. */
CK_RV gate_resume(void);

/* Implements C_Initialize: creates the library's state and lets calls in. `arguments` may be NULL.
 * Returns CKR_GENERAL_ERROR, and logs the reason, if craton.conf or its TLS files cannot be loaded.
 * The other errors are CKR_CRYPTOKI_ALREADY_INITIALIZED, CKR_ARGUMENTS_BAD, CKR_HOST_MEMORY, and
 * those of the application's CreateMutex. */
CK_RV gate_open(const CK_C_INITIALIZE_ARGS *arguments, const struct operation_functions *functions);

/* Implements C_Finalize: refuses new calls, interrupts the running calls and waits for them, and
 * frees the library's state. Returns CKR_CRYPTOKI_NOT_INITIALIZED if the library is not initialized
 * in this process. */
CK_RV gate_close(void);
