/* A session copy of a token key has the state of that key, its *source*. While the source is
 * destroyed, the copy is invalid. While the source is retired, the copy does not encrypt, wrap or
 * sign. The node enforces this, so it holds for libraries of all releases. A copy of a copy has the
 * same source (CKA_CRATON_COPY_SOURCE).
 *
 * PKCS#11 makes copies independent, and some programs copy a key and then destroy the original. So
 * the library sends a process's own copies with its C_DestroyObject, and the node *releases* them:
 * their CKA_CRATON_COPY_SOURCE becomes empty. They keep the other restrictions of a copy. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "node/request/context.h"

/* Sets *is_retired if `object` is a session copy of a retired key. Returns
 * CKR_OBJECT_HANDLE_INVALID if its source is destroyed. */
[[nodiscard]] CK_RV session_copy_read_source(struct context *context, const Craton__Object *object,
                                             bool *is_retired);

/* Checks that the state of its source lets `key` be used. `use` is a flag such as CKF_SIGN, or 0
 * for any use. Returns CKR_KEY_HANDLE_INVALID or CKR_KEY_FUNCTION_NOT_PERMITTED otherwise. It reads
 * the directory only for a copy, and only if a token object has changed since the last check. */
[[nodiscard]] CK_RV session_copy_check_use(struct context *context, struct loaded_key *key,
                                           CK_FLAGS use);

/* Returns true if a retired key has lost the flag `type`, such as CKA_SIGN. */
bool retirement_clears(CK_ATTRIBUTE_TYPE type);

/* Replies to a DestroyObject request that has succeeded, and releases the copies that it brings. */
[[nodiscard]] CK_RV session_copies_release(struct context *context);
