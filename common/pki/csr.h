/* Creates and parses certificate signing requests (PKCS #10, RFC 2986). */
#pragma once
#include "common/base/buf.h"
#include "common/pki/key.h"
#include "common/wire/transport/tls.h"

/* The largest signing request that is parsed, in bytes. */
#define PKI_CSR_SIZE_MAX 65536

/* Creates a signing request for `key` and `identity`, and appends it to `out` in PEM form. The
 * request includes the extensions that the identity needs, so that a company's authority can copy
 * them. */
enum err pki_csr_create(EVP_PKEY *key, const struct identity *identity, struct buf *out,
                        struct complaint *complaint);

/* Verifies a signing request in PEM or DER form, and extracts its public key, which the caller
 * frees. The request's names and extensions are ignored. Returns ERR_CONFIG if the request cannot
 * be parsed, its signature is wrong, or its key fails pki_key_check. */
enum err pki_csr_parse(const void *data, size_t size, const char *source, EVP_PKEY **public_key,
                       struct complaint *complaint);

/* Returns the form of a client's or node's signing request that may be passed to a company's PKI,
 * which may copy all that a request asks for. The request is built again from `identity`, and only
 * the key and the signature are taken from `data`. The caller frees the text, which is in PEM form.
 *
 * Returns NULL if the request has another subject than pki_csr_create would give it, or any other
 * attribute or extension. */
char *pki_csr_rebuild(const void *data, size_t size, const struct identity *identity);

/* Returns true if pki_csr_rebuild accepts the request. `data` may still hold more than that
 * request, so it must not be passed on. */
bool pki_csr_is_for(const void *data, size_t size, const struct identity *identity);

/* Returns true if the request has a craton: URI other than that of `identity`, or cannot be parsed.
 */
bool pki_csr_names_other(const void *data, size_t size, const struct identity *identity);

/* Works like pki_csr_parse, but reads a user's file in any format that key_file_read accepts.
 * Returns ERR_NOT_FOUND if the file does not exist. Unless `text` is NULL, *text receives the
 * verified request alone in PEM form, or NULL if memory runs out. The caller frees it. */
enum err pki_csr_read(const char *path, EVP_PKEY **public_key, char **text,
                      struct complaint *complaint);
