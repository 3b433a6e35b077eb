#include "tools/cli/key/recipient.h"
#include "common/base/text/format.h"
#include "common/pki/key.h"
#include "tools/cli/key/import/import.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#define EXPONENT_MIN 65537 /* FIPS 186-5, A.1.1 */
#define MAKE_ONE \
	"`openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:4096` makes a key, and " \
	"`openssl pkey -pubout` prints its public half"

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

static enum err take_numbers(const EVP_PKEY *key, const char *source, struct key_recipient *out,
                             struct complaint *complaint)
{
	BIGNUM *modulus = NULL, *exponent = NULL;
	enum err err = ERR_OK;
	if (!EVP_PKEY_is_a(key, "RSA") ||
	    !EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_N, &modulus) ||
	    !EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_E, &exponent))
		err = complain(complaint, ERR_CONFIG,
		               "%s: a recipient needs an RSA key that may encrypt; " MAKE_ONE,
		               source);
	else if (BN_num_bits(modulus) < RECIPIENT_BITS_MIN ||
	         BN_num_bits(modulus) > RECIPIENT_BITS_MAX)
		err = complain(complaint, ERR_CONFIG,
		               "%s: the key has %d bits, and a recipient needs %d to %d; " MAKE_ONE,
		               source, BN_num_bits(modulus), RECIPIENT_BITS_MIN,
		               RECIPIENT_BITS_MAX);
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
static enum err choose_recipient(const struct key_file *file, struct key_recipient *out,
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
	if (is_authority)
		return complain(complaint, ERR_CONFIG,
		                "%s: the certificate is marked as an authority's, and its holder "
		                "could open the wrapped key; if that is meant, give the output of "
		                "`openssl x509 -pubkey -noout` instead",
		                file->path);

	out->warning = file->warning;
	enum err err = take_numbers(key, file->path, out, complaint);
	snprintf(out->description, sizeof out->description, "%.255s (RSA, %d bits, SHA-256 %.64s)",
	         leaf ? import_format_subject(leaf).text : file->path, EVP_PKEY_get_bits(key),
	         hex_format(out->hash, sizeof out->hash).text);
	return err;
}

enum err recipient_parse_file(struct bytes content, const char *source, struct key_recipient *out,
                              struct complaint *complaint)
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

enum err recipient_read_file(const char *path, struct key_recipient *out,
                             struct complaint *complaint)
{
	struct secret *content = NULL;
	enum err err = key_file_load(path, &content, complaint);
	if (content)
		err = recipient_parse_file((struct bytes){ content->data, content->size }, path,
		                           out, complaint);
	secret_destroy(content);
	if (err == ERR_OK && *out->warning.text)
		fprintf(stderr, "craton: warning: %s\n", out->warning.text);
	return err == ERR_OK ? ERR_OK : ERR_CONFIG;
}

CK_RV recipient_wrap_key(const struct key_recipient *recipient, const struct key_session *session,
                         const struct oaep_hash *hash, CK_OBJECT_HANDLE key, struct buf *out)
{
	struct bytes modulus = { recipient->modulus, recipient->modulus_size };
	struct bytes exponent = { recipient->exponent, recipient->exponent_size };
	CK_OBJECT_HANDLE public_key = 0;
	CK_RV rv = wrapping_import_rsa(session, modulus, exponent, &public_key);
	if (rv != CKR_OK)
		return rv;

	rv = wrapping_wrap_key(session, wrapping_make_oaep(hash), public_key, key, out);
	session->p11->C_DestroyObject(session->handle, public_key);

	if (rv == CKR_OK && out->size != modulus.size)
		return CKR_WRAPPED_KEY_LEN_RANGE;
	return rv;
}
