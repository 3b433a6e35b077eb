/* The certificate authority: a folder of the administrator with authority.pem and authority.key.
 * authority.pem lists all trusted authorities, and the key belongs to one of them, a root or an
 * intermediate. Without the key, certificates come from a company's PKI. authority.key is a key
 * file, which may have a passphrase, or one line with the URI of a key in a token
 * (common/pki/outside_key.h). */
#pragma once
#include "common/pki/certificate.h"
#include <limits.h>

#define AUTHORITY_DAYS 3650
#define AUTHORITY_ISSUE_DAYS 825 /* the default life of an issued certificate */
#define AUTHORITY_LIFETIME_MAX_S (INT64_C(36500) * 86400)
#define AUTHORITY_SIGNATURE_SIZE_MAX 4096 /* bytes */

/* The files of an authority, which need not exist. */
struct authority_files {
	char folder[PATH_MAX], certificates[PATH_MAX], key[PATH_MAX];
};

/* ~/craton-authority. ERR_CONFIG if the user has no home folder. */
enum err authority_default_folder(char folder[PATH_MAX], struct complaint *complaint);
/* The files in `folder`: authority.pem and authority.key, or in a dev cluster
 * authority/certificate.pem and authority/key.pem. */
enum err authority_locate(const char *folder, struct authority_files *out,
                          struct complaint *complaint);
/* The first of: the folder `given` (--authority), $CRATON_AUTHORITY, the folder of `settings_file`
 * if it has an authority's key, ~/craton-authority. Both arguments may be NULL. ERR_CONFIG if a
 * folder that was named has no authority.pem; ERR_NOT_FOUND if none was named and none is found. */
enum err authority_find(const char *given, const char *settings_file, struct authority_files *out,
                        struct complaint *complaint);

struct authority {
	pki_certificates *trusted; /* all of authority.pem */
	X509 *issuer;              /* the one of them that the key belongs to */
	EVP_PKEY *key;             /* with `token`, only the public key */
	struct outside_key *token; /* NULL: the key is in its file */
	struct secret *passphrase; /* NULL unless the key is encrypted */
	/* by a passphrase or a token; also known if that has kept it from opening */
	bool is_protected;
};

/* Opens it for issuing; `passphrase_file` has the key's passphrase or the token's PIN; NULL: the
 * terminal. ERR_NOT_FOUND only if one of the two files is missing. ERR_CONFIG if the key belongs to
 * no valid authority in the file. */
enum err authority_open(const struct authority_files *files, const char *passphrase_file,
                        struct authority *out, struct complaint *complaint);
/* The same, but first creates the folder (mode 0700), the key and the certificate, unless
 * authority.pem exists. A key file that exists is used. It can be repeated after a kill. */
enum err authority_create(const struct authority_files *files, const char *passphrase_file,
                          struct authority *out, struct complaint *complaint);
/* The same for the successor of `present`, whose passphrase a new key gets. ERR_CONFIG if only the
 * key of `present` would be protected. */
enum err authority_create_after(const struct authority *present,
                                const struct authority_files *files, const char *passphrase_file,
                                struct authority *out, struct complaint *complaint);
/* Opens only the key. That of a token must belong to one of authority->trusted. The passphrase of
 * `other`, which may be NULL, is tried first. Close the authority after an error, too. */
enum err authority_open_key(struct authority *authority, const char *path,
                            const char *passphrase_file, const struct authority *other,
                            struct complaint *complaint);
#define AUTHORITY_URI_SIZE 4097
/* False unless the key file begins with a PKCS#11 URI. */
bool authority_read_uri(const char *path, char uri[AUTHORITY_URI_SIZE]);
/* Accepts one that is zeroed or has failed to open. */
void authority_close(struct authority *authority);

/* A verified chain for `identity` and `public_key`. It is valid from up to an hour ago for
 * `lifetime_s` from now (0: AUTHORITY_ISSUE_DAYS), but never beyond the end of an authority above
 * it. */
enum err authority_issue(const struct authority *authority, const struct identity *identity,
                         EVP_PKEY *public_key, int64_t lifetime_s, pki_certificates **chain,
                         struct complaint *complaint);
/* The lifetime that gives a successor the span of this certificate. 0 if that was cut short by the
 * end of one of the authorities. */
int64_t authority_find_lifetime_s(const pki_certificates *authorities,
                                  const struct pki_description *description);
/* authority_issue into `certificate_file`, for the key in `key_file`, which is created if it does
 * not exist. */
enum err authority_issue_files(const struct authority *authority, const struct identity *identity,
                               unsigned days, const char *certificate_file, const char *key_file,
                               struct complaint *complaint);

/* A certificate that no cluster accepts, and that can issue none. The last two are as in
 * openssl.cnf; `alternative_names` may be NULL. */
struct self_signed {
	const char *common_name, *usage, *alternative_names;
};
/* Valid for AUTHORITY_LIFETIME_MAX_S. */
enum err pki_save_self_signed(EVP_PKEY *key, const struct self_signed *wanted, const char *path,
                              struct complaint *complaint);
