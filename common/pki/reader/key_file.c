#include "common/pki/reader/key_file.h"
#include "common/base/terminal/output.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "common/pki/key.h"
#include "common/pki/reader/pem_block.h"
#include "common/cryptoki/der.h"
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct {
	unsigned parts; /* a bit for each enum key_file_part */
	const char *wanted, *remedy;
} uses[] = {
	[KEY_FILE_FOR_IMPORT] = { 1U << KEY_FILE_PRIVATE_KEY | 1U << KEY_FILE_CERTIFICATE,
	                          "private key or certificate",
	                          "give the file of the private key" },
	[KEY_FILE_FOR_CERTIFICATES] = { 1U << KEY_FILE_CERTIFICATE, "certificate",
	                                "give the file that the authority has issued" },
	[KEY_FILE_FOR_KEY] = { 1U << KEY_FILE_PRIVATE_KEY, "private key",
	                       "give the file of the private key" },
	[KEY_FILE_FOR_REQUEST] = { 1U << KEY_FILE_REQUEST, "certificate request",
	                           "`openssl req -new` makes one" },
	[KEY_FILE_FOR_RECIPIENT] = { 1U << KEY_FILE_CERTIFICATE | 1U << KEY_FILE_PUBLIC_KEY,
	                             "public key or certificate", "give that of the recipient" },
};

void key_file_note(struct key_file *file, const char *format, ...)
{
	char words[sizeof *file->others];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(words, sizeof words, format, arguments);
	va_end(arguments);
	for (size_t i = 0; i < file->other_count && i < KEY_FILE_OTHERS_MAX; i++)
		if (strcmp(file->others[i], words) == 0)
			return;
	if (file->other_count < KEY_FILE_OTHERS_MAX)
		memcpy(file->others[file->other_count], words, sizeof words);
	file->other_count++;
}

bool key_file_admit(struct key_file *file, enum key_file_part part)
{
	static const char *const names[] = { "a private key", "a certificate",
		                             "a certificate request", "a public key" };
	bool is_taken = uses[file->use].parts & 1U << part;
	file->has_private_part |= part == KEY_FILE_PRIVATE_KEY;
	if (!is_taken)
		key_file_note(file, "%s", names[part]);
	return is_taken;
}

bool key_file_has_key(const struct key_file *file)
{
	return file->key || file->value.set;
}

static enum err report_several_keys(const struct key_file *file, struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG,
	                "%s: holds several private keys; put each into a file of its own",
	                file->path);
}

enum err key_file_add_key(struct key_file *file, EVP_PKEY *key, struct complaint *complaint)
{
	bool is_taken = key_file_admit(file, KEY_FILE_PRIVATE_KEY);
	if (is_taken && !key_file_has_key(file)) {
		file->key = key;
		return ERR_OK;
	}
	bool is_same = file->key && EVP_PKEY_eq(file->key, key) == 1;
	EVP_PKEY_free(key);
	return is_same || !is_taken ? ERR_OK : report_several_keys(file, complaint);
}

const struct parameter_set *key_file_find_unknown_set(const PKCS8_PRIV_KEY_INFO *info)
{
	const X509_ALGOR *algorithm = NULL;
	const struct parameter_set *set = info && PKCS8_pkey_get0(NULL, NULL, NULL, &algorithm,
	                                                          info)
	                                          ? pki_key_find_set(algorithm)
	                                          : NULL;
	EVP_KEYMGMT *manager = set ? EVP_KEYMGMT_fetch(digest_context(), set->name, NULL) : NULL;
	if (!manager)
		return set;
	EVP_KEYMGMT_free(manager);
	return NULL;
}

/* For a key that OpenSSL has not decoded. ERR_MALFORMED if it is damaged, or of another
 * algorithm. */
