/* Lists of X.509 certificates. A chain begins with the certificate of an identity, followed by the
 * intermediate authorities that lead to the root. The list of an authority's file has any number of
 * roots and intermediates, in any order. */
#pragma once
#include "common/base/buf.h"
#include "common/pki/key.h"
#include "common/cryptoki/key_forms.h"
#include "common/wire/transport/tls.h"
#include <openssl/x509.h>

#define PKI_CERTIFICATES_SIZE_MAX (1 << 20) /* bytes of a file */
#define PKI_SERIAL_TEXT_SIZE 66

typedef STACK_OF(X509) pki_certificates;

/* All certificates of a message's PEM text (pem_read_certificates); never an empty list. The first
 * with a Craton identity comes first. ERR_CONFIG if there is none. */
enum err pki_certificates_parse(const void *data, size_t size, const char *source,
                                pki_certificates **out, struct complaint *complaint);
/* The same from a user's file in any form (key_file_read); ERR_NOT_FOUND if it does not exist.
 * `passphrase_file` is for PKCS #12, and may be NULL. */
enum err pki_certificates_load(const char *path, const char *passphrase_file,
                               pki_certificates **out, struct complaint *complaint);
/* The same for another person's certificate: ERR_CONFIG if the file also has a private key. */
enum err pki_certificates_load_public(const char *path, pki_certificates **out,
                                      struct complaint *complaint);
/* pki_certificates_load without a passphrase's file, for a file that a command has written. */
enum err pki_certificates_read(const char *path, pki_certificates **out,
                               struct complaint *complaint);
/* Appends them to `out` in PEM form. */
enum err pki_certificates_encode(const pki_certificates *certificates, struct buf *out,
                                 struct complaint *complaint);
/* The same as a text for free(). NULL without memory, or for an empty list. */
char *pki_certificates_format(const pki_certificates *certificates);
/* The same as a file with mode 0644, which is replaced atomically. */
enum err pki_certificates_save(const pki_certificates *certificates, const char *path,
                               struct complaint *complaint);
/* Whether the list, which may be NULL, has exactly this certificate. */
bool pki_certificates_contain(const pki_certificates *certificates, const X509 *certificate);
void pki_certificates_free(pki_certificates *certificates); /* accepts NULL */

struct pki_description {
	struct identity identity;
	struct key_forms key;
	char serial[PKI_SERIAL_TEXT_SIZE]; /* upper-case hex, as `openssl x509 -serial` prints it */
	int64_t not_before_s, not_after_s; /* Unix time */
};

/* False also if a date cannot be read. */
bool pki_is_valid_now(const X509 *certificate);
/* Describes the first certificate of a chain. ERR_CONFIG if it has no Craton identity, or
 * several. */
enum err pki_chain_describe(const pki_certificates *chain, const char *source,
                            struct pki_description *out, struct complaint *complaint);
/* Whether `key`, private or public, is that of the chain's first certificate. */
bool pki_chain_has_key(const pki_certificates *chain, const EVP_PKEY *key);
/* Checks a chain as a TLS peer will: `authorities` accept it (tls_trust.h), it is valid now, has
 * strong keys, names `expected` (identity_is), and is for a TLS client, a node's also for a server.
 * ERR_CONFIG otherwise.
 * The chain is then completed from `authorities` and put in order, without the root, so that a peer
 * needs the root alone. */
enum err pki_chain_verify(pki_certificates *chain, const pki_certificates *authorities,
                          const struct identity *expected, const char *source,
                          struct complaint *complaint);
