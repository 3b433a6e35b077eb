#include "cli/key/escrow.h"
#include "base/file.h"
#include "base/text/format.h"
#include "pki/key.h"
#include "wire/encoding/openssl_key.h"
#include <ctype.h>
#include <errno.h>
#include <openssl/core_names.h>
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define RECIPIENT_SIZE_MAX (64u << 10) /* bytes of the file */
#define EXPONENT_MIN 65537             /* FIPS 186-5, A.1.1 */
#define NAME_LABEL_SIZE_MAX 48         /* bytes of the label in a file's name */
#define MAKE_ONE "`openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:4096` makes a key, and `openssl pkey -pubout` prints its public half"

/* SHA-1 comes first: tokens need it to share the domain keys, it is OpenSSL's default, and OAEP does not rely on resistance to collisions. */
static const struct oaep_hash {
	const char *name;
	CK_MECHANISM_TYPE mechanism;
	CK_RSA_PKCS_MGF_TYPE mask;
} hashes[] = { { "sha1", CKM_SHA_1, CKG_MGF1_SHA1 }, { "sha256", CKM_SHA256, CKG_MGF1_SHA256 }, { NULL, 0, 0 } };

/* ---- the recipient */

static EVP_PKEY *decode_der(const uint8_t *der, size_t size)
{
	EVP_PKEY *key = openssl_key_from_certificate((struct bytes){ der, size });
	if (!key)
		key = openssl_key_from_info((struct bytes){ der, size }, false);
	OSSL_DECODER_CTX *pkcs1 = key ? NULL : OSSL_DECODER_CTX_new_for_pkey(&key, "DER", "type-specific", "RSA", EVP_PKEY_PUBLIC_KEY, digest_context(), NULL);
	if (pkcs1)
		OSSL_DECODER_from_data(pkcs1, &der, &size);
	OSSL_DECODER_CTX_free(pkcs1);
	return key;
}

/* Of a chain, the first certificate counts. */
static EVP_PKEY *decode_key(struct bytes file)
{
	char *name = NULL, *header = NULL;
	uint8_t *der = NULL;
	long size = 0;
	BIO *text = BIO_new_mem_buf(file.data, (int)file.size);
	EVP_PKEY *key = text && PEM_read_bio(text, &name, &header, &der, &size) ? decode_der(der, (size_t)size) : decode_der(file.data, file.size);
	OPENSSL_free(name);
	OPENSSL_free(header);
	OPENSSL_free(der);
	BIO_free(text);
	return key;
}

static enum err take_numbers(const EVP_PKEY *key, const char *source, struct escrow_recipient *out, struct complaint *complaint)
{
	BIGNUM *modulus = NULL, *exponent = NULL;
	enum err err = ERR_OK;
	if (!EVP_PKEY_is_a(key, "RSA") || !EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_N, &modulus) ||
	    !EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_E, &exponent))
		err = complain(complaint, ERR_CONFIG, "%s: escrow needs an RSA key that may encrypt; " MAKE_ONE, source);
	else if (BN_num_bits(modulus) < ESCROW_BITS_MIN || BN_num_bits(modulus) > ESCROW_BITS_MAX)
		err = complain(complaint, ERR_CONFIG, "%s: the key has %d bits, and escrow needs %d to %d; " MAKE_ONE, source, BN_num_bits(modulus), ESCROW_BITS_MIN,
		               ESCROW_BITS_MAX);
	else if (!BN_is_odd(modulus) || !BN_is_odd(exponent) || BN_num_bytes(exponent) > (int)sizeof out->exponent || BN_get_word(exponent) < EXPONENT_MIN)
		err = complain(complaint, ERR_CONFIG, "%s: the key is invalid, or its exponent is below %d; " MAKE_ONE, source, EXPONENT_MIN);
	else if (!pki_key_hash(key, out->hash))
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK) {
		out->modulus_size = (size_t)BN_bn2bin(modulus, out->modulus);
		out->exponent_size = (size_t)BN_bn2bin(exponent, out->exponent);
		snprintf(out->description, sizeof out->description, "the key in %.200s (RSA, %d bits, SHA-256 %s)", source, BN_num_bits(modulus),
		         hex_format(out->hash, sizeof out->hash).text);
	}
	BN_free(modulus);
	BN_free(exponent);
	return err;
}

enum err escrow_parse_recipient(struct bytes file, const char *source, struct escrow_recipient *out, struct complaint *complaint)
{
	if (file.size && memmem(file.data, file.size, "PRIVATE KEY-----", strlen("PRIVATE KEY-----")))
		return complain(complaint, ERR_CONFIG, "%s has a private key, which belongs offline; give its public half, from `openssl pkey -pubout`", source);
	EVP_PKEY *key = file.size ? decode_key(file) : NULL;
	enum err err = key ? take_numbers(key, source, out, complaint)
	                   : complain(complaint, ERR_CONFIG, "%s is not a public key or certificate in PEM (UTF-8) or DER; " MAKE_ONE, source);
	EVP_PKEY_free(key);
	ERR_clear_error();
	return err;
}

