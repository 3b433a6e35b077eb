#include "common/pki/key.h"
#include "common/base/terminal/prompt.h"
#include "common/base/secret_text.h"
#include "common/base/write/draft.h"
#include "common/pki/pki_private.h"
#include "common/pki/reader/key_file.h"
#include "common/cryptoki/key/key_forms.h"
#include <limits.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/rsa.h>
#include <string.h>

#define PBKDF2_ITERATIONS 600000
#define PBKDF2_SALT_SIZE 16 /* bytes; the least that FIPS allows */
#define RSA_BITS_MIN 2048
#define RSA_BITS_MAX 16384

enum err pki_key_create(EVP_PKEY **out, struct complaint *complaint)
{
	*out = EVP_PKEY_Q_keygen(digest_context(), NULL, "EC", "P-256");
	return *out ? ERR_OK : pki_report_openssl(complaint, "generating a key");
}

enum err pki_key_create_like(EVP_PKEY *model, EVP_PKEY **out, struct complaint *complaint)
{
	if (pki_key_check(model, "", NULL) != ERR_OK)
		return pki_key_create(out, complaint);
	EVP_PKEY_CTX *generator = EVP_PKEY_CTX_new_from_pkey(digest_context(), model, NULL);
	bool is_rsa = EVP_PKEY_is_a(model, "RSA") || EVP_PKEY_is_a(model, "RSA-PSS");
	*out = NULL;
	if (generator && EVP_PKEY_keygen_init(generator) == 1 &&
	    (!is_rsa || EVP_PKEY_CTX_set_rsa_keygen_bits(generator, EVP_PKEY_get_bits(model)) == 1))
		EVP_PKEY_generate(generator, out);
	EVP_PKEY_CTX_free(generator);
	return *out ? ERR_OK : pki_report_openssl(complaint, "generating a key");
}

enum err pki_key_encode(const EVP_PKEY *key, struct secret **out, struct complaint *complaint)
{
	BIO *bio = BIO_new(BIO_s_secmem()); /* wiped when it grows or is freed */
	char *data = NULL;
	bool is_written = bio && PEM_write_bio_PrivateKey_ex(bio, key, NULL, NULL, 0, NULL, NULL,
	                                                     digest_context(), NULL);
	long size = is_written ? BIO_get_mem_data(bio, &data) : 0;
	*out = size > 0 ? secret_create(data, (size_t)size) : NULL;
	BIO_free(bio);
	return *out ? ERR_OK : pki_report_openssl(complaint, "encoding a key");
}

/* Another user who has taken the file's name does not get the key. */
static enum err save_text(const char *path, struct bytes text, struct complaint *complaint)
{
	const struct file_options options = { .access = FILE_ACCESS(0600, FILE_SET_OWNER) };
	return file_save(path, text, &options, complaint);
}

enum err pki_key_save(const EVP_PKEY *key, const char *path, struct complaint *complaint)
{
	struct secret *text = NULL;
	enum err err = pki_key_encode(key, &text, complaint);
	if (text)
		err = save_text(path, (struct bytes){ text->data, text->size }, complaint);
	secret_destroy(text);
	return err;
}

enum err pki_key_save_encrypted(const EVP_PKEY *key, const struct secret *passphrase,
                                const char *path, struct complaint *complaint)
{
	PKCS8_PRIV_KEY_INFO *info = EVP_PKEY2PKCS8(key);
	EVP_CIPHER *cipher = EVP_CIPHER_fetch(digest_context(), "AES-256-CBC", NULL);
	X509_SIG *encrypted = info && cipher
	                              ? PKCS8_encrypt_ex(-1, cipher, (const char *)passphrase->data,
	                                                 (int)passphrase->size, NULL,
	                                                 PBKDF2_SALT_SIZE, PBKDF2_ITERATIONS, info,
	                                                 digest_context(), NULL)
	                              : NULL;
	BIO *bio = BIO_new(BIO_s_mem());
	char *data = NULL;
	long size = bio && encrypted && PEM_write_bio_PKCS8(bio, encrypted)
	                    ? BIO_get_mem_data(bio, &data)
	                    : 0;
	enum err err = size > 0 ? save_text(path, (struct bytes){ data, (size_t)size }, complaint)
	                        : pki_report_openssl(complaint, "encrypting a key");
	BIO_free(bio);
	X509_SIG_free(encrypted);
	EVP_CIPHER_free(cipher);
	PKCS8_PRIV_KEY_INFO_free(info);
	return err;
}

