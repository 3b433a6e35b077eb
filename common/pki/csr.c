#include "common/pki/csr.h"
#include "common/pki/pki_private.h"
#include "common/pki/reader/key_file.h"
#include <openssl/err.h>
#include <openssl/pem.h>

enum err pki_csr_create(EVP_PKEY *key, const struct identity *identity, struct buf *out,
                        struct complaint *complaint)
{
	X509_REQ *request = X509_REQ_new_ex(digest_context(), NULL);
	X509_EXTENSIONS *extensions = pki_extensions_create(identity);
	X509_NAME *subject = pki_subject_create(identity);
	BIO *bio = BIO_new(BIO_s_mem());
	bool is_made = request && extensions && subject && bio &&
	               X509_REQ_set_subject_name(request, subject) &&
	               X509_REQ_set_pubkey(request, key) &&
	               X509_REQ_add_extensions(request, extensions) &&
	               X509_REQ_sign(request, key, pki_choose_digest(key)) > 0 &&
	               PEM_write_bio_X509_REQ(bio, request);
	char *text = NULL;
	long size = is_made ? BIO_get_mem_data(bio, &text) : 0;
	if (size > 0)
		buf_add(out, text, (size_t)size);
	BIO_free(bio);
	X509_NAME_free(subject);
	pki_extensions_free(extensions);
	X509_REQ_free(request);
	return size > 0 && !out->failed
	               ? ERR_OK
	               : pki_report_openssl(complaint, "making a certificate request");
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

static bool has_extension(const X509_EXTENSIONS *extensions, X509_EXTENSION *wanted)
{
	int at = X509v3_get_ext_by_OBJ(extensions, X509_EXTENSION_get_object(wanted), -1);
	return at >= 0 &&
	       ASN1_OCTET_STRING_cmp(X509_EXTENSION_get_data(X509v3_get_ext(extensions, at)),
	                             X509_EXTENSION_get_data(wanted)) == 0;
}

bool pki_csr_is_for(const void *data, size_t size, const struct identity *identity)
{
	X509_REQ *request = decode_request(data, size);
	X509_EXTENSIONS *asked = request ? X509_REQ_get_extensions(request) : NULL,
			*allowed = pki_extensions_create(identity);
	X509_NAME *subject = pki_subject_create(identity);
	bool is_for = asked && allowed && subject && X509_REQ_get_attr_count(request) == 1 &&
	              X509_NAME_cmp(subject, X509_REQ_get_subject_name(request)) == 0;
	for (int i = 0; is_for && i < sk_X509_EXTENSION_num(asked); i++)
		is_for = has_extension(allowed, sk_X509_EXTENSION_value(asked, i));
	X509_NAME_free(subject);
	pki_extensions_free(allowed);
	pki_extensions_free(asked);
	X509_REQ_free(request);
	ERR_clear_error();
	return is_for;
}

enum err pki_csr_read(const char *path, EVP_PKEY **public_key, struct complaint *complaint)
{
	struct key_file file = { .path = path, .use = KEY_FILE_FOR_REQUEST };
	enum err err = key_file_read(&file, complaint);
	if (err == ERR_OK)
		err = check_request(file.request, path, complaint);
	*public_key = err == ERR_OK ? X509_REQ_get_pubkey(file.request) : NULL;
	key_file_finish(&file);
	ERR_clear_error();
	return err;
}
