/* Certificate signing requests (PKCS #10, RFC 2986). */
#pragma once
#include "common/base/buf.h"
#include "common/pki/key.h"
#include "common/wire/transport/tls.h"

#define PKI_CSR_SIZE_MAX 65536 /* bytes */

/* Appends a request in PEM form to `out`. It asks for the extensions that `identity` needs, so that
 * a company's authority can copy them. */
enum err pki_csr_create(EVP_PKEY *key, const struct identity *identity, struct buf *out,
                        struct complaint *complaint);
/* The public key of a message's request in PEM or DER form. Its names and extensions are ignored.
 * ERR_CONFIG if it does not parse, if its signature is wrong, or if the key fails pki_key_check. */
enum err pki_csr_parse(const void *data, size_t size, const char *source, EVP_PKEY **public_key,
                       struct complaint *complaint);
/* Whether a request asks for no other subject and no other extensions than pki_csr_create would. */
bool pki_csr_is_for(const void *data, size_t size, const struct identity *identity);
/* pki_csr_parse from a user's file in any form (key_file_read); ERR_NOT_FOUND if it does not
 * exist. */
enum err pki_csr_read(const char *path, EVP_PKEY **public_key, struct complaint *complaint);
