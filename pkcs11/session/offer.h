/* The "offer" is the list of mechanisms that the slot supports. It consists of the mechanisms that
 * the members (the cluster's nodes) report, and of those that the library adds itself. The library
 * adds digests, and hash-then-sign mechanisms for which a member only needs to sign the hash.
 *
 * The list is requested from a member when it is first needed, and is then cached. offer_find and
 * offer_types are thread-safe. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct library;

/* One mechanism that the slot supports. */
struct offered {
	CK_MECHANISM_TYPE type;

	/* The information that C_GetMechanismInfo returns. Its flags include the operations that
	 * the library adds. */
	CK_MECHANISM_INFO info;

	/* The operation flags in `info`, such as CKF_SIGN, that the members support themselves,
	 * without the operations that the library adds. */
	CK_FLAGS remote;

	/* True for a vendor-defined mechanism whose parameter is sent to the member as plain
	 * bytes. */
	bool takes_bytes;
};

/* The cached list of the slot's mechanisms. */
struct offer {
	pthread_mutex_t lock;

	/* The mechanisms, sorted by type. It is NULL until a member has sent the list. */
	struct offered *list;

	size_t count;

	/* The time at which the list was received from a member. */
	int64_t asked_at_ms;
};

void offer_init(struct offer *offer);
void offer_finish(struct offer *offer);

/* Looks up the mechanism `type` in the slot's mechanism list, and copies its entry to `*out`.
 * `use` is a flag that the entry must have, such as CKF_SIGN, or 0 if any entry will do. If the
 * cached list has no such entry and is more than a few seconds old, the function first requests a
 * new list from a member.
 *
 * Returns CKR_MECHANISM_INVALID if the slot does not support the mechanism for that use. The other
 * errors are those of request_send. */
CK_RV offer_find(struct library *library, CK_MECHANISM_TYPE type, CK_FLAGS use,
                 struct offered *out);

/* Returns true if `type` can be used for message-based encryption (C_EncryptMessage), which passes
 * an IV and a tag with each message. These mechanisms are AES-GCM, AES-CCM and
 * ChaCha20-Poly1305. */
bool mechanism_is_for_messages(CK_MECHANISM_TYPE type);

/* Stores in `*types` a new array with the types of all `*count` mechanisms of the slot, for
 * C_GetMechanismList. The caller frees the array with free(). If the cached list is more than a few
 * seconds old, the function first requests a new list from a member. */
CK_RV offer_types(struct library *library, CK_MECHANISM_TYPE **types, CK_ULONG *count);
