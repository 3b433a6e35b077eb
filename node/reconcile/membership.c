#include "node/reconcile/membership.h"
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "node/reconcile/member.h"
#include "node/node.h"
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEP_MS 2000  /* how long one step may hold up the reconciler */
#define RETRY_MS 2000 /* the time until a failed step is tried again */

/* A removed node stops after it has been out of contact for this many election timeouts. */
#define ELECTIONS_AWAITED 10

/* The time between turns while a step is needed. It is short, because the leader may change. */
#define LOOK_MS 500

/* The time between turns while no step is needed. A changed record wakes the thread earlier. */
#define LOOK_SETTLED_MS 10000

struct refusal {
	uint64_t id; /* the node whose step has failed */
	int64_t retry_ms;
	struct complaint why;
};

struct membership_task {
	struct node *node;
	struct reminder failure; /* limits the log lines about failed steps */

	/* The time since which this node has been both removed and out of contact, or 0. Only the
	 * reconciler's thread uses this field and `failure`. */
	int64_t alone_since_ms;

	pthread_mutex_t lock;
	/* The steps that have failed since the last successful one. `lock` guards them. */
	struct refusal refusals[MEMBERSHIP_NODES_MAX];
	size_t refusal_count;
};

/* ---- Failed steps */

static void note_refusal(struct membership_task *membership, uint64_t id,
                         const struct complaint *why)
{
	pthread_mutex_lock(&membership->lock);
	size_t i = 0;
	while (i < membership->refusal_count && membership->refusals[i].id != id)
		i++;
	if (i < MEMBERSHIP_NODES_MAX) {
		membership->refusals[i] = (struct refusal){ .id = id,
			                                    .retry_ms = clock_ms() + RETRY_MS,
			                                    .why = *why };
		membership->refusal_count += i == membership->refusal_count;
	}
	pthread_mutex_unlock(&membership->lock);
}

/* Forgets all failed steps, so that they can be retried at once. It is called after a successful
 * step, which may have removed the cause of their failure. */
static void forget_refusals(struct membership_task *membership)
{
	pthread_mutex_lock(&membership->lock);
	membership->refusal_count = 0;
	pthread_mutex_unlock(&membership->lock);
}

static const struct refusal *find_refusal_locked(const struct membership_task *membership,
                                                 uint64_t id)
{
	for (size_t i = 0; i < membership->refusal_count; i++)
		if (membership->refusals[i].id == id)
			return &membership->refusals[i];
	return NULL;
}

void membership_refusal(struct membership_task *membership, uint64_t id, struct complaint *why)
{
	pthread_mutex_lock(&membership->lock);
	const struct refusal *refusal = find_refusal_locked(membership, id);
	*why = refusal ? refusal->why : (struct complaint){ "" };
	pthread_mutex_unlock(&membership->lock);
}

static void add_refusals(struct membership_task *membership, struct membership_view *view)
{
	view->now_ms = clock_ms();
	pthread_mutex_lock(&membership->lock);
	for (size_t i = 0; i < view->count; i++) {
		const struct refusal *refusal = find_refusal_locked(membership, view->nodes[i].id);
		view->nodes[i].retry_ms = refusal ? refusal->retry_ms : 0;
	}
	pthread_mutex_unlock(&membership->lock);
}

/* ---- One step */

/* Writes the member record of a founder. All other members get theirs from an administrator's
 * request. */
static enum err record_founder(struct node *node, const struct consensus_node *founder,
                               struct complaint *why)
{
	char address[ADDRESS_TEXT_SIZE];
	Craton__Member member = CRATON__MEMBER__INIT;
	address_text(&founder->address, address);
	member.id = founder->id;
	/* The casts are safe: protobuf-c's strings are not const, but packing only reads them. */
	member.name = (char *)(uintptr_t)founder->name;
	member.address = address;
	member.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	if (founder->id == (uint64_t)node->config->id)
		member.client_address = (char *)(uintptr_t)node->config->client_address;

	enum err err = member_write(node, &member, 0, deadline_in(STEP_MS));
	return err == ERR_OK ? err : complain(why, err, "its record was not written");
}

