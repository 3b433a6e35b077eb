#include "tools/cli/key/escrow.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include "tools/cli/key/import/import.h"
#include "common/pki/key.h"
#include <ctype.h>
#include <errno.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define EXPONENT_MIN 65537     /* FIPS 186-5, A.1.1 */
#define NAME_LABEL_SIZE_MAX 48 /* bytes of the label in a file's name */
#define MAKE_ONE \
	"`openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:4096` makes a key, and " \
	"`openssl pkey -pubout` prints its public half"

/* SHA-1 comes first: tokens need it to share the domain keys, it is OpenSSL's default, and OAEP
 * does not rely on resistance to collisions. */
static const struct oaep_hash {
	const char *name;
	CK_MECHANISM_TYPE mechanism;
	CK_RSA_PKCS_MGF_TYPE mask;
} hashes[] = { { "sha1", CKM_SHA_1, CKG_MGF1_SHA1 },
	       { "sha256", CKM_SHA256, CKG_MGF1_SHA256 },
	       { NULL, 0, 0 } };

/* ---- the recipient */

/* Whether a certificate that is no issuer's has another key, which may encrypt. `openssl req -x509`
 * marks every certificate as an authority's. */
static bool has_rival(const struct key_file *file, const EVP_PKEY *key)
{
	for (size_t i = 0; i < file->certificate_count; i++) {
		X509 *other = file->certificates[i];
		bool is_rival = (X509_get_key_usage(other) & KU_KEY_ENCIPHERMENT) &&
		                EVP_PKEY_eq(X509_get0_pubkey(other), key) != 1;
		for (size_t below = 0; is_rival && below < file->certificate_count; below++)
			is_rival = below == i ||
			           X509_check_issued(other, file->certificates[below]) != X509_V_OK;
		if (is_rival)
			return true;
	}
	return false;
}

static enum err take_numbers(const EVP_PKEY *key, const char *source, struct escrow_recipient *out,
                             struct complaint *complaint)
{
	BIGNUM *modulus = NULL, *exponent = NULL;
	enum err err = ERR_OK;
	if (!EVP_PKEY_is_a(key, "RSA") ||
	    !EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_N, &modulus) ||
	    !EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_E, &exponent))
		err = complain(complaint, ERR_CONFIG,
		               "%s: escrow needs an RSA key that may encrypt; " MAKE_ONE, source);
	else if (BN_num_bits(modulus) < ESCROW_BITS_MIN || BN_num_bits(modulus) > ESCROW_BITS_MAX)
		err = complain(complaint, ERR_CONFIG,
		               "%s: the key has %d bits, and escrow needs %d to %d; " MAKE_ONE,
		               source, BN_num_bits(modulus), ESCROW_BITS_MIN, ESCROW_BITS_MAX);
	else if (!BN_is_odd(modulus) || !BN_is_odd(exponent) ||
	         BN_num_bytes(exponent) > (int)sizeof out->exponent ||
	         BN_get_word(exponent) < EXPONENT_MIN)
		err = complain(complaint, ERR_CONFIG,
		               "%s: the key is invalid, or its exponent is below %d; " MAKE_ONE,
		               source, EXPONENT_MIN);
	else if (!pki_key_hash(key, out->hash))
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK) {
		out->modulus_size = (size_t)BN_bn2bin(modulus, out->modulus);
		out->exponent_size = (size_t)BN_bn2bin(exponent, out->exponent);
	}
	BN_free(modulus);
	BN_free(exponent);
	return err;
}

/* A damaged part may be the recipient's certificate, so an authority does not take its place. */
static enum err choose_recipient(const struct key_file *file, struct escrow_recipient *out,
                                 struct complaint *complaint)
{
	X509 *leaf = chain_find_leaf(file);
	const EVP_PKEY *key = file->public_key ? file->public_key : X509_get0_pubkey(leaf);
	if (!key || has_rival(file, key) || (leaf && EVP_PKEY_eq(X509_get0_pubkey(leaf), key) != 1))
		return complain(complaint, ERR_CONFIG,
		                "%s: holds several keys or certificates that are not one chain, or "
		                "no RSA key; give the recipient's alone",
		                file->path);
	bool is_authority = !file->public_key && X509_check_ca(leaf);
	if (is_authority && *file->warning.text)
		return complain(complaint, ERR_CONFIG, "%s", file->warning.text);
	out->warning = file->warning;
	if (is_authority)
		complain(&out->warning, ERR_OK,
		         "%s: the certificate is marked as an authority's, and its holder can open "
		         "the escrow file; if that is meant, give "
		         "the output of `openssl x509 -pubkey -noout` instead",
		         file->path);
	enum err err = take_numbers(key, file->path, out, complaint);
	snprintf(out->description, sizeof out->description, "%.255s (RSA, %d bits, SHA-256 %.64s)",
	         leaf ? import_format_subject(leaf).text : file->path, EVP_PKEY_get_bits(key),
	         hex_format(out->hash, sizeof out->hash).text);
	return err;
}

