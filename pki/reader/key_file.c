#include "pki/reader/key_file.h"
#include "base/text/shell_word.h"
#include "pki/key.h"
#include "pki/reader/pem_block.h"
#include "wire/encoding/der.h"
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool key_file_has_key(const struct key_file *file)
{
	return file->key || file->value.set;
}

static enum err report_several_keys(const struct key_file *file, struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG, "%s: holds several private keys; put each into a file of its own", file->path);
}

enum err key_file_add_key(struct key_file *file, EVP_PKEY *key, struct complaint *complaint)
{
	if (!key_file_has_key(file)) {
		file->key = key;
		return ERR_OK;
	}
	bool is_same = file->key && EVP_PKEY_eq(file->key, key) == 1;
	EVP_PKEY_free(key);
	return is_same ? ERR_OK : report_several_keys(file, complaint);
}

const struct parameter_set *key_file_find_unknown_set(const PKCS8_PRIV_KEY_INFO *info)
{
	const X509_ALGOR *algorithm = NULL;
	const struct parameter_set *set = info && PKCS8_pkey_get0(NULL, NULL, NULL, &algorithm, info) ? pki_key_find_set(algorithm) : NULL;
	EVP_KEYMGMT *manager = set ? EVP_KEYMGMT_fetch(digest_context(), set->name, NULL) : NULL;
	if (!manager)
		return set;
	EVP_KEYMGMT_free(manager);
	return NULL;
}

/* For a key that OpenSSL has not decoded. ERR_MALFORMED if it is damaged, or of another algorithm. */
static enum err add_value(struct key_file *file, const PKCS8_PRIV_KEY_INFO *info, struct complaint *complaint)
{
	struct private_value value = { .set = NULL };
	const unsigned char *content = NULL;
	int size = 0;
	const struct parameter_set *set = key_file_find_unknown_set(info);
	enum err err = ERR_OK;
	if (!set || !PKCS8_pkey_get0(NULL, &content, &size, NULL, info) || !private_value_parse(set, (struct bytes){ content, (size_t)size }, &value)) {
		err = ERR_MALFORMED;
	} else if (!key_file_has_key(file)) {
		file->value = value;
		return ERR_OK;
	} else if (!private_value_is_equal(&file->value, &value)) {
		err = report_several_keys(file, complaint);
	}
	private_value_finish(&value);
	return err;
}

enum err key_file_add_certificate(struct key_file *file, X509 *certificate, struct complaint *complaint)
{
	bool is_known = false;
	for (size_t i = 0; i < file->certificate_count; i++)
		is_known |= X509_cmp(file->certificates[i], certificate) == 0;
	if (!is_known && file->certificate_count < KEY_FILE_CERTIFICATES_MAX) {
		file->certificates[file->certificate_count++] = certificate;
		return ERR_OK;
	}
	X509_free(certificate);
	if (is_known)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "%s: holds more than %d certificates; keep only the key's chain", file->path, KEY_FILE_CERTIFICATES_MAX);
}

void key_file_finish(struct key_file *file)
{
	EVP_PKEY_free(file->key);
	file->key = NULL;
	private_value_finish(&file->value);
	while (file->certificate_count)
		X509_free(file->certificates[--file->certificate_count]);
}

/* ---- DER: each decoder is like pkcs12_decode */

static size_t measure_taken(struct bytes der, const unsigned char *end)
{
	return (size_t)(end - (const unsigned char *)der.data);
}

static enum err decode_certificate(struct key_file *file, struct bytes der, size_t *size, struct complaint *complaint)
{
	const unsigned char *at = der.data;
	X509 *certificate = d2i_X509_AUX(NULL, &at, (long)der.size);
	if (!certificate) {
		at = der.data;
		certificate = d2i_X509(NULL, &at, (long)der.size);
	}
	*size = measure_taken(der, at);
	return certificate ? key_file_add_certificate(file, certificate, complaint) : ERR_MALFORMED;
}

