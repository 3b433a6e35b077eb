/* PKCS12_parse would keep the first key of a Java key store and drop the others without a word, so
 * the bags are read one by one. */
#include "common/base/text/shell_word.h"
#include "common/pki/key.h"
#include "common/pki/reader/key_file.h"
#include <openssl/pkcs12.h>
#include <string.h>
#include <strings.h>

#define NESTING_MAX 4

typedef STACK_OF(PKCS12_SAFEBAG) bag_list;

struct archive {
	struct key_file *file;
	PKCS12 *pkcs12;
	const char *password; /* NULL and "" are different passwords (RFC 7292, B.1) */
	int password_size;
	/* the file's count before the archive: each password that is tried counts from there */
	uint64_t iterations;
	size_t key_count;
	char aliases[384]; /* the aliases of all keys, for a complaint */
	bool has_wanted_key;
	bool has_wrong_mac, has_decrypted; /* with the password that is being tried */
	enum err err;
	struct complaint *complaint;
};

static void keep_key(struct archive *archive, EVP_PKEY *key, const char *alias)
{
	struct key_file *file = archive->file;
	size_t size = strlen(archive->aliases);
	snprintf(archive->aliases + size, sizeof archive->aliases - size, "%s\"%s\"",
	         size ? ", " : "", alias);
	archive->key_count++;
	if (file->key)
		key_file_note(file, "the private key \"%s\"",
		              archive->has_wanted_key ? alias : file->alias);
	if (archive->has_wanted_key) {
		EVP_PKEY_free(key);
		return;
	}
	/* Java stores aliases in lower case */
	archive->has_wanted_key = file->wanted_alias && strcasecmp(file->wanted_alias, alias) == 0;
	EVP_PKEY_free(file->key);
	file->key = key;
	snprintf(file->alias, sizeof file->alias, "%s", alias);
}

/* False if nothing more may be derived. */
static bool charge_scheme(struct archive *archive, const X509_ALGOR *scheme,
                          const ASN1_INTEGER *iterations)
{
	if (archive->err == ERR_OK)
		archive->err = derivation_charge(archive->file, scheme, iterations,
		                                 archive->complaint);
	return archive->err == ERR_OK;
}

static PKCS8_PRIV_KEY_INFO *decrypt_key(struct archive *archive, const PKCS12_SAFEBAG *bag)
{
	const X509_ALGOR *scheme;
	X509_SIG_get0(PKCS12_SAFEBAG_get0_pkcs8(bag), &scheme, NULL);
	return charge_scheme(archive, scheme, NULL)
	               ? PKCS12_decrypt_skey(bag, archive->password, archive->password_size)
	               : NULL;
}

static bool read_key(struct archive *archive, PKCS12_SAFEBAG *bag)
{
	bool is_plain = PKCS12_SAFEBAG_get_nid(bag) == NID_keyBag;
	PKCS8_PRIV_KEY_INFO *decrypted = is_plain ? NULL : decrypt_key(archive, bag);
	const PKCS8_PRIV_KEY_INFO *info = is_plain ? PKCS12_SAFEBAG_get0_p8inf(bag) : decrypted;
	EVP_PKEY *key = info ? EVP_PKCS82PKEY(info) : NULL;
	const struct parameter_set *unknown = key_file_find_unknown_set(info);
	archive->has_decrypted |= decrypted != NULL;
	PKCS8_PRIV_KEY_INFO_free(decrypted);
	if (unknown)
		archive->err = complain(
			archive->complaint, ERR_CONFIG,
			"%s: holds an %s key, which only OpenSSL 3.5 or later takes from PKCS#12; "
			"convert the "
			"file to PEM with such a version: openssl pkcs12 -in FILE -out FILE.pem",
			archive->file->path, unknown->name);
	if (!key)
		return false;
	char *alias = PKCS12_get_friendlyname(bag);
	keep_key(archive, key, alias ? alias : "");
	OPENSSL_free(alias);
	return true;
}

static bool read_certificate(struct archive *archive, const PKCS12_SAFEBAG *bag)
{
	X509 *certificate = PKCS12_SAFEBAG_get1_cert(bag);
	if (certificate && archive->err == ERR_OK)
		archive->err = key_file_add_certificate(archive->file, certificate,
		                                        archive->complaint);
	else
		X509_free(certificate);
	return certificate != NULL;
}

static void note_bag(struct key_file *file, PKCS12_SAFEBAG *bag, int type)
{
	char *alias = PKCS12_get_friendlyname(bag);
	key_file_note(file, "the %s \"%s\"",
	              type == NID_secretBag ? "secret key"
	              : type == NID_crlBag  ? "revocation list"
	                                    : "unknown entry",
	              alias ? alias : "");
	OPENSSL_free(alias);
}

static bool read_bags(struct archive *archive, const bag_list *bags, unsigned depth)
{
	bool is_read = bags && depth < NESTING_MAX;
	for (int i = 0; is_read && i < sk_PKCS12_SAFEBAG_num(bags); i++) {
		PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, i);
		int type = PKCS12_SAFEBAG_get_nid(bag);
		/* if the MAC fails, a key may be the only proof of the password */
		if (type == NID_keyBag || type == NID_pkcs8ShroudedKeyBag)
			is_read = (!key_file_admit(archive->file, KEY_FILE_PRIVATE_KEY) &&
			           !archive->has_wrong_mac) ||
			          read_key(archive, bag);
		else if (type == NID_certBag &&
		         PKCS12_SAFEBAG_get_bag_nid(bag) == NID_x509Certificate)
			is_read = read_certificate(archive, bag);
		else if (type == NID_safeContentsBag)
			is_read = read_bags(archive, PKCS12_SAFEBAG_get0_safes(bag), depth + 1);
		else
			note_bag(archive->file, bag, type);
	}
	return is_read;
}

