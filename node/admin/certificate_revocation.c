/* The handler that revokes a key or an identity (store/certificates.h). */
#include "node/admin/admin_private.h"
#include "node/client_table.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "node/trust.h"
#include "store/certificates.h"
#include <stdio.h>
#include <string.h>

#define REFUSE(context, ...) context_fail(context, CRATON__FAULT__FAULT_REFUSED, __VA_ARGS__)

struct revocation {
	Craton__CertificateInfo *target;
	struct consensus_status status;
	struct certificate_summary own;
	/* Certificates of a revoked identity that this node has seen. Their keys are revoked with it, so that they cannot be recorded again. */
	struct certificate_summary seen[REVOCATION_TARGETS_MAX - 1];
	size_t seen_count;
	Craton__CertificateInfo messages[REVOCATION_TARGETS_MAX - 1], *targets[REVOCATION_TARGETS_MAX];
	Craton__CertificatesRevoked change;
};

/* ---- the keys of an identity */

static void add_seen(struct revocation *revocation, const struct certificate_summary *certificate)
{
	if (strcmp(certificate->identity, revocation->target->identity) != 0 || revocation->seen_count == REVOCATION_TARGETS_MAX - 1)
		return;
	for (size_t i = 0; i < revocation->seen_count; i++)
		if (memcmp(revocation->seen[i].key, certificate->key, SHA256_SIZE) == 0)
			return;
	revocation->seen[revocation->seen_count++] = *certificate;
}

/* Without memory the identity is revoked all the same. */
static void add_last_client_key(struct node *node, struct revocation *revocation)
{
	Craton__ClientListReply *list = message_create(&craton__client_list_reply__descriptor);
	if (!list)
		return;
	bool is_whole = client_table_list(node->clients, list);
	for (size_t i = 0; is_whole && i < list->n_clients; i++) {
		struct certificate_summary certificate = { .expires_ms = list->clients[i]->expires_ms };
		snprintf(certificate.identity, sizeof certificate.identity, "client:%s", list->clients[i]->name);
		memcpy(certificate.key, list->clients[i]->key.data, SHA256_SIZE);
		add_seen(revocation, &certificate);
	}
	craton__client_list_reply__free_unpacked(list, NULL);
}

static void collect_targets(struct context *context, struct revocation *revocation)
{
	if (!revocation->target->key.len) {
		add_seen(revocation, &revocation->own);
		for (size_t i = 0; i < revocation->status.peer_count; i++)
			add_seen(revocation, &revocation->status.peers[i].certificate);
		if (context->client->certificate)
			add_seen(revocation, &context->client->certificate->summary);
		add_last_client_key(context->node, revocation);
	}
	revocation->targets[0] = revocation->target;
	for (size_t i = 0; i < revocation->seen_count; i++) {
		revocation->messages[i] = certificate_summary_message(&revocation->seen[i]);
		revocation->targets[i + 1] = &revocation->messages[i];
	}
	revocation->change.targets = revocation->targets;
	revocation->change.n_targets = revocation->seen_count + 1;
}

/* ---- the majority */

static bool has_target_key(const struct revocation *revocation, const struct certificate_summary *certificate)
{
	const ProtobufCBinaryData *key = &revocation->target->key;
	return key->len && memcmp(key->data, certificate->key, SHA256_SIZE) == 0;
}

static bool names_node(const struct revocation *revocation, const char *name)
{
	char identity[IDENTITY_TEXT_SIZE];
	snprintf(identity, sizeof identity, "node:%s", name);
	return strcmp(revocation->target->identity, identity) == 0;
}

static bool hits_self(const struct revocation *revocation)
{
	return revocation->target->key.len ? has_target_key(revocation, &revocation->own) : names_node(revocation, revocation->status.self.name);
}

/* A peer may have a newer certificate than it showed when it connected, so any key under its name counts. */
static bool hits_peer(const struct revocation *revocation, const struct consensus_peer *peer)
{
	return names_node(revocation, peer->node.name) || has_target_key(revocation, &peer->certificate);
}

/* The connections of a node that was just revoked may not have ended yet. */
static bool is_available(struct node *node, const struct consensus_peer *peer)
{
	return peer->connected && !peer->is_suspended && trust_judge_peer(node, peer->node.id, &peer->certificate, true) == PEER_ACCEPTED;
}

/* A revoked voter counts as a failed one until it is removed, and removing it needs a majority. */
static CK_RV check_majority(struct context *context, struct revocation *revocation)
{
	const struct consensus_status *status = &revocation->status;
	const char *hit = status->self.voter && hits_self(revocation) ? status->self.name : NULL;
	size_t voters = status->self.voter, left = status->self.voter && !hit;
	for (size_t i = 0; i < status->peer_count; i++) {
		const struct consensus_peer *peer = &status->peers[i];
		voters += peer->node.voter;
		if (peer->node.voter && hits_peer(revocation, peer))
			hit = peer->node.name;
		else
			left += peer->node.voter && is_available(context->node, peer);
	}
	revocation->change.is_conditional = hit != NULL;
	if (!hit || left > voters / 2)
		return CKR_OK;
	return REFUSE(context, "without %s only %zu of %zu voters would be left, which is no majority; %s. Or give %s a certificate with a new key, and then revoke "
	              "the old one by its file or serial", hit, left, voters,
	              voters < 3 ? "first add members until three vote" : "first start the voters that are down, or remove or replace them", hit);
}

/* ---- the request */

static CK_RV commit_revocation(struct context *context, struct revocation *revocation)
{
	Craton__Event event = EVENT_OF(CERTIFICATES_REVOKED, certificates_revoked, &revocation->change);
	struct request_record record;
	event.level = CERTIFICATES_LEVEL;
	CK_RV rv = change_once(context, &event, CKR_FUNCTION_FAILED, &record);
	if (record.outcome == OUTCOME_CONFLICT)
		return REFUSE(context, "another certificate was revoked at the same time; repeat the command");
	if (record.outcome == OUTCOME_OVER_QUOTA)
		return REFUSE(context, "the cluster's list of certificates is full (%d entries), so only a recorded certificate can be revoked, by its serial; to shut out "
		              "others, change to a new authority", CERTIFICATES_MAX);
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
	CK_RV rv = change_is_known(context, &key, &record) ? CKR_OK : check_majority(context, revocation);
	return rv == CKR_OK ? commit_revocation(context, revocation) : rv;
}

CK_RV answer_certificate_revoke(struct context *context)
{
	Craton__CertificateInfo *target = context->request->certificate_revoke;
	if (!certificate_entry_is_well_formed(target))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "\"%.80s\" is not an identity; use client:NAME, admin:NAME, backup:NAME, auditor:NAME or node:NAME",
		                    target->identity);
	CK_RV rv = gate_require(context, CERTIFICATES_LEVEL);
	if (rv != CKR_OK)
		return rv;
	struct revocation revocation = { .target = target, .change = CRATON__CERTIFICATES_REVOKED__INIT };
	return revoke_target(context, &revocation);
}

void audit_certificate_revoke(struct audit *audit)
{
	const Craton__CertificateInfo *body = audit->request->certificate_revoke;
	struct certificate_facts facts = audit_format_certificate(body);
	log_audit(audit, "revoke certificate identity=%s serial=%s key_hash=%s", body->identity, facts.serial, body->key.len ? facts.key : "all");
}
