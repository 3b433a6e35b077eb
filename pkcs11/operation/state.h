/* C_GetOperationState and C_SetOperationState (PKCS#11 2.40, section 5.6).
 *
 * OpenSSL cannot export an unfinished hash. So a saved state stays in a table in the library, and
 * the application gets only a random id for it. The id is useless in other processes, and has no
 * content that the application could read or alter.
 *
 * A state can be restored in any session, any number of times, until C_Finalize. When the table is
 * full, the oldest states are dropped. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stddef.h>

/* The most saved operation states that the library keeps. Saving another drops the oldest. */
#define STATES_MAX 256

/* The most bytes of buffered input that all saved states may hold together. Beyond this limit, the
 * oldest states are dropped. */
#define STATES_SIZE_MAX (64u << 20)

struct saved_operations;
struct session;

/* The table of saved operation states, which all sessions share. */
struct states {
	pthread_mutex_t lock;

	/* The saved states, as a ring buffer. An unused entry is NULL. */
	struct saved_operations *list[STATES_MAX];

	/* `next` is the index in `list` that the next state takes, replacing the oldest state.
	 * `size` is the number of bytes of buffered input in all states together. */
	size_t next, size;
};

/* Initialises `states`, which must be all zeros. */
void states_init(struct states *states);

/* Frees all saved states. */
void states_finish(struct states *states);

/* Implements C_GetOperationState: saves a copy of the session's active operations, and writes its
 * id to `state`. Returns CKR_OPERATION_NOT_INITIALIZED if no operation is active.
 *
 * Returns CKR_STATE_UNSAVEABLE if an operation cannot be saved, for example because a member holds
 * its state, it needs a context-specific login, or its result is waiting to be fetched. */
CK_RV state_save(struct session *session, CK_BYTE_PTR state, CK_ULONG_PTR size);

/* Implements C_SetOperationState: replaces the session's operations by a copy of the saved state
 * whose id is in `state`. Returns CKR_SAVED_STATE_INVALID if the id is unknown, or if its state was
 * dropped. Returns CKR_KEY_NEEDED, CKR_KEY_NOT_NEEDED or CKR_KEY_CHANGED if the two keys do not
 * match the saved operations. After an error, the session's operations are unchanged. */
CK_RV state_restore(struct session *session, const void *state, CK_ULONG size,
                    CK_OBJECT_HANDLE encryption_key, CK_OBJECT_HANDLE authentication_key);
