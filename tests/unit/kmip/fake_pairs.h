/* The fake slot's RSA and EC keys, which compute with OpenSSL. Like SoftHSM, the slot has raw RSA,
 * has OAEP only with SHA-1, and ignores OAEP's label. */
#pragma once
#include "common/cryptoki/attribute/attributes.h"

/* Adds the parts of a key pair to two new objects. To save time, every RSA pair is the same one of
 * 1024 bits. */
void fake_pairs_generate(struct attribute_list *public_key, struct attribute_list *private_key);

/* Begins to sign or decrypt with the private `key`. */
CK_RV fake_pairs_begin(const CK_MECHANISM *mechanism, const struct attribute_list *key);

/* These two functions work like C_Sign and C_Decrypt, after fake_pairs_begin. */
CK_RV fake_pairs_sign(struct bytes input, CK_BYTE *output, CK_ULONG *size);
CK_RV fake_pairs_decrypt(struct bytes input, CK_BYTE *output, CK_ULONG *size);