static enum err add_node(struct node *node, const Craton__Member *member, struct complaint *why)
{
	struct consensus_node added = { .id = member->id };
	enum err err = address_parse(&added.address, member->address, why);
	if (err == ERR_OK && strlen(member->name) > IDENTITY_NAME_MAX)
		err = complain(why, ERR_CONFIG, "its name is too long");
	if (err != ERR_OK)
		return err;

	memcpy(added.name, member->name, strlen(member->name) + 1);
	return consensus_add(node->consensus, &added, deadline_in(STEP_MS), why);
}

static enum err move_node(struct node *node, const Craton__Member *member, struct complaint *why)
{
	struct address address;
	enum err err = address_parse(&address, member->address, why);
	return err == ERR_OK ? consensus_move(node->consensus, member->id, &address,
	                                      deadline_in(STEP_MS), why)
	                     : err;
}

static enum err hand_over(struct node *node, const struct membership_view *view,
                          struct complaint *why)
{
	const struct membership_node *successor = membership_successor(view);
	return consensus_transfer(node->consensus, successor ? successor->id : 0,
	                          deadline_in(STEP_MS), why);
}

static enum err take_step(struct node *node, const struct membership_view *view,
                          const struct membership_next *next, struct complaint *why)
{
	const struct membership_node *at = next->node;
	switch (next->step) {
	case MEMBERSHIP_RECORDS:
		return record_founder(node, at->configured, why);
	case MEMBERSHIP_HANDS_OVER:
		return hand_over(node, view, why);
	case MEMBERSHIP_MOVES:
		return move_node(node, at->member, why);
	case MEMBERSHIP_REMOVES:
		return consensus_remove(node->consensus, at->id, deadline_in(STEP_MS), why);
	case MEMBERSHIP_ADDS:
		return add_node(node, at->member, why);
	case MEMBERSHIP_PROMOTES:
		return consensus_promote(node->consensus, at->id, deadline_in(STEP_MS), why);
	case MEMBERSHIP_WAITS:
	case MEMBERSHIP_IS_SETTLED:
		break;
	}
	return ERR_OK;
}

static const char *const step_names[] = {
	[MEMBERSHIP_RECORDS] = "record", [MEMBERSHIP_HANDS_OVER] = "hand-over",
	[MEMBERSHIP_MOVES] = "move",     [MEMBERSHIP_REMOVES] = "remove",
	[MEMBERSHIP_ADDS] = "add",       [MEMBERSHIP_PROMOTES] = "promote",
};

/* Logs a failed step, but the same failure only now and then. It may repeat for hours, as when a
 * node that receives a large snapshot cannot be promoted. */
static void note_failure(struct membership_task *membership, enum membership_step step, uint64_t id,
                         enum err err, const struct complaint *why)
{
	char text[sizeof why->text + 64];
	snprintf(text, sizeof text, "step=%s id=%" PRIu64 " err=%s reason=\"%s\"", step_names[step],
	         id, err_name(err), why->text);
	if (reminder_is_due(&membership->failure, text))
		log_info("node",
		         "membership step failed step=%s id=%" PRIu64 " err=%s reason=\"%s\"",
		         step_names[step], id, err_name(err), why->text);
}

/* Takes the step `next` as the leader, and returns true if it has succeeded. */
static bool lead(struct membership_task *membership, const struct membership_view *view,
                 const struct membership_next *next)
{
	struct complaint why = { "" };
	uint64_t id = next->node->id;
	enum err err = take_step(membership->node, view, next, &why);
	if (err == ERR_OK) {
		log_info("node", "membership changed step=%s id=%" PRIu64, step_names[next->step],
		         id);
		forget_refusals(membership);
		return true;
	}

	note_failure(membership, next->step, id, err, &why);
	if (err != ERR_NOT_LEADER && err != ERR_CLOSED)
		note_refusal(membership, id, &why);
	return false;
}

/* ---- The reconciler's turn */

enum err membership_look(struct node *node, struct membership_state *state)
{
	enum err err = members_read(node->directory, &state->records);
	if (err != ERR_OK)
		return err;
	consensus_status(node->consensus, &state->status);
	membership_view_init(&state->view, (uint64_t)node->config->id, &state->records,
	                     &state->status);
	return ERR_OK;
}

