/* Reads, writes and verifies lists of X.509 certificates. The caller frees a list that it receives
 * with pki_certificates_free.
 *
 * A "chain" begins with the certificate of a node or client, followed by the intermediate
 * authorities that lead to the root. That certificate has a Craton identity, which is a
 * subjectAltName of the form URI:craton:KIND:NAME. A list of authorities has any number of roots
 * and intermediates, in any order. */
#pragma once
#include "common/base/buf.h"
#include "common/pki/key.h"
#include "common/cryptoki/key/key_forms.h"
#include "common/wire/transport/tls.h"
#include <openssl/types.h>

/* The largest size of a file or text with certificates, in bytes. */
#define PKI_CERTIFICATES_SIZE_MAX (1 << 20)

#define PKI_SERIAL_TEXT_SIZE 66

typedef STACK_OF(X509) pki_certificates;

/* Parses all certificates in a PEM text from a message (see pem_read_certificates). The first
 * certificate with a Craton identity (a subjectAltName URI:craton:KIND:NAME) is moved to the front.
 * `source` names the text in error messages. Returns ERR_CONFIG if the text has no certificate, so
 * the list is never empty. */
enum err pki_certificates_parse(const void *data, size_t size, const char *source,
                                pki_certificates **out, struct complaint *complaint);

/* Reads all certificates from a user's file, in any format that key_file_read accepts. The first
 * certificate of a node or client is moved to the front of the list. `passphrase_file` is for PKCS
 * #12, and may be NULL. Returns ERR_NOT_FOUND if the file does not exist, and ERR_CONFIG if it has
 * no certificate. */
enum err pki_certificates_load(const char *path, const char *passphrase_file,
                               pki_certificates **out, struct complaint *complaint);

/* Reads all certificates from a file that another person has supplied, as pki_certificates_load
 * does. Returns ERR_CONFIG if the file also contains a private key, which only its owner should
 * have. */
enum err pki_certificates_load_public(const char *path, pki_certificates **out,
                                      struct complaint *complaint);

/* Reads all certificates from the file at `path`, as pki_certificates_load does without a
 * passphrase file. Use it for a file that a Craton command has written. */
enum err pki_certificates_read(const char *path, pki_certificates **out,
                               struct complaint *complaint);

/* Appends the certificates to `out` in PEM form. */
enum err pki_certificates_encode(const pki_certificates *certificates, struct buf *out,
                                 struct complaint *complaint);

/* Returns the certificates as a string in PEM form, which the caller frees. Returns NULL if the
 * list is empty or too large, or if memory runs out. */
char *pki_certificates_format(const pki_certificates *certificates);

/* Writes the certificates in PEM form to a file with mode 0644. An existing file is replaced
 * atomically. */
enum err pki_certificates_save(const pki_certificates *certificates, const char *path,
                               struct complaint *complaint);

/* Returns true if the list contains exactly this certificate. The list may be NULL. */
bool pki_certificates_contain(const pki_certificates *certificates, const X509 *certificate);

/* Frees the list and its certificates. The list may be NULL. */
void pki_certificates_free(pki_certificates *certificates);

/* The main properties of a node's or client's certificate. */
struct pki_description {
	struct identity identity;

	/* The hashes that identify the certificate's public key (common/cryptoki/key/key_forms.h).
	 */
	struct key_forms key;

	/* The serial number in upper-case hex digits, as `openssl x509 -serial` prints it. */
	char serial[PKI_SERIAL_TEXT_SIZE];

	/* The start and the end of the certificate's validity, in Unix seconds. */
	int64_t not_before_s, not_after_s;
};

/* Returns true if the current time is within the certificate's validity period. Returns false if
 * one of its dates cannot be read. */
bool pki_is_valid_now(const X509 *certificate);

/* Fills `out` from the first certificate of `chain`, without verifying the chain. Returns
 * ERR_CONFIG if that certificate does not have exactly one Craton identity (a subjectAltName
 * URI:craton:KIND:NAME), or if its key or dates cannot be read. */
enum err pki_chain_describe(const pki_certificates *chain, const char *source,
                            struct pki_description *out, struct complaint *complaint);

/* Returns true if `key`, which may be private or public, belongs to the chain's first
 * certificate. */
bool pki_chain_has_key(const pki_certificates *chain, const EVP_PKEY *key);

/* Checks a chain as a TLS peer will, and returns ERR_CONFIG if the peer would refuse it. The chain
 * must lead to one of `authorities` (common/wire/transport/tls_trust.h), be valid now, and have
 * strong keys. The role and name in its first certificate must match `expected` (identity_is). It
 * must be usable by a TLS client, and a node's chain also by a TLS server.
 *
 * On success, `chain` is changed: it gets the missing intermediates from `authorities`, is put in
 * order, and loses the root. A peer then needs only the root to verify it. */
enum err pki_chain_verify(pki_certificates *chain, const pki_certificates *authorities,
                          const struct identity *expected, const char *source,
                          struct complaint *complaint);
