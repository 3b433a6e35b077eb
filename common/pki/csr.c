#include "common/pki/csr.h"
#include "common/pki/pki_private.h"
#include "common/pki/reader/key_file.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

/* The largest encoding of a request's signature algorithm, in bytes. RSA-PSS needs about 70. */
#define ALGORITHM_SIZE_MAX 80

#define URI_SCHEME "craton:"

/* Returns a request without a signature, or NULL. The version is set although it is the default,
 * because OpenSSL 3.5 refuses to verify a request whose version was never set. */
static X509_REQ *build_request(EVP_PKEY *key, const struct identity *identity,
                               const X509_EXTENSIONS *extensions)
{
	X509_REQ *request = X509_REQ_new_ex(digest_context(), NULL);
	X509_NAME *subject = pki_subject_create(identity);
	bool is_built = request && key && extensions && subject &&
	                X509_REQ_set_version(request, X509_REQ_VERSION_1) &&
	                X509_REQ_set_subject_name(request, subject) &&
	                X509_REQ_set_pubkey(request, key) &&
	                X509_REQ_add_extensions(request, extensions);
	X509_NAME_free(subject);
	if (is_built)
		return request;

	X509_REQ_free(request);
	return NULL;
}

/* Returns the request in PEM form, or NULL. The caller frees the text. */
static char *format_request(const X509_REQ *request)
{
	BIO *bio = BIO_new(BIO_s_mem());
	char *data = NULL, *text = NULL;
	if (bio && PEM_write_bio_X509_REQ(bio, request)) {
		long size = BIO_get_mem_data(bio, &data);
		text = strndup(data, (size_t)size);
	}

	BIO_free(bio);
	return text;
}

enum err pki_csr_create(EVP_PKEY *key, const struct identity *identity, struct buf *out,
                        struct complaint *complaint)
{
	X509_EXTENSIONS *extensions = pki_extensions_create(identity);
	X509_REQ *request = build_request(key, identity, extensions);
	char *text = NULL;
	if (request && X509_REQ_sign(request, key, pki_choose_digest(key)) > 0)
		text = format_request(request);
	if (text)
		buf_add(out, text, strlen(text));

	bool is_made = text && !out->failed;
	free(text);
	pki_extensions_free(extensions);
	X509_REQ_free(request);
	return is_made ? ERR_OK : pki_report_openssl(complaint, "making a certificate request");
}

static X509_REQ *decode_request(const void *data, size_t size)
{
	if (!size || size > PKI_CSR_SIZE_MAX)
		return NULL;
	OSSL_LIB_CTX *outer = OSSL_LIB_CTX_set0_default(digest_context());
	BIO *bio = BIO_new_mem_buf(data, (int)size);
	X509_REQ *request = bio ? PEM_read_bio_X509_REQ(bio, NULL, pki_give_passphrase, NULL)
	                        : NULL;
	if (!request)
		request = d2i_X509_REQ(NULL, &(const unsigned char *){ data }, (long)size);
	BIO_free(bio);
	OSSL_LIB_CTX_set0_default(outer);
	return request;
}

static enum err check_request(X509_REQ *request, const char *source, struct complaint *complaint)
{
	EVP_PKEY *key = request ? X509_REQ_get0_pubkey(request) : NULL;
	if (!key)
		return complain(complaint, ERR_CONFIG,
		                "%s: holds no certificate request in PEM or DER form; `openssl req "
		                "-new` makes one",
		                source);
	enum err err = pki_key_check(key, source, complaint);
	if (err == ERR_OK && X509_REQ_verify_ex(request, key, digest_context(), NULL) != 1)
		return complain(complaint, ERR_CONFIG,
		                "%s: the signature of the certificate request is wrong; make the "
		                "request again",
		                source);
	return err;
}

enum err pki_csr_parse(const void *data, size_t size, const char *source, EVP_PKEY **public_key,
                       struct complaint *complaint)
{
	X509_REQ *request = decode_request(data, size);
	enum err err = check_request(request, source, complaint);
	*public_key = err == ERR_OK ? X509_REQ_get_pubkey(request) : NULL;
	X509_REQ_free(request);
	ERR_clear_error();
	return err;
}

/* Returns our own extensions for `identity` whose types `request` names, once each, and in the
 * request's order. */