void membership_state_release(struct membership_state *state)
{
	members_finish(&state->records);
}

/* Reads the membership into `state`, and decides the next step. After ERR_OK the caller releases
 * `state`. */
static enum err decide(struct membership_task *membership, struct membership_state *state,
                       struct membership_next *next)
{
	enum err err = membership_look(membership->node, state);
	if (err != ERR_OK)
		return err;
	add_refusals(membership, &state->view);
	*next = membership_next(&state->view);
	return ERR_OK;
}

/* Catches up, decides again, and takes the step if there still is one. A new leader may not yet
 * have applied the changes that its predecessor made. Returns true if a step was taken. */
static bool take_next_step(struct membership_task *membership)
{
	struct node *node = membership->node;
	struct membership_state state;
	struct membership_next next;
	uint64_t index;
	if (consensus_barrier(node->consensus, deadline_in(STEP_MS), &index) != ERR_OK ||
	    decide(membership, &state, &next) != ERR_OK)
		return false;

	bool is_taken = state.status.role == ROLE_LEADER && next.step < MEMBERSHIP_WAITS &&
	                lead(membership, &state.view, &next);
	membership_state_release(&state);
	return is_taken;
}

/* Writes the configured address at which applications reach this node into its member record, if
 * the record has another one. Returns ERR_OK also if there is nothing to do. */
static enum err announce(struct node *node, const struct members *records)
{
	const Craton__MemberRecord *record = members_find_id(records, (uint64_t)node->config->id);
	if (!record || member_is_removed(record->member) ||
	    strcmp(record->member->client_address, node->config->client_address) == 0)
		return ERR_OK;

	/* Write the address only while a majority is reachable. A second node that was started from
	 * a copy of this node's state never reaches a majority, and must not direct applications to
	 * itself. */
	if (!consensus_has_majority(node->consensus))
		return ERR_TIMEOUT;

	Craton__Member member = *record->member;
	member.client_address = (char *)(uintptr_t)node->config->client_address;
	return member_write(node, &member, record->version, deadline_in(STEP_MS));
}

/* Stops this node if it has been removed and is out of contact. A removed node keeps running while
 * the others may need its vote. Normally they tell it when it has left the Raft configuration. Out
 * of contact, it stops as soon as its own configuration no longer lists it, or else after
 * ELECTIONS_AWAITED election timeouts. */
static void end_if_removed(struct membership_task *membership, const struct membership_state *state)
{
	struct node *node = membership->node;
	const Craton__MemberRecord *record = members_find_id(&state->records,
	                                                     (uint64_t)node->config->id);
	if (!record || !member_is_removed(record->member) || consensus_in_contact(node->consensus))
		membership->alone_since_ms = 0;
	else if (!membership->alone_since_ms)
		membership->alone_since_ms = clock_ms();
	else if (!state->status.self.id || clock_ms() - membership->alone_since_ms >
	                                           ELECTIONS_AWAITED * node->config->election_ms)
		node_expel(node);
}

int64_t membership_take_turn(struct membership_task *membership)
{
	struct membership_state state;
	struct membership_next next;
	if (decide(membership, &state, &next) != ERR_OK)
		return RETRY_MS;

	bool leads = state.status.role == ROLE_LEADER;
	end_if_removed(membership, &state);
	enum err err = announce(membership->node, &state.records);
	if (err == ERR_OK)
		err = moves_complete(membership->node, &state, deadline_in(STEP_MS));
	membership_state_release(&state);

	if (err != ERR_OK)
		return LOOK_MS;
	if (next.step == MEMBERSHIP_IS_SETTLED)
		return LOOK_SETTLED_MS;
	if (!leads || next.step == MEMBERSHIP_WAITS)
		return LOOK_MS;
	return take_next_step(membership) ? 0 : LOOK_MS;
}

struct membership_task *membership_create(struct node *node)
{
	struct membership_task *membership = calloc(1, sizeof *membership);
	if (!membership)
		return NULL;
	membership->node = node;
	pthread_mutex_init(&membership->lock, NULL);
	return membership;
}

void membership_destroy(struct membership_task *membership)
{
	if (!membership)
		return;
	pthread_mutex_destroy(&membership->lock);
	free(membership);
}
