/* Makes the Raft configuration follow the members' records (store/members.h). The leader takes one
 * step at a time: it adds a node as a learner, lets it vote once it has caught up, changes its
 * address, removes it. Each step is decided from records and configuration alone, so whatever ends
 * in the middle of one, the next leader goes on. */
#pragma once
#include "raft/consensus.h"
#include "store/members.h"

struct node;
struct membership;

/* present members, and removed ones that the configuration still has */
#define MEMBERSHIP_NODES_MAX (2 * NODES_MAX)

/* One node: what the cluster wants, and what is. */
struct membership_node {
	uint64_t id;
	const Craton__Member *member;            /* its record; NULL: it has none yet */
	const struct consensus_node *configured; /* NULL: the configuration lacks it */
	bool is_connected;
	/* too much of the log is missing for it to vote soon; known to the leader only */
	bool is_far_behind;
	uint64_t match_index; /* how much of the log it has; known to the leader only */
	int64_t retry_ms;     /* its last step failed; no other before then. 0: none failed */
};
struct membership_view {
	uint64_t self, leader; /* leader 0: none is known */
	int64_t now_ms;
	size_t count;
	struct membership_node nodes[MEMBERSHIP_NODES_MAX];
};

/* In this order, where several nodes need one. */
enum membership_step {
	MEMBERSHIP_RECORDS, /* make a record of a founder */
	MEMBERSHIP_MOVES,
	MEMBERSHIP_REMOVES,
	MEMBERSHIP_ADDS, /* as a learner */
	MEMBERSHIP_PROMOTES,
	MEMBERSHIP_HANDS_OVER, /* the leader is itself to be removed: one that stays has to lead */
	/* for a node that can't be reached, or that has to vote first, or until retry_ms */
	MEMBERSHIP_WAITS,
	MEMBERSHIP_IS_SETTLED,
};
struct membership_next {
	enum membership_step step;
	const struct membership_node *node; /* of the view; NULL where there is nothing to do */
};

/* The view of a node; what it points at is that of records and status. */
void membership_view_init(struct membership_view *view, uint64_t self,
                          const struct members *records, const struct consensus_status *status);
/* The node's index; view->count if there is none. */
size_t membership_view_find(const struct membership_view *view, uint64_t id);
/* The voter that leads next where the leader is to be removed: one that stays, and has most of the
 * log. NULL: there is none. */
const struct membership_node *membership_successor(const struct membership_view *view);
/* What this node needs, were it the only one. Pure, as is the next. */
enum membership_step membership_step_of(const struct membership_view *view,
                                        const struct membership_node *node);
struct membership_next membership_next(const struct membership_view *view);

/* What a view points at, as of now. */
struct membership_state {
	struct members records;
	struct consensus_status status;
	struct membership_view view;
};
/* to be released after ERR_OK */
enum err membership_look(struct node *node, struct membership_state *state);
void membership_state_release(struct membership_state *state);

struct membership *membership_create(struct node *node); /* NULL without memory */
void membership_destroy(struct membership *membership);  /* accepts NULL */
/* The reconciler's part: at most one step. Returns the ms until its next turn; 0 after a step that
 * was taken. */
int64_t membership_take_turn(struct membership *membership);
/* Why the last step for this node failed: known where it was taken, which is on the leader. "":
 * none failed. */
void membership_refusal(struct membership *membership, uint64_t id, struct complaint *why);

/* Addresses that change while the cluster has no majority, as when all nodes move at once. `craton
 * member move` then makes the node that it reaches look for the member at its new address
 * (consensus_redirect). That brings the majority back, and the move is recorded as usual. */

/* Logs the command if this node, which has found no majority, does not listen at its configured
 * address. */
void moves_advise(struct node *node);
/* Without a majority, looks for the member at `address` from now on. */
void moves_begin(struct node *node, const char *name, const struct address *address);
/* Records one move whose command has ended before the majority was back. ERR_OK also if there is
 * none. */
enum err moves_complete(struct node *node, const struct membership_state *state,
                        deadline_ms deadline);
