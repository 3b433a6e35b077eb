/* The authority's key: a key file with or without a passphrase, or a file with the URI of a key in
 * a token. */
#include "common/base/id.h"
#include "common/cryptoki/uri/uri.h"
#include "common/base/secret_text.h"
#include "common/pki/authority.h"
#include "common/pki/pki_private.h"
#include "common/pki/reader/key_file.h"
#include "common/pki/outside_key.h"
#include "common/cryptoki/der.h"
#include <openssl/err.h>
#include <string.h>
#include <sys/stat.h>

#define URI_SIZE_MAX (AUTHORITY_URI_SIZE - 1)
#define AROUND_URI " \t\"'"

/* ---- opening */

/* A pipe is left to the reader of keys, since it can be read only once. */
bool authority_read_uri(const char *path, char uri[AUTHORITY_URI_SIZE])
{
	struct stat status;
	struct secret *text = NULL;
	if (stat(path, &status) != 0 || !S_ISREG(status.st_mode) ||
	    secret_text_load(path, NULL, NULL, 1, URI_SIZE_MAX, &text, NULL) != ERR_OK)
		return false;
	const char *start = (const char *)text->data, *end = start + text->size;
	while (start < end && strchr(AROUND_URI, *start))
		start++;
	while (start < end && strchr(AROUND_URI, end[-1]))
		end--;
	bool is_uri = (size_t)(end - start) >= strlen(URI_SCHEME) && uri_has_scheme(start);
	snprintf(uri, URI_SIZE_MAX + 1, "%.*s", is_uri ? (int)(end - start) : 0, start);
	secret_destroy(text);
	return is_uri;
}

/* A token need not show a private key's public part. So the key signs, and the certificate that
 * verifies the signature has that part. */
static enum err find_public_key(struct authority *authority, const char *path,
                                struct complaint *complaint)
{
	/* no certificate or change of authority begins like this */
	static const char text[] = "craton authority key check";
	const char *digest = "SHA256";
	struct buf signature;
	buf_init(&signature, AUTHORITY_SIGNATURE_SIZE_MAX);
	enum err err = outside_key_sign(authority->token, &digest,
	                                (struct bytes){ text, sizeof text }, &signature, complaint);
	for (int i = 0; err == ERR_OK && !authority->key && i < sk_X509_num(authority->trusted);
	     i++) {
		EVP_PKEY *key = X509_get0_pubkey(sk_X509_value(authority->trusted, i));
		if (key &&
		    pki_key_has_signed(key, digest, (struct bytes){ text, sizeof text },
		                       (struct bytes){ signature.data, signature.size }) &&
		    EVP_PKEY_up_ref(key))
			authority->key = key;
	}
	buf_finish(&signature);
	ERR_clear_error();
	return authority->key || err != ERR_OK
	               ? err
	               : complain(complaint, ERR_CONFIG,
	                          "%s: the token's key belongs to no certificate of the authority; "
	                          "correct the URI",
	                          path);
}

enum err authority_open_key(struct authority *authority, const char *path,
                            const char *passphrase_file, const struct authority *other,
                            struct complaint *complaint)
{
	char uri[URI_SIZE_MAX + 1];
	if (authority_read_uri(path, uri)) {
		authority->is_protected = true;
		if (!authority->trusted)
			return complain(complaint, ERR_CONFIG,
			                "%s: a key in a token needs its certificate beside it; "
			                "docs/certificates.md shows how to make one",
			                path);
		enum err err = outside_key_open(uri, path, passphrase_file, &authority->token,
		                                complaint);
		return err == ERR_OK ? find_public_key(authority, path, complaint) : err;
	}
	struct key_file file = { .path = path,
		                 .passphrase_file = passphrase_file,
		                 .use = KEY_FILE_FOR_KEY };
	if (other && other->passphrase)
		file.passphrase = secret_create(other->passphrase->data, other->passphrase->size);
	enum err err = pki_key_take(&file, &authority->key, complaint);
	authority->is_protected = file.is_encrypted;
	authority->passphrase = file.is_encrypted && file.passphrase
	                                ? secret_create(file.passphrase->data,
	                                                file.passphrase->size)
	                                : NULL;
	key_file_finish(&file);
	return err;
}

enum err authority_check_unattended(const struct authority_files *files,
                                    const char *passphrase_file, struct complaint *complaint)
{
	char uri[AUTHORITY_URI_SIZE];
	if (authority_read_uri(files->key, uri))
		return outside_key_check_unattended(uri, files->key, passphrase_file, complaint);

	/* An empty file takes the place of the question on the terminal. */
	struct authority authority;
	enum err err = authority_open(files, passphrase_file ? passphrase_file : "/dev/null",
	                              &authority, complaint);
	if (err != ERR_OK && authority.is_protected && !passphrase_file)
		complaint_set(complaint,
		              "%s is encrypted, and a timer cannot type its passphrase; give "
		              "--passphrase-file FILE",
		              files->key);

	authority_close(&authority);
	return err;
}

