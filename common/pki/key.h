/* Creates, stores and uses the software keys of TLS certificates and of the certificate authority.
 * The keys belong to the OpenSSL library context digest_context(), and the caller frees them with
 * EVP_PKEY_free.
 *
 * Throughout common/pki/, a function that fails writes its error message to `complaint`. A
 * parameter called `source` is the name of the input for that message. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/base/secret.h"
#include <openssl/types.h>

/* The longest passphrase, in bytes. The openssl command has the same limit. */
#define PKI_PASSPHRASE_SIZE_MAX 1023

struct key_file;
struct key_forms;

/* Generates a new EC key on the curve P-256. */
enum err pki_key_create(EVP_PKEY **out, struct complaint *complaint);

/* Generates a new key of the same type and size as `model`, because a company's PKI may accept only
 * that kind. If `model` is too weak or unusable for TLS (pki_key_check), the new key is on P-256
 * instead. */
enum err pki_key_create_like(EVP_PKEY *model, EVP_PKEY **out, struct complaint *complaint);

/* Encodes the private key as unencrypted PKCS #8 in PEM form. The caller frees *out with
 * secret_destroy. */
enum err pki_key_encode(const EVP_PKEY *key, struct secret **out, struct complaint *complaint);

/* Writes the private key to a file with mode 0600, as unencrypted PKCS #8 in PEM form. An existing
 * file is replaced atomically. */
enum err pki_key_save(const EVP_PKEY *key, const char *path, struct complaint *complaint);

/* Works like pki_key_save, but encrypts the key with AES-256-CBC, under a key that PBKDF2 derives
 * from `passphrase`. */
enum err pki_key_save_encrypted(const EVP_PKEY *key, const struct secret *passphrase,
                                const char *path, struct complaint *complaint);

/* Reads a private key in any format that key_file_read accepts. `path` must be a pipe, or a file
 * that other users cannot read. The passphrase of an encrypted key comes from `passphrase_file`, or
 * from the terminal if that is NULL. Returns ERR_NOT_FOUND if the file does not exist, and
 * ERR_CONFIG if it is unusable. */
enum err pki_key_load(const char *path, const char *passphrase_file, EVP_PKEY **out,
                      struct complaint *complaint);

/* Reads a private key as pki_key_load does, but takes the path and the passphrase from `file`,
 * which the caller has filled in. The caller can inspect `file` afterwards, and must call
 * key_file_finish on it. *out stays valid after that, and the caller frees it with
 * EVP_PKEY_free. */
enum err pki_key_take(struct key_file *file, EVP_PKEY **out, struct complaint *complaint);

/* Loads the private key at `path`. If the file does not exist, generates a key and saves it there.
 * A command that is repeated therefore keeps its key. Returns ERR_CONFIG for a file that
 * file_check_leftover refuses. */
enum err pki_key_load_or_create(const char *path, EVP_PKEY **out, struct complaint *complaint);

/* A callback that tries to decrypt something with `passphrase`, and returns true on success. */
typedef bool pki_decrypter(void *context, const struct secret *passphrase);

/* Calls `decrypt` until a passphrase works. It first tries file->passphrase, if that is set. It
 * then reads a passphrase from file->passphrase_file or the terminal, and tries it both unchanged
 * and without its line ends and byte-order mark (secret_text_trim). Returns ERR_CONFIG if none of
 * them works. */
enum err pki_passphrase_try(struct key_file *file, pki_decrypter *decrypt, void *context,
                            struct complaint *complaint);

/* A pem_password_cb that gives OpenSSL the struct secret in `passphrase`, and fails if that is
 * NULL. It replaces OpenSSL's default callback, which would read from the terminal. */
int pki_give_passphrase(char *out, int size, int is_writing, void *passphrase);

/* Checks that a key is strong enough and usable for TLS 1.3. It must be on P-256, P-384 or P-521,
 * be Ed25519 or Ed448, or be RSA with 2048 to 16384 bits. Returns ERR_CONFIG for any other key. */
enum err pki_key_check(const EVP_PKEY *key, const char *source, struct complaint *complaint);

/* Returns the ML-DSA, ML-KEM or SLH-DSA parameter set that `algorithm` names, or NULL for any other
 * algorithm. */
const struct parameter_set *pki_key_find_set(const X509_ALGOR *algorithm);

/* Computes the SHA-256 of the key's SubjectPublicKeyInfo in DER (RFC 5280, 4.1.2.7). Returns false
 * if memory runs out. */
bool pki_key_hash(const EVP_PKEY *key, uint8_t out[SHA256_SIZE]);

/* Computes the hashes of the public key in each of its possible encodings, so that the key can be
 * recognised in any of them (common/cryptoki/key/key_forms.h). Returns false if memory runs out. */
bool pki_key_get_forms(EVP_PKEY *key, struct key_forms *out);

/* Signs `data`, and appends the signature to `out`. `digest` is OpenSSL's name of the hash, or NULL
 * for EdDSA. Returns false on failure. */
bool pki_key_sign(EVP_PKEY *key, const char *digest, struct bytes data, struct buf *out);

/* Returns true if `signature` is a valid signature of `data` by `key`. `digest` is OpenSSL's name
 * of the hash, or NULL for EdDSA. */
bool pki_key_has_signed(EVP_PKEY *key, const char *digest, struct bytes data,
                        struct bytes signature);
