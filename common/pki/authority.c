#include "common/pki/authority.h"
#include "common/base/file.h"
#include "common/base/id.h"
#include "common/base/path.h"
#include "common/pki/pki_private.h"
#include "common/pki/outside_key.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define BACKDATED_S 3600  /* for clocks that differ */
#define BACKDATED_PART 10 /* but a short lifetime only by this part of it */
#define DAY_S INT64_C(86400)

/* Certificates */

static bool add_extension(X509 *certificate, X509 *issuer, int nid, const char *value)
{
	X509V3_CTX context;
	X509V3_set_ctx_nodb(&context);
	X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
	X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
	bool is_added = extension && X509_add_ext(certificate, extension, -1);
	X509_EXTENSION_free(extension);
	return is_added;
}

static bool set_serial(X509 *certificate)
{
	uint8_t bytes[16];
	random_bytes(bytes, sizeof bytes);
	bytes[0] = (bytes[0] & 0x3f) | 0x40; /* positive, and always of the same length */
	BIGNUM *number = BN_bin2bn(bytes, sizeof bytes, NULL);
	bool is_set = number && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate));
	BN_free(number);
	return is_set;
}

/* A list of one unsigned certificate with version, serial, dates and public key, or NULL. */
static pki_certificates *begin_chain(EVP_PKEY *key, int64_t lifetime_s)
{
	time_t now_s = time(NULL), backdated_s = lifetime_s / BACKDATED_PART < BACKDATED_S
	                                                 ? lifetime_s / BACKDATED_PART
	                                                 : BACKDATED_S;
	pki_certificates *chain = sk_X509_new_null();
	X509 *certificate = X509_new_ex(digest_context(), NULL);
	if (chain && certificate && X509_set_version(certificate, X509_VERSION_3) &&
	    set_serial(certificate) &&
	    ASN1_TIME_set(X509_getm_notBefore(certificate), now_s - backdated_s) &&
	    ASN1_TIME_set(X509_getm_notAfter(certificate),
	                  now_s + (lifetime_s < AUTHORITY_LIFETIME_MAX_S
	                                   ? lifetime_s
	                                   : AUTHORITY_LIFETIME_MAX_S)) &&
	    X509_set_pubkey(certificate, key) &&
	    add_extension(certificate, certificate, NID_subject_key_identifier, "hash") &&
	    sk_X509_push(chain, certificate))
		return chain;
	X509_free(certificate);
	sk_X509_free(chain);
	return NULL;
}

/* The name is unique, so that an old and a new authority can be told apart in one file. */
static bool fill_root(X509 *certificate)
{
	char name[64];
	uint32_t suffix;
	random_bytes(&suffix, sizeof suffix);
	snprintf(name, sizeof name, "Craton cluster authority %08x", suffix);
	X509_NAME *subject = pki_name_create(name);
	bool is_named = subject && X509_set_subject_name(certificate, subject) &&
	                X509_set_issuer_name(certificate, subject);
	X509_NAME_free(subject);
	return is_named &&
	       add_extension(certificate, certificate, NID_basic_constraints,
	                     "critical,CA:TRUE,pathlen:0") &&
	       add_extension(certificate, certificate, NID_key_usage,
	                     "critical,keyCertSign,cRLSign");
}

static bool add_identity(X509 *certificate, const struct identity *identity)
{
	X509_EXTENSIONS *extensions = pki_extensions_create(identity);
	X509_NAME *subject = pki_subject_create(identity);
	bool is_added = extensions && subject && X509_set_subject_name(certificate, subject);
	X509_NAME_free(subject);
	for (int i = 0; is_added && i < sk_X509_EXTENSION_num(extensions); i++)
		is_added = X509_add_ext(certificate, sk_X509_EXTENSION_value(extensions, i), -1);
	pki_extensions_free(extensions);
	return is_added;
}

static bool limit_expiry(X509 *certificate, const struct authority *authority)
{
	int error = 0;
	pki_certificates *path = pki_build_path(authority->issuer, NULL, authority->trusted, NULL,
	                                        &error);
	bool is_limited = path != NULL;
	for (int i = 0; is_limited && i < sk_X509_num(path); i++) {
		const ASN1_TIME *end = X509_get0_notAfter(sk_X509_value(path, i));
		if (ASN1_TIME_compare(end, X509_get0_notAfter(certificate)) < 0)
			is_limited = X509_set1_notAfter(certificate, end);
	}
	pki_certificates_free(path);
	return is_limited;
}

static bool fill_leaf(X509 *certificate, const struct authority *authority,
                      const struct identity *identity)
{
	X509 *issuer = authority->issuer;
	return add_identity(certificate, identity) && limit_expiry(certificate, authority) &&
	       X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) &&
	       (!X509_get0_subject_key_id(issuer) ||
	        add_extension(certificate, issuer, NID_authority_key_identifier, "keyid"));
}

