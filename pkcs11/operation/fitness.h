/* Checks whether a key is fit for the operation that C_SignInit or a similar function is about to
 * begin. PKCS#11 expects these functions to report an unusable key or parameter, so that an
 * application learns of it before it has read its data. But they normally send no request to a
 * member (a node of the cluster).
 *
 * So the library checks by itself what follows from sizes, such as a modulus that is too short for
 * the hash. It asks a member to try the combination of key and mechanism only in doubtful cases:
 * when the key's size is outside the range in the slot's mechanism list, or when some tokens are
 * known to refuse or ignore the parameter. The mechanism list is only advice, and the token
 * decides. The library remembers a successful trial and does not repeat it. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

struct operation;
struct session;

/* The number of accepted combinations of key size and mechanism that the library remembers. */
#define FITNESS_KNOWN_MAX 64

/* A cache of the combinations of key size, mechanism and parameter that a member's token has
 * accepted. All sessions share it. When the cache is full, the oldest entry is replaced. */
struct fitness {
	pthread_mutex_t lock;

	/* One hash for each accepted combination of operation, key size, mechanism and parameter.
	 * An unused entry is 0. */
	uint64_t known[FITNESS_KNOWN_MAX];

	/* The index in `known` at which the next combination is stored. */
	size_t next;
};

void fitness_init(struct fitness *fitness);
void fitness_finish(struct fitness *fitness);

/* Checks that the key and the mechanism of the newly started `operation` can work together. In a
 * doubtful case, the function sends a trial request to a member.
 *
 * Returns CKR_KEY_SIZE_RANGE, CKR_MECHANISM_PARAM_INVALID, or another code with which the token has
 * refused the key or the mechanism. If the trial is inconclusive, for example because no member
 * replies, the function returns CKR_OK. The later call with the data then reports any error. */
CK_RV fitness_check(struct session *session, struct operation *operation);
