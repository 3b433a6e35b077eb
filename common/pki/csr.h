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

/* Returns true if the signing request asks for nothing beyond what pki_csr_create would request for
 * `identity`. It must have the same subject, and no other extensions. */
bool pki_csr_is_for(const void *data, size_t size, const struct identity *identity);

/* Works like pki_csr_parse, but reads a user's file in any format that key_file_read accepts.
 * Returns ERR_NOT_FOUND if the file does not exist. */
enum err pki_csr_read(const char *path, EVP_PKEY **public_key, struct complaint *complaint);
