/* The handler that revokes a key or an identity (store/cluster/certificates.h). */
#include "node/admin/admin_private.h"
#include "node/client_table.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "node/trust.h"
#include "store/cluster/certificates.h"
#include <stdio.h>
#include <string.h>

#define REFUSE(context, ...) context_fail(context, CRATON__FAULT__FAULT_REFUSED, __VA_ARGS__)

/* The state of one request to revoke a key or an identity. */
struct revocation {
	Craton__CertificateInfo *target; /* a copy of the request's target */
	struct consensus_status status;
	struct certificate_summary own;
	struct key_forms key; /* the hashes of the target's key; none if an identity is revoked */
	Craton__CertificateListReply list;

	/* Further key hashes that are revoked together with the target:
	 * - If a name such as client:NAME is revoked, the keys that this node has seen under it.
	 *   Certificates for these keys can then not be recorded again.
	 * - The hash of each key's canonical encoding, which bars the key in all its encodings.
	 * - The hash of each key as its certificate encodes it, because the entries that
	 *   release 0.3.0 has recorded have only that hash. */
	struct certificate_summary seen[REVOCATION_TARGETS_MAX - 1];
	size_t seen_count;

	Craton__CertificateInfo messages[REVOCATION_TARGETS_MAX - 1],
		*targets[REVOCATION_TARGETS_MAX];
	Craton__CertificatesRevoked change;
};

/* ---- Further keys to revoke */

static bool hits_certificate(const struct revocation *revocation, const char *identity,
                             const struct key_forms *key)
{
	return revocation->key.count ? key_forms_match(&revocation->key, key)
	                             : strcmp(identity, revocation->target->identity) == 0;
}

/* Adds the certificate's key hash to the further keys, unless it is listed already or the list is
 * full. */
static void add_target(struct revocation *revocation, const struct certificate_summary *certificate)
{
	const ProtobufCBinaryData *key = &revocation->target->key;
	if (revocation->seen_count == REVOCATION_TARGETS_MAX - 1 ||
	    (key->len && memcmp(key->data, certificate->key, SHA256_SIZE) == 0))
		return;
	for (size_t i = 0; i < revocation->seen_count; i++)
		if (memcmp(revocation->seen[i].key, certificate->key, SHA256_SIZE) == 0)
			return;

	revocation->seen[revocation->seen_count++] = *certificate;
}

static void add_hash(struct revocation *revocation, const char *identity,
                     const uint8_t hash[SHA256_SIZE])
{
	struct certificate_summary certificate = { .serial_size = 0 };
	snprintf(certificate.identity, sizeof certificate.identity, "%s", identity);
	memcpy(certificate.key, hash, SHA256_SIZE);
	add_target(revocation, &certificate);
}

/* If the revocation covers `certificate`, adds two hashes of its key to the revoked ones: of the
 * key as the certificate encodes it, and of its canonical encoding. */
static void add_seen(struct revocation *revocation, const struct certificate_summary *certificate)
{
	if (!certificate->identity[0] ||
	    !hits_certificate(revocation, certificate->identity, &certificate->forms))
		return;

	add_target(revocation, certificate);
	if (certificate->forms.count)
		add_hash(revocation, certificate->identity, certificate->forms.hashes[0]);
}

static void add_recorded(struct revocation *revocation, const Craton__CertificateInfo *entry)
{
	struct key_forms key = certificate_get_forms(entry);
	if (entry->revoked_ms || !hits_certificate(revocation, entry->identity, &key))
		return;

	if (revocation->key.count)
		add_hash(revocation, entry->identity, entry->key.data);
	if (entry->forms.len)
		add_hash(revocation, entry->identity, key.hashes[0]);
}

/* Adds the key with which a revoked client last connected to this node. If memory runs out, that
 * key is left out, and the revocation goes ahead without it. */
