/* Builds and reads CKA_PUBLIC_KEY_INFO, which holds a public key as a SubjectPublicKeyInfo
 * (RFC 5280). The value is computed in software from the key's other attributes. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/key/parameter_set.h"

/* Adds CKA_PUBLIC_KEY_INFO to the attributes `list` of a public key, or of a private key whose
 * attributes include the public key. The list stays unchanged if the public key cannot be
 * determined, or if the application gave an empty value.
 *
 * A value that the application gave must describe this key, or the result is
 * CKR_ATTRIBUTE_VALUE_INVALID. If that cannot be checked, the result is CKR_ATTRIBUTE_TYPE_INVALID.
 * The standard allows this: "a token MAY choose not to support the CKA_PUBLIC_KEY_INFO attribute
 * for commands which create new private keys". Returns CKR_HOST_MEMORY if memory runs out. */
CK_RV key_info_set(struct attribute_list *list);

/* Adds or checks CKA_PUBLIC_KEY_INFO as key_info_set does, for an EC or Edwards private key. It
 * computes the public point from `value`, the key's CKA_VALUE. The list stays unchanged if the
 * curve is unknown. */
CK_RV key_info_set_private(struct attribute_list *list, struct bytes value);

/* Adds CKA_PUBLIC_KEY_INFO as key_info_set does, for a key whose attributes were read from the
 * token that created it. It does not validate an EC point, because that would take longer than the
 * token needs to generate the key. */
CK_RV key_info_set_learned(struct attribute_list *list);

/* Adds or checks CKA_PUBLIC_KEY_INFO as key_info_set does, for a post-quantum key with the
 * parameter set `set`. `value` is the CKA_VALUE of the public key, and has size 0 if that is
 * unknown. */
CK_RV key_info_set_public_value(struct attribute_list *list, const struct parameter_set *set,
                                struct bytes value);

/* Returns the CKA_VALUE of the post-quantum public key in the SubjectPublicKeyInfo `info`. The
 * result points into `info`. Its size is 0 if `info` is not a key of the parameter set `set`. */
struct bytes key_info_find_public_value(const struct parameter_set *set, struct bytes info);

/* Builds the public key of the public or private key `list`, for OpenSSL to verify or encrypt with.
 * Returns NULL if that key is unknown, or OpenSSL cannot use it. The caller frees the result. */
EVP_PKEY *key_info_decode(const struct attribute_list *list);

/* Returns the uncompressed public point from the CKA_PUBLIC_KEY_INFO of an EC key. The result
 * points into `list`. Its size is 0 if the list has no such point. */
struct bytes key_info_point(const struct attribute_list *list);
