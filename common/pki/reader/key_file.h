/* Reads every certificate, signing request and key that a user gives to a command. A file may be in
 * PEM, Base64, DER, PKCS #7, PKCS #12 or OpenSSH's format. The format is detected from the content,
 * and not from the file's name.
 *
 * The files in a [tls] section and the texts in messages are always PEM. They have a smaller
 * reader, common/wire/transport/pem.h. */
#pragma once
#include "common/pki/reader/private_value.h"
#include <openssl/x509.h>

/* The largest file that is read, in bytes. */
#define KEY_FILE_SIZE_MAX (1 << 20)

/* The most certificates that a file may have, unless it is read with KEY_FILE_FOR_CERTIFICATES. */
#define KEY_FILE_CERTIFICATES_MAX 256

/* The most certificates in a file that is read with KEY_FILE_FOR_CERTIFICATES. This limit is
 * higher, because a list of authorities may fill the whole file. */
#define KEY_FILE_AUTHORITIES_MAX 4096

#define KEY_FILE_ALIAS_SIZE 256
#define KEY_FILE_OTHERS_MAX 16

/* The most iterations of key derivation from a passphrase that one file may demand in total.
 * Without a limit, a small file could keep a command busy for hours. */
#define KEY_FILE_ITERATIONS_MAX 10000000

/* The purpose for which a file is read. It decides which items are taken from the file. Keys that
 * the purpose does not need are not decrypted. */
enum key_file_use {
	/* Reads one private key, certificates, or both. This is the only purpose that refuses the
	 * whole file if one item in it is damaged. */
	KEY_FILE_FOR_IMPORT,

	/* Reads only the certificates. */
	KEY_FILE_FOR_CERTIFICATES,

	/* Reads the first private key. The file must not be readable by other users. */
	KEY_FILE_FOR_KEY,

	/* Reads the first certificate signing request. */
	KEY_FILE_FOR_REQUEST,

	/* Reads certificates and one public key, so that the caller can encrypt data for their
	 * owner. The user is never asked for a passphrase. */
	KEY_FILE_FOR_RECIPIENT,
};

/* The arguments and the results of reading one file. The caller sets the fields up to `passphrase`,
 * zeroes the rest, and finally calls key_file_finish. */
struct key_file {
	/* The file's path, or "-" for standard input. */
	const char *path;

	/* The file that holds the passphrase. If it is NULL, the user is asked at the terminal. */
	const char *passphrase_file;

	/* The friendlyName of the key to take from a PKCS #12 file with several keys. May be
	 * NULL. */
	const char *wanted_alias;

	enum key_file_use use;

	/* A passphrase to try first, or NULL. After reading, this is the passphrase that has
	 * decrypted the file. The struct owns it, and key_file_finish frees it. */
	struct secret *passphrase;

	/* ---- results */

	/* True if a passphrase was needed to read the file. */
	bool is_encrypted;

	/* The private key. It is NULL if the file has none, or if the key is in `value`. */
	EVP_PKEY *key;

	/* The private key in raw form, if it has a post-quantum algorithm that this version of
	 * OpenSSL lacks. */
	struct private_value value;

	/* The key's friendlyName in a PKCS #12 file, or an empty string. */
	char alias[KEY_FILE_ALIAS_SIZE];

	/* The file's certificates, without duplicates. */
	X509 *certificates[KEY_FILE_AUTHORITIES_MAX];

	size_t certificate_count;
	X509_REQ *request;
	EVP_PKEY *public_key;

	/* Descriptions of the items in the file that were not taken, for messages. An example is
	 * `the secret key "records"`. Only the first KEY_FILE_OTHERS_MAX are kept. */
	char others[KEY_FILE_OTHERS_MAX][128];

	/* The number of items that were not taken. It may exceed KEY_FILE_OTHERS_MAX. */
	size_t other_count;

	/* True if the file contains a private key, even if that key was not taken. */
	bool has_private_part;

	/* A message that says why a wanted item was left out, for example because it is damaged. It
	 * is empty if there is no warning. */
	struct complaint warning;

	/* The total iteration count of the passphrase-based key derivations (such as PBKDF2) in the
	 * parts of the file that were read so far. */
	uint64_t iterations;
};