static void add_last_client_key(struct node *node, struct revocation *revocation)
{
	Craton__ClientListReply *list = message_create(&craton__client_list_reply__descriptor);
	if (!list)
		return;

	bool is_whole = client_table_list(node->clients, list);
	for (size_t i = 0; is_whole && i < list->n_clients; i++) {
		struct certificate_summary certificate = { .expires_ms =
			                                           list->clients[i]->expires_ms };
		snprintf(certificate.identity, sizeof certificate.identity, "client:%s",
		         list->clients[i]->name);
		memcpy(certificate.key, list->clients[i]->key.data, SHA256_SIZE);
		key_forms_add(&certificate.forms, certificate.key);
		add_seen(revocation, &certificate);
	}

	craton__client_list_reply__free_unpacked(list, NULL);
}

static void collect_targets(struct context *context, struct revocation *revocation)
{
	if (revocation->key.count)
		add_hash(revocation, revocation->target->identity, revocation->key.hashes[0]);
	add_seen(revocation, &revocation->own);
	for (size_t i = 0; i < revocation->status.peer_count; i++)
		add_seen(revocation, &revocation->status.peers[i].certificate);
	if (context->client->certificate)
		add_seen(revocation, &context->client->certificate->summary);
	add_last_client_key(context->node, revocation);

	for (size_t i = 0; i < revocation->list.n_entries; i++)
		add_recorded(revocation, revocation->list.entries[i]);

	revocation->target->forms.len = 0;
	revocation->targets[0] = revocation->target;
	for (size_t i = 0; i < revocation->seen_count; i++) {
		revocation->messages[i] = certificate_summary_message(&revocation->seen[i]);
		revocation->messages[i].forms.len = 0;
		revocation->targets[i + 1] = &revocation->messages[i];
	}
	revocation->change.targets = revocation->targets;
	revocation->change.n_targets = revocation->seen_count + 1;
}

/* ---- Keeping a majority */

/* Returns true if the revocation covers the key of a node's `certificate`. Revoking a name such as
 * client:NAME also covers every key that was recorded under that name. */
static bool has_target_key(const struct revocation *revocation,
                           const struct certificate_summary *certificate)
{
	bool has_key = key_forms_match(&revocation->key, &certificate->forms);
	for (size_t i = 0; i < revocation->seen_count; i++)
		has_key |= key_forms_has(&certificate->forms, revocation->seen[i].key);
	for (size_t i = 0; !revocation->key.count && i < revocation->list.n_entries; i++) {
		const Craton__CertificateInfo *entry = revocation->list.entries[i];
		has_key |= entry->key.len && key_forms_has(&certificate->forms, entry->key.data) &&
		           strcmp(entry->identity, revocation->target->identity) == 0;
	}
	return has_key;
}

static bool names_node(const struct revocation *revocation, const char *name)
{
	char identity[IDENTITY_TEXT_SIZE];
	snprintf(identity, sizeof identity, "node:%s", name);
	return strcmp(revocation->target->identity, identity) == 0;
}

static bool hits_self(const struct revocation *revocation)
{
	return has_target_key(revocation, &revocation->own) ||
	       (!revocation->key.count && names_node(revocation, revocation->status.self.name));
}

/* Returns true if the revocation may shut out `peer`: it names the peer, or covers the key that the
 * peer has shown. Any key under the peer's name counts, because the peer may have changed its
 * certificate since it connected. */
static bool hits_peer(const struct revocation *revocation, const struct consensus_peer *peer)
{
	return names_node(revocation, peer->node.name) ||
	       has_target_key(revocation, &peer->certificate);
}

/* Returns true if `peer` can help to form a majority. Being connected is not enough, because the
 * connections of a node that was just revoked may not have ended yet. */
static bool is_available(struct node *node, const struct consensus_peer *peer)
{
	return peer->connected && !peer->is_suspended &&
	       trust_judge_peer(node, peer->node.id, &peer->certificate, true) == PEER_ACCEPTED;
}

/* Refuses to revoke a voter if the remaining voters would not form a majority. A revoked voter
 * counts as a failed one until it is removed, and removing it needs a majority. */
