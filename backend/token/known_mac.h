/* A domain's id is an HMAC, so a token that computes wrong HMACs seems to hold the keys of another
 * domain. This test needs no domain key, and tells the two apart. */
#pragma once
#include "backend/token/module.h"

#define KNOWN_MAC_COMPLAINT "the token computes wrong HMACs; repair or replace it"

/* Returns true if the token's HMAC under a temporary key is wrong twice. If the token refuses a
 * known key, it verifies its own HMAC under a generated one. An error of the token gives false. */
bool known_mac_fails(const struct module *module, CK_SESSION_HANDLE session);