static X509_EXTENSIONS *select_extensions(X509_REQ *request, const struct identity *identity)
{
	X509_EXTENSIONS *asked = X509_REQ_get_extensions(request);
	X509_EXTENSIONS *allowed = pki_extensions_create(identity);
	X509_EXTENSIONS *selected = NULL;
	for (int i = 0; i < sk_X509_EXTENSION_num(asked); i++) {
		const ASN1_OBJECT *type =
			X509_EXTENSION_get_object(sk_X509_EXTENSION_value(asked, i));
		X509_EXTENSION *own = X509v3_delete_ext(allowed,
		                                        X509v3_get_ext_by_OBJ(allowed, type, -1));
		if (own)
			X509v3_add_ext(&selected, own, -1);
		X509_EXTENSION_free(own);
	}

	pki_extensions_free(allowed);
	pki_extensions_free(asked);
	return selected;
}

/* The signature does not cover its algorithm, whose parameters could otherwise carry any data. */
static bool copy_signature(const X509_REQ *from, X509_REQ *to)
{
	const ASN1_BIT_STRING *signature = NULL;
	const X509_ALGOR *algorithm = NULL;
	X509_REQ_get0_signature(from, &signature, &algorithm);
	if (i2d_X509_ALGOR(algorithm, NULL) > ALGORITHM_SIZE_MAX)
		return false;

	ASN1_BIT_STRING *copy = ASN1_STRING_dup(signature);
	if (!copy)
		return false;

	X509_REQ_set0_signature(to, copy);
	return X509_REQ_set1_signature_algo(to, (X509_ALGOR *)algorithm);
}

char *pki_csr_rebuild(const void *data, size_t size, const struct identity *identity)
{
	X509_REQ *given = decode_request(data, size);
	EVP_PKEY *key = given ? X509_REQ_get0_pubkey(given) : NULL;
	X509_EXTENSIONS *extensions = key ? select_extensions(given, identity) : NULL;
	X509_REQ *rebuilt = build_request(key, identity, extensions);

	/* The signature fits only if the given request has nothing that the rebuilt one lacks. */
	char *text = NULL;
	if (rebuilt && copy_signature(given, rebuilt) &&
	    X509_REQ_verify_ex(rebuilt, key, digest_context(), NULL) == 1)
		text = format_request(rebuilt);

	X509_REQ_free(rebuilt);
	pki_extensions_free(extensions);
	X509_REQ_free(given);
	ERR_clear_error();
	return text;
}

bool pki_csr_is_for(const void *data, size_t size, const struct identity *identity)
{
	char *text = pki_csr_rebuild(data, size, identity);
	bool is_for = text != NULL;
	free(text);
	return is_for;
}

/* The search is in the encoding, so it also covers repeated and malformed extensions. */
static bool has_other_uri(const char *der, size_t size, const char *own)
{
	const char *end = der + size;
	size_t own_size = strlen(own);

	for (const char *at = der + 1; at + strlen(URI_SCHEME) <= end; at++) {
		if (strncasecmp(at, URI_SCHEME, strlen(URI_SCHEME)) != 0)
			continue;

		/* The byte before a name is its length. */
		bool is_own = (unsigned char)at[-1] == own_size && at + own_size <= end &&
		              memcmp(at, own, own_size) == 0;
		if (!is_own)
			return true;
	}
	return false;
}

bool pki_csr_names_other(const void *data, size_t size, const struct identity *identity)
{
	char own[IDENTITY_TEXT_SIZE];
	identity_text(identity, own);

	unsigned char *der = nullptr;
	X509_REQ *request = decode_request(data, size);
	int der_size = request ? i2d_X509_REQ(request, &der) : 0;
	bool names_other = der_size <= 0 || has_other_uri((char *)der, (size_t)der_size, own);

	OPENSSL_free(der);
	X509_REQ_free(request);
	ERR_clear_error();
	return names_other;
}

enum err pki_csr_read(const char *path, EVP_PKEY **public_key, char **text,
                      struct complaint *complaint)
{
	struct key_file file = { .path = path, .use = KEY_FILE_FOR_REQUEST };
	enum err err = key_file_read(&file, complaint);
	if (err == ERR_OK)
		err = check_request(file.request, path, complaint);
	if (err == ERR_OK && text)
		*text = format_request(file.request);

	*public_key = err == ERR_OK ? X509_REQ_get_pubkey(file.request) : NULL;
	key_file_finish(&file);
	ERR_clear_error();
	return err;
}
