#include "common/pki/certificate.h"
#include "common/base/text/format.h"
#include "common/base/write/draft.h"
#include "common/pki/pki_private.h"
#include "common/pki/reader/key_file.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/peer_certificate.h"
#include "common/wire/transport/pem.h"
#include "common/wire/transport/tls_texts.h"
#include "common/wire/transport/tls_trust.h"
#include <openssl/err.h>
#include <string.h>
#include <time.h>

#define SECURITY_LEVEL 2 /* as in common/wire/transport/tls.c: 112 bits */

/* Files */

/* Some authorities deliver a chain with the root first. */
static void move_leaf_first(pki_certificates *certificates)
{
	struct identity identity;
	for (int i = 0; i < sk_X509_num(certificates); i++) {
		X509 *certificate = sk_X509_value(certificates, i);
		if (!identity_of_certificate(&identity, certificate))
			continue;
		sk_X509_set(certificates, i, sk_X509_value(certificates, 0));
		sk_X509_set(certificates, 0, certificate);
		return;
	}
}

enum err pki_certificates_parse(const void *data, size_t size, const char *source,
                                pki_certificates **out, struct complaint *complaint)
{
	*out = NULL;
	if (!size || size > PKI_CERTIFICATES_SIZE_MAX)
		return complain(complaint, ERR_CONFIG, "%s: is empty, or larger than %d bytes",
		                source, PKI_CERTIFICATES_SIZE_MAX);
	enum err err = pem_read_certificates((struct bytes){ data, size }, source, digest_context(),
	                                     out, complaint);
	if (err == ERR_OK)
		move_leaf_first(*out);
	return err;
}

/* By way of PEM, so that a command checks exactly what TLS will read, without the settings of a
 * TRUSTED CERTIFICATE. */
static enum err load_certificates(const char *path, const char *passphrase_file,
                                  bool must_be_public, pki_certificates **out,
                                  struct complaint *complaint)
{
	struct key_file file = { .path = path,
		                 .passphrase_file = passphrase_file,
		                 .use = KEY_FILE_FOR_CERTIFICATES };
	pki_certificates *found = sk_X509_new_null();
	struct buf text;
	buf_init(&text, (size_t)2 * PKI_CERTIFICATES_SIZE_MAX);
	*out = NULL;
	enum err err = key_file_read(&file, complaint);
	if (must_be_public && file.has_private_part)
		err = complain(complaint, ERR_CONFIG,
		               "%s: holds a private key, which only its owner may have; give the "
		               "certificate alone",
		               path);
	for (size_t i = 0; i < file.certificate_count; i++)
		text.failed |= sk_X509_push(found, file.certificates[i]) <= 0;
	if (err == ERR_OK)
		err = pki_certificates_encode(found, &text, complaint);
	if (err == ERR_OK)
		err = pki_certificates_parse(text.data, text.size, path, out, complaint);
	sk_X509_free(found);
	key_file_finish(&file);
	buf_finish(&text);
	return err;
}

enum err pki_certificates_load(const char *path, const char *passphrase_file,
                               pki_certificates **out, struct complaint *complaint)
{
	return load_certificates(path, passphrase_file, false, out, complaint);
}

enum err pki_certificates_load_public(const char *path, pki_certificates **out,
                                      struct complaint *complaint)
{
	return load_certificates(path, NULL, true, out, complaint);
}

enum err pki_certificates_read(const char *path, pki_certificates **out,
                               struct complaint *complaint)
{
	return pki_certificates_load(path, NULL, out, complaint);
}

enum err pki_certificates_encode(const pki_certificates *certificates, struct buf *out,
                                 struct complaint *complaint)
{
	pem_write_certificates(out, certificates);
	return out->failed ? pki_report_openssl(complaint, "encoding certificates") : ERR_OK;
}

char *pki_certificates_format(const pki_certificates *certificates)
{
	struct buf text;
	buf_init(&text, TLS_PEM_SIZE_MAX);
	pem_write_certificates(&text, certificates);
	char *copy = text.size && !text.failed ? strndup((const char *)text.data, text.size) : NULL;
	buf_finish(&text);
	return copy;
}

enum err pki_certificates_save(const pki_certificates *certificates, const char *path,
                               struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, PKI_CERTIFICATES_SIZE_MAX);
	enum err err = pki_certificates_encode(certificates, &text, complaint);
	if (err == ERR_OK && file_write(path, text.data, text.size, 0644) != ERR_OK)
		err = file_report(path, complaint);
	buf_finish(&text);
	return err;
}

bool pki_certificates_contain(const pki_certificates *certificates, const X509 *certificate)
{
	for (int i = 0; i < sk_X509_num(certificates); i++)
		if (X509_cmp(sk_X509_value(certificates, i), certificate) == 0)
			return true;
	return false;
}

void pki_certificates_free(pki_certificates *certificates)
{
	pem_free_certificates(certificates);
}

/* Description */

bool pki_is_valid_now(const X509 *certificate)
{
	time_t now = time(NULL);
	/* -2: unreadable */
	int start = ASN1_TIME_cmp_time_t(X509_get0_notBefore(certificate), now);
	return (start == -1 || start == 0) &&
	       ASN1_TIME_cmp_time_t(X509_get0_notAfter(certificate), now) > 0;
}

