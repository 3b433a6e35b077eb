/* Decides which certificates of clients, administrators, auditors and backup jobs are in use, so
 * that their expiry is watched. Each node decides by itself, from the cluster's records and from
 * its own sightings (node/sightings.h). The functions are pure.
 *
 * The certificate that was recorded last for a name counts even if it has never connected, and so
 * does that of an approver's key. Any other counts from its first connection. A certificate stops
 * counting when it is revoked or replaced, and a replaced one counts again if it is used again. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>

struct expiry_facts {
	/* The cluster's certificates and renewals. */
	const Craton__CertificateListReply *records;

	/* The cluster's approvers, or NULL. */
	const Craton__Approvals *approvals;

	/* The node's sightings. */
	const Craton__Upkeep *seen;

	int64_t wall_ms;
};

/* Receives one certificate in use, with the address of its last use, which may be empty. `record`
 * is NULL if the cluster has none of it. Returns false to report a failure. */
typedef bool expiry_visitor(void *context, const Craton__Sighting *certificate,
                            const Craton__CertificateInfo *record);

/* Calls `visit` for each certificate in use. Returns false if that fails, or memory runs out. The
 * certificates of nodes are left out, because each node reports its own. */
bool expiry_visit_used(const struct expiry_facts *facts, expiry_visitor *visit, void *context);

/* Orders sightings by identity, key and expiry. Returns 0 if both are of one certificate. Both keys
 * must be SHA-256 hashes. */
int expiry_compare_certificates(const Craton__Sighting *a, const Craton__Sighting *b);

/* Returns true if a certificate that is valid for `left_s` more seconds is overdue for renewal.
 * Renewal is due in the last third of the lifetime, and overdue in the last quarter. Returns false
 * if the certificate has expired, or if `lifetime_s` is 0 or less, which means unknown. */
bool expiry_is_overdue(int64_t left_s, int64_t lifetime_s);

/* Returns true if `entry` is in the last quarter of its lifetime at `wall_ms`. The lifetime counts
 * from entry->recorded_ms, because a certificate is recorded when it is issued. */
bool expiry_is_entry_overdue(const Craton__CertificateInfo *entry, int64_t wall_ms);
