/* Private and public keys as managed objects. The slot holds each as a PKCS#11 key. Its record has
 * two plain fields, the Key Format Type in which Get returns it by default and its true
 * Cryptographic Length, and may have a frame (pair_format.h).
 *
 * The record of a registered key also has its Digest. Unlike a password, such a key cannot be
 * guessed from that. */
#pragma once
#include "tools/kmip/service/operation/creation.h"
#include "tools/kmip/service/object/pair_format.h"

/* Returns CKK_RSA or CKK_EC for the Cryptographic Algorithm `algorithm`, or
 * CK_UNAVAILABLE_INFORMATION if it is for neither. */
CK_KEY_TYPE pair_find_key_type(int64_t algorithm);

/* Completes the attributes and the plan of the new key `draft`, which has `bits` bits and the Key
 * Format Type `format`. `curve` is NULL for an RSA key. Refuses attributes that contradict the key,
 * unless it is imported. */
enum reason pair_describe_draft(struct batch_item *call, struct kmip_draft *draft,
                                const struct pair_curve *curve, int64_t bits, int64_t format);

/* Returns the size of the key `object` in bits. An imported key's attribute may differ from it. */
int64_t pair_get_bits(const struct kmip_object *object);

/* Reads the key `object` from the slot into `out`, which is all zero and must be finished
 * afterwards. Refuses a private key that is not readable. */
enum reason pair_read_half(struct batch_item *call, const struct kmip_object *object,
                           struct pair_half *out);

/* Sets the Digest of the public key `object`. */
enum reason pair_add_public_digest(struct batch_item *call, struct kmip_object *object);
