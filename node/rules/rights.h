/* The limits that the rights `use` and `sign` put on stored keys (docs/security.md). Pure, like the other rules. That neither right changes a token object
 * is the rule of a read-only session (struct asker). */
#pragma once
#include "node/rules/input.h"
#include "wire/access_list.h"

/* Whether these rights keep the client from the object's value: it is a private or secret token key, or a session copy of one. */
bool rights_protect(enum rights rights, const struct attribute_list *object);
/* Whether the attribute is a secret part of a protected key. */
bool rights_hide(enum rights rights, const struct attribute_list *object, CK_ATTRIBUTE_TYPE type);
/* CKR_KEY_FUNCTION_NOT_PERMITTED; CKR_KEY_NOT_WRAPPABLE for the key that the call wraps. */
CK_RV rights_check_call(enum rights rights, const struct key_call *call);
