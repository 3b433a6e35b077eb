/* A stock of token sessions on which C_SignInit has already been called with the domain's HMAC key.
 * With such a session, the HMAC of a sealed key or of a PIN costs one token call less. Each HMAC
 * asks for one more session, which is prepared after the reply. The stock takes no sessions away
 * from other calls, because the session pool reclaims them when it has no others. Only backend/
 * includes this file. */
#pragma once
#include "backend/domain/domain.h"

struct mac_sessions;

/* Creates an empty stock for `domain`. Returns NULL if memory runs out. */
struct mac_sessions *mac_sessions_create(struct domain *domain);

/* Gives the prepared sessions back to the pool and frees the stock. Accepts NULL. */
void mac_sessions_destroy(struct mac_sessions *sessions);

/* Sets how many prepared sessions the stock may hold. The limit is 0 at first, and at most 32. */
void mac_sessions_set_limit(struct mac_sessions *sessions, size_t count_max);

/* Borrows a session that is ready for C_Sign. The caller gives it back with token_return. Returns
 * false if no session is prepared. The function never waits, so the caller may already hold another
 * session. */
bool mac_sessions_take(struct mac_sessions *sessions, CK_SESSION_HANDLE *out);

/* Prepares one session for each call of mac_sessions_take since the last refill, up to the limit.
 * Returns at once if there was no such call. */
void mac_sessions_refill(struct mac_sessions *sessions);
