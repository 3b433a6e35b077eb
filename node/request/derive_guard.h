/* Applies the rules of node/rules/derivation.h to requests. It supplies the facts that those rules
 * lack: the slot's setting, the cluster's level, and the mechanisms of the members' tokens.
 *
 * The slot's setting also decides about a stored Diffie-Hellman key whose group has no known order
 * (backend/key/make/peer_value.h). Only earlier releases have created such keys. */
#pragma once
#include "node/request/context.h"

/* Checks one of the keys of the request's derivation. Returns CKR_KEY_FUNCTION_NOT_PERMITTED if
 * the derivation is refused because it could reveal that key. */
CK_RV derive_guard_check_use(struct context *context, const Craton__Object *key);

/* Checks a change or a copy of `before`, and adds CKA_CRATON_GAINED_DERIVE to its result `after`
 * where that is needed. Returns CKR_ATTRIBUTE_READ_ONLY if the key may not gain CKA_DERIVE. */
CK_RV derive_guard_apply_change(struct context *context, const Craton__Object *before,
                                struct attribute_list *after);

/* Sets list->copying, and each slot's `exposed_keys` and `exposed_dh_keys`, for `craton checkup`.
 * It may read all secret and Diffie-Hellman keys, and also works on a witness. */
enum err derive_guard_count_exposed(struct node *node, Craton__SlotListReply *list);
