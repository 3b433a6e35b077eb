/* Helpers that the source files of common/pki/ share for making, signing and verifying X.509
 * certificates. The "authority" is the cluster's certificate authority. An "identity" is the kind
 * and name of a certificate's holder, such as a node or an administrator. */
#pragma once
#include "common/pki/authority.h"
#include <openssl/x509v3.h>

/* Writes "ACTION failed" and OpenSSL's latest error reason to `complaint`, and clears OpenSSL's
 * error queue. Always returns ERR_IO. */
enum err pki_report_openssl(struct complaint *complaint, const char *action);

/* Returns the hash algorithm for signatures by `key`: SHA-384 if the key has at least 192 bits of
 * security, otherwise SHA-256. Returns NULL for an EdDSA key, which needs no separate hash. */
const EVP_MD *pki_choose_digest(const EVP_PKEY *key);

/* Returns the name of the hash algorithm that pki_choose_digest picks for `key`, or NULL for an
 * EdDSA key. */
const char *pki_name_digest(const EVP_PKEY *key);

/* Returns an X.509 name that consists only of `common_name`, or NULL on failure. The caller frees
 * it with X509_NAME_free. */
X509_NAME *pki_name_create(const char *common_name);

/* Returns the subject name for the certificates of `identity`, or NULL on failure. The caller frees
 * it with X509_NAME_free. */
X509_NAME *pki_subject_create(const struct identity *identity);

/* Returns the extensions that every certificate of `identity` has: basic constraints, key usages,
 * and the identity as a URI in the subject alternative name. Returns NULL if the identity is
 * invalid or memory runs out. The caller frees the result with pki_extensions_free. */
X509_EXTENSIONS *pki_extensions_create(const struct identity *identity);

void pki_extensions_free(X509_EXTENSIONS *extensions);

/* Generates a key for a new certificate authority, and saves it to `path`. `other` is the authority
 * that is being replaced, or NULL. If the key of `other` has a passphrase, the new file is
 * encrypted with the same one. Returns ERR_CONFIG if the key of `other` is in a token, because a
 * file would protect the new key less. */
enum err authority_create_key(const char *path, const struct authority *other,
                              struct complaint *complaint);

/* Signs `data` with the authority's key, which may be in a token, and appends the signature to
 * `out`. */
enum err authority_sign(const struct authority *authority, struct bytes data, struct buf *out,
                        struct complaint *complaint);

/* Signs the first certificate of `chain` with the authority's key. If the key is in a token, that
 * certificate is freed and replaced by a signed copy, so the caller must fetch it from `chain`
 * again. */
enum err authority_sign_certificate(const struct authority *authority, pki_certificates *chain,
                                    struct complaint *complaint);

/* Verifies `certificate` against the trusted `authorities`, and returns the certification path from
 * `certificate` to its root, both included. The caller frees the path with pki_certificates_free.
 * `between` holds untrusted intermediate certificates. `purpose` is a name for
 * X509_VERIFY_PARAM_lookup, such as "ssl_client". Both may be NULL.
 *
 * On failure, returns NULL and sets *error to an X509_V_ERR code. */
pki_certificates *pki_build_path(X509 *certificate, pki_certificates *between,
                                 const pki_certificates *authorities, const char *purpose,
                                 int *error);
