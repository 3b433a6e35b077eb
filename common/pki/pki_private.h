/* Helpers that the files of common/pki/ share. */
#pragma once
#include "common/pki/authority.h"
#include <openssl/x509v3.h>

/* Complains of `action` with OpenSSL's reason, and clears its error queue. Returns ERR_IO. */
enum err pki_report_openssl(struct complaint *complaint, const char *action);
/* file_write with a complaint. */
enum err pki_write_file(const char *path, const void *data, size_t size, unsigned mode,
                        struct complaint *complaint);

/* The hash that `key` signs with; NULL for EdDSA, which has its own. */
const EVP_MD *pki_choose_digest(const EVP_PKEY *key);
const char *pki_name_digest(const EVP_PKEY *key);
/* A name of one common name, and the subject of `identity`'s certificates; or NULL. Freed with
 * X509_NAME_free. */
X509_NAME *pki_name_create(const char *common_name);
X509_NAME *pki_subject_create(const struct identity *identity);
/* The extensions that every certificate of `identity` has, or NULL. Freed with
 * pki_extensions_free. */
X509_EXTENSIONS *pki_extensions_create(const struct identity *identity);
void pki_extensions_free(X509_EXTENSIONS *extensions);

/* A new key file, protected as authority_create_after says. */
enum err authority_create_key(const char *path, const struct authority *other,
                              struct complaint *complaint);
/* Appends the signature of `data` to `out`. */
enum err authority_sign(const struct authority *authority, struct bytes data, struct buf *out,
                        struct complaint *complaint);
/* Signs the first certificate of `chain`, and may replace it. */
enum err authority_sign_certificate(const struct authority *authority, pki_certificates *chain,
                                    struct complaint *complaint);

/* The path from `certificate` to the last of its `authorities`, both included. `between` and
 * `purpose` (X509_VERIFY_PARAM_lookup) may be NULL. On failure it returns NULL and sets *error to
 * an X509_V_ERR code. */
pki_certificates *pki_build_path(X509 *certificate, pki_certificates *between,
                                 const pki_certificates *authorities, const char *purpose,
                                 int *error);