/* Reads and parses the file at file->path, and fills in the results. On success, prints
 * file->warning on stderr if there is one. The caller calls key_file_finish, also after an error.
 *
 * Returns ERR_NOT_FOUND if the file does not exist, and ERR_CONFIG if it is unusable or contains
 * nothing that file->use asks for. */
enum err key_file_read(struct key_file *file, struct complaint *complaint);

/* Reads the raw bytes of a file, a pipe or "-" (standard input), without checking the file's
 * permissions. The caller frees *out with secret_destroy. Returns ERR_NOT_FOUND if the file does
 * not exist, and ERR_CONFIG if it cannot be read. */
enum err key_file_load(const char *path, struct secret **out, struct complaint *complaint);

/* Works like key_file_read, but parses `content` from memory, and does not print the warning. */
enum err key_file_parse(struct key_file *file, struct bytes content, struct complaint *complaint);

/* Returns true if a private key was taken from the file, into either `key` or `value`. */
bool key_file_has_key(const struct key_file *file);

/* Frees the keys, the certificates, the request and the passphrase in `file`. */
void key_file_finish(struct key_file *file);

/* ---- for the decoders of the file formats in common/pki/reader/ */

/* The kinds of item that a file can contain. */
enum key_file_part {
	KEY_FILE_PRIVATE_KEY,
	KEY_FILE_CERTIFICATE,
	KEY_FILE_REQUEST,
	KEY_FILE_PUBLIC_KEY
};

/* Returns true if an item of the kind `part` is wanted for the purpose for which the file is read
 * (file->use). Otherwise adds the item to the list of skipped items (file->others) and returns
 * false. If `part` is a private key, this call also sets file->has_private_part, whether the key is
 * wanted or not. */
bool key_file_admit(struct key_file *file, enum key_file_part part);

/* Adds the description of an item that was not taken to file->others, unless the same text is
 * already there. */
void key_file_note(struct key_file *file, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Stores a decoded private key in `file`, if file->use asks for one. Takes ownership of `key`, also
 * after an error. Returns ERR_CONFIG if `file` already has a different key. */
enum err key_file_add_key(struct key_file *file, EVP_PKEY *key, struct complaint *complaint);

/* Stores a decoded certificate in `file`, if file->use asks for certificates and it is not a
 * duplicate. Takes ownership of `certificate`, also after an error. Returns ERR_CONFIG if the file
 * has too many certificates. */
enum err key_file_add_certificate(struct key_file *file, X509 *certificate,
                                  struct complaint *complaint);

/* Returns the parameter set of a post-quantum key whose algorithm this version of OpenSSL lacks.
 * Returns NULL for any other key, and if `info` is NULL. */
const struct parameter_set *key_file_find_unknown_set(const PKCS8_PRIV_KEY_INFO *info);

/* Loads OpenSSL's legacy provider, if it is available, because exports from Windows and Java often
 * use RC2 or DES. Call it before decrypting any part of a file. */
void derivation_load_ciphers(void);

/* Adds the iteration count of the password-based `scheme` to file->iterations. Call it before
 * deriving a key with that scheme. Returns ERR_CONFIG if the total exceeds KEY_FILE_ITERATIONS_MAX.
 * `iterations` is for the MAC of PKCS #12, whose count is stored outside its scheme, and is
 * otherwise NULL. */
enum err derivation_charge(struct key_file *file, const X509_ALGOR *scheme,
                           const ASN1_INTEGER *iterations, struct complaint *complaint);

/* Decodes a PKCS #12 structure (RFC 7292) into `file`, and advances *at past it, as OpenSSL's d2i
 * functions do. If the bytes do not begin with such a structure, returns ERR_MALFORMED without an
 * error message. */
enum err pkcs12_decode(struct key_file *file, const unsigned char **at, long size,
                       struct complaint *complaint);

/* Decodes the content of an OPENSSH PRIVATE KEY block into `file`. The format is described in
 * PROTOCOL.key in OpenSSH's sources. If the content is damaged, returns ERR_MALFORMED without an
 * error message. */
enum err openssh_decode(struct key_file *file, struct bytes content, struct complaint *complaint);