static enum err decode_pkcs7(struct key_file *file, struct bytes der, size_t *size, struct complaint *complaint)
{
	const unsigned char *at = der.data;
	PKCS7 *message = d2i_PKCS7(NULL, &at, (long)der.size);
	enum err err = message && PKCS7_type_is_signed(message) && message->d.sign ? ERR_OK : ERR_MALFORMED;
	while (err == ERR_OK && sk_X509_num(message->d.sign->cert) > 0)
		err = key_file_add_certificate(file, sk_X509_shift(message->d.sign->cert), complaint);
	PKCS7_free(message);
	*size = measure_taken(der, at);
	return err;
}

/* PKCS #8, PKCS #1, SEC 1, or OpenSSL's form for DSA. */
static enum err decode_plain_key(struct key_file *file, struct bytes der, size_t *size, struct complaint *complaint)
{
	const unsigned char *at = der.data;
	EVP_PKEY *key = d2i_AutoPrivateKey_ex(NULL, &at, (long)der.size, digest_context(), NULL);
	*size = measure_taken(der, at);
	return key ? key_file_add_key(file, key, complaint) : ERR_MALFORMED;
}

static enum err decode_plain_value(struct key_file *file, struct bytes der, size_t *size, struct complaint *complaint)
{
	const unsigned char *at = der.data;
	PKCS8_PRIV_KEY_INFO *info = d2i_PKCS8_PRIV_KEY_INFO(NULL, &at, (long)der.size);
	enum err err = add_value(file, info, complaint);
	PKCS8_PRIV_KEY_INFO_free(info);
	*size = measure_taken(der, at);
	return err;
}

struct encrypted_key {
	const X509_SIG *pkcs8;         /* either this */
	const struct pem_block *block; /* or this */
	PKCS8_PRIV_KEY_INFO *info;     /* the result for `pkcs8` */
	EVP_PKEY *key;                 /* the result for `block` */
};

static bool decrypt_pkcs8(void *context, const struct secret *passphrase)
{
	struct encrypted_key *encrypted = context;
	encrypted->info = PKCS8_decrypt_ex(encrypted->pkcs8, (const char *)passphrase->data, (int)passphrase->size, digest_context(), NULL);
	return encrypted->info != NULL;
}

static enum err decode_encrypted_key(struct key_file *file, struct bytes der, size_t *size, struct complaint *complaint)
{
	const unsigned char *at = der.data;
	X509_SIG *pkcs8 = d2i_X509_SIG(NULL, &at, (long)der.size);
	if (!pkcs8)
		return ERR_MALFORMED;
	*size = measure_taken(der, at);
	struct encrypted_key encrypted = { .pkcs8 = pkcs8 };
	const X509_ALGOR *scheme;
	X509_SIG_get0(pkcs8, &scheme, NULL);
	enum err err = derivation_charge(file, scheme, NULL, complaint);
	if (err == ERR_OK && !decrypt_pkcs8(&encrypted, &(struct secret){ (uint8_t[]){ 0 }, 0 }))
		err = pki_passphrase_try(file->path, file->passphrase_file, decrypt_pkcs8, &encrypted, complaint);
	X509_SIG_free(pkcs8);
	if (err != ERR_OK)
		return err;
	EVP_PKEY *key = EVP_PKCS82PKEY_ex(encrypted.info, digest_context(), NULL);
	err = key ? key_file_add_key(file, key, complaint) : add_value(file, encrypted.info, complaint);
	PKCS8_PRIV_KEY_INFO_free(encrypted.info);
	return err;
}

static bool is_padding(struct bytes rest)
{
	const unsigned char *bytes = rest.data;
	while (rest.size && (!bytes[rest.size - 1] || isspace(bytes[rest.size - 1])))
		rest.size--;
	return rest.size == 0;
}

