/* SoftHSM keeps a part of each destroyed session object until C_Finalize. So the node reinitialises
 * it now and then, in a pause between requests. */
#include "backend/token/adapt.h"
#include "node/health/health_private.h"
#include "node/pin/pin_watch.h"
#include "store/cluster/members.h"
#include <string.h>

#define TURN_MS 1000
#define DRAIN_MS 100     /* for short uses to end */
#define NOTICE_MS_MIN 20 /* for long uses to end */
#define NOTICE_MS_STEP 500
#define NOTICE_MS_MAX 4000
/* further objects for each loaded key, so that a large cache is seldom emptied */
#define RELOAD_COST 8

/* This is no trait: a trial would have to measure the heap, which other threads change. */
static bool is_leaking(struct token *token)
{
	return memcmp(token_info(token).model, "SoftHSM", strlen("SoftHSM")) == 0;
}

/* The time from `wall_ms` to this node's turn. The members with a token take turns by the wall
 * clock, in the order of their ids. */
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

/* False if the thread is needed for something else. */
static bool rest_undisturbed(struct health *health, int64_t ms)
{
	deadline_ms deadline = deadline_in(ms);
	return health_rest(health, &health->is_told, ms) && deadline_passed(deadline) &&
	       node_state(health->node) == NODE_SERVING;
}

/* Long uses that overlap leave no gap by themselves. New ones are held back for longer after 1, 2,
 * 4, ... failures, and only then, because one that never ends would delay the others for
 * nothing. */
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

void health_reclaim_memory(struct health *health)
{
	struct node *node = health->node;
	uint64_t limit = (uint64_t)node->config->reclaim_after,
		 loaded = key_cache_counts(node->key_cache).loaded;
	bool is_due = limit &&
	              adapt_count - health->reclaimed_count >= limit + (RELOAD_COST * loaded);
	if (!is_due || !is_leaking(node->token) || node_state(node) != NODE_SERVING)
		return;
	/* with an outdated PIN the node could not log in again */
	pin_watch_refresh(node->pin_watch, deadline_in(node->config->answer_limit_ms));
	if (pin_watch_get_state(node->pin_watch) == CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FITS &&
	    pause_in_turn(health)) {
		health_reinitialise(health);
		health->reclaimed_count = adapt_count;
		health->reclaim_attempts = 0;
	}
	token_set_pause(node->token, TOKEN_PAUSE_NONE);
}
