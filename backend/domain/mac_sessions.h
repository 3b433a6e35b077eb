/* Token sessions on which C_SignInit has been done with the domain's HMAC key, so that a seal or a
 * PIN check costs one call less. Each MAC asks for one such session, which is prepared after the
 * reply. They take nothing from other calls: the pool ends them when it has no other session.
 * Inside backend/ only. */
#pragma once
#include "backend/domain/domain.h"

struct mac_sessions;

struct mac_sessions *mac_sessions_create(struct domain *domain); /* NULL without memory */
void mac_sessions_destroy(struct mac_sessions *sessions);        /* accepts NULL */
/* 0 at first. */
void mac_sessions_set_limit(struct mac_sessions *sessions, size_t count_max);

/* Borrows a prepared session, to be given back with token_return. Never waits, so the caller may
 * hold another. False if there is none. */
bool mac_sessions_take(struct mac_sessions *sessions, CK_SESSION_HANDLE *out);
/* Prepares as many as were asked for since the last time, within the limit. Quick if there is
 * nothing to do. */
void mac_sessions_refill(struct mac_sessions *sessions);
