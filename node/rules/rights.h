/* The limits that the rights `use` and `sign` put on stored keys (docs/security.md). Pure, like the
 * other rules. That neither right changes a token object is the rule of a read-only session (struct
 * asker). */
#pragma once
#include "node/rules/input.h"
#include "common/wire/access_list.h"

/* Whether these rights keep the client from the object's value: it is a private or secret token
 * key, or a session copy of one. */
bool rights_protect(enum rights rights, const struct attribute_list *object);
/* As rules_read. The secret parts of a protected key are CKR_ATTRIBUTE_SENSITIVE, and its
 * CKA_COPYABLE is false. */
CK_RV rights_read(enum rights rights, const struct attribute_list *object, CK_ATTRIBUTE_TYPE type,
                  const Craton__Attribute **out);
/* CKR_KEY_FUNCTION_NOT_PERMITTED; CKR_KEY_NOT_WRAPPABLE for the key that the call wraps. */
CK_RV rights_check_call(enum rights rights, const struct key_call *call);