static enum err read_recipient(const char *path, struct escrow_recipient *out, struct complaint *complaint)
{
	static uint8_t file[RECIPIENT_SIZE_MAX + 1];
	FILE *in = fopen(path, "re"); /* it may be a pipe */
	size_t size = in ? fread(file, 1, sizeof file, in) : 0;
	enum err err = !in || ferror(in) ? complain(complaint, ERR_CONFIG, "--escrow %s: %s", path, strerror(errno)) : ERR_OK;
	if (in)
		fclose(in);
	if (err == ERR_OK && size > RECIPIENT_SIZE_MAX)
		return complain(complaint, ERR_CONFIG, "--escrow %s: more than %u bytes; give a public key or a certificate", path, RECIPIENT_SIZE_MAX);
	return err == ERR_OK ? escrow_parse_recipient((struct bytes){ file, size }, path, out, complaint) : err;
}

enum err escrow_open(const char *recipient_file, const char *folder, struct escrow *out, struct complaint *complaint)
{
	const char *given = folder ? folder : ".";
	enum err err = read_recipient(recipient_file, &out->recipient, complaint);
	if (err != ERR_OK)
		return err;
	if (file_make_folder(given, 0700) != ERR_OK || !realpath(given, out->folder) || access(out->folder, W_OK) != 0)
		return complain(complaint, ERR_CONFIG, "the escrow file cannot be written into %s: %s; choose a folder with --folder",
		                folder ? folder : "the current folder", strerror(errno));
	return ERR_OK;
}

/* ---- files */

static void name_file(const struct escrow *escrow, const char *label, const struct key_id *id, const char *hash, struct escrow_file *out)
{
	char word[NAME_LABEL_SIZE_MAX + 1];
	snprintf(word, sizeof word, "%s", label);
	for (char *at = word; *at; at++)
		if (!isalnum((unsigned char)*at) && (*at != '-' || at == word))
			*at = '_';
	snprintf(out->path, sizeof out->path, "%s/%s-%.*s-%.8s.%s.escrow", escrow->folder, word, 2 * VERSION_ID_SIZE, key_id_format(id).text,
	         hex_format(escrow->recipient.hash, 4).text, hash);
	out->hash = hash;
}

bool escrow_find_file(const struct escrow *escrow, const char *label, const struct key_id *id, struct escrow_file *out)
{
	struct stat status;
	for (const struct oaep_hash *hash = hashes; hash->name; hash++) {
		name_file(escrow, label, id, hash->name, out);
		if (stat(out->path, &status) == 0 && (size_t)status.st_size == escrow->recipient.modulus_size)
			return true;
	}
	return false;
}

void escrow_remove_file(const struct escrow *escrow, const char *label, const struct key_id *id)
{
	struct escrow_file file;
	if (escrow_find_file(escrow, label, id, &file))
		unlink(file.path);
}

static CK_RV import_recipient(const struct key_session *session, const struct escrow_recipient *recipient, CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_PUBLIC_KEY), KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_RSA), KEY_ATTRIBUTE_BOOL(CKA_WRAP, true),
		{ CKA_MODULUS, (void *)recipient->modulus, recipient->modulus_size }, { CKA_PUBLIC_EXPONENT, (void *)recipient->exponent, recipient->exponent_size },
	};
	return session->p11->C_CreateObject(session->handle, KEY_TEMPLATE(template), out);
}

/* Tokens have no common code for a hash that they lack, so any refusal leads to the next hash. The first refusal is returned. */
static CK_RV wrap_key(const struct key_session *session, CK_OBJECT_HANDLE recipient, CK_OBJECT_HANDLE key, uint8_t *out, CK_ULONG *size, const char **name)
{
	CK_RV first = CKR_OK;
	for (const struct oaep_hash *hash = hashes; hash->name; hash++) {
		CK_RSA_PKCS_OAEP_PARAMS parameter = { .hashAlg = hash->mechanism, .mgf = hash->mask, .source = CKZ_DATA_SPECIFIED };
		CK_MECHANISM mechanism = { CKM_RSA_PKCS_OAEP, &parameter, sizeof parameter };
		*size = ESCROW_BITS_MAX / 8;
		*name = hash->name;
		CK_RV rv = session->p11->C_WrapKey(session->handle, &mechanism, recipient, key, out, size);
		if (rv == CKR_OK)
			return rv;
		first = first ? first : rv;
	}
	return first;
}

enum err escrow_write_file(const struct escrow *escrow, const struct key_session *session, CK_OBJECT_HANDLE key, const char *label,
                           const struct key_id *id, struct complaint *complaint)
{
	uint8_t wrapped[ESCROW_BITS_MAX / 8];
	CK_ULONG size = 0;
	CK_OBJECT_HANDLE recipient;
	struct escrow_file file;
	const char *hash = NULL;
	CK_RV rv = import_recipient(session, &escrow->recipient, &recipient);
	if (rv == CKR_OK) {
		rv = wrap_key(session, recipient, key, wrapped, &size, &hash);
		session->p11->C_DestroyObject(session->handle, recipient);
	}
	if (rv == CKR_OK && size != escrow->recipient.modulus_size)
		rv = CKR_WRAPPED_KEY_LEN_RANGE;
	if (rv != CKR_OK)
		return key_explain(rv, complaint, "no key was made, because it cannot be wrapped with RSA-OAEP for the escrow key of %zu bits",
		                   8 * escrow->recipient.modulus_size);
	name_file(escrow, label, id, hash, &file);
	if (file_write(file.path, wrapped, size, 0600) != ERR_OK)
		return complain(complaint, ERR_IO, "no key was made, because %s cannot be written: %s; choose another folder with --folder", file.path, strerror(errno));
	return ERR_OK;
}