enum err authority_issue(const struct authority *authority, const struct identity *identity,
                         EVP_PKEY *public_key, int64_t lifetime_s, pki_certificates **chain,
                         struct complaint *complaint)
{
	char text[IDENTITY_TEXT_SIZE];
	identity_text(identity, text);
	*chain = begin_chain(public_key, lifetime_s ? lifetime_s : AUTHORITY_ISSUE_DAYS * DAY_S);
	enum err err = *chain && fill_leaf(sk_X509_value(*chain, 0), authority, identity)
	                       ? authority_sign_certificate(authority, *chain, complaint)
	                       : pki_report_openssl(complaint, "issuing a certificate");
	/* The verification adds the intermediates, and finds an authority whose constraints forbid
	 * this certificate. */
	if (err == ERR_OK)
		err = pki_chain_verify(*chain, authority->trusted, identity, text, complaint);
	if (err != ERR_OK) {
		pki_certificates_free(*chain);
		*chain = NULL;
	}
	return err;
}

int64_t authority_find_lifetime_s(const pki_certificates *authorities,
                                  const struct pki_description *description)
{
	int64_t span_s = description->not_after_s - description->not_before_s,
		backdated_s = span_s / (BACKDATED_PART + 1);
	for (int i = 0; i < sk_X509_num(authorities); i++)
		if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(sk_X509_value(authorities, i)),
		                         description->not_after_s) == 0)
			return 0;
	return span_s - (backdated_s < BACKDATED_S ? backdated_s : BACKDATED_S);
}

enum err authority_issue_files(const struct authority *authority, const struct identity *identity,
                               unsigned days, const char *certificate_file, const char *key_file,
                               struct complaint *complaint)
{
	EVP_PKEY *key = NULL;
	pki_certificates *chain = NULL;
	enum err err = pki_key_load_or_create(key_file, &key, complaint);
	if (err == ERR_OK)
		err = authority_issue(authority, identity, key, days * DAY_S, &chain, complaint);
	if (err == ERR_OK)
		err = pki_certificates_save(chain, certificate_file, complaint);
	pki_certificates_free(chain);
	EVP_PKEY_free(key);
	return err;
}

/* It has no keyUsage: without keyCertSign there, OpenSSL before 1.1.1h would not take it as its own
 * issuer. */
enum err pki_make_self_signed(EVP_PKEY *key, const struct self_signed *wanted,
                              pki_certificates **out, struct complaint *complaint)
{
	pki_certificates *chain = begin_chain(key, AUTHORITY_LIFETIME_MAX_S);
	X509 *certificate = sk_X509_value(chain, 0);
	X509_NAME *subject = pki_name_create(wanted->common_name);
	bool is_filled = certificate && subject && X509_set_subject_name(certificate, subject) &&
	                 X509_set_issuer_name(certificate, subject) &&
	                 add_extension(certificate, certificate, NID_basic_constraints,
	                               "critical,CA:FALSE") &&
	                 add_extension(certificate, certificate, NID_ext_key_usage,
	                               wanted->usage) &&
	                 (!wanted->alternative_names ||
	                  add_extension(certificate, certificate, NID_subject_alt_name,
	                                wanted->alternative_names));
	enum err err = is_filled ? authority_sign_certificate(&(struct authority){ .key = key },
	                                                      chain, complaint)
	                         : pki_report_openssl(complaint, "making a certificate");
	X509_NAME_free(subject);
	*out = chain;
	return err;
}

enum err pki_save_self_signed(EVP_PKEY *key, const struct self_signed *wanted, const char *path,
                              struct complaint *complaint)
{
	pki_certificates *chain = NULL;
	enum err err = pki_make_self_signed(key, wanted, &chain, complaint);
	if (err == ERR_OK)
		err = pki_certificates_save(chain, path, complaint);
	pki_certificates_free(chain);
	return err;
}

/* Opening */

static int verify_issuer(X509 *candidate, const pki_certificates *trusted)
{
	int error = X509_V_ERR_INVALID_CA;
	pki_certificates *path = X509_check_ca(candidate)
	                                 ? pki_build_path(candidate, NULL, trusted, NULL, &error)
	                                 : NULL;
	if (path)
		error = X509_V_OK;
	pki_certificates_free(path);
	return error;
}

