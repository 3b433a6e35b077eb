/* Frees the memory that SoftHSM leaks. It keeps a part of each destroyed session object until
 * C_Finalize, so the node reinitialises the module now and then, in a pause between requests.
 * Such a pause also serves to refresh a module's list of objects (health_ask_for_reload). */
#include "backend/token/adapt.h"
#include "node/health/health_private.h"
#include "node/pin/pin_watch.h"
#include "store/cluster/members.h"
#include <string.h>

/* The length of each member's turn to pause its token. */
#define TURN_MS 1000

/* The least time that a pause waits for short token calls to end. */
#define DRAIN_MS 100

/* The range and step of the time by which a pause of the token is announced in advance. That time
 * lets long work, such as a multi-part operation, end before the pause. */
#define NOTICE_MS_MIN 20
#define NOTICE_MS_STEP 500
#define NOTICE_MS_MAX 4000

/* The module is reinitialised after [token] reclaim_after objects have been created. That empties
 * the key cache, which is costly if the cache is large. So each loaded key raises the threshold by
 * this many objects. */
#define RELOAD_COST 8

/* Recognises a leaking module by its model name. The node cannot test for the leak: it would have
 * to measure the heap, which other threads change. */
static bool is_leaking(struct token *token)
{
	return memcmp(token_info(token).model, "SoftHSM", strlen("SoftHSM")) == 0;
}

/* Returns the time from `wall_ms` until this node's turn to pause its token. The members with a
 * token take turns by the wall clock, in the order of their ids, so that they do not pause at once.
 */
static int64_t find_turn_ms(struct node *node, int64_t wall_ms)
{
	struct members members;
	int64_t own_ms = 0, round_ms = TURN_MS;
	if (members_read(node->directory, &members) != ERR_OK)
		return 0;

	for (size_t i = 0; i < members.count; i++) {
		const Craton__Member *member = members.list[i]->member;
		own_ms += member_has_token(member) && member->id < (uint64_t)node->config->id
		                  ? TURN_MS
		                  : 0;
		round_ms += member_has_token(member) && member->id != (uint64_t)node->config->id
		                    ? TURN_MS
		                    : 0;
	}
	members_finish(&members);

	return round_ms - ((wall_ms - own_ms) % round_ms);
}

/* Sleeps for `ms`. Returns false if a health check is asked for, or the node stops serving. */
static bool rest_undisturbed(struct health *health, int64_t ms)
{
	deadline_ms deadline = deadline_in(ms);
	return health_rest(health, &health->is_told, ms) && deadline_passed(deadline) &&
	       node_state(health->node) == NODE_SERVING;
}

/* Waits for this node's turn, announces the pause, and pauses the token. Returns false if calls are
 * still running, or if the wait is interrupted. Long operations can overlap so that the token is
 * never idle, so new ones must wait while a pause is announced. The announcement is short, except
 * after 1, 2, 4, 8, ... failed attempts. If it were always long, one operation that never ends
 * would delay the others at every attempt. */
static bool pause_in_turn(struct health *health)
{
	int64_t failures = health->reclaim_attempts++;
	int64_t notice_ms = NOTICE_MS_MIN +
	                    (failures & (failures - 1) ? 0 : failures * NOTICE_MS_STEP);
	notice_ms = notice_ms < NOTICE_MS_MAX ? notice_ms : NOTICE_MS_MAX;

	if (!rest_undisturbed(health, find_turn_ms(health->node, clock_wall_ms() + notice_ms)))
		return false;

	token_set_pause(health->node->token, TOKEN_PAUSE_ANNOUNCED);
	return rest_undisturbed(health, notice_ms) &&
	       token_pause(health->node->token, deadline_in(DRAIN_MS + (notice_ms / 8)));
}

void health_ask_for_reload(struct health *health)
{
	health->is_reload_wanted = true;
	health_tell(health);
}

static bool has_leaked_enough(struct health *health)
{
	struct node *node = health->node;
	uint64_t limit = (uint64_t)node->config->reclaim_after,
		 loaded = key_cache_counts(node->key_cache).loaded;
	bool is_due = limit &&
	              adapt_count - health->reclaimed_count >= limit + (RELOAD_COST * loaded);
	return is_due && is_leaking(node->token);
}

void health_reload_if_due(struct health *health)
{
	struct node *node = health->node;
	bool is_due = health->is_reload_wanted || has_leaked_enough(health);
	if (!is_due || node_state(node) != NODE_SERVING)
		return;

	/* The node must log in again afterwards, so it first checks that its PIN is still right. */
	pin_watch_refresh(node->pin_watch, deadline_in(node->config->answer_limit_ms));
	if (pin_watch_get_state(node->pin_watch) == CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FITS &&
	    pause_in_turn(health)) {
		health->is_reload_wanted = false;
		health_reinitialise(health);
		health->reclaimed_count = adapt_count;
		health->reclaim_attempts = 0;
	}

	token_set_pause(node->token, TOKEN_PAUSE_NONE);
}