static enum err obtain_passphrase(const char *path, const char *passphrase_file,
                                  struct secret **out, struct complaint *complaint)
{
	if (passphrase_file)
		return secret_load(passphrase_file, NULL, NULL, 1, PKI_PASSPHRASE_SIZE_MAX, out,
		                   complaint);
	char question[PATH_MAX + 32];
	struct complaint cause;
	snprintf(question, sizeof question, "Passphrase of %s", path);
	if (prompt_secret(question, 1, PKI_PASSPHRASE_SIZE_MAX, out, &cause) == ERR_OK)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%s: is encrypted; type its passphrase on a terminal, or give "
	                "--passphrase-file FILE",
	                path);
}

/* OpenSSL's first error, if it is about an algorithm. Its decoders also call the output of a wrong
 * passphrase unsupported. */
static const char *find_lack(void)
{
	unsigned long error = ERR_peek_error();
	const char *reason = ERR_reason_error_string(error);
	bool is_about_protection = ERR_GET_LIB(error) == ERR_LIB_EVP ||
	                           ERR_GET_LIB(error) == ERR_LIB_PEM ||
	                           ERR_GET_LIB(error) == ERR_LIB_PKCS12;
	return reason && is_about_protection &&
	                       (strstr(reason, "unsupported") || strstr(reason, "unknown") ||
	                        strstr(reason, "limit"))
	               ? reason
	               : NULL;
}

enum err pki_passphrase_try(struct key_file *file, pki_decrypter *decrypt, void *context,
                            struct complaint *complaint)
{
	const char *path = file->path;
	struct secret *passphrase = NULL;
	file->is_encrypted = true;
	if (file->passphrase && decrypt(context, file->passphrase))
		return ERR_OK;
	enum err err = obtain_passphrase(path, file->passphrase_file, &passphrase, complaint);
	if (err != ERR_OK)
		return err;
	ERR_clear_error();
	bool is_right = decrypt(context, passphrase);
	const char *lack = find_lack();
	/* second, since `openssl -passout file:` keeps a carriage return */
	struct secret *trimmed = is_right ? NULL : secret_text_trim(passphrase);
	if (trimmed)
		is_right = decrypt(context, trimmed);
	secret_destroy(file->passphrase);
	file->passphrase = trimmed ? trimmed : passphrase;
	secret_destroy(trimmed ? passphrase : NULL);
	ERR_clear_error();
	if (!is_right && lack)
		return complain(complaint, ERR_CONFIG,
		                "%s: this host's OpenSSL lacks an algorithm that protects it (%s); "
		                "export it again with AES-256-CBC, PBKDF2 "
		                "and a MAC with SHA-256",
		                path, lack);
	return is_right ? ERR_OK
	                : complain(complaint, ERR_CONFIG, "%s: the passphrase is wrong", path);
}

enum err pki_key_take(struct key_file *file, EVP_PKEY **out, struct complaint *complaint)
{
	enum err err = key_file_read(file, complaint);
	if (err == ERR_OK && !file->key)
		err = complain(
			complaint, ERR_CONFIG,
			"%s: an %s key is not for TLS here; use P-256, P-384, Ed25519 or RSA",
			file->path, file->value.set->name);
	*out = err == ERR_OK && EVP_PKEY_up_ref(file->key) ? file->key : NULL;
	return err;
}

enum err pki_key_load(const char *path, const char *passphrase_file, EVP_PKEY **out,
                      struct complaint *complaint)
{
	struct key_file file = { .path = path,
		                 .passphrase_file = passphrase_file,
		                 .use = KEY_FILE_FOR_KEY };
	enum err err = pki_key_take(&file, out, complaint);
	key_file_finish(&file);
	return err;
}

enum err pki_key_load_or_create(const char *path, EVP_PKEY **out, struct complaint *complaint)
{
	if (file_check_leftover(path, complaint) != ERR_OK)
		return ERR_CONFIG;

	enum err err = pki_key_load(path, NULL, out, complaint);
	if (err != ERR_NOT_FOUND)
		return err;
	err = pki_key_create(out, complaint);
	if (err == ERR_OK)
		err = pki_key_save(*out, path, complaint);
	if (err != ERR_OK) {
		EVP_PKEY_free(*out);
		*out = NULL;
	}
	return err;
}

