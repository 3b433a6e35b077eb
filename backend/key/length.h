/* Restores the exact length of a secret key after unwrapping. Some tokens append zeros up to a
 * multiple of eight bytes when they wrap a secret key (traits.keeps_length), and RFC 3394 allows
 * nothing else. The unwrapped key is then padded: it is longer than the CKA_VALUE_LEN of the
 * original. For most mechanisms it is a different key. */
#pragma once
#include "backend/key/physical.h"
#include "backend/token/unwrap.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

/* Returns true if `mechanism` may give a different result when zeros are appended to a short secret
 * key. It is false for HMAC, which pads its key with zeros anyway, and for the KDFs of
 * SP 800-108. */
bool length_matters_to(const struct mechanism_row *mechanism);

/* Replaces `*key` with a key that consists of its first `length` bytes. `*key` must have been
 * unwrapped from `from` with `template_`. The key's value never leaves the token. Returns
 * CKR_FUNCTION_NOT_SUPPORTED if the token cannot shorten a key. The caller destroys `*key` after
 * success and failure alike. */
CK_RV length_cut(const struct module *module, CK_SESSION_HANDLE session,
                 const struct unwrap_source *from, const struct physical *template_,
                 CK_ULONG length, CK_OBJECT_HANDLE *key);

/* Destroys `*key` in the token, and sets `*key` to `exact`. Returns the result of C_DestroyObject.
 * `*key` is replaced even if that fails. */
CK_RV length_replace_key(const struct module *module, CK_SESSION_HANDLE session,
                         CK_OBJECT_HANDLE exact, CK_OBJECT_HANDLE *key);
