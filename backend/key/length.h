/* The exact length of secret keys. Some tokens wrap a secret with zeros up to a multiple of eight
 * bytes (traits.keeps_length), and RFC 3394 leaves no other way. What is unwrapped from that is
 * padded: longer than its CKA_VALUE_LEN, and another key to all mechanisms but HMAC. */
#pragma once
#include "backend/key/physical.h"
#include "backend/token/unwrap.h"
#include "common/cryptoki/mechanism_table.h"

/* Whether the mechanism may give another result with a short secret that is padded. */
bool length_matters_to(const struct mechanism_row *mechanism);

/* Replaces `*key`, which was unwrapped from this source with this template, by a key of its first
 * `length` bytes. The value stays in the token. CKR_FUNCTION_NOT_SUPPORTED if the token has no way
 * to do that. `*key` is the caller's to destroy in any case. */
CK_RV length_cut(const struct module *module, CK_SESSION_HANDLE session,
                 const struct unwrap_source *from, const struct physical *template_,
                 CK_ULONG length, CK_OBJECT_HANDLE *key);
/* Destroys `*key`, and puts `exact` in its place. */
CK_RV length_replace_key(const struct module *module, CK_SESSION_HANDLE session,
                         CK_OBJECT_HANDLE exact, CK_OBJECT_HANDLE *key);