static enum err read_identity(const X509 *certificate, const struct identity *expected,
                              const char *source, struct identity *out, struct complaint *complaint)
{
	char found[IDENTITY_TEXT_SIZE], wanted[IDENTITY_TEXT_SIZE] = "craton:KIND:NAME";
	if (expected)
		identity_text(expected, wanted);
	const char *placeholder = expected && !expected->name[0] ? "NAME" : "";
	if (!identity_of_certificate(out, certificate))
		return complain(complaint, ERR_CONFIG,
		                "%s: the first certificate must have exactly one Craton identity; "
		                "issue it with subjectAltName = URI:%s%s",
		                source, wanted, placeholder);
	if (identity_is(out, expected))
		return ERR_OK;
	identity_text(out, found);
	return complain(complaint, ERR_CONFIG, "%s: the certificate is for %s, not for %s%s",
	                source, found, wanted, placeholder);
}

enum err pki_chain_describe(const pki_certificates *chain, const char *source,
                            struct pki_description *out, struct complaint *complaint)
{
	const X509 *certificate = sk_X509_value(chain, 0);
	*out = (struct pki_description){ .not_after_s = 0 };
	enum err err = read_identity(certificate, NULL, source, &out->identity, complaint);
	if (err != ERR_OK)
		return err;
	struct certificate_summary summary;
	struct tm start;
	if (!X509_get0_pubkey(certificate) || !certificate_summarise(certificate, &summary) ||
	    !ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &start)) {
		ERR_clear_error();
		return complain(complaint, ERR_CONFIG,
		                "%s: the certificate's key or dates cannot be read", source);
	}
	out->key = summary.forms;
	hex_write_upper(out->serial, summary.serial, summary.serial_size);
	out->not_before_s = timegm(&start);
	out->not_after_s = summary.expires_ms / 1000;
	return ERR_OK;
}

bool pki_chain_has_key(const pki_certificates *chain, const EVP_PKEY *key)
{
	const EVP_PKEY *public_key = X509_get0_pubkey(sk_X509_value(chain, 0));
	bool is_same = public_key && EVP_PKEY_eq(public_key, key) == 1;
	ERR_clear_error();
	return is_same;
}

/* Verification */

pki_certificates *pki_build_path(X509 *certificate, pki_certificates *between,
                                 const pki_certificates *authorities, const char *purpose,
                                 int *error)
{
	/* parts of the verification know only the default context */
	OSSL_LIB_CTX *outer = OSSL_LIB_CTX_set0_default(digest_context());
	X509_STORE *store = X509_STORE_new();
	X509_STORE_CTX *check = X509_STORE_CTX_new_ex(digest_context(), NULL);
	pki_certificates *path = NULL;
	*error = X509_V_ERR_OUT_OF_MEM;
	if (store && check && tls_trust_add(store, authorities) &&
	    X509_STORE_CTX_init(check, store, certificate, between) &&
	    (!purpose || X509_STORE_CTX_set_default(check, purpose))) {
		X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check), SECURITY_LEVEL);
		if (X509_verify_cert(check) == 1)
			path = X509_STORE_CTX_get1_chain(check);
		else
			*error = X509_STORE_CTX_get_error(check);
	}
	X509_STORE_CTX_free(check);
	X509_STORE_free(store);
	OSSL_LIB_CTX_set0_default(outer);
	ERR_clear_error();
	return path;
}

static const char *choose_remedy(int error, bool is_node)
{
	switch (error) {
	case X509_V_ERR_INVALID_PURPOSE:
		return is_node ? "it and its authorities need extendedKeyUsage = serverAuth, "
		                 "clientAuth"
		               : "it and its authorities need extendedKeyUsage = clientAuth";
	case X509_V_ERR_CERT_HAS_EXPIRED:
	case X509_V_ERR_CERT_NOT_YET_VALID:
		return "check its dates, those of its authorities, and this machine's clock";
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
	case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
	case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
	case X509_V_ERR_CERT_SIGNATURE_FAILURE:
		return "it must come from one of the cluster's authorities, with any intermediate "
		       "certificates after it";
	default:
		return "ask its issuer for a new one";
	}
}

/* Replaces the chain's certificates by those of `path`, but for the root. */
static bool adopt_path(pki_certificates *chain, const pki_certificates *path)
{
	while (sk_X509_num(chain) > 1)
		X509_free(sk_X509_pop(chain));
	for (int i = 1; i < sk_X509_num(path); i++)
		if (!X509_add_cert(chain, sk_X509_value(path, i),
		                   X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_SS))
			return false;
	return true;
}

static enum err verify_purpose(pki_certificates *chain, const pki_certificates *authorities,
                               const char *purpose, bool is_node, const char *source,
                               struct complaint *complaint)
{
	int error = 0;
	pki_certificates *path = pki_build_path(sk_X509_value(chain, 0), chain, authorities,
	                                        purpose, &error);
	if (!path)
		return complain(complaint, ERR_CONFIG,
		                "%s: the certificate would be refused (%s); %s", source,
		                X509_verify_cert_error_string(error),
		                choose_remedy(error, is_node));
	bool is_adopted = adopt_path(chain, path);
	pki_certificates_free(path);
	return is_adopted ? ERR_OK : pki_report_openssl(complaint, "completing a chain");
}

enum err pki_chain_verify(pki_certificates *chain, const pki_certificates *authorities,
                          const struct identity *expected, const char *source,
                          struct complaint *complaint)
{
	const X509 *certificate = sk_X509_value(chain, 0);
	struct identity identity;
	enum err err = read_identity(certificate, expected, source, &identity, complaint);
	if (err != ERR_OK)
		return err;
	bool is_node = identity.kind == IDENTITY_NODE;
	err = verify_purpose(chain, authorities, "ssl_client", is_node, source, complaint);
	if (err == ERR_OK && is_node)
		err = verify_purpose(chain, authorities, "ssl_server", is_node, source, complaint);
	return err == ERR_OK ? pki_key_check(X509_get0_pubkey(certificate), source, complaint)
	                     : err;
}
