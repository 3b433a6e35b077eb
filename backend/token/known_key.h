/* Software cryptography with test keys that are not secret. traits.c compares a token's results
 * with these to find out how the token behaves. The keys never protect anything. Only
 * backend/token/ includes this file. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stddef.h>

/* The size of an AES test key in bytes. */
#define KNOWN_KEY_SIZE 32

/* The size of the fixed RSA test key's modulus in bytes. */
#define KNOWN_MODULUS_SIZE 256

/* Wraps the `size` bytes at `in` under the AES key `key` (RFC 5649). `out` must have room for
 * `size` + 15 bytes. Returns the size of the result, or 0 on failure. */
size_t known_key_wrap(const CK_BYTE key[KNOWN_KEY_SIZE], const CK_BYTE *in, size_t size,
                      CK_BYTE *out);

/* Unwraps the `size` bytes at `in` with the AES key `key` (RFC 5649). `out` must have room for
 * `size` + 15 bytes. Returns the size of the result, or 0 if `in` is not a valid wrapping or memory
 * runs out. */
size_t known_key_unwrap(const CK_BYTE key[KNOWN_KEY_SIZE], const CK_BYTE *in, size_t size,
                        CK_BYTE *out);

/* Writes the modulus of the fixed RSA test key, whose public exponent is 65537. Returns false if
 * memory runs out. */
bool known_key_get_modulus(CK_BYTE out[KNOWN_MODULUS_SIZE]);

/* Decrypts an AES key that was wrapped under the fixed RSA test key by OAEP with SHA-1. Returns
 * false if `wrapped` holds no such key. */
bool known_key_decrypt(const CK_BYTE wrapped[KNOWN_MODULUS_SIZE], CK_BYTE out[KNOWN_KEY_SIZE]);