/* Any number of structures, one behind the other. */
static enum err decode_der(struct key_file *file, struct bytes der, struct complaint *complaint)
{
	static enum err (*const decoders[])(struct key_file *, struct bytes, size_t *, struct complaint *) = {
		decode_certificate, pkcs12_decode, decode_pkcs7, decode_encrypted_key, decode_plain_key, decode_plain_value,
	};
	do {
		enum err err = ERR_MALFORMED;
		size_t size = 0;
		for (size_t i = 0; err == ERR_MALFORMED && i < sizeof decoders / sizeof *decoders; i++)
			err = decoders[i](file, der, &size, complaint);
		if (err != ERR_OK || !size || size > der.size)
			return err == ERR_OK ? ERR_MALFORMED : err;
		der = (struct bytes){ (const uint8_t *)der.data + size, der.size - size };
	} while (!is_padding(der));
	return ERR_OK;
}

/* ---- PEM */

static bool decrypt_block(void *context, const struct secret *passphrase)
{
	struct encrypted_key *encrypted = context;
	char header[sizeof encrypted->block->cipher + 64];
	EVP_CIPHER_INFO cipher;
	struct secret *der = secret_create(encrypted->block->der->data, encrypted->block->der->size);
	long size = der ? (long)der->size : 0;
	snprintf(header, sizeof header, "Proc-Type: 4,ENCRYPTED\nDEK-Info: %s\n", encrypted->block->cipher);
	if (der && PEM_get_EVP_CIPHER_INFO(header, &cipher) && PEM_do_header(&cipher, der->data, &size, pki_give_passphrase, (void *)passphrase))
		encrypted->key = d2i_AutoPrivateKey_ex(NULL, &(const unsigned char *){ der->data }, size, digest_context(), NULL);
	secret_destroy(der);
	return encrypted->key != NULL;
}

static bool has_suffix(const char *text, const char *suffix)
{
	return strlen(text) >= strlen(suffix) && strcmp(text + strlen(text) - strlen(suffix), suffix) == 0;
}

/* Parameters, public keys and requests often stand beside a key, and are left out. */
static enum err decode_block(struct key_file *file, const struct pem_block *block, struct complaint *complaint)
{
	struct bytes der = { block->der->data, block->der->size };
	if (strcmp(block->type, "OPENSSH PRIVATE KEY") == 0)
		return openssh_decode(file, der, complaint);
	if (*block->cipher) {
		struct encrypted_key encrypted = { .block = block };
		enum err err = pki_passphrase_try(file->path, file->passphrase_file, decrypt_block, &encrypted, complaint);
		return err == ERR_OK ? key_file_add_key(file, encrypted.key, complaint) : err;
	}
	bool is_wanted = has_suffix(block->type, "PRIVATE KEY") || has_suffix(block->type, "CERTIFICATE") || strstr(block->type, "PKCS") ||
	                 strcmp(block->type, "CMS") == 0;
	return is_wanted ? decode_der(file, der, complaint) : ERR_OK;
}

static enum err decode_pem(struct key_file *file, struct bytes content, struct complaint *complaint)
{
	struct pem_text text = { .name = file->path, .all = content };
	for (;;) {
		struct pem_block block;
		enum err err = pem_text_take_block(&text, &block, complaint);
		if (err != ERR_OK)
			return err == ERR_NOT_FOUND ? ERR_OK : err;
		err = decode_block(file, &block, complaint);
		secret_destroy(block.der);
		if (err == ERR_MALFORMED)
			return complain(complaint, ERR_CONFIG, "%s:%u: the %s is damaged, or of a kind that OpenSSL does not know", file->path, block.line, block.type);
		if (err != ERR_OK)
			return err;
	}
}

/* ---- the file */

static bool has_word(struct bytes content, const char *word)
{
	return memmem(content.data, content.size, word, strlen(word)) != NULL;
}

static bool has_prefix(struct bytes content, const char *prefix)
{
	return content.size >= strlen(prefix) && memcmp(content.data, prefix, strlen(prefix)) == 0;
}