static bag_list *decrypt_safe(struct archive *archive, PKCS7 *safe)
{
	if (!PKCS7_type_is_encrypted(safe) || !safe->d.encrypted ||
	    !charge_scheme(archive, safe->d.encrypted->enc_data->algorithm, NULL))
		return NULL;
	return PKCS12_unpack_p7encdata(safe, archive->password, archive->password_size);
}

static bool read_safes(struct archive *archive)
{
	STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(archive->pkcs12);
	bool is_read = safes != NULL;
	for (int i = 0; archive->err == ERR_OK && i < sk_PKCS7_num(safes); i++) {
		PKCS7 *safe = sk_PKCS7_value(safes, i);
		bag_list *bags = PKCS7_type_is_data(safe) ? PKCS12_unpack_p7data(safe)
		                                          : decrypt_safe(archive, safe);
		archive->has_decrypted |= bags && !PKCS7_type_is_data(safe);
		is_read &= read_bags(archive, bags, 0);
		sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
	}
	sk_PKCS7_pop_free(safes, PKCS7_free);
	return is_read;
}

static bool verify_mac(struct archive *archive)
{
	const X509_ALGOR *scheme;
	const ASN1_INTEGER *iterations;
	PKCS12_get0_mac(NULL, &scheme, NULL, &iterations, archive->pkcs12);
	return charge_scheme(archive, scheme, iterations) &&
	       PKCS12_verify_mac(archive->pkcs12, archive->password, archive->password_size);
}

static enum err report_failure(const struct archive *archive)
{
	const char *path = archive->file->path;
	if (archive->has_wrong_mac)
		return complain(archive->complaint, ERR_CONFIG,
		                "%s: the passphrase is right, but the integrity check fails: the "
		                "file is damaged, or has PBMAC1, which "
		                "needs OpenSSL 3.4. If you trust it, give it as - through a pipe "
		                "from: openssl pkcs12 -nomacver -noenc -in %s",
		                path, shell_word_quote(path).text);
	return complain(archive->complaint, ERR_CONFIG,
	                "%s: the passphrase is right, but a part cannot be read: it has a "
	                "passphrase of its own, or a cipher or "
	                "type of key that this host's OpenSSL lacks; export it again with one "
	                "passphrase and AES",
	                path);
}

/* Whether the password is right, or archive->err is set. Without a MAC that is right, only
 * decrypting tells. */
static bool open_archive(void *context, const struct secret *password)
{
	struct archive *archive = context;
	bool has_mac = PKCS12_mac_present(archive->pkcs12);
	archive->password = (const char *)password->data;
	archive->password_size = (int)password->size;
	archive->key_count = 0;
	archive->aliases[0] = '\0';
	archive->file->iterations = archive->iterations;
	archive->has_wrong_mac = has_mac && !verify_mac(archive);
	if (archive->has_wrong_mac && password->data && !password->size) /* NULL is tried next */
		return archive->err != ERR_OK;
	if ((read_safes(archive) && !archive->has_wrong_mac) || archive->err != ERR_OK)
		return true;
	if (archive->has_decrypted || (has_mac && !archive->has_wrong_mac))
		archive->err = report_failure(archive);
	EVP_PKEY_free(archive->file->key);
	archive->file->key = NULL;
	archive->has_wanted_key = false;
	return archive->err != ERR_OK;
}

static enum err read_archive(struct archive *archive)
{
	const struct key_file *file = archive->file;
	static uint8_t empty[1];
	derivation_load_ciphers();
	bool is_open = open_archive(archive, &(struct secret){ .data = empty }) ||
	               open_archive(archive, &(struct secret){ .data = NULL });
	if (!is_open && (file->use == KEY_FILE_FOR_RECIPIENT || file->use == KEY_FILE_FOR_REQUEST))
		return complain(archive->complaint, ERR_CONFIG,
		                "%s: is PKCS#12 with a passphrase, which this option does not "
		                "take; this prints its certificates: "
		                "openssl pkcs12 -legacy -nokeys -in %s",
		                file->path, shell_word_quote(file->path).text);
	enum err err = is_open ? ERR_OK
	                       : pki_passphrase_try(archive->file, open_archive, archive,
	                                            archive->complaint);
	if (err != ERR_OK || archive->err != ERR_OK)
		return err != ERR_OK ? err : archive->err;
	if (archive->key_count > 1 && !archive->has_wanted_key)
		return complain(archive->complaint, ERR_CONFIG,
		                "%s: holds %zu private keys; choose one with %s: %s", file->path,
		                archive->key_count,
		                file->use == KEY_FILE_FOR_KEY
		                        ? "`keytool -importkeystore -srcalias`"
		                        : "--label",
		                archive->aliases);
	return ERR_OK;
}

enum err pkcs12_decode(struct key_file *file, const unsigned char **at, long size,
                       struct complaint *complaint)
{
	struct archive archive = { .file = file,
		                   .pkcs12 = d2i_PKCS12(NULL, at, size),
		                   .iterations = file->iterations,
		                   .complaint = complaint };
	if (!archive.pkcs12)
		return ERR_MALFORMED;
	EVP_PKEY *earlier = file->key;
	file->key = NULL;
	enum err err = read_archive(&archive);
	PKCS12_free(archive.pkcs12);
	if (err == ERR_OK && earlier)
		return key_file_add_key(file, earlier, complaint);
	EVP_PKEY_free(earlier);
	return err;
}