static CK_RV check_majority(struct context *context, struct revocation *revocation)
{
	const struct consensus_status *status = &revocation->status;
	const char *hit = status->self.voter && hits_self(revocation) ? status->self.name : NULL;
	size_t voters = status->self.voter, left = status->self.voter && !hit;

	/* Set `is_conditional` if the revocation hits any node, even a learner. The directory then
	 * drops the event if another revocation has come first. The flag also tells it that a node
	 * is hit, which may need approval. */
	revocation->change.is_conditional = hits_self(revocation);
	for (size_t i = 0; i < status->peer_count; i++) {
		const struct consensus_peer *peer = &status->peers[i];
		revocation->change.is_conditional |= hits_peer(revocation, peer);
		voters += peer->node.voter;
		if (peer->node.voter && hits_peer(revocation, peer))
			hit = peer->node.name;
		else
			left += peer->node.voter && is_available(context->node, peer);
	}

	if (!hit || left > voters / 2)
		return CKR_OK;
	return REFUSE(context,
	              "without %s only %zu of %zu voters would be left, which is no majority; %s. "
	              "Or give %s a certificate with a new key, and then revoke "
	              "the old one by its file or serial",
	              hit, left, voters,
	              voters < 3
	                      ? "first add members until three vote"
	                      : "first start the voters that are down, or remove or replace them",
	              hit);
}

/* ---- The request */

static CK_RV commit_revocation(struct context *context, struct revocation *revocation)
{
	Craton__Event event = EVENT_OF(CERTIFICATES_REVOKED, certificates_revoked,
	                               &revocation->change);
	struct request_record record = { .outcome = OUTCOME_DONE };

	CK_RV rv = change_once(context, &event, CKR_FUNCTION_FAILED, &record);
	if (record.outcome == OUTCOME_CONFLICT)
		return REFUSE(
			context,
			"another certificate was revoked at the same time; repeat the command");
	if (record.outcome == OUTCOME_OVER_QUOTA)
		return REFUSE(context,
		              "the cluster's list of certificates is full (%zu entries), so only a "
		              "recorded certificate can be revoked, by its "
		              "serial. " CERTIFICATES_FULL_ADVICE,
		              revocation->list.n_entries);
	return rv;
}

static CK_RV revoke_target(struct context *context, struct revocation *revocation)
{
	struct node *node = context->node;
	struct id key = change_key(0, &context->request->request_id, 0);
	struct request_record record;

	revocation->change.revocations = directory_revocations(node->directory);
	consensus_status(node->consensus, &revocation->status);
	if (node->tls && !certificate_summarise_own(node->tls, &revocation->own))
		return CKR_HOST_MEMORY;

	collect_targets(context, revocation);
	CK_RV rv = change_is_known(context, &key, &record) ? CKR_OK
	                                                   : check_majority(context, revocation);
	return rv == CKR_OK ? commit_revocation(context, revocation) : rv;
}

CK_RV answer_certificate_revoke(struct context *context)
{
	Craton__CertificateInfo target = *context->request->certificate_revoke;
	if (!certificate_entry_is_well_formed(&target))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "\"%.80s\" is not an identity; use client:NAME, admin:NAME, "
		                    "backup:NAME, auditor:NAME or node:NAME",
		                    target.identity);

	struct revocation revocation = { .target = &target,
		                         .key = certificate_get_forms(&target),
		                         .change = CRATON__CERTIFICATES_REVOKED__INIT };
	CK_RV rv = context_fail_err(context,
	                            certificates_read(context->node->directory, &revocation.list),
	                            "reading the certificates");
	if (rv == CKR_OK)
		rv = revoke_target(context, &revocation);
	certificates_release(&revocation.list);
	return rv;
}

void audit_certificate_revoke(struct audit *audit)
{
	const Craton__CertificateInfo *body = audit->request->certificate_revoke;
	struct certificate_facts facts = audit_format_certificate(body);
	log_audit(audit, "revoke certificate identity=%s serial=%s key_hash=%s", body->identity,
	          facts.serial, body->key.len ? facts.key : "all");
}
