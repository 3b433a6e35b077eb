/* The cluster's certificate authority, which issues the TLS certificates of nodes and clients. It
 * is a folder of the administrator with two files.
 *
 * authority.pem lists all trusted authority certificates. authority.key has the private key of one
 * of them, which may be a root or an intermediate. It is either a key file, which may have a
 * passphrase, or one line with the URI of a key in a token (common/pki/outside_key.h). If
 * authority.key is missing, certificates must come from a company's PKI. */
#pragma once
#include "common/pki/certificate.h"
#include <limits.h>

/* The lifetime of a newly created authority's root certificate. */
#define AUTHORITY_DAYS 3650

/* The default lifetime of a certificate that the authority issues. */
#define AUTHORITY_ISSUE_DAYS 825

#define AUTHORITY_LIFETIME_MAX_S (INT64_C(36500) * 86400)

/* The largest signature that the authority's key can make, in bytes. */
#define AUTHORITY_SIGNATURE_SIZE_MAX 4096

/* The paths of an authority's folder, certificate file and key file. The files need not exist. */
struct authority_files {
	char folder[PATH_MAX], certificates[PATH_MAX], key[PATH_MAX];
};

/* Writes the path of ~/craton-authority to `folder`. Returns ERR_CONFIG if the user has no home
 * folder. */
enum err authority_default_folder(char folder[PATH_MAX], struct complaint *complaint);

/* Fills `out` with the paths of the authority's files in `folder`. These are authority.pem and
 * authority.key, unless the folder belongs to a dev cluster, which has authority/certificate.pem
 * and authority/key.pem. Returns ERR_CONFIG if the folder's name is empty or too long. */
enum err authority_locate(const char *folder, struct authority_files *out,
                          struct complaint *complaint);

/* Finds the authority that a command should use. It takes the first of these folders: `given` (from
 * --authority), $CRATON_AUTHORITY, the folder of `settings_file` if that has an authority's key,
 * and ~/craton-authority. `given` and `settings_file` may be NULL.
 *
 * Returns ERR_CONFIG if the option or the variable names a folder without authority.pem. Returns
 * ERR_NOT_FOUND if neither names a folder, and no authority is found. */
enum err authority_find(const char *given, const char *settings_file, struct authority_files *out,
                        struct complaint *complaint);

/* An open authority, which can issue certificates. authority_close frees its fields. */
struct authority {
	/* All certificates in authority.pem. */
	pki_certificates *trusted;

	/* The certificate in `trusted` that belongs to the authority's key. */
	X509 *issuer;

	/* The authority's private key. If `token` is set, this is only the public key. */
	EVP_PKEY *key;

	/* The private key in a PKCS#11 token, or NULL if the key is in a file. */
	struct outside_key *token;

	/* The passphrase of the key file, or NULL if the file is not encrypted. */
	struct secret *passphrase;

	/* True if the key has a passphrase or is in a token. The flag is also set if opening has
	 * failed for that reason, for example after a wrong passphrase. */
	bool is_protected;
};

/* Opens an existing authority for issuing. `passphrase_file` holds the key's passphrase or the
 * token's PIN. If it is NULL, the operator is asked at the terminal when necessary.
 *
 * Returns ERR_NOT_FOUND only if the certificate file or the key file is missing. Returns ERR_CONFIG
 * if the key belongs to no valid authority certificate in the file. */
enum err authority_open(const struct authority_files *files, const char *passphrase_file,
                        struct authority *out, struct complaint *complaint);

/* Works like authority_open, but first creates the authority if authority.pem does not exist. It
 * creates the folder (mode 0700), a key unless a key file exists, and a root certificate. If the
 * process is killed, the call can safely be repeated. */
enum err authority_create(const struct authority_files *files, const char *passphrase_file,
                          struct authority *out, struct complaint *complaint);

/* Works like authority_create, but a new root certificate is valid for AUTHORITY_LIFETIME_MAX_S. A
 * standalone server needs that, because no timer renews an authority. */
enum err authority_create_lasting(const struct authority_files *files, struct authority *out,
                                  struct complaint *complaint);

