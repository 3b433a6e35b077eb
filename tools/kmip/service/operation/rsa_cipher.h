/* Encrypt and Decrypt with RSA, padded by OAEP or PKCS#1 v1.5 (RFC 8017, 7). The service encrypts
 * by itself, and the token decrypts. */
#pragma once
#include "tools/kmip/service/object/object.h"

/* Encrypts the request's Data if `key` is public, decrypts it if `key` is private, and writes the
 * reply. The key has passed key_use_load. */
enum reason rsa_cipher_run(struct batch_item *call, struct kmip_object *key);