enum err authority_create_key(const char *path, const struct authority *other,
                              struct complaint *complaint)
{
	EVP_PKEY *key = NULL;
	const struct secret *inherited = other ? other->passphrase : NULL;
	if (other && other->is_protected && !inherited)
		return complain(
			complaint, ERR_CONFIG,
			"the present key is in a token, so no new one is made in a file; generate "
			"one in a token, and save its "
			"URI as %s with its certificate beside it, as docs/certificates.md shows",
			path);
	enum err err = pki_key_create(&key, complaint);
	if (err == ERR_OK)
		err = inherited ? pki_key_save_encrypted(key, inherited, path, complaint)
		                : pki_key_save(key, path, complaint);
	EVP_PKEY_free(key);
	return err;
}

/* ---- signing */

enum err authority_sign(const struct authority *authority, struct bytes data, struct buf *out,
                        struct complaint *complaint)
{
	const char *digest = pki_name_digest(authority->key);
	if (authority->token)
		return outside_key_sign(authority->token, &digest, data, out, complaint);
	return pki_key_sign(authority->key, digest, data, out)
	               ? ERR_OK
	               : pki_report_openssl(complaint, "signing with the authority's key");
}

/* RFC 5280, 4.1: the signed part, its algorithm once more, and the signature. NULL without
 * memory. */
static X509 *assemble_certificate(struct bytes body, const X509_ALGOR *algorithm,
                                  struct bytes signature)
{
	unsigned char *named = NULL;
	int named_size = i2d_X509_ALGOR(algorithm, &named);
	uint8_t space[4 * AUTHORITY_SIGNATURE_SIZE_MAX];
	struct der_writer writer = { .data = space, .at = sizeof space };
	der_prepend_value(&writer, DER_BITS, signature);
	der_prepend_bytes(&writer,
	                  (struct bytes){ named, named_size > 0 ? (size_t)named_size : 0 });
	der_prepend_bytes(&writer, body);
	der_prepend_header(&writer, DER_SEQUENCE, sizeof space);
	OPENSSL_free(named);
	struct bytes der = der_get_written(&writer, sizeof space);
	X509 *certificate = der.size ? X509_new_ex(digest_context(), NULL) : NULL;
	return certificate ? d2i_X509(&certificate, &(const unsigned char *){ der.data },
	                              (long)der.size)
	                   : NULL;
}

/* Without a provider for the token, OpenSSL can only encode the part that is signed. */
enum err authority_sign_certificate(const struct authority *authority, pki_certificates *chain,
                                    struct complaint *complaint)
{
	X509 *draft = sk_X509_value(chain, 0), *certificate = NULL;
	const EVP_MD *digest = pki_choose_digest(authority->key);
	if (!authority->token)
		return X509_sign(draft, authority->key, digest) > 0
		               ? ERR_OK
		               : pki_report_openssl(complaint, "signing a certificate");
	X509_ALGOR *algorithm = (X509_ALGOR *)X509_get0_tbs_sigalg(draft);
	unsigned char *der = NULL;
	struct buf signature;
	/* EdDSA has one name for key and signature */
	int type = EVP_PKEY_get_base_id(authority->key), nid = type;
	bool is_named = (!digest || OBJ_find_sigid_by_algs(&nid, EVP_MD_get_type(digest), type)) &&
	                X509_ALGOR_set0(algorithm, OBJ_nid2obj(nid),
	                                type == EVP_PKEY_RSA ? V_ASN1_NULL : V_ASN1_UNDEF, NULL);
	int size = is_named ? i2d_re_X509_tbs(draft, &der) : 0;
	struct bytes body = { der, (size_t)size };
	buf_init(&signature, AUTHORITY_SIGNATURE_SIZE_MAX);
	enum err err = size > 0 ? authority_sign(authority, body, &signature, complaint) : ERR_OK;
	if (size > 0 && err == ERR_OK &&
	    (certificate = assemble_certificate(
		     body, algorithm, (struct bytes){ signature.data, signature.size }))) {
		sk_X509_set(chain, 0, certificate);
		X509_free(draft);
	}
	buf_finish(&signature);
	OPENSSL_free(der);
	return certificate || err != ERR_OK
	               ? err
	               : pki_report_openssl(complaint, "signing a certificate");
}
