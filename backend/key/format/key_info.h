/* CKA_PUBLIC_KEY_INFO: a public key as a SubjectPublicKeyInfo (RFC 5280), from the attributes of
 * the key itself. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/attributes.h"
#include "common/cryptoki/parameter_set.h"

/* Sets it for a public key, or a private one whose attributes tell the public key too; where they
 * do not, and where the owner gave an empty one, it stays as it is. One that was given has to be of
 * this very key: CKR_ATTRIBUTE_VALUE_INVALID, and CKR_ATTRIBUTE_TYPE_INVALID where that can't be
 * told ("a token MAY choose not to support the CKA_PUBLIC_KEY_INFO attribute for commands which
 * create new private keys"). CKR_HOST_MEMORY. */
CK_RV key_info_set(struct attribute_list *list);
/* The same for an EC private key with this CKA_VALUE: its point is computed, unless the owner gave
 * one. */
CK_RV key_info_set_private(struct attribute_list *list, struct bytes value);
/* The same for a key that the token has made: its point needs no check, which costs more than the
 * token takes to make the key. */
CK_RV key_info_set_learned(struct attribute_list *list);
/* The same for a key of this set whose public key has this CKA_VALUE; size 0: it is not known. */
CK_RV key_info_set_public_value(struct attribute_list *list, const struct parameter_set *set,
                                struct bytes value);
/* The public key's CKA_VALUE, as a view into `info`. Size 0: `info` is not of this set. */
struct bytes key_info_find_public_value(const struct parameter_set *set, struct bytes info);
/* The public point of an EC key as CKA_PUBLIC_KEY_INFO has it, not compressed; the bytes stay the
 * list's. Size 0: it is not known. */
struct bytes key_info_point(const struct attribute_list *list);
