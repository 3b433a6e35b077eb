/* The slot's mechanisms: the mechanisms of the members, and what the library adds itself (digests,
 * and hash-then-sign where a member signs only hashes). The list is requested from a member when it
 * is needed, and cached. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct library;

struct offered {
	CK_MECHANISM_TYPE type;
	CK_MECHANISM_INFO info;
	CK_FLAGS remote;  /* the flags of `info` for operations that a member does itself */
	bool takes_bytes; /* vendor mechanism whose parameter is sent as plain bytes */
};
struct offer {
	pthread_mutex_t lock;
	struct offered *list; /* sorted by type */
	size_t count;
	int64_t asked_at_ms; /* when the list was received */
};
void offer_init(struct offer *offer);
void offer_finish(struct offer *offer);

/* CKR_MECHANISM_INVALID: the slot does not offer it, according to a list that is a few seconds old
 * at most. Other errors are those of request_send. */
CK_RV offer_find(struct library *library, CK_MECHANISM_TYPE type, struct offered *out);
/* Whether this is a cipher with IV and tag, which message-based encryption (C_EncryptMessage)
 * passes with each message. */
bool mechanism_is_for_messages(CK_MECHANISM_TYPE type);
/* The types of all mechanisms; the caller frees them with free(). */
CK_RV offer_types(struct library *library, CK_MECHANISM_TYPE **types, CK_ULONG *count);
