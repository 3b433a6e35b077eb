/* The keys of TLS identities and of the authority. They belong to digest_context(), and the caller
 * frees them with EVP_PKEY_free. In all of common/pki/, a failure writes a complaint, and `source`
 * names the input in it. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/base/secret.h"
#include <openssl/evp.h>

#define PKI_PASSPHRASE_SIZE_MAX 1023 /* bytes; the limit of the openssl command */

struct key_file;
struct key_forms;

/* A new EC P-256 key. */
enum err pki_key_create(EVP_PKEY **out, struct complaint *complaint);
/* A new key of the same type and size as `model`, since a company's PKI may accept only that
 * kind. */
enum err pki_key_create_like(EVP_PKEY *model, EVP_PKEY **out, struct complaint *complaint);
/* PKCS #8 in PEM form, without a passphrase. */
enum err pki_key_encode(const EVP_PKEY *key, struct secret **out, struct complaint *complaint);
/* The same as a file with mode 0600, which is replaced atomically. */
enum err pki_key_save(const EVP_PKEY *key, const char *path, struct complaint *complaint);
/* The same under AES-256-CBC and PBKDF2. */
enum err pki_key_save_encrypted(const EVP_PKEY *key, const struct secret *passphrase,
                                const char *path, struct complaint *complaint);
/* A key in any form from a private file or a pipe (key_file_read). The passphrase of an encrypted
 * key comes from `passphrase_file`, or if that is NULL from the terminal. ERR_NOT_FOUND if the file
 * does not exist, else ERR_CONFIG. */
enum err pki_key_load(const char *path, const char *passphrase_file, EVP_PKEY **out,
                      struct complaint *complaint);
/* The same for a file that the caller prepares and finishes. */
enum err pki_key_take(struct key_file *file, EVP_PKEY **out, struct complaint *complaint);
/* The key at `path`, which is created if it does not exist: a repeated command keeps its key. */
enum err pki_key_load_or_create(const char *path, EVP_PKEY **out, struct complaint *complaint);

typedef bool pki_decrypter(void *context, const struct secret *passphrase);
/* Calls `decrypt` with the passphrase of `file`, as pki_key_load obtains it, and again without an
 * editor's additions. ERR_CONFIG if both fail. */
enum err pki_passphrase_try(struct key_file *file, pki_decrypter *decrypt, void *context,
                            struct complaint *complaint);
/* A pem_password_cb that gives the struct secret in `passphrase`, or fails if that is NULL.
 * OpenSSL's default would read the terminal. */
int pki_give_passphrase(char *out, int size, int is_writing, void *passphrase);

/* ERR_CONFIG unless the key is on P-256, P-384 or P-521, is Ed25519 or Ed448, or is RSA of 2048 to
 * 16384 bits. */
enum err pki_key_check(const EVP_PKEY *key, const char *source, struct complaint *complaint);
/* NULL unless the algorithm is ML-DSA, ML-KEM or SLH-DSA. */
const struct parameter_set *pki_key_find_set(const X509_ALGOR *algorithm);
/* SHA-256 of the SubjectPublicKeyInfo in DER (RFC 5280, 4.1.2.7). False without memory. */
bool pki_key_hash(const EVP_PKEY *key, uint8_t out[SHA256_SIZE]);
/* False without memory. */
bool pki_key_get_forms(EVP_PKEY *key, struct key_forms *out);
/* Appends a signature to `out`, or checks one. `digest` is the name of a hash, or NULL for
 * EdDSA. */
bool pki_key_sign(EVP_PKEY *key, const char *digest, struct bytes data, struct buf *out);
bool pki_key_has_signed(EVP_PKEY *key, const char *digest, struct bytes data,
                        struct bytes signature);
