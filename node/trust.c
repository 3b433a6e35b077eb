#include "node/trust.h"
#include "store/cluster/certificates.h"
#include "store/cluster/members.h"
#include <openssl/x509.h>

/* ---- Clients */

struct trust_verdict trust_check_revocations(struct node *node,
                                             const struct peer_certificate *certificate,
                                             struct trust_stamp *stamp)
{
	struct trust_verdict verdict = { .rejection = NULL };
	/* Read the number of revocations before the list of certificates. If a revocation arrives
	 * between the two reads, `stamp` gets the older number, so the next call checks the list
	 * again. */
	uint64_t revocations = directory_revocations(node->directory);
	if (!certificate || revocations == stamp->revocations)
		return verdict;

	if (certificates_judge(node->directory, certificate->summary.identity,
	                       &certificate->summary.forms, &verdict.revocation) != ERR_OK)
		return (struct trust_verdict){ .rejection = "the revocations cannot be read" };

	if (verdict.revocation == CRATON__REVOCATION__NOT_REVOKED)
		stamp->revocations = revocations;
	else
		verdict.rejection = "certificate revoked";
	return verdict;
}

struct trust_verdict trust_check_client(struct node *node,
                                        const struct peer_certificate *certificate,
                                        struct trust_stamp *stamp)
{
	if (!certificate)
		return (struct trust_verdict){ .rejection = NULL };

	uint64_t generation = tls_generation(node->tls);
	int64_t now_ms = clock_wall_ms();
	if (generation != stamp->tls_generation || now_ms >= stamp->expires_ms) {
		int result = peer_certificate_verify(certificate, node->tls, now_ms,
		                                     &stamp->expires_ms);
		if (result != X509_V_OK)
			return (struct trust_verdict){ .rejection = X509_verify_cert_error_string(
							       result) };
		stamp->tls_generation = generation;
	}

	return trust_check_revocations(node, certificate, stamp);
}

/* ---- Nodes */

/* Returns true if the peer `id`, whose name is revoked, may be a new node that joined under that
 * name after the revocation. Returns false if this node's records show the member `id` as revoked
 * or removed, or if they cannot be read. */
static bool may_be_successor(struct node *node, uint64_t id)
{
	struct members members;
	if (members_read(node->directory, &members) != ERR_OK)
		return false;

	const Craton__MemberRecord *record = members_find_id(&members, id);
	bool may = !record || !(record->member->is_revoked || member_is_removed(record->member));
	members_finish(&members);
	return may;
}

/* Decides whether to accept a peer's certificate. A node whose log is behind may know that a name
 * was revoked, but not that a new node has joined under that name. If the new node is the leader,
 * no other can bring this node up to date. So a peer whose name is revoked, but not its key, may be
 * accepted provisionally while this node has no contact with a majority. */
enum peer_standing trust_judge_peer(struct node *node, uint64_t id,
                                    const struct certificate_summary *certificate,
                                    bool is_in_contact)
{
	Craton__Revocation revocation;
	if (certificates_judge(node->directory, certificate->identity, &certificate->forms,
	                       &revocation) != ERR_OK)
		return PEER_REFUSED;

	if (revocation == CRATON__REVOCATION__NOT_REVOKED)
		return PEER_ACCEPTED;
	if (revocation == CRATON__REVOCATION__REVOKED_KEY || is_in_contact)
		return PEER_REVOKED;
	return may_be_successor(node, id) ? PEER_PROVISIONAL : PEER_REFUSED;
}

bool trust_is_own_key_revoked(struct node *node)
{
	struct certificate_summary own;
	Craton__Revocation revocation;
	if (!directory_revocations(node->directory))
		return false;
	if (!certificate_summarise_own(node->tls, &own))
		return false;

	enum err err = certificates_judge(node->directory, own.identity, &own.forms, &revocation);
	return err == ERR_OK && revocation == CRATON__REVOCATION__REVOKED_KEY;
}
