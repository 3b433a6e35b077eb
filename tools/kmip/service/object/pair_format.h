/* The Key Material of private and public keys (KMIP 1.4, 2.1.3 and 2.1.7).
 *
 *                  DER                      transparent
 *     RSA private  PKCS#1, PKCS#8           RSA Private Key
 *     RSA public   PKCS#1, X.509            RSA Public Key
 *     EC private   ECPrivateKey, PKCS#8     EC or ECDSA Private Key
 *     EC public    X.509                    EC or ECDSA Public Key
 *
 * Raw stands for any DER.
 *
 * One key has many encodings, and the slot stores only its numbers. So the record of a registered
 * key keeps a "frame": the registered DER without the bytes that hold the key. Get puts these bytes
 * back, and so returns exactly the registered Key Material. */
#pragma once
#include "tools/kmip/service/object/pair_parts.h"
#include "tools/kmip/service/message/ttlv.h"

/* The size in bytes of the longest Key Material. RSA-16384 takes about 9,300. */
#define PAIR_MATERIAL_SIZE_MAX 12288

/* A private or public key in memory, in both of its forms. */
struct pair_half {
	struct pair_parts parts;
	EVP_PKEY *key;
};

/* Wipes and frees `half`. It accepts one that is all zero. */
void pair_half_finish(struct pair_half *half);

/* Returns true if such a key can have the Key Format Type `format`. */
bool pair_format_fits(int64_t format, bool is_rsa, bool is_private);

/* Returns the Key Format Type of such a key if it was generated here. */
int64_t pair_format_get_default(bool is_rsa, bool is_private);

/* Returns true if the Key Material of `format` is a structure, and false if it is a byte string. */
bool pair_format_is_transparent(int64_t format);

/* Reads the Key Material `material` into `out`, which is all zero and must be finished afterwards.
 * Returns false unless it is exactly one valid and supported key of the given class. DER is
 * recognised by its content, because Barbican's `pkcs1_only` labels PKCS#1 as PKCS#8 or X.509. */
bool pair_format_decode(struct ttlv material, bool is_private, struct pair_half *out);

/* Appends the value of the Key Material of `half` in `format`, which must fit the key, to `out`.
 * Sets out->failed on failure. */
void pair_format_encode(const struct pair_half *half, int64_t format, struct buf *out);

/* Appends the frame of `der`, from which `half` was decoded, to the attribute list `list`. Appends
 * nothing if the key cannot be cut out of `der`. */
void pair_format_save_frame(const struct pair_half *half, struct bytes der, struct buf *list);

/* Appends the registered DER of `half` to `out`. Returns false if `list` has no frame. */
bool pair_format_fill_frame(const struct pair_half *half, struct ttlv list, struct buf *out);
