/* A directory with approvals on, and administrators who send it events. */
#pragma once
#include "store/approvals.h"
#include "tests/unit/store/world.h"

#define EVENT_WITH(NAME, field, change) \
	(&(Craton__Event){ .base = PROTOBUF_C_MESSAGE_INIT(&craton__event__descriptor), \
	                   .change_case = CRATON__EVENT__CHANGE_##NAME, \
	                   .field = (change) })

/* The holder of a certificate. Its key hash is this number, followed by zeros. Root on a Unix
 * socket has key 0. */
struct holder {
	const char *identity;
	unsigned key;
};
#define ALICE ((struct holder){ "admin:alice", 1 })
#define BOB ((struct holder){ "admin:bob", 2 })
#define CAROL ((struct holder){ "admin:carol", 3 })
#define DAVE ((struct holder){ "admin:dave", 4 }) /* not an approver */
#define ROOT ((struct holder){ "user:root", 0 })

struct held_certificate {
	uint8_t key[SHA256_SIZE];
	Craton__CertificateInfo message;
};
/* Points into `out`. */
Craton__CertificateInfo *holder_describe(struct holder holder, struct held_certificate *out);

extern struct world cluster;
extern const char *cluster_node; /* the node that proposes */
extern uint32_t cluster_waiting; /* the act of the last OUTCOME_WAITS */

/* A new directory in place of the last one. Slot 1 is open to all. Alice, Bob and Carol are
 * approvers, and an act needs two votes. */
void cluster_renew(void);
void cluster_end(void);

enum outcome cluster_send(struct holder sender, const Craton__Event *event);
enum outcome cluster_set(struct holder sender, const char *name, const char *value);
enum outcome cluster_change_approver(struct holder sender, Craton__ApproverChange change,
                                     const char *name, struct holder approver);
enum outcome cluster_remove_slot(struct holder sender, uint32_t slot);
/* A target with key 0 is an identity. */
enum outcome cluster_revoke(struct holder sender, struct holder target);
enum outcome cluster_record(struct holder sender, struct holder holder);
/* With the words that the act has now. */
enum outcome cluster_vote(struct holder sender, uint32_t id);
enum outcome cluster_withdraw(struct holder sender, uint32_t id);
/* Empty if no such act waits. Valid until the next call. */
const char *cluster_get_words(uint32_t id);