/* Works like authority_create, for the authority that is to replace `present`. A newly created key
 * gets the passphrase of `present`. Returns ERR_CONFIG if the key of `present` is protected by a
 * passphrase or a token, but the new key would not be. */
enum err authority_create_after(const struct authority *present,
                                const struct authority_files *files, const char *passphrase_file,
                                struct authority *out, struct complaint *complaint);

/* Opens only the certificate authority's private key from the file at `path`, without choosing an
 * issuer certificate. A key in a token must belong to one of the certificates in
 * authority->trusted. If `other` is not NULL, the passphrase of that open authority is tried first.
 * The caller calls authority_close, also after an error. */
enum err authority_open_key(struct authority *authority, const char *path,
                            const char *passphrase_file, const struct authority *other,
                            struct complaint *complaint);

/* Checks that authority_open would work without a terminal. A key in a token is only searched for
 * after a login, because a token may log each signature, or wait for a touch. */
enum err authority_check_unattended(const struct authority_files *files,
                                    const char *passphrase_file, struct complaint *complaint);

/* The warning of a command that has written an authority's key without a passphrase. Its argument
 * is the authority's folder, quoted for the shell. */
#define AUTHORITY_UNENCRYPTED_FORMAT \
	"warning: the new authority's key is not encrypted (--passphrase-file only opens " \
	"existing keys); to give it a passphrase, run: craton authority encrypt --authority %s"

#define AUTHORITY_URI_SIZE 4097

/* Reads the PKCS#11 URI from an authority's key file into `uri`. Returns false if the file cannot
 * be read or does not begin with such a URI. */
bool authority_read_uri(const char *path, char uri[AUTHORITY_URI_SIZE]);

/* Frees the authority's fields. The authority may also be zeroed, or have failed to open. */
void authority_close(struct authority *authority);

/* Issues a certificate for `identity` and `public_key`, and verifies it. *chain receives the
 * certificate and its intermediates, and the caller frees it with pki_certificates_free.
 *
 * The certificate expires `lifetime_s` seconds from now, or after AUTHORITY_ISSUE_DAYS if that is
 * 0, but never later than an authority above it. Its start is backdated by up to an hour, to allow
 * for clocks that differ. */
enum err authority_issue(const struct authority *authority, const struct identity *identity,
                         EVP_PKEY *public_key, int64_t lifetime_s, pki_certificates **chain,
                         struct complaint *complaint);

/* Returns the `lifetime_s` for authority_issue that makes a renewed certificate valid for as long
 * as the one in `description`. Returns 0, which selects the default, if that certificate was cut
 * short by the expiry of one of `authorities`. */
int64_t authority_find_lifetime_s(const pki_certificates *authorities,
                                  const struct pki_description *description);

/* Issues a certificate for the key in `key_file`, as authority_issue does, and saves the chain in
 * `certificate_file`. The key is created if its file does not exist. If `days` is 0, the lifetime
 * is AUTHORITY_ISSUE_DAYS. */
enum err authority_issue_files(const struct authority *authority, const struct identity *identity,
                               unsigned days, const char *certificate_file, const char *key_file,
                               struct complaint *complaint);

/* The contents of a self-signed certificate. No cluster accepts such a certificate, and it cannot
 * issue others. `usage` is its extendedKeyUsage and `alternative_names` its subjectAltName, both in
 * the syntax of openssl.cnf. `alternative_names` may be NULL. */
struct self_signed {
	const char *common_name, *usage, *alternative_names;
};

/* Creates a self-signed certificate for `key`. It is valid for AUTHORITY_LIFETIME_MAX_S, about 100
 * years. The caller frees *out, also after an error. */
enum err pki_make_self_signed(EVP_PKEY *key, const struct self_signed *wanted,
                              pki_certificates **out, struct complaint *complaint);

/* Works like pki_make_self_signed, but saves the certificate at `path` in PEM form. */
enum err pki_save_self_signed(EVP_PKEY *key, const struct self_signed *wanted, const char *path,
                              struct complaint *complaint);
