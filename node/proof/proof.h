/* Members prove themselves against each other, so that a key made through one opens on the others.
 * One thread leaves samples of this node's token in the directory, opens those of the other
 * members, and decides which kinds of keys are made here (proof_view.h). What it has opened is
 * remembered in the state folder, so a node that starts alone makes what it has proven. It has no
 * part in the use of keys: those open wherever they can. */
#pragma once
#include "node/node.h"
#include "common/messages/craton.pb-c.h"

struct proofs;

/* once the directory is open; NULL without memory */
struct proofs *proofs_create(struct node *node);
/* once consensus has started; false: there is no thread */
bool proofs_start(struct proofs *proofs);
/* Consensus is not used any more. The thread may be in the token still: proofs_destroy waits for
 * it. Accepts NULL, as the next two. */
void proofs_stop(struct proofs *proofs);
void proofs_destroy(struct proofs *proofs);
/* A setting changed, or the token serves again. Any thread; waits for nothing. */
void proofs_wake(struct proofs *proofs);

enum proof {
	PROOF_MADE_HERE,
	PROOF_MADE_ELSEWHERE,
	PROOF_NOT_MADE, /* no second member could open it */
	/* the node has just started, and has not tested the other members' samples yet */
	PROOF_PENDING,
};
/* Where a new key like this one is made. Reads only atomics once the samples are tested. */
enum proof proofs_look(struct node *node, const Craton__Object *object);

/* Whether this key is sealed as only other members open it: then a failure to open it here is no
 * fault of the key. As cheap. */
bool proofs_open_elsewhere(const struct node *node, const Craton__Object *object);

/* Whether some member's token is of another model than this node's. As cheap. */
bool proofs_are_tokens_unlike(const struct node *node);

/* What the members offer together: true if one has the mechanism for one of these uses. */
bool proofs_offers(struct node *node, CK_MECHANISM_TYPE type, CK_FLAGS uses);
/* The same as a list, sorted by type: NULL without memory. free(). */
Craton__MechanismInfo *proofs_list_offered(struct node *node, size_t *count);
