/* Saved operations (PKCS#11 2.40, 5.6: C_GetOperationState). OpenSSL cannot export an unfinished
 * hash, so the state stays in the library and the application gets a random id for it: useless in
 * other processes, and without content to read or alter. A state can be restored in any session
 * until C_Finalize, any number of times. If the table is full, the oldest states are dropped. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stddef.h>

#define STATES_MAX 256
#define STATES_SIZE_MAX (64u << 20) /* bytes of data kept in all states together */

struct saved_operations;
struct session;
struct states {
	pthread_mutex_t lock;
	/* ring buffer; `next` is the index of the oldest */
	struct saved_operations *list[STATES_MAX];
	size_t next, size;
};
void states_init(struct states *states);
void states_finish(struct states *states);

/* C_GetOperationState and C_SetOperationState. */
CK_RV state_save(struct session *session, CK_BYTE_PTR state, CK_ULONG_PTR size);
CK_RV state_restore(struct session *session, const void *state, CK_ULONG size,
                    CK_OBJECT_HANDLE encryption_key, CK_OBJECT_HANDLE authentication_key);