static enum err explain_other_form(const struct key_file *file, struct bytes content, struct complaint *complaint)
{
	struct shell_word path = shell_word_quote(file->path);
	if (has_prefix(content, "\xfe\xed\xfe\xed") || has_prefix(content, "\xce\xce\xce\xce"))
		return complain(complaint, ERR_CONFIG, "%s: is a Java key store; convert it: keytool -importkeystore -srckeystore %s -destkeystore FILE.p12",
		                file->path, path.text);
	if (has_word(content, "PuTTY-User-Key-File"))
		return complain(complaint, ERR_CONFIG, "%s: is a key of PuTTY; convert it: puttygen %s -O private-openssh -o FILE", file->path, path.text);
	if (has_word(content, "PUBLIC KEY") || has_prefix(content, "ssh-") || has_prefix(content, "ecdsa-sha2-"))
		return complain(complaint, ERR_CONFIG, "%s: holds only a public key; give the file of the private key", file->path);
	if (has_word(content, "CERTIFICATE REQUEST"))
		return complain(complaint, ERR_CONFIG, "%s: holds only a certificate request; give the private key or the certificate", file->path);
	return complain(complaint, ERR_CONFIG, "%s: holds no private key or certificate as PEM, DER or PKCS#12, or is damaged", file->path);
}

static enum err decode_content(struct key_file *file, struct bytes content, struct complaint *complaint)
{
	struct secret *narrow = pem_text_narrow(content), *der = NULL;
	if (!narrow)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	struct bytes text = { narrow->data, narrow->size };
	enum err err = ERR_MALFORMED;
	if (pem_text_has_block(text))
		err = decode_pem(file, text, complaint);
	else if (*(const uint8_t *)content.data == DER_SEQUENCE)
		err = decode_der(file, content, complaint);
	else if ((der = pem_text_decode(text)))
		err = decode_der(file, (struct bytes){ der->data, der->size }, complaint);
	secret_destroy(der);
	secret_destroy(narrow);
	return err;
}

/* Several of OpenSSL's decoders take no context. Its legacy provider has RC2 and DES, which Windows and Java have long used for exports. */
enum err key_file_parse(struct key_file *file, struct bytes content, struct complaint *complaint)
{
	static OSSL_PROVIDER *legacy;
	if (!content.size)
		return complain(complaint, ERR_CONFIG, "%s: is empty", file->path);
	if (content.size > KEY_FILE_SIZE_MAX)
		return complain(complaint, ERR_CONFIG, "%s: is larger than %d bytes; is it the right file?", file->path, KEY_FILE_SIZE_MAX);
	if (!legacy)
		legacy = OSSL_PROVIDER_try_load(digest_context(), "legacy", 1);
	OSSL_LIB_CTX *previous = OSSL_LIB_CTX_set0_default(digest_context());
	enum err err = decode_content(file, content, complaint);
	OSSL_LIB_CTX_set0_default(previous);
	ERR_clear_error();
	bool is_empty = err == ERR_OK && !key_file_has_key(file) && !file->certificate_count;
	return err == ERR_MALFORMED || is_empty ? explain_other_form(file, content, complaint) : err;
}

/* A pipe is read too, so that a key need not touch a disk. NULL with errno. */
static struct secret *read_content(int fd)
{
	struct stat status;
	bool is_small = fstat(fd, &status) == 0 && S_ISREG(status.st_mode) && status.st_size < KEY_FILE_SIZE_MAX;
	struct secret *content = secret_create(NULL, (is_small ? (size_t)status.st_size : KEY_FILE_SIZE_MAX) + 1);
	size_t size = 0;
	ssize_t got = 0;
	while (content && size < content->size && (got = read(fd, content->data + size, content->size - size)) > 0)
		size += (size_t)got;
	if (!content || got < 0) {
		secret_destroy(content);
		return NULL;
	}
	content->size = size;
	return content;
}

enum err key_file_load(const char *path, struct secret **out, struct complaint *complaint)
{
	int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	*out = fd >= 0 ? read_content(fd) : NULL;
	enum err err = *out ? ERR_OK : complain(complaint, ERR_CONFIG, "%s: cannot be read: %s", path, strerror(errno));
	if (fd >= 0)
		close(fd);
	return err;
}

enum err key_file_read(struct key_file *file, struct complaint *complaint)
{
	struct secret *content = NULL;
	enum err err = key_file_load(file->path, &content, complaint);
	if (content)
		err = key_file_parse(file, (struct bytes){ content->data, content->size }, complaint);
	secret_destroy(content);
	return err;
}
