#include "common/pki/pki_private.h"
#include <openssl/err.h>
#include <string.h>

enum err pki_report_openssl(struct complaint *complaint, const char *action)
{
	const char *reason = ERR_reason_error_string(ERR_peek_last_error());
	complaint_set(complaint, "%s failed: %s", action, reason ? reason : "no memory");
	ERR_clear_error();
	return ERR_IO;
}

int pki_give_passphrase(char *out, int size, int is_writing, void *passphrase)
{
	(void)is_writing;
	const struct secret *secret = passphrase;
	if (!secret || secret->size > (size_t)size)
		return -1;
	memcpy(out, secret->data, secret->size);
	return (int)secret->size;
}

const EVP_MD *pki_choose_digest(const EVP_PKEY *key)
{
	if (EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_is_a(key, "ED448"))
		return NULL;
	return digest_algorithm(EVP_PKEY_get_security_bits(key) >= 192 ? "SHA384" : "SHA256");
}

const char *pki_name_digest(const EVP_PKEY *key)
{
	const EVP_MD *digest = pki_choose_digest(key);
	return digest ? EVP_MD_get0_name(digest) : NULL;
}

X509_NAME *pki_name_create(const char *common_name)
{
	X509_NAME *name = X509_NAME_new();
	if (name && X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8,
	                                       (const unsigned char *)common_name, -1, -1, 0))
		return name;
	X509_NAME_free(name);
	return NULL;
}

/* The subject is only for display. A common name has at most 64 characters (RFC 5280, A.1), which a
 * name without its kind never exceeds. */
X509_NAME *pki_subject_create(const struct identity *identity)
{
	char text[IDENTITY_TEXT_SIZE];
	identity_text(identity, text);
	return pki_name_create(strlen(text) <= ub_common_name ? text : identity->name);
}

static bool push_extension(X509_EXTENSIONS *extensions, int nid, const char *value)
{
	X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
	if (extension && sk_X509_EXTENSION_push(extensions, extension))
		return true;
	X509_EXTENSION_free(extension);
	return false;
}

X509_EXTENSIONS *pki_extensions_create(const struct identity *identity)
{
	char uri[sizeof "URI:" + IDENTITY_TEXT_SIZE] = "URI:";
	char *text = uri + strlen(uri);
	struct identity parsed;
	identity_text(identity, text);
	/* OpenSSL would take a comma for the start of a second name */
	if (!identity_parse(&parsed, text, strlen(text)))
		return NULL;
	X509_EXTENSIONS *extensions = sk_X509_EXTENSION_new_null();
	if (extensions && push_extension(extensions, NID_basic_constraints, "critical,CA:FALSE") &&
	    push_extension(extensions, NID_key_usage, "critical,digitalSignature") &&
	    push_extension(extensions, NID_ext_key_usage, "serverAuth,clientAuth") &&
	    push_extension(extensions, NID_subject_alt_name, uri))
		return extensions;
	pki_extensions_free(extensions);
	return NULL;
}

void pki_extensions_free(X509_EXTENSIONS *extensions)
{
	sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
}
