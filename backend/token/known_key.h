/* Keys that are no secret, and what software makes of them: a token's traits are judged against
 * these (traits.c). They never protect anything. Inside backend/token/ only. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stddef.h>

#define KNOWN_KEY_SIZE 32      /* bytes of an AES key */
#define KNOWN_MODULUS_SIZE 256 /* bytes of the RSA key */

/* RFC 5649 under an AES key. `out` has 15 bytes more than `in`. The size of the result, or 0 if
 * `in` is no such wrapping or memory is short. */
size_t known_key_wrap(const CK_BYTE key[KNOWN_KEY_SIZE], const CK_BYTE *in, size_t size,
                      CK_BYTE *out);
size_t known_key_unwrap(const CK_BYTE key[KNOWN_KEY_SIZE], const CK_BYTE *in, size_t size,
                        CK_BYTE *out);

/* The modulus of the RSA key, whose public exponent is 65537. False without memory. */
bool known_key_get_modulus(CK_BYTE out[KNOWN_MODULUS_SIZE]);
/* An AES key that was wrapped under the RSA key by OAEP with SHA-1. False if it is none. */
bool known_key_decrypt(const CK_BYTE wrapped[KNOWN_MODULUS_SIZE], CK_BYTE out[KNOWN_KEY_SIZE]);
