/* The state that the node reports. It combines the phase of the process (node->life: starting,
 * serving or stopping) with the state of its token. */
#include "common/base/log/log.h"
#include "node/node.h"
#include <signal.h>
#include <unistd.h>
#include <stdio.h>

enum node_state node_token_state(const struct node *node)
{
	return (enum node_state)atomic_load(&node->token_state);
}

bool node_is_up(const struct node *node)
{
	return atomic_load(&node->life) == NODE_SERVING;
}

enum node_state node_state(const struct node *node)
{
	enum node_state life = (enum node_state)atomic_load(&node->life),
			token = node_token_state(node);
	if (life == NODE_SERVING && node->is_below_floor)
		life = NODE_STARTING;
	return life == NODE_STOPPING || token == NODE_SERVING ? life : token;
}

static void say_state(enum node_state before, enum node_state now, const char *why)
{
	if (now == before)
		return;
	if (now == NODE_NEEDS_ENROLMENT)
		log_error("node",
		          "state changed state=\"%s\" was=\"%s\" reason=\"%s\" do=\"correct what "
		          "reason names; only if the token was wiped "
		          "or replaced: stop the node, and run cratond -c FILE "
		          "domain enroll\"",
		          node_state_name(now), node_state_name(before), why);
	else if (*why)
		log_warn("node", "state changed state=\"%s\" was=\"%s\" reason=\"%s\"",
		         node_state_name(now), node_state_name(before), why);
	else
		log_info("node", "state changed state=\"%s\" was=\"%s\"", node_state_name(now),
		         node_state_name(before));
}

void node_set_state(struct node *node, enum node_state state)
{
	pthread_mutex_lock(&node->state_lock);
	enum node_state before = node_state(node);
	if (atomic_load(&node->life) != NODE_STOPPING)
		atomic_store(&node->life, (int)state);
	enum node_state now = node_state(node);
	pthread_mutex_unlock(&node->state_lock);

	say_state(before, now, "");
}

void node_note_level(struct node *node)
{
	pthread_mutex_lock(&node->state_lock);
	enum node_state before = node_state(node);
	node->is_below_floor = directory_level(node->directory) < LEVEL_FLOOR;
	enum node_state now = node_state(node);
	pthread_mutex_unlock(&node->state_lock);

	say_state(before, now, "");
}

const char *node_explain_floor(struct node *node)
{
	uint32_t founded;
	struct id cluster;
	bool is_old = directory_cluster_id(node->directory, &cluster) &&
	              directory_read_founding_level(node->directory, &founded) == ERR_OK &&
	              founded < LEVEL_FLOOR;
	if (!is_old)
		return "waits for a majority of the cluster's nodes; start them";
	return "has the data of a release before " RELEASE_FLOOR
	       ", and waits for a majority of upgraded "
	       "nodes; upgrade all nodes, and start them";
}

void node_set_token(struct node *node, enum node_state state, const char *why)
{
	pthread_mutex_lock(&node->state_lock);
	enum node_state before = node_state(node);
	if (node_token_state(node) != NODE_TOKEN_HANGS || state == NODE_TOKEN_OUT) {
		atomic_store(&node->token_state, (int)state);
		snprintf(node->token_why.text, sizeof node->token_why.text, "%s", why);
	}

	enum node_state now = node_state(node);
	bool is_due = *why && reminder_is_due(&node->token_trouble, why);
	if (!*why)
		reminder_reset(&node->token_trouble);
	pthread_mutex_unlock(&node->state_lock);

	say_state(before, now, why);
	if (now == before && is_due)
		log_warn("node", "token still unavailable state=\"%s\" reason=\"%s\"",
		         node_state_name(now), why);
}

void node_explain_token(struct node *node, const char *why)
{
	pthread_mutex_lock(&node->state_lock);
	snprintf(node->token_why.text, sizeof node->token_why.text, "%s", why);
	pthread_mutex_unlock(&node->state_lock);
}

void node_token_why(struct node *node, struct complaint *out)
{
	pthread_mutex_lock(&node->state_lock);
	*out = node->token_why;
	pthread_mutex_unlock(&node->state_lock);
}

bool node_has_leader(struct node *node)
{
	struct consensus_status status;
	consensus_status(node->consensus, &status);
	return status.leader != 0;
}

bool node_is_held_by_disk(struct node *node)
{
	if (consensus_is_suspended(node->consensus, NULL))
		return true;
	return consensus_get_disk_stall_ms(node->consensus) &&
	       !consensus_has_majority(node->consensus);
}

bool node_leads(struct node *node)
{
	struct consensus_status status;
	consensus_status(node->consensus, &status);
	return status.role == ROLE_LEADER;
}

void node_expel(struct node *node)
{
	if (!atomic_exchange(&node->is_expelled, true))
		kill(getpid(), SIGTERM);
}
