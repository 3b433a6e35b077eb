/* Makes the Raft configuration follow the members' records in the directory
 * (store/cluster/members.h).
 *
 * The leader takes one step at a time. It adds a node as a learner, promotes it to a voter once it
 * has caught up, changes its address, or removes it. Each step is decided from the records and the
 * configuration alone. So if a leader fails in the middle of a step, the next leader continues. */
#pragma once
#include "raft/consensus.h"
#include "store/cluster/members.h"

struct node;
struct membership_task;

/* The largest number of nodes in a view. There is room for all present members, and for as many
 * removed members that are still in the Raft configuration. */
#define MEMBERSHIP_NODES_MAX (2 * NODES_MAX)

/* One node, with the state that its record asks for and its actual state in Raft. */
struct membership_node {
	uint64_t id;

	/* The node's record in the directory, or NULL if it has none yet. */
	const Craton__Member *member;

	/* The node's entry in the Raft configuration, or NULL if it is not in the configuration. */
	const struct consensus_node *configured;

	bool is_connected;

	/* True if the node lacks too much of the log to become a voter soon. Only the leader knows
	 * this, and on other nodes the field is false. */
	bool is_far_behind;

	/* The index up to which the node has the leader's log. Only the leader knows this. */
	uint64_t match_index;

	/* The earliest time for the next step for this node after a step has failed, by clock_ms().
	 * It is 0 if no step has failed. */
	int64_t retry_ms;
};

/* The facts from which the next change of the Raft configuration is decided. */
struct membership_view {
	/* The ids of this node and of the leader. `leader` is 0 if no leader is known. */
	uint64_t self, leader;

	/* The present time by clock_ms(), which is compared with each node's `retry_ms`. */
	int64_t now_ms;

	size_t count;
	struct membership_node nodes[MEMBERSHIP_NODES_MAX];
};

/* The steps that the leader can take for a node. If several nodes need a step, the step that comes
 * first in this list is taken first. */
enum membership_step {
	/* The leader writes a record for a founder, which is in the Raft configuration but has no
	 * record yet. */
	MEMBERSHIP_RECORDS,

	/* The leader changes the node's address in the configuration to the one in its record. */
	MEMBERSHIP_MOVES,

	/* The leader removes the node from the configuration. */
	MEMBERSHIP_REMOVES,

	/* The leader adds the node to the configuration as a learner. */
	MEMBERSHIP_ADDS,

	/* The leader makes a learner a voter. */
	MEMBERSHIP_PROMOTES,

	/* The leader is to be removed itself, so it hands leadership to a voter that stays. */
	MEMBERSHIP_HANDS_OVER,

	/* A step is needed but not possible yet. A learner is disconnected or far behind, a leader
	 * that is to be removed waits for another voter, or `retry_ms` has not come. */
	MEMBERSHIP_WAITS,

	/* No step is needed. */
	MEMBERSHIP_IS_SETTLED,
};

/* The result of membership_next. */
struct membership_next {
	enum membership_step step;

	/* The node that the step is for. It points into the view, and is NULL if `step` is
	 * MEMBERSHIP_IS_SETTLED. */
	const struct membership_node *node;
};

/* Builds the view of the node `self` from the members' `records` and its Raft `status`. The view
 * points into both, so they must outlive it. `now_ms` and each `retry_ms` are left 0. */
void membership_view_init(struct membership_view *view, uint64_t self,
                          const struct members *records, const struct consensus_status *status);

/* Returns the index in view->nodes of the node `id`, or view->count if the view lacks that node. */
size_t membership_view_find(const struct membership_view *view, uint64_t id);

/* Returns the voter that should take over from a leader which is to be removed. The successor must
 * be connected and must stay in the cluster. A node with a token is preferred to a witness, and
 * then the node that has most of the log. Returns NULL if no voter qualifies. */
const struct membership_node *membership_successor(const struct membership_view *view);

/* Returns the step that `node` needs, without regard to `retry_ms` or to the steps that other nodes
 * need. The function is pure. */
enum membership_step membership_step_of(const struct membership_view *view,
                                        const struct membership_node *node);

/* Returns the most urgent step that any node of the view needs, together with that node. The
 * function is pure. */
struct membership_next membership_next(const struct membership_view *view);

/* A view together with the members' records and the Raft status to which it points. */
struct membership_state {
	struct members records;
	struct consensus_status status;
	struct membership_view view;
};

/* Fills `state` from the directory and the present Raft status. After ERR_OK the caller frees it
 * with membership_state_release. */
enum err membership_look(struct node *node, struct membership_state *state);

void membership_state_release(struct membership_state *state);

/* Creates the state that membership_take_turn keeps between its calls. Returns NULL if memory runs
 * out. */
struct membership_task *membership_create(struct node *node);

/* Frees the result of membership_create. Accepts NULL. */
void membership_destroy(struct membership_task *membership);

/* On the leader, takes at most one step that changes the membership. On every node, also keeps the
 * node's address for applications up to date in its record, and stops a removed node that has lost
 * contact. The reconciler's thread calls this. Returns the number of milliseconds until it should
 * be called again, which is 0 after a successful step. */
int64_t membership_take_turn(struct membership_task *membership);

/* Copies to `why` the reason why the last membership step for the node `id` failed, or an empty
 * text if no failure is known. Only the leader that tried the step knows the reason. Any thread may
 * call this. */
void membership_refusal(struct membership_task *membership, uint64_t id, struct complaint *why);

/* ---- Addresses that change while the cluster has no majority, as when all nodes move at once.
 *
 * `craton member move` then makes the node that it reaches connect to the member at the new address
 * (consensus_redirect). That brings the majority back, and the move is then recorded as usual. */

/* Logs a warning that suggests `craton member move` if this node listens at another address than
 * the one in the Raft configuration. The node calls this when it finds no majority at its start. */
void moves_advise(struct node *node);

/* Makes this node connect to the member `name` at the new `address`, although the Raft
 * configuration still has the old one. This takes effect only if the node has no majority, or if
 * that member has been redirected before. */
void moves_begin(struct node *node, const char *name, const struct address *address);

/* Writes the new address from one earlier moves_begin into that member's record. This completes a
 * `craton member move` that ended before the majority was back. Returns ERR_OK also if no such move
 * is left, and ERR_TIMEOUT if there is still no majority. */
enum err moves_complete(struct node *node, const struct membership_state *state,
                        deadline_ms deadline);