/* A renewed authority has several certificates for its key. The valid one that ends last issues. */
static enum err choose_issuer(struct authority *authority, const struct authority_files *files,
                              struct complaint *complaint)
{
	int error = X509_V_OK;
	for (int i = 0; i < sk_X509_num(authority->trusted); i++) {
		X509 *candidate = sk_X509_value(authority->trusted, i);
		if (!X509_check_private_key(candidate, authority->key) ||
		    (error = verify_issuer(candidate, authority->trusted)) != X509_V_OK)
			continue;
		if (!authority->issuer ||
		    ASN1_TIME_compare(X509_get0_notAfter(candidate),
		                      X509_get0_notAfter(authority->issuer)) > 0)
			authority->issuer = candidate;
	}
	ERR_clear_error();
	if (authority->issuer)
		return ERR_OK;
	if (error == X509_V_OK)
		return complain(complaint, ERR_CONFIG,
		                "%s: the key belongs to no certificate in %s", files->key,
		                files->certificates);
	return complain(complaint, ERR_CONFIG,
	                "%s: the authority cannot issue (%s); it needs a valid authority's "
	                "certificate for %s",
	                files->certificates, X509_verify_cert_error_string(error), files->key);
}

enum err authority_open(const struct authority_files *files, const char *passphrase_file,
                        struct authority *out, struct complaint *complaint)
{
	*out = (struct authority){ .key = NULL };
	enum err err = pki_certificates_read(files->certificates, &out->trusted, complaint);
	if (err == ERR_OK)
		err = authority_open_key(out, files->key, passphrase_file, NULL, complaint);
	if (err == ERR_OK)
		err = choose_issuer(out, files, complaint);
	if (err != ERR_OK)
		authority_close(out);
	return err;
}

void authority_close(struct authority *authority)
{
	pki_certificates_free(authority->trusted);
	EVP_PKEY_free(authority->key);
	outside_key_destroy(authority->token);
	secret_destroy(authority->passphrase);
	*authority = (struct authority){ .is_protected = authority->is_protected };
}

/* Creation */

static enum err create_root(struct authority *authority, const char *path, int64_t lifetime_s,
                            struct complaint *complaint)
{
	pki_certificates *root = authority->trusted = begin_chain(authority->key, lifetime_s);
	enum err err = root && fill_root(sk_X509_value(root, 0))
	                       ? authority_sign_certificate(authority, root, complaint)
	                       : pki_report_openssl(complaint, "making the authority");
	return err == ERR_OK ? pki_certificates_save(root, path, complaint) : err;
}

/* The certificate is written last: a key without one is the user's, or is left from an interrupted
 * run and has issued nothing. */
static enum err complete_folder(const struct authority *present,
                                const struct authority_files *files, const char *passphrase_file,
                                int64_t lifetime_s, struct authority *out,
                                struct complaint *complaint)
{
	bool is_new = path_is_absent(files->certificates);
	enum err err = is_new ? ERR_OK
	                      : pki_certificates_read(files->certificates, &out->trusted,
	                                              complaint);
	if (is_new && path_is_absent(files->key))
		err = authority_create_key(files->key, present, complaint);
	if (err == ERR_OK)
		err = authority_open_key(out, files->key, passphrase_file, present, complaint);
	if (err == ERR_OK && present && present->is_protected && !out->is_protected)
		return complain(complaint, ERR_CONFIG,
		                "%s: has no passphrase, unlike the present key; encrypt it too, "
		                "and repeat the command",
		                files->key);
	if (err != ERR_OK || !is_new)
		return err;
	return create_root(out, files->certificates, lifetime_s, complaint);
}

static enum err create_authority(const struct authority *present,
                                 const struct authority_files *files, const char *passphrase_file,
                                 int64_t lifetime_s, struct authority *out,
                                 struct complaint *complaint)
{
	*out = (struct authority){ .key = NULL };
	int folder = file_make_folder(files->folder, 0700) == ERR_OK
	                     ? open(files->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
	                     : -1;
	if (folder < 0)
		return complain(complaint, ERR_IO, "%s: the authority's folder cannot be made: %s",
		                files->folder, file_strerror(errno));
	/* two commands at once must not mix their keys; NFS refuses this lock, and goes without */
	flock(folder, LOCK_EX);
	enum err err = complete_folder(present, files, passphrase_file, lifetime_s, out, complaint);
	close(folder);
	if (err == ERR_OK)
		err = choose_issuer(out, files, complaint);
	if (err != ERR_OK)
		authority_close(out);
	return err;
}

enum err authority_create_after(const struct authority *present,
                                const struct authority_files *files, const char *passphrase_file,
                                struct authority *out, struct complaint *complaint)
{
	return create_authority(present, files, passphrase_file, AUTHORITY_DAYS * DAY_S, out,
	                        complaint);
}

enum err authority_create_lasting(const struct authority_files *files, struct authority *out,
                                  struct complaint *complaint)
{
	return create_authority(NULL, files, NULL, AUTHORITY_LIFETIME_MAX_S, out, complaint);
}

enum err authority_create(const struct authority_files *files, const char *passphrase_file,
                          struct authority *out, struct complaint *complaint)
{
	return authority_create_after(NULL, files, passphrase_file, out, complaint);
}
