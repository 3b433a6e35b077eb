#include "common/wire/transport/pem.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include <limits.h>
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

#define BEGIN_LINE "-----BEGIN "
#define END_LINE "-----END "
#define DASHES "-----"
#define SIGNED_DATA_OID "\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02"
/* Microsoft's authority puts PKCS #7 under BEGIN CERTIFICATE */
#define SIGNED_DATA_BASE64 "JKoZIhvcNAQcC"

/* ---- blocks */

static struct bytes skip_bytes(struct bytes text, size_t count)
{
	return (struct bytes){ (const char *)text.data + count, text.size - count };
}

/* The text behind the first `word`; its data is NULL if there is no such word. */
static struct bytes skip_past(struct bytes text, const char *word)
{
	const char *found = text.size ? memmem(text.data, text.size, word, strlen(word)) : NULL;
	return found ? skip_bytes(text, (size_t)(found - (const char *)text.data) + strlen(word))
	             : (struct bytes){ NULL, 0 };
}

/* A block begins a line, or follows the block before it directly. So one that was commented out
 * stays out. */
static bool take_block(struct bytes *rest, struct bytes *block)
{
	for (; rest->size; *rest = skip_past(*rest, "\n")) {
		*rest = skip_bytes(*rest, bom_size(rest->data, rest->size));
		if (!text_has_prefix(rest->data, rest->size, BEGIN_LINE))
			continue;
		struct bytes behind = skip_past(skip_past(*rest, END_LINE), DASHES);
		*block = (struct bytes){ rest->data, rest->size - behind.size };
		*rest = behind;
		return block->size <= INT_MAX;
	}
	return false;
}

static bool has_word(struct bytes text, const char *word)
{
	return skip_past(text, word).data != NULL;
}

/* ---- other formats */

static bool is_der(struct bytes text)
{
	const uint8_t *data = text.data;
	return text.size > 2 && data[0] == (V_ASN1_SEQUENCE | V_ASN1_CONSTRUCTED) &&
	       memchr(data, 0, text.size);
}

/* A sequence that begins with the version 3 (RFC 7292, section 4). */
static bool is_pkcs12(struct bytes text)
{
	static const size_t head_size = 8;
	return is_der(text) && text.size > head_size &&
	       has_word((struct bytes){ text.data, head_size }, "\x02\x01\x03");
}

static enum err complain_of_format(struct bytes text, const char *name, bool is_key,
                                   struct complaint *complaint)
{
	const char *wanted = is_key ? "private key" : "certificate";
	if (is_pkcs12(text))
		return complain(complaint, ERR_CONFIG,
		                "%s: holds no %s in PEM form, but PKCS #12; convert it: openssl "
		                "pkcs12 %s -in %s -out FILE",
		                name, wanted, is_key ? "-nocerts -noenc" : "-nokeys",
		                shell_word_quote(name).text);
	bool is_pkcs7 = has_word(text, BEGIN_LINE "PKCS7") || has_word(text, SIGNED_DATA_OID) ||
	                has_word(text, SIGNED_DATA_BASE64);
	if (!is_key && is_pkcs7)
		return complain(complaint, ERR_CONFIG,
		                "%s: holds no %s in PEM form, but PKCS #7; convert it: openssl "
		                "pkcs7%s -print_certs -in %s -out FILE",
		                name, wanted, is_der(text) ? " -inform der" : "",
		                shell_word_quote(name).text);
	if (is_der(text))
		return complain(complaint, ERR_CONFIG,
		                "%s: holds no %s in PEM form, but DER; convert it: openssl %s "
		                "-inform der -in %s -out FILE",
		                name, wanted, is_key ? "pkey" : "x509",
		                shell_word_quote(name).text);
	if (bom_is_utf16(text.data, text.size))
		return complain(complaint, ERR_CONFIG,
		                "%s: holds no %s in PEM form, but UTF-16; convert it: iconv -f "
		                "utf-16 -t utf-8 %s >FILE",
		                name, wanted, shell_word_quote(name).text);
	return complain(complaint, ERR_CONFIG, "%s: holds no %s in PEM form", name, wanted);
}

/* ---- certificates */

/* No passphrase can be typed here. */
/* NOLINTNEXTLINE(readability-non-const-parameter): the type is pem_password_cb */
static int refuse_passphrase(char *buf, int size, int writing, void *user)
{
	(void)buf, (void)size, (void)writing, (void)user;
	return -1;
}

