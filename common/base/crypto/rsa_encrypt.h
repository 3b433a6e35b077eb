/* RSA encryption in software. */
#pragma once
#include "common/base/crypto/digest.h"
#include <stdbool.h>

/* Encrypts `text` for `key`. The padding is OAEP with the hash that OpenSSL calls `hash`, or
 * PKCS #1 v1.5 if that is NULL. `*size` is the size of `out` before, and of the result after.
 * Returns false if `key` is NULL or OpenSSL refuses. */
bool rsa_encrypt_text(EVP_PKEY *key, const char *hash, struct bytes text, uint8_t *out,
                      size_t *size);
