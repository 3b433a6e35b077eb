/* Lends the node's token to another process of this host. The node closes the token for that time,
 * because some tokens allow only one process, and the SO cannot log in while the user is logged in.
 */
#include "common/base/wait.h"
#include "node/health/health_private.h"

/* While the node waits for the token's calls to end, it checks this often whether the other process
 * still wants the token. */
#define LOOK_MS 100

bool health_is_asked_for(struct health *health)
{
	pthread_mutex_lock(&health->lock);
	bool is_asked_for = health->is_asked_for && !health->is_stopping;
	pthread_mutex_unlock(&health->lock);
	return is_asked_for;
}

static void await_return(struct health *health)
{
	pthread_mutex_lock(&health->lock);
	while (health->is_asked_for && !health->is_stopping)
		pthread_cond_wait(&health->changed, &health->lock);
	pthread_mutex_unlock(&health->lock);
}

void health_lend_until_back(struct health *health)
{
	struct token *token = health->node->token;
	health_take_out(health, NODE_TOKEN_OUT,
	                "another process of this host uses it, to give the domain's keys to a "
	                "further node");

	while (health_is_asked_for(health) && !token_is_left(token, deadline_in(LOOK_MS)))
		;
	if (!health_is_asked_for(health) || token_stop(token) != ERR_OK)
		return;

	health_set_flag(health, &health->is_lent, true);
	await_return(health);
	health_set_flag(health, &health->is_lent, false);
}

enum err health_lend(struct health *health, deadline_ms deadline)
{
	pthread_mutex_lock(&health->lock);
	bool is_free = !health->is_asked_for && !health->is_stopping &&
	               node_token_state(health->node) == NODE_SERVING;
	if (is_free) {
		health->is_asked_for = health->is_told = true;
		pthread_cond_broadcast(&health->changed);
	}

	while (is_free && !health->is_lent && !health->is_stopping && !deadline_passed(deadline))
		wait_until(&health->changed, &health->lock, deadline);

	bool is_lent = is_free && health->is_lent;
	if (is_free && !is_lent)
		health->is_asked_for = false;
	pthread_mutex_unlock(&health->lock);
	return is_lent ? ERR_OK : is_free ? ERR_TIMEOUT : ERR_BUSY;
}

void health_take_back(struct health *health)
{
	health_set_flag(health, &health->is_asked_for, false);
}