/* TLS 1.3 signs on these curves, and needs them by name (RFC 8446, 4.2.3). */
static bool is_on_tls_curve(const EVP_PKEY *key)
{
	char curve[32], encoding[32];
	if (!EVP_PKEY_get_group_name(key, curve, sizeof curve, NULL) ||
	    !EVP_PKEY_get_utf8_string_param(key, OSSL_PKEY_PARAM_EC_ENCODING, encoding,
	                                    sizeof encoding, NULL))
		return false;
	return strcmp(encoding, OSSL_PKEY_EC_ENCODING_GROUP) == 0 &&
	       (strcmp(curve, SN_X9_62_prime256v1) == 0 || strcmp(curve, SN_secp384r1) == 0 ||
	        strcmp(curve, SN_secp521r1) == 0);
}

enum err pki_key_check(const EVP_PKEY *key, const char *source, struct complaint *complaint)
{
	int bits = EVP_PKEY_get_bits(key);
	bool is_rsa = EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_is_a(key, "RSA-PSS");
	if ((is_rsa && bits >= RSA_BITS_MIN && bits <= RSA_BITS_MAX) ||
	    (EVP_PKEY_is_a(key, "EC") && is_on_tls_curve(key)) || EVP_PKEY_is_a(key, "ED25519") ||
	    EVP_PKEY_is_a(key, "ED448"))
		return ERR_OK;
	const char *type = EVP_PKEY_get0_type_name(key);
	return complain(complaint, ERR_CONFIG,
	                "%s: the key (%s, %d bits) is too weak or not for TLS 1.3; use P-256, "
	                "P-384, Ed25519, or RSA of %d to %d bits",
	                source, type ? type : "unknown", bits, RSA_BITS_MIN, RSA_BITS_MAX);
}

const struct parameter_set *pki_key_find_set(const X509_ALGOR *algorithm)
{
	unsigned char *oid = NULL;
	int size = i2d_ASN1_OBJECT(algorithm->algorithm, &oid);
	const struct parameter_set *set = size > 0 ? parameter_set_find_oid(oid, (size_t)size)
	                                           : NULL;
	OPENSSL_free(oid);
	return set;
}

bool pki_key_hash(const EVP_PKEY *key, uint8_t out[SHA256_SIZE])
{
	unsigned char *der = NULL;
	int size = i2d_PUBKEY(key, &der);
	if (size > 0)
		sha256(&(struct bytes){ der, (size_t)size }, 1, out);
	OPENSSL_free(der);
	return size > 0;
}

bool pki_key_get_forms(EVP_PKEY *key, struct key_forms *out)
{
	uint8_t hash[SHA256_SIZE];
	X509_PUBKEY *info = NULL;
	bool is_known = X509_PUBKEY_set(&info, key) && key_forms_hash(info, hash, out);
	X509_PUBKEY_free(info);
	return is_known;
}

bool pki_key_sign(EVP_PKEY *key, const char *digest, struct bytes data, struct buf *out)
{
	EVP_MD_CTX *signing = EVP_MD_CTX_new();
	size_t start = out->size, size = (size_t)EVP_PKEY_get_size(key);
	uint8_t *at = buf_extend(out, size);
	bool is_signed = signing && at &&
	                 EVP_DigestSignInit_ex(signing, NULL, digest, digest_context(), NULL, key,
	                                       NULL) == 1 &&
	                 EVP_DigestSign(signing, at, &size, data.data, data.size) == 1;
	if (is_signed)
		out->size = start + size;
	EVP_MD_CTX_free(signing);
	return is_signed;
}

bool pki_key_has_signed(EVP_PKEY *key, const char *digest, struct bytes data,
                        struct bytes signature)
{
	EVP_MD_CTX *verifying = EVP_MD_CTX_new();
	bool is_valid = verifying &&
	                EVP_DigestVerifyInit_ex(verifying, NULL, digest, digest_context(), NULL,
	                                        key, NULL) == 1 &&
	                EVP_DigestVerify(verifying, signature.data, signature.size, data.data,
	                                 data.size) == 1;
	EVP_MD_CTX_free(verifying);
	return is_valid;
}