static enum err add_value(struct key_file *file, const PKCS8_PRIV_KEY_INFO *info,
                          struct complaint *complaint)
{
	struct private_value value = { .set = NULL };
	const unsigned char *content = NULL;
	int size = 0;
	const struct parameter_set *set = key_file_find_unknown_set(info);
	enum err err = ERR_OK;
	if (!set || !PKCS8_pkey_get0(NULL, &content, &size, NULL, info) ||
	    !private_value_parse(set, (struct bytes){ content, (size_t)size }, &value)) {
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

enum err key_file_add_certificate(struct key_file *file, X509 *certificate,
                                  struct complaint *complaint)
{
	bool is_for_tls = file->use == KEY_FILE_FOR_CERTIFICATES,
	     is_needed = key_file_admit(file, KEY_FILE_CERTIFICATE);
	size_t count_max = is_for_tls ? KEY_FILE_AUTHORITIES_MAX : KEY_FILE_CERTIFICATES_MAX;
	/* a system's list also has the authorities that it forbids */
	if (is_for_tls && sk_ASN1_OBJECT_num(X509_get0_reject_objects(certificate)) > 0) {
		complaint_set(&file->warning,
		              "%s: a certificate is marked as rejected; `openssl x509` prints it "
		              "without the mark",
		              file->path);
		is_needed = false;
	}
	for (size_t i = 0; is_needed && i < file->certificate_count; i++)
		is_needed = X509_cmp(file->certificates[i], certificate) != 0;
	if (is_needed && file->certificate_count < count_max) {
		file->certificates[file->certificate_count++] = certificate;
		return ERR_OK;
	}
	X509_free(certificate);
	return is_needed
	               ? complain(complaint, ERR_CONFIG,
	                          "%s: holds more than %zu certificates; keep only the key's chain",
	                          file->path, count_max)
	               : ERR_OK;
}

void key_file_finish(struct key_file *file)
{
	EVP_PKEY_free(file->key);
	EVP_PKEY_free(file->public_key);
	X509_REQ_free(file->request);
	file->key = file->public_key = NULL;
	file->request = NULL;
	secret_destroy(file->passphrase);
	file->passphrase = NULL;
	private_value_finish(&file->value);
	while (file->certificate_count)
		X509_free(file->certificates[--file->certificate_count]);
}

/* ---- DER: each decoder is like pkcs12_decode */

static enum err decode_certificate(struct key_file *file, const unsigned char **at, long size,
                                   struct complaint *complaint)
{
	const unsigned char *start = *at;
	X509 *certificate = d2i_X509_AUX(NULL, at, size);
	if (!certificate) {
		*at = start;
		certificate = d2i_X509(NULL, at, size);
	}
	return certificate ? key_file_add_certificate(file, certificate, complaint) : ERR_MALFORMED;
}

static enum err decode_pkcs7(struct key_file *file, const unsigned char **at, long size,
                             struct complaint *complaint)
{
	PKCS7 *message = d2i_PKCS7(NULL, at, size);
	enum err err = message && PKCS7_type_is_signed(message) && message->d.sign ? ERR_OK
	                                                                           : ERR_MALFORMED;
	while (err == ERR_OK && sk_X509_num(message->d.sign->cert) > 0)
		err = key_file_add_certificate(file, sk_X509_shift(message->d.sign->cert),
		                               complaint);
	if (err == ERR_OK && sk_X509_CRL_num(message->d.sign->crl) > 0)
		key_file_note(file, "a revocation list");
	PKCS7_free(message);
	return err;
}

/* PKCS #8, PKCS #1, SEC 1, or OpenSSL's form for DSA. */
static enum err decode_plain_key(struct key_file *file, const unsigned char **at, long size,
                                 struct complaint *complaint)
{
	EVP_PKEY *key = d2i_AutoPrivateKey_ex(NULL, at, size, digest_context(), NULL);
	return key ? key_file_add_key(file, key, complaint) : ERR_MALFORMED;
}

static enum err decode_plain_value(struct key_file *file, const unsigned char **at, long size,
                                   struct complaint *complaint)
{
	PKCS8_PRIV_KEY_INFO *info = d2i_PKCS8_PRIV_KEY_INFO(NULL, at, size);
	enum err err = !info || key_file_admit(file, KEY_FILE_PRIVATE_KEY)
	                       ? add_value(file, info, complaint)
	                       : ERR_OK;
	PKCS8_PRIV_KEY_INFO_free(info);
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
	encrypted->info = PKCS8_decrypt_ex(encrypted->pkcs8, (const char *)passphrase->data,
	                                   (int)passphrase->size, digest_context(), NULL);
	return encrypted->info != NULL;
}

static enum err decode_encrypted_key(struct key_file *file, const unsigned char **at, long size,
                                     struct complaint *complaint)
{
	X509_SIG *pkcs8 = d2i_X509_SIG(NULL, at, size);
	if (!pkcs8)
		return ERR_MALFORMED;
	struct encrypted_key encrypted = { .pkcs8 = pkcs8 };
	const X509_ALGOR *scheme;
	X509_SIG_get0(pkcs8, &scheme, NULL);
	bool is_taken = key_file_admit(file, KEY_FILE_PRIVATE_KEY);
	/* the owner has chosen that work */
	enum err err = is_taken && file->use != KEY_FILE_FOR_KEY
	                       ? derivation_charge(file, scheme, NULL, complaint)
	                       : ERR_OK;
	derivation_load_ciphers();
	if (is_taken && err == ERR_OK &&
	    !decrypt_pkcs8(&encrypted, &(struct secret){ .data = (uint8_t[]){ 0 } }))
		err = pki_passphrase_try(file, decrypt_pkcs8, &encrypted, complaint);
	X509_SIG_free(pkcs8);
	if (!encrypted.info)
		return err;
	EVP_PKEY *key = EVP_PKCS82PKEY_ex(encrypted.info, digest_context(), NULL);
	err = key ? key_file_add_key(file, key, complaint)
	          : add_value(file, encrypted.info, complaint);
	PKCS8_PRIV_KEY_INFO_free(encrypted.info);
	return err;
}

/* A SubjectPublicKeyInfo, or PKCS #1. */
static enum err decode_public_key(struct key_file *file, const unsigned char **at, long size,
                                  struct complaint *complaint)
{
	EVP_PKEY *key = d2i_PUBKEY_ex(NULL, at, size, digest_context(), NULL);
	if (!key && !(key = d2i_PublicKey(EVP_PKEY_RSA, NULL, at, size)))
		return ERR_MALFORMED;
	bool is_another = file->public_key && EVP_PKEY_eq(file->public_key, key) != 1;
	if (key_file_admit(file, KEY_FILE_PUBLIC_KEY) && !file->public_key)
		file->public_key = key;
	else
		EVP_PKEY_free(key);
	return is_another
	               ? complain(complaint, ERR_CONFIG,
	                          "%s: holds several public keys; keep only one in it", file->path)
	               : ERR_OK;
}

static enum err decode_request(struct key_file *file, const unsigned char **at, long size,
                               struct complaint *complaint)
{
	(void)complaint;
	X509_REQ *request = d2i_X509_REQ(NULL, at, size);
	if (!request)
		return ERR_MALFORMED;
	if (key_file_admit(file, KEY_FILE_REQUEST) && !file->request)
		file->request = request;
	else
		X509_REQ_free(request);
	return ERR_OK;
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
	static enum err (*const decoders[])(struct key_file *, const unsigned char **, long,
	                                    struct complaint *) = {
		decode_certificate,   pkcs12_decode,    decode_pkcs7,       decode_request,
		decode_encrypted_key, decode_plain_key, decode_plain_value, decode_public_key,
	};
	do {
		const unsigned char *start = der.data, *at = start;
		enum err err = ERR_MALFORMED;
		for (size_t i = 0; err == ERR_MALFORMED && i < sizeof decoders / sizeof *decoders;
		     i++) {
			at = start;
			err = decoders[i](file, &at, (long)der.size, complaint);
		}
		size_t size = (size_t)(at - start);
		if (err != ERR_OK || !size || size > der.size)
			return err == ERR_OK ? ERR_MALFORMED : err;
		der = (struct bytes){ at, der.size - size };
	} while (!is_padding(der));
	return ERR_OK;
}

/* ---- PEM */

static bool decrypt_block(void *context, const struct secret *passphrase)
{
	struct encrypted_key *encrypted = context;
	char header[sizeof encrypted->block->cipher + 64];
	EVP_CIPHER_INFO cipher;
	struct secret *der = secret_create(encrypted->block->der->data,
	                                   encrypted->block->der->size);
	long size = der ? (long)der->size : 0;
	snprintf(header, sizeof header, "Proc-Type: 4,ENCRYPTED\nDEK-Info: %s\n",
	         encrypted->block->cipher);
	if (der && PEM_get_EVP_CIPHER_INFO(header, &cipher) &&
	    PEM_do_header(&cipher, der->data, &size, pki_give_passphrase, (void *)passphrase))
		encrypted->key = d2i_AutoPrivateKey_ex(NULL, &(const unsigned char *){ der->data },
		                                       size, digest_context(), NULL);
	/* The passphrase is also right if a damaged key begins as every key does: with a SEQUENCE,
	 * its length, and an INTEGER of one byte. */
	bool is_opened = encrypted->key || (der && der->size >= 6 && der->data[0] == 0x30 &&
	                                    memmem(der->data + 2, 4, "\x02\x01", 2));
	secret_destroy(der);
	return is_opened;
}

static bool has_suffix(const char *text, const char *suffix)
{
	return strlen(text) >= strlen(suffix) &&
	       strcmp(text + strlen(text) - strlen(suffix), suffix) == 0;
}

/* By its type alone, so that a part that is not needed may be damaged or encrypted. Microsoft's
 * authority calls PKCS #7 a CERTIFICATE. */
static bool admit_block(struct key_file *file, const struct pem_block *block)
{
	const char *type = block->type;
	bool is_further_key = has_suffix(type, "PRIVATE KEY") && file->use == KEY_FILE_FOR_KEY &&
	                      file->has_private_part;
	if ((is_further_key || (has_suffix(type, "REQUEST") && file->request)) &&
	    !*file->warning.text)
		complaint_set(&file->warning, "%s:%u: is a further %s, and only the first counts",
		              file->path, block->line, type);
	if (has_suffix(type, "PRIVATE KEY") || has_suffix(type, "CERTIFICATE"))
		return !is_further_key &&
		       key_file_admit(file, has_suffix(type, "KEY") ? KEY_FILE_PRIVATE_KEY
		                                                    : KEY_FILE_CERTIFICATE);
	if (has_suffix(type, "PUBLIC KEY") || has_suffix(type, "CERTIFICATE REQUEST"))
		return key_file_admit(file, has_suffix(type, "KEY") ? KEY_FILE_PUBLIC_KEY
		                                                    : KEY_FILE_REQUEST);
	if (strstr(type, "PKCS") || strcmp(type, "CMS") == 0)
		return true;
	if (strcmp(type, "EC PARAMETERS") != 0) /* they repeat the curve of the key */
		key_file_note(file, "the block %s in line %u", type, block->line);
	return false;
}

static enum err decode_block(struct key_file *file, const struct pem_block *block,
                             struct complaint *complaint)
{
	struct bytes der = { block->der->data, block->der->size };
	if (strcmp(block->type, "OPENSSH PRIVATE KEY") == 0)
		return openssh_decode(file, der, complaint);
	if (!*block->cipher || !has_suffix(block->type, "PRIVATE KEY"))
		return decode_der(file, der, complaint);
	struct encrypted_key encrypted = { .block = block };
	derivation_load_ciphers();
	enum err err = pki_passphrase_try(file, decrypt_block, &encrypted, complaint);
	if (err != ERR_OK)
		return err;
	return encrypted.key ? key_file_add_key(file, encrypted.key, complaint) : ERR_MALFORMED;
}

/* An import is followed by the deletion of its file, so it takes all or nothing. Other uses go on,
 * as TLS does with its files. */
static enum err report_damage(struct key_file *file, const struct complaint *damage,
                              struct complaint *complaint)
{
	if (file->use == KEY_FILE_FOR_IMPORT)
		return complain(complaint, ERR_CONFIG, "%s", damage->text);
	if (!*file->warning.text)
		file->warning = *damage;
	return ERR_OK;
}

static enum err decode_pem(struct key_file *file, struct bytes content, struct complaint *complaint)
{
	struct pem_text text = { .name = file->path, .all = content };
	struct pem_block block;
	struct complaint damage;
	enum err err = ERR_OK;
	while (err == ERR_OK && pem_text_take_block(&text, &block, &damage) != ERR_NOT_FOUND) {
		bool is_taken = admit_block(file, &block);
		if (!block.der && (is_taken || file->use == KEY_FILE_FOR_IMPORT))
			err = ERR_MALFORMED;
		else if (is_taken && (err = decode_block(file, &block, complaint)) == ERR_MALFORMED)
			complaint_set(
				&damage,
				"%s:%u: the %s is damaged, or of a kind that OpenSSL does not "
				"know; copy the file again",
				file->path, block.line, block.type);
		secret_destroy(block.der);
		if (err == ERR_MALFORMED)
			err = report_damage(file, &damage, complaint);
	}
	if (text.stray_end_line && !*file->warning.text)
		complaint_set(
			&file->warning,
			"%s:%u: the block that ends here has no BEGIN line; copy the file again",
			file->path, text.stray_end_line);
	return err;
}

/* ---- the file */

static bool has_word(struct bytes content, const char *word)
{
	return memmem(content.data, content.size, word, strlen(word)) != NULL;
}

static enum err explain_lack(const struct key_file *file, struct bytes content,
                             struct complaint *complaint)
{
	struct shell_word path = shell_word_quote(file->path);
	char held[384] = "";
	if (*file->warning.text)
		return complain(complaint, ERR_CONFIG, "%s", file->warning.text);
	for (size_t i = 0; i < file->other_count && i < KEY_FILE_OTHERS_MAX; i++)
		snprintf(held + strlen(held), sizeof held - strlen(held), "%s%s", i ? " and " : "",
		         file->others[i]);
	if (*held)
		return complain(complaint, ERR_CONFIG, "%s: holds no %s, only %s; %s", file->path,
		                uses[file->use].wanted, held, uses[file->use].remedy);
	if (text_has_prefix(content.data, content.size, "\xfe\xed\xfe\xed") ||
	    text_has_prefix(content.data, content.size, "\xce\xce\xce\xce"))
		return complain(complaint, ERR_CONFIG,
		                "%s: is a Java key store; convert it: keytool -importkeystore "
		                "-srckeystore %s -destkeystore FILE.p12",
		                file->path, path.text);
	if (has_word(content, "PuTTY-User-Key-File"))
		return complain(
			complaint, ERR_CONFIG,
			"%s: is a key of PuTTY; convert it: puttygen %s -O %s-openssh -o FILE",
			file->path, path.text,
			file->use == KEY_FILE_FOR_RECIPIENT ? "public" : "private");
	if (has_word(content, "ssh-") || has_word(content, "ecdsa-sha2-") ||
	    has_word(content, "SSH2 PUBLIC KEY"))
		return complain(complaint, ERR_CONFIG,
		                "%s: holds only a public key, in a form of SSH; for --escrow, "
		                "convert an RSA key: %s %s | "
		                "ssh-keygen -e -m PKCS8 -f /dev/stdin",
		                file->path, has_word(content, "SSH2") ? "ssh-keygen -i -f" : "cat",
		                path.text);
	return complain(complaint, ERR_CONFIG,
	                "%s: is cut off or damaged, or holds no %s in a form that this host's "
	                "OpenSSL knows%s",
	                file->path, uses[file->use].wanted,
	                file->use == KEY_FILE_FOR_IMPORT ? "; for an AES or HMAC key, give --type"
	                                                 : "");
}

static enum err decode_content(struct key_file *file, struct bytes content,
                               struct complaint *complaint)
{
	struct secret *narrow = pem_text_narrow(content), *der = NULL;
	if (!narrow)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	struct bytes text = { narrow->data, narrow->size };
	/* An extension of a certificate in DER may quote a block. */
	bool is_binary = text_has_prefix(content.data, content.size, "\x30\x81") ||
	                 text_has_prefix(content.data, content.size, "\x30\x82");
	enum err err = ERR_MALFORMED;
	if (pem_text_has_block(text) && !is_binary)
		err = decode_pem(file, text, complaint);
	else if (*(const uint8_t *)content.data == DER_SEQUENCE)
		err = decode_der(file, content, complaint);
	else if ((der = pem_text_decode(text)))
		err = decode_der(file, (struct bytes){ der->data, der->size }, complaint);
	secret_destroy(der);
	secret_destroy(narrow);
	return err;
}

/* Several of OpenSSL's decoders take no context. */
enum err key_file_parse(struct key_file *file, struct bytes content, struct complaint *complaint)
{
	if (!content.size)
		return complain(complaint, ERR_CONFIG, "%s: is empty%s", file->path,
		                strcmp(file->path, "-") == 0 ? "; only one option can read stdin"
		                                             : "");
	if (content.size > KEY_FILE_SIZE_MAX)
		return complain(complaint, ERR_CONFIG,
		                "%s: is larger than %d bytes; is it the right file?", file->path,
		                KEY_FILE_SIZE_MAX);
	OSSL_LIB_CTX *previous = OSSL_LIB_CTX_set0_default(digest_context());
	enum err err = decode_content(file, content, complaint);
	OSSL_LIB_CTX_set0_default(previous);
	ERR_clear_error();
	if (!key_file_has_key(file) && !file->certificate_count && !file->request &&
	    !file->public_key)
		return err == ERR_OK || err == ERR_MALFORMED
		               ? explain_lack(file, content, complaint)
		               : err;
	if (err != ERR_MALFORMED)
		return err;
	complaint_set(&file->warning, "%s: its end is cut off or damaged; copy the file again",
	              file->path);
	return report_damage(file, &file->warning, complaint);
}

/* A pipe is read too, so that a key need not touch a disk. NULL with errno. */
static struct secret *read_content(int fd)
{
	struct stat status;
	bool is_small = fstat(fd, &status) == 0 && S_ISREG(status.st_mode) &&
	                status.st_size < KEY_FILE_SIZE_MAX;
	struct secret *content =
		secret_create(NULL, (is_small ? (size_t)status.st_size : KEY_FILE_SIZE_MAX) + 1);
	size_t size = 0;
	ssize_t got = 0;
	while (content && size < content->size &&
	       (got = read(fd, content->data + size, content->size - size)) > 0)
		size += (size_t)got;
	if (!content || got < 0) {
		secret_destroy(content);
		return NULL;
	}
	content->size = size;
	return content;
}

static enum err load_content(const char *path, bool is_private, struct secret **out,
                             struct complaint *complaint)
{
	bool is_input = strcmp(path, "-") == 0;
	int fd = is_input ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	*out = NULL;
	if (fd < 0)
		return complain(complaint,
		                errno == ENOENT || errno == ENOTDIR ? ERR_NOT_FOUND : ERR_CONFIG,
		                "%s: cannot be read: %s", path, strerror(errno));
	enum err err = is_private && !is_input ? secret_check_file(fd, path, complaint) : ERR_OK;
	if (err == ERR_OK && !(*out = read_content(fd)))
		err = complain(complaint, ERR_CONFIG, "%s: cannot be read: %s", path,
		               strerror(errno));
	close(fd);
	return err;
}

enum err key_file_load(const char *path, struct secret **out, struct complaint *complaint)
{
	return load_content(path, false, out, complaint);
}

enum err key_file_read(struct key_file *file, struct complaint *complaint)
{
	struct secret *content = NULL;
	enum err err = load_content(file->path, file->use == KEY_FILE_FOR_KEY, &content, complaint);
	if (content)
		err = key_file_parse(file, (struct bytes){ content->data, content->size },
		                     complaint);
	secret_destroy(content);
	if (err == ERR_OK && *file->warning.text)
		output_printf(stderr, "%s: a part of a file is left out: %s\n",
		              program_invocation_short_name, file->warning.text);
	return err;
}
