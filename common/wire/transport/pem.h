/* Reading and writing certificates and private keys in PEM form (RFC 7468). The readers accept
 * files as other tools save them: with CRLF line ends, with byte-order marks, with text between the
 * blocks, or joined without a line end.
 *
 * The parameter `name` is the name of the file, and is used only in the complaint. If the file has
 * another format, such as DER or PKCS #12, the complaint gives the command that converts it. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include <openssl/x509.h>

/* Parses all certificates in `text`, in their order, and skips blocks that cannot be decoded. The
 * caller frees `*out` with pem_free_certificates. Returns ERR_CONFIG if `text` has no certificate,
 * or ERR_NO_MEMORY. */
enum err pem_read_certificates(struct bytes text, const char *name, OSSL_LIB_CTX *context,
                               STACK_OF(X509) * *out, struct complaint *complaint);

/* Frees the list and the certificates in it. Accepts NULL. */
void pem_free_certificates(STACK_OF(X509) * certificates);

/* Appends `certificates` to `out` in PEM form. If memory runs out, `out->failed` is set. */
void pem_write_certificates(struct buf *out, const STACK_OF(X509) * certificates);

/* Parses the first private key in `text`. The caller frees `*out` with EVP_PKEY_free. `likely_type`
 * is OpenSSL's name of the expected key type, or NULL. It only makes decoding faster. Returns
 * ERR_CONFIG if the key is missing, encrypted or damaged. */
enum err pem_read_key(struct bytes text, const char *name, const char *likely_type,
                      OSSL_LIB_CTX *context, EVP_PKEY **out, struct complaint *complaint);
