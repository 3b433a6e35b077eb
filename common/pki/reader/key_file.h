/* The reader of every certificate, request and key that a user gives to a command: PEM, Base64,
 * DER, PKCS #7, PKCS #12 or OpenSSH's own forms. The content tells the form, not the name. The
 * files of [tls] and the texts in messages are PEM, and have a small reader
 * (common/wire/transport/pem.h). */
#pragma once
#include "common/pki/reader/private_value.h"
#include <openssl/x509.h>

#define KEY_FILE_SIZE_MAX (1 << 20) /* bytes */
#define KEY_FILE_CERTIFICATES_MAX 256
/* instead, for KEY_FILE_FOR_CERTIFICATES: a list of authorities may fill the file */
#define KEY_FILE_AUTHORITIES_MAX 4096
#define KEY_FILE_ALIAS_SIZE 256
#define KEY_FILE_OTHERS_MAX 16
#define KEY_FILE_ITERATIONS_MAX 10000000 /* summed over all derivations from a passphrase */

/* Each use takes its own parts of a file, and decrypts no others. */
enum key_file_use {
	/* one private key, certificates, or both; the only use that refuses a file for a damaged
	 * part */
	KEY_FILE_FOR_IMPORT,
	KEY_FILE_FOR_CERTIFICATES,
	KEY_FILE_FOR_KEY,       /* the first private key, from a file that others cannot read */
	KEY_FILE_FOR_REQUEST,   /* the first request */
	KEY_FILE_FOR_RECIPIENT, /* certificates and one public key; never asks for a passphrase */
};

struct key_file {
	/* The caller sets these, and zeroes the rest. */
	const char *path;            /* "-": standard input */
	const char *passphrase_file; /* NULL: the terminal */
	const char *wanted_alias;    /* chooses among several keys of PKCS #12; may be NULL */
	enum key_file_use use;
	/* the file's own: one to try first, or NULL; afterwards the one that has opened it */
	struct secret *passphrase;

	bool is_encrypted;          /* a passphrase was needed */
	EVP_PKEY *key;              /* NULL: certificates alone, or `value` */
	struct private_value value; /* a post-quantum key of an algorithm that this OpenSSL lacks */
	char alias[KEY_FILE_ALIAS_SIZE]; /* the key's friendlyName in PKCS #12, or empty */
	X509 *certificates[KEY_FILE_AUTHORITIES_MAX]; /* each once */
	size_t certificate_count;
	X509_REQ *request;
	EVP_PKEY *public_key;
	/* the first parts that are in none of these fields, in words: the secret key "records" */
	char others[KEY_FILE_OTHERS_MAX][128];
	size_t other_count;       /* of all such parts */
	bool has_private_part;    /* also one that was not taken */
	struct complaint warning; /* why a part that the use takes was left out; or empty */
	uint64_t iterations;
};

/* Prints `warning` on stderr. ERR_NOT_FOUND if the file does not exist; ERR_CONFIG if it has no
 * part for the use. Finish the file after an error, too. */
enum err key_file_read(struct key_file *file, struct complaint *complaint);
/* Its two steps: the bytes of a file, a pipe or "-", and their meaning. */
enum err key_file_load(const char *path, struct secret **out, struct complaint *complaint);
enum err key_file_parse(struct key_file *file, struct bytes content, struct complaint *complaint);
bool key_file_has_key(const struct key_file *file);
void key_file_finish(struct key_file *file);

/* ---- for the decoders; a value belongs to the file from then on, also after an error */

enum key_file_part {
	KEY_FILE_PRIVATE_KEY,
	KEY_FILE_CERTIFICATE,
	KEY_FILE_REQUEST,
	KEY_FILE_PUBLIC_KEY
};

/* Whether the file's use takes such a part. If not, it is noted. */
bool key_file_admit(struct key_file *file, enum key_file_part part);
/* Adds to `others`, unless the same words are there. */
void key_file_note(struct key_file *file, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
enum err key_file_add_key(struct key_file *file, EVP_PKEY *key, struct complaint *complaint);
enum err key_file_add_certificate(struct key_file *file, X509 *certificate,
                                  struct complaint *complaint);
/* The parameter set of a post-quantum key, if this OpenSSL lacks its algorithm; else NULL. `info`
 * may be NULL. */
const struct parameter_set *key_file_find_unknown_set(const PKCS8_PRIV_KEY_INFO *info);
/* Call it before anything is decrypted. */
void derivation_load_ciphers(void);
/* Call it before a key is derived by `scheme`. `iterations` may be NULL; the MAC of PKCS #12 has
 * them beside its scheme. ERR_CONFIG beyond the limit. */
enum err derivation_charge(struct key_file *file, const X509_ALGOR *scheme,
                           const ASN1_INTEGER *iterations, struct complaint *complaint);

/* RFC 7292. Moves *at behind the structure, as OpenSSL's d2i functions do. ERR_MALFORMED, without a
 * complaint, if the bytes do not begin with one. */
enum err pkcs12_decode(struct key_file *file, const unsigned char **at, long size,
                       struct complaint *complaint);
/* The content of a block OPENSSH PRIVATE KEY (PROTOCOL.key in OpenSSH's sources). ERR_MALFORMED,
 * without a complaint, if it is damaged. */
enum err openssh_decode(struct key_file *file, struct bytes content, struct complaint *complaint);
