/* Certificates and private keys in PEM form (RFC 7468), as other tools save them: with CRLF,
 * byte-order marks, text between the blocks, or files that were joined without a line end. `name`
 * is the file's, for the complaint, which gives the command that converts another format. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include <openssl/x509.h>

/* All certificates of `text` in their order; a block that does not decode is left out. *out:
 * pem_free_certificates. ERR_CONFIG: there is none; ERR_NO_MEMORY. */
enum err pem_read_certificates(struct bytes text, const char *name, OSSL_LIB_CTX *context,
                               STACK_OF(X509) * *out, struct complaint *complaint);
void pem_free_certificates(STACK_OF(X509) * certificates); /* accepts NULL */
/* Appends them to `out`, which fails without memory. */
void pem_write_certificates(struct buf *out, const STACK_OF(X509) * certificates);

/* The first private key of `text`. `likely_type` is OpenSSL's name of a key type, or NULL; it only
 * saves time. ERR_CONFIG. */
enum err pem_read_key(struct bytes text, const char *name, const char *likely_type,
                      OSSL_LIB_CTX *context, EVP_PKEY **out, struct complaint *complaint);
