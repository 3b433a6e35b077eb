/* The limit of the checks of a peer's public value (peer_value_init in backend/key/wrap.h). */
#pragma once
#include "common/messages/craton.pb-c.h"

/* Returns true if `key` is a private CKK_DH key whose group has neither a name that OpenSSL knows
 * nor a safe prime. The node cannot tell that group's order, so a peer's values may reveal bits of
 * the key. The result is also true if memory runs out. */
bool peer_value_may_reveal(const Craton__Object *key);
