/* The certificate of the peer of a TLS connection, and its comparison with the cluster's
 * revocations. The certificate is kept so that an open connection can be checked again: after a
 * revocation, after the file of trusted authorities has changed, and when the certificate
 * expires. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/key/key_forms.h"
#include "common/wire/transport/tls.h"

/* The most bytes of a serial number that are kept. RFC 5280, 4.1.2.2, allows 20. */
#define CERTIFICATE_SERIAL_MAX 32

/* The greatest size in bytes of CertificateInfo.issuers, which holds short hashes of the
 * authorities above a certificate (common/pki/issuers.h). */
#define ISSUER_MARKS_SIZE_MAX 32

/* The facts about a certificate that are needed to show it and to check it for revocation. */
struct certificate_summary {
	/* The role and name in the certificate, such as "client:web". The string is empty if the
	 * certificate has none. */
	char identity[IDENTITY_TEXT_SIZE];

	/* The SHA-256 of the SubjectPublicKeyInfo exactly as the certificate encodes it. */
	uint8_t key[SHA256_SIZE];

	/* The hashes of all common encodings of the public key. Keys are compared by these
	 * hashes. */
	struct key_forms forms;

	uint8_t serial[CERTIFICATE_SERIAL_MAX];
	size_t serial_size;

	/* The end of the certificate's validity, in milliseconds of Unix time. */
	int64_t expires_ms;
};

/* Fills `out` with the facts about `certificate`. Returns false if memory runs out. */
bool certificate_summarise(const X509 *certificate, struct certificate_summary *out);

/* Fills `out` with the facts about the certificate that `tls` presents to its peers. Returns false
 * if `tls` is NULL or memory runs out. */
bool certificate_summarise_own(struct tls *tls, struct certificate_summary *out);

/* Returns `summary` as a protobuf message. The message points into `summary`, which must outlive
 * it. */
Craton__CertificateInfo certificate_summary_message(const struct certificate_summary *summary);

/* Returns all hashes of the public key that `message` carries. There is one hash for each encoding
 * of the key. The list is empty if `message` names only an identity, such as "client:web", and no
 * key. */
struct key_forms certificate_get_forms(const Craton__CertificateInfo *message);

/* Looks up a certificate, given by its `identity` and the hashes of its `key`, in the cluster's
 * certificate `entries` (store/cluster/certificates.h). Returns REVOKED_KEY if an entry revokes the
 * key. Returns REVOKED_IDENTITY if an entry revokes the whole identity (such as "client:web"), and
 * this key has not been recorded for that identity since. Otherwise it returns NOT_REVOKED. */
Craton__Revocation certificate_find_revocation(Craton__CertificateInfo *const *entries,
                                               size_t count, const char *identity,
                                               const struct key_forms *key);

/* Returns true if `forget`, a request to delete entries from the cluster's list of certificates,
 * selects `entry`. The entry must have been made and last changed between forget->since_ms and
 * forget->until_ms. If forget->author names an administrator, the entry must also have been made by
 * that administrator, and must not be about that administrator's own key or identity. */
bool certificate_is_to_forget(const Craton__CertificateInfo *entry,
                              const Craton__CertificateForget *forget);

/* Finds the certificate renewals that are affected when `targets` are revoked, moves them to the
 * front of `renewals`, and returns their number. A renewal links an old certificate to the new one
 * that replaces it. It is affected if the old certificate's key or identity is among `targets`.
 * Chains are followed: if A was renewed to B and B to C, revoking A affects both renewals. */
size_t certificate_select_renewals(Craton__Renewal **renewals, size_t count,
                                   Craton__CertificateInfo *const *targets, size_t target_count);

/* The certificate that the peer presented in a TLS handshake, with the data that is needed to
 * verify it again later. */
struct peer_certificate {
	struct certificate_summary summary;

	/* The peer's certificate, or NULL if there is none, as on a Unix socket. */
	X509 *certificate;

	/* The chain of certificates that the peer sent with its own. */
	STACK_OF(X509) * sent;

	/* True if the peer was the server in the handshake. */
	bool is_of_server;

	/* The earliest expiry in the chain that the handshake verified, from the peer's certificate
	 * up to and including the authority. */
	int64_t chain_expires_ms;
};

/* Stores the peer's certificate of `ssl` in `out`. The handshake must be complete. `out` holds its
 * own references, and the caller must release them with peer_certificate_finish, even after an
 * error. Returns ERR_NO_MEMORY on failure. */
enum err peer_certificate_take(const SSL *ssl, struct peer_certificate *out);

struct channel;

/* Works like peer_certificate_take for a connected channel. For a Unix socket it succeeds, and
 * `out->certificate` is NULL. */
enum err peer_certificate_take_of_channel(const struct channel *channel,
                                          struct peer_certificate *out);

/* Releases the certificates that `peer` holds, and clears the structure. */
void peer_certificate_finish(struct peer_certificate *peer);

/* The value of `now_ms` that makes peer_certificate_verify ignore all validity dates. */
#define PEER_ANY_TIME 0

/* Verifies `peer` as a handshake at the wall clock time `now_ms` would, against the authorities
 * that `tls` currently trusts. If `now_ms` is PEER_ANY_TIME, validity dates are ignored. Returns
 * X509_V_OK and sets `*chain_expires_ms` to the earliest expiry in the verified chain, or returns
 * an X509_V_ERR_ code. Any thread may call it. */
int peer_certificate_verify(const struct peer_certificate *peer, struct tls *tls, int64_t now_ms,
                            int64_t *chain_expires_ms);
