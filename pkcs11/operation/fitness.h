/* Checks whether a key can perform the operation that C_SignInit or a similar function is about to
 * begin. In PKCS#11 these functions report what makes a key unusable, so that an application learns
 * of it before it has read its data.
 *
 * The library checks what follows from sizes. If the size of a key is outside the range in the
 * slot's mechanism list, or tokens are known to refuse the parameter, a member tries the
 * combination. After a success the library does not check the same combination again. The list is
 * advice; the token decides. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

struct operation;
struct session;

#define FITNESS_KNOWN_MAX 64

/* Combinations that members have accepted. If the table is full, the oldest entry is replaced. */
struct fitness {
	pthread_mutex_t lock;
	/* hashes of key size, mechanism and parameter; 0: none */
	uint64_t known[FITNESS_KNOWN_MAX];
	size_t next;
};
void fitness_init(struct fitness *fitness);
void fitness_finish(struct fitness *fitness);

/* CKR_KEY_SIZE_RANGE, CKR_MECHANISM_PARAM_INVALID, and other errors of the token for the key or the
 * parameter. CKR_OK also if the check has no result: the call with the data reports the error
 * then. */
CK_RV fitness_check(struct session *session, struct operation *operation);