enum err escrow_parse_recipient(struct bytes content, const char *source,
                                struct escrow_recipient *out, struct complaint *complaint)
{
	struct key_file file = { .path = source, .use = KEY_FILE_FOR_RECIPIENT };
	enum err err = key_file_parse(&file, content, complaint);
	if (file.has_private_part)
		err = complain(complaint, ERR_CONFIG,
		               "%s has a private key, which belongs offline; give its public half, "
		               "from `openssl pkey -pubout`, or the "
		               "certificate alone, from `openssl x509` or `openssl pkcs12 -nokeys`",
		               source);
	else if (err == ERR_OK)
		err = choose_recipient(&file, out, complaint);
	key_file_finish(&file);
	ERR_clear_error();
	return err;
}

static enum err read_recipient(const char *path, struct escrow_recipient *out,
                               struct complaint *complaint)
{
	struct secret *content = NULL;
	enum err err = key_file_load(path, &content, complaint);
	if (content)
		err = escrow_parse_recipient((struct bytes){ content->data, content->size }, path,
		                             out, complaint);
	secret_destroy(content);
	if (err == ERR_OK && *out->warning.text)
		fprintf(stderr, "craton: warning: %s\n", out->warning.text);
	return err == ERR_OK ? ERR_OK : ERR_CONFIG;
}

enum err escrow_open(const char *recipient_file, const char *folder, struct escrow *out,
                     struct complaint *complaint)
{
	const char *given = folder ? folder : ".";
	enum err err = read_recipient(recipient_file, &out->recipient, complaint);
	if (err != ERR_OK)
		return err;
	if (file_make_folder(given, 0700) != ERR_OK || !realpath(given, out->folder) ||
	    access(out->folder, W_OK) != 0)
		return complain(complaint, ERR_CONFIG,
		                "the escrow file cannot be written into %s: %s; choose a folder "
		                "with --folder",
		                folder ? folder : "the current folder", strerror(errno));
	return ERR_OK;
}

/* ---- files */

static void name_file(const struct escrow *escrow, const char *label, const struct key_id *id,
                      const char *hash, struct escrow_file *out)
{
	char word[NAME_LABEL_SIZE_MAX + 1];
	snprintf(word, sizeof word, "%s", label);
	for (char *at = word; *at; at++)
		if (!isalnum((unsigned char)*at) && (*at != '-' || at == word))
			*at = '_';
	snprintf(out->path, sizeof out->path, "%s/%s-%.*s-%.8s.%s.escrow", escrow->folder, word,
	         2 * VERSION_ID_SIZE, key_id_format(id).text,
	         hex_format(escrow->recipient.hash, 4).text, hash);
	out->hash = hash;
}

bool escrow_find_file(const struct escrow *escrow, const char *label, const struct key_id *id,
                      struct escrow_file *out)
{
	struct stat status;
	for (const struct oaep_hash *hash = hashes; hash->name; hash++) {
		name_file(escrow, label, id, hash->name, out);
		if (stat(out->path, &status) == 0 &&
		    (size_t)status.st_size == escrow->recipient.modulus_size)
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

static CK_RV import_recipient(const struct key_session *session,
                              const struct escrow_recipient *recipient, CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_PUBLIC_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_RSA),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP, true),
		{ CKA_MODULUS, (void *)recipient->modulus, recipient->modulus_size },
		{ CKA_PUBLIC_EXPONENT, (void *)recipient->exponent, recipient->exponent_size },
	};
	return session->p11->C_CreateObject(session->handle, KEY_TEMPLATE(template), out);
}

/* Tokens have no common code for a hash that they lack, so any refusal leads to the next hash. The
 * first refusal is returned. */
static CK_RV wrap_key(const struct key_session *session, CK_OBJECT_HANDLE recipient,
                      CK_OBJECT_HANDLE key, uint8_t *out, CK_ULONG *size, const char **name)
{
	CK_RV first = CKR_OK;
	for (const struct oaep_hash *hash = hashes; hash->name; hash++) {
		CK_RSA_PKCS_OAEP_PARAMS parameter = { .hashAlg = hash->mechanism,
			                              .mgf = hash->mask,
			                              .source = CKZ_DATA_SPECIFIED };
		CK_MECHANISM mechanism = { CKM_RSA_PKCS_OAEP, &parameter, sizeof parameter };
		*size = ESCROW_BITS_MAX / 8;
		*name = hash->name;
		CK_RV rv = session->p11->C_WrapKey(session->handle, &mechanism, recipient, key, out,
		                                   size);
		if (rv == CKR_OK)
			return rv;
		first = first ? first : rv;
	}
	return first;
}

enum err escrow_write_file(const struct escrow *escrow, const struct key_session *session,
                           CK_OBJECT_HANDLE key, const char *label, const struct key_id *id,
                           struct complaint *complaint)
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
		return key_explain(rv, complaint,
		                   "no key was made, because it cannot be wrapped with RSA-OAEP "
		                   "for the escrow key of %zu bits",
		                   8 * escrow->recipient.modulus_size);
	name_file(escrow, label, id, hash, &file);
	if (file_write(file.path, wrapped, size, 0600) != ERR_OK)
		return complain(complaint, ERR_IO,
		                "no key was made, because %s cannot be written: %s; choose another "
		                "folder with --folder",
		                file.path, strerror(errno));
	return ERR_OK;
}
