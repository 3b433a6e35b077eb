/* The certificate at the other end of a TLS connection. It is kept so that the connection can be
 * judged again while it is open: after a revocation, after the authority's file has changed, and
 * when it expires. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/key_forms.h"
#include "common/wire/transport/tls.h"

#define CERTIFICATE_SERIAL_MAX 32 /* bytes; RFC 5280 4.1.2.2 allows 20 */
#define ISSUER_MARKS_SIZE_MAX 32  /* bytes of CertificateInfo.issuers */

struct certificate_summary {
	char identity[IDENTITY_TEXT_SIZE]; /* "client:web"; empty: the certificate has none */
	/* SHA-256 of the SubjectPublicKeyInfo as written, which is all that release 0.3.0
	 * compares */
	uint8_t key[SHA256_SIZE];
	struct key_forms forms; /* keys are compared by these */
	uint8_t serial[CERTIFICATE_SERIAL_MAX];
	size_t serial_size;
	int64_t expires_ms; /* wall clock */
};

/* False without memory. */
bool certificate_summarise(const X509 *certificate, struct certificate_summary *out);
/* The certificate that `tls` shows. False if `tls` is NULL, or without memory. */
bool certificate_summarise_own(struct tls *tls, struct certificate_summary *out);
/* The message points into `summary`. */
Craton__CertificateInfo certificate_summary_message(const struct certificate_summary *summary);
/* The hashes that a message has of its key; none if it is about an identity. */
struct key_forms certificate_get_forms(const Craton__CertificateInfo *message);
/* The verdict of a list of entries (store/certificates.h) on a certificate. */
Craton__Revocation certificate_find_revocation(Craton__CertificateInfo *const *entries,
                                               size_t count, const char *identity,
                                               const struct key_forms *key);
bool certificate_is_to_forget(const Craton__CertificateInfo *entry,
                              const Craton__CertificateForget *forget);
/* Moves to the front the renewals that end when `targets` are revoked: those of their keys or
 * identities, of their successors, and so on. Returns their number. */
size_t certificate_select_renewals(Craton__Renewal **renewals, size_t count,
                                   Craton__CertificateInfo *const *targets, size_t target_count);

struct peer_certificate {
	struct certificate_summary summary;
	X509 *certificate;     /* NULL: there is none, as on a Unix socket */
	STACK_OF(X509) * sent; /* the certificates that came with it */
	bool is_of_server;
	/* the earliest expiry between it and the authority, both included, as of the handshake */
	int64_t chain_expires_ms;
};

/* After the handshake. `out` has references of its own, and is to be finished in any case.
 * ERR_NO_MEMORY. */
enum err peer_certificate_take(const SSL *ssl, struct peer_certificate *out);
/* The same for a connected channel. Over a Unix socket `out` has no certificate. */
struct channel;
enum err peer_certificate_take_of_channel(const struct channel *channel,
                                          struct peer_certificate *out);
void peer_certificate_finish(struct peer_certificate *peer);

#define PEER_ANY_TIME 0
/* Verifies it as a handshake at the wall clock time `now_ms` would, under the authority that `tls`
 * has now. PEER_ANY_TIME ignores all dates. Returns an X509_V_ERR_ code, or X509_V_OK with the
 * earliest expiry of the new chain. From any thread. */
int peer_certificate_verify(const struct peer_certificate *peer, struct tls *tls, int64_t now_ms,
                            int64_t *chain_expires_ms);
