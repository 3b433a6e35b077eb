/* Decides whether the node still accepts a certificate that has passed the TLS handshake. A
 * client's certificate is checked again for as long as its connection is open. The certificates of
 * other nodes, and the node's own, are checked against the cluster's revocations. */
#pragma once
#include "node/node.h"
#include "common/wire/transport/peer_certificate.h"

/* The state under which a client's certificate was last accepted. While that state lasts, the
 * certificate needs no new check. Each thread that checks a certificate has its own stamp. */
struct trust_stamp {
	/* The values of tls_generation and directory_revocations at the last successful check. */
	uint64_t tls_generation, revocations;

	/* The wall clock time at which the certificate or one of its issuers expires. */
	int64_t expires_ms;
};

/* The result of checking a client's certificate. */
struct trust_verdict {
	/* The reason for rejecting the certificate, as a constant text for the log. It is NULL if
	 * the certificate is accepted. */
	const char *rejection;

	/* The kind of revocation, if that is the reason for the rejection. */
	Craton__Revocation revocation;
};

/* Checks that a connected client's certificate is still valid and not revoked, and updates `stamp`
 * if it is. The full check runs only if the revocations have changed, the TLS files were reloaded
 * or the certificate's time is over. Otherwise the call costs two atomic loads and a look at the
 * clock. A client without a certificate (NULL) is accepted. */
struct trust_verdict trust_check_client(struct node *node,
                                        const struct peer_certificate *certificate,
                                        struct trust_stamp *stamp);

/* Checks only that a client's certificate is not revoked, and updates `stamp` if it passes. Reads
 * the directory only if the revocations have changed since the stamp. A client without a
 * certificate (NULL) is accepted. */
struct trust_verdict trust_check_revocations(struct node *node,
                                             const struct peer_certificate *certificate,
                                             struct trust_stamp *stamp);

/* Decides from the revocations whether consensus accepts the certificate of the peer `id`. This
 * implements consensus_config.judge_certificate. If only the peer's name is revoked and this node
 * is not in contact with a majority, the peer may be accepted provisionally. A new node may have
 * joined under that name without this node's knowledge. */
enum peer_standing trust_judge_peer(struct node *node, uint64_t id,
                                    const struct certificate_summary *certificate,
                                    bool is_in_contact);

/* Returns true if the key of the node's own certificate is revoked. A revocation of the node's name
 * does not count, because the record that allows a later key under that name may not have reached
 * this node yet. */
bool trust_is_own_key_revoked(struct node *node);
