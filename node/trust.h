/* Whether the node accepts a certificate that has passed the handshake: a client's for as long as
 * its connection is open, another node's, and its own. */
#pragma once
#include "node/node.h"
#include "common/wire/transport/peer_certificate.h"

/* The state under which a client's certificate was last accepted. Each thread that checks has its
 * own. */
struct trust_stamp {
	uint64_t tls_generation, revocations;
	int64_t expires_ms; /* wall clock: of the certificate or an issuer */
};

struct trust_verdict {
	const char *rejection; /* a constant text for the log; NULL: the certificate is accepted */
	Craton__Revocation revocation;
};
/* Judges the certificate again if a revocation was applied, the TLS files were reloaded or its time
 * is over, and renews the stamp if it passes. At other times it costs two atomics and the clock. A
 * client without a certificate is accepted. */
struct trust_verdict trust_check_client(struct node *node,
                                        const struct peer_certificate *certificate,
                                        struct trust_stamp *stamp);
/* The same for revocations alone. */
struct trust_verdict trust_check_revocations(struct node *node,
                                             const struct peer_certificate *certificate,
                                             struct trust_stamp *stamp);

/* consensus_config.judge_certificate */
enum peer_standing trust_judge_peer(struct node *node, uint64_t id,
                                    const struct certificate_summary *certificate,
                                    bool is_in_contact);

/* Whether the node's own key is revoked. A revoked name does not count: the record of a later key
 * may not have reached this node. */
bool trust_is_own_key_revoked(struct node *node);
