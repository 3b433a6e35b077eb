/* The limits on stored keys for a client that has only the rights `use` or `sign` in a slot
 * (docs/permissions.md). Such a client may use a key, but must not learn its value. All functions
 * are pure.
 *
 * Such a client cannot change token objects either. The rules for a read-only session enforce that
 * (struct asker), and not this file. */
#pragma once
#include "node/rules/input.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/wire/access_list.h"

/* Returns true if a client with these `rights` must not learn the value of `object`. That is so if
 * the rights are less than RIGHTS_ALL, and the object is a private or secret token key or a session
 * copy of one. */
bool rights_protect(enum rights rights, const struct attribute_list *object);

/* Reads the attribute `type` of `object` as rules_read does, for a client with these `rights`. If
 * rights_protect is true for the key, its secret attributes give CKR_ATTRIBUTE_SENSITIVE, and its
 * flags agree with the rights: it is sensitive, neither extractable nor copyable, and lacks the
 * uses that the rights refuse. Only the value of *out is valid, and not its type. */
CK_RV rights_read(enum rights rights, const struct attribute_list *object, CK_ATTRIBUTE_TYPE type,
                  const Craton__Attribute **out);

/* Works like attributes_match, on the attributes of `object` as rights_read gives them. */
bool rights_match(enum rights rights, const struct attribute_list *object,
                  const struct attribute_list *wanted, struct match_cache *cache);

/* Checks that a client with these `rights` may make `call` with keys that rights_protect covers.
 * Returns CKR_KEY_FUNCTION_NOT_PERMITTED if the call could reveal the key, or could serve to
 * decrypt while the client may only sign. Returns CKR_KEY_NOT_WRAPPABLE if the call would wrap such
 * a key. Even a client with all rights may not sign by Poly1305 with a stored, non-extractable key.
 */
CK_RV rights_check_call(enum rights rights, const struct key_call *call);
