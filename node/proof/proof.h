/* Tests whether the members' tokens can unwrap each other's keys, so that a key which one member
 * creates is usable on the others.
 *
 * One thread publishes sample keys of this node's token in the directory, and tries to unseal
 * (unwrap) the samples of the other members. From the results it decides which kinds of keys this
 * node creates (proof_view.h). The results are saved in the state folder, so a node that starts
 * alone still creates the kinds that it has tested. The module does not restrict the use of
 * existing keys, which are used on every member that can unseal them. */
#pragma once
#include "node/node.h"
#include "common/messages/craton.pb-c.h"

struct proofs;

/* Creates the module's state without starting its thread. The node's directory must be open.
 * Returns NULL if memory runs out. */
struct proofs *proofs_create(struct node *node);

/* Starts the thread that publishes and tests sample keys. Consensus must be running. Returns false
 * if the thread cannot be started. */
bool proofs_start(struct proofs *proofs);

/* Tells the thread to stop. When this returns, the thread makes no further use of consensus, but it
 * may still be in a call to the token. Accepts NULL. */
void proofs_stop(struct proofs *proofs);

/* Waits for the thread to end, and frees the module's state. Accepts NULL. */
void proofs_destroy(struct proofs *proofs);

/* Wakes the thread because a setting in the directory has changed, or because the token serves
 * again. Any thread may call this, and it does not wait. Accepts NULL. */
void proofs_wake(struct proofs *proofs);

/* The decision about which members create new keys of some kind. */
enum proof {
	/* This node creates such keys. */
	PROOF_MADE_HERE,

	/* This node leaves the creation of such keys to other members. */
	PROOF_MADE_ELSEWHERE,

	/* No member creates such keys, because no second member could unwrap them. */
	PROOF_NOT_MADE,

	/* The decision is not known yet. The node has just started and has not tested the other
	 * members' sample keys, or its last decision is out of date. */
	PROOF_PENDING,
};

/* Returns which members may create a new key of the same kind as `object`. Once the sample keys are
 * tested, the function reads only atomics, except that it confirms PROOF_NOT_MADE, and a
 * PROOF_MADE_ELSEWHERE that may be out of date, in the directory. */
enum proof proofs_look(struct node *node, const Craton__Object *object);

/* Returns true if `object` is a kind of key that other members create and that this node's token is
 * known not to unwrap. A failure to load it here then does not mean that the key is damaged. Reads
 * only atomics. */
bool proofs_open_elsewhere(const struct node *node, const Craton__Object *object);

/* Returns true if some member's token is of another model than this node's. Costs one atomic
 * load. */
bool proofs_are_tokens_unlike(const struct node *node);

/* Returns true if some member's token offers the mechanism `type` for at least one of the CKF_
 * flags in `uses`. */
bool proofs_offers(struct node *node, CK_MECHANISM_TYPE type, CK_FLAGS uses);

/* Returns the mechanisms that at least one member's token offers, sorted by type, and sets *count.
 * The caller frees the array with free(). Returns NULL if memory runs out or the directory cannot
 * be read. */
Craton__MechanismInfo *proofs_list_offered(struct node *node, size_t *count);