static X509 *decode_certificate(struct bytes block, OSSL_LIB_CTX *context)
{
	BIO *bio = BIO_new_mem_buf(block.data, (int)block.size);
	X509 *certificate = X509_new_ex(context, NULL);
	if (!bio || !certificate ||
	    !PEM_read_bio_X509(bio, &certificate, refuse_passphrase, NULL)) {
		X509_free(certificate);
		certificate = NULL;
	}
	BIO_free(bio);
	return certificate;
}

static bool collect_certificates(struct bytes text, OSSL_LIB_CTX *context, STACK_OF(X509) * out)
{
	for (struct bytes block; take_block(&text, &block);) {
		X509 *certificate = has_word(block, "CERTIFICATE" DASHES)
		                            ? decode_certificate(block, context)
		                            : NULL;
		if (certificate && !sk_X509_push(out, certificate)) {
			X509_free(certificate);
			return false;
		}
	}
	return true;
}

enum err pem_read_certificates(struct bytes text, const char *name, OSSL_LIB_CTX *context,
                               STACK_OF(X509) * *out, struct complaint *complaint)
{
	ERR_set_mark();
	*out = sk_X509_new_null();
	bool has_memory = *out && collect_certificates(text, context, *out);
	ERR_pop_to_mark();
	if (has_memory && sk_X509_num(*out) > 0)
		return ERR_OK;
	pem_free_certificates(*out);
	*out = NULL;
	return has_memory ? complain_of_format(text, name, false, complaint)
	                  : complain(complaint, ERR_NO_MEMORY, "%s: out of memory", name);
}

void pem_free_certificates(STACK_OF(X509) * certificates)
{
	sk_X509_pop_free(certificates, X509_free);
}

void pem_write_certificates(struct buf *out, const STACK_OF(X509) * certificates)
{
	BIO *bio = BIO_new(BIO_s_mem());
	bool is_written = bio != NULL;
	for (int i = 0; is_written && i < sk_X509_num(certificates); i++)
		is_written = PEM_write_bio_X509(bio, sk_X509_value(certificates, i));
	char *data = NULL;
	long size = is_written ? BIO_get_mem_data(bio, &data) : 0;
	if (size > 0)
		buf_add(out, data, (size_t)size);
	out->failed |= !is_written;
	BIO_free(bio);
}

/* ---- keys */

/* The usual file: PKCS #8. OpenSSL decodes it faster when it is told so, and the type. NULL for any
 * other. */
static EVP_PKEY *decode_usual_key(struct bytes block, const char *type, OSSL_LIB_CTX *context)
{
	const unsigned char *data = block.data;
	EVP_PKEY *key = NULL;
	OSSL_DECODER_CTX *decoder = OSSL_DECODER_CTX_new_for_pkey(
		&key, "PEM", "PrivateKeyInfo", type, EVP_PKEY_KEYPAIR, context, NULL);
	if (decoder)
		OSSL_DECODER_from_data(decoder, &data, &block.size);
	OSSL_DECODER_CTX_free(decoder);
	return key;
}

static EVP_PKEY *decode_any_key(struct bytes block, OSSL_LIB_CTX *context)
{
	BIO *bio = BIO_new_mem_buf(block.data, (int)block.size);
	EVP_PKEY *key = bio ? PEM_read_bio_PrivateKey_ex(bio, NULL, refuse_passphrase, NULL,
	                                                 context, NULL)
	                    : NULL;
	BIO_free(bio);
	return key;
}

static bool find_key_block(struct bytes text, struct bytes *block)
{
	while (take_block(&text, block))
		if (has_word(*block, "PRIVATE KEY" DASHES))
			return true;
	return false;
}

enum err pem_read_key(struct bytes text, const char *name, const char *likely_type,
                      OSSL_LIB_CTX *context, EVP_PKEY **out, struct complaint *complaint)
{
	struct bytes block;
	*out = NULL;
	if (!find_key_block(text, &block))
		return complain_of_format(text, name, true, complaint);
	if (text_has_prefix(block.data, block.size, BEGIN_LINE "ENCRYPTED") ||
	    has_word(block, "Proc-Type: 4,ENCRYPTED"))
		return complain(complaint, ERR_CONFIG,
		                "%s: the key is encrypted; remove its passphrase: openssl pkey -in "
		                "%s -out FILE",
		                name, shell_word_quote(name).text);
	ERR_set_mark();
	*out = decode_usual_key(block, likely_type, context);
	if (!*out)
		*out = decode_any_key(block, context);
	ERR_pop_to_mark();
	return *out ? ERR_OK
	            : complain(complaint, ERR_CONFIG,
	                       "%s: the private key is damaged, or of a kind that cannot sign",
	                       name);
}
