/* What the watch (health.c) and the care (health_care.c) share. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/terminal/progress.h"
#include "node/health/health.h"
#include <pthread.h>

struct health {
	struct node *node;
	pthread_t watch_thread, care_thread;
	bool is_watched, is_cared_for;            /* the threads run, or are to be joined */
	int64_t hangs_since_ms, next_transfer_ms; /* the watch's own */
	_Atomic bool is_probed;      /* what the token can do is known: it has served */
	uint8_t probed[SHA256_SIZE]; /* the identity of the token that can do that, */
	/* and of the one that was opened last; the care's own, both, */
	uint8_t identity[SHA256_SIZE];
	deadline_ms next_probe_ms; /* and this: when a token that can do nothing is tried again */
	struct progress_lines survey_lines; /* in the log; the care's own */
	/* in the token at the start; constant after the first attempt */
	struct id recorded_cluster;
	/* of the token, in which its record was brought up to date; the care's own */
	uint64_t recorded_generation;
	uint64_t reclaimed_count; /* adapt_count after the last reinitialisation; the care's own */
	int64_t reclaim_attempts; /* since then; the care's own */
	pthread_mutex_t lock;     /* guards all below */
	pthread_cond_t changed;
	bool is_told, is_tried, may_go_on, is_stopping, has_ended;
	bool is_asked_for, is_lent; /* the token, by another process (health_lend) */
	enum err first;             /* how the first attempt ended, */
	struct complaint first_why; /* and why */
};

void *health_care(void *context);
/* Waits at most so long for `*flag`, or for the end; false at the end. */
bool health_rest(struct health *health, const bool *flag, int64_t ms);
/* Sets one of the flags under the lock, and wakes all waiting threads. */
void health_set_flag(struct health *health, bool *flag, bool value);
/* health_care.c: the token, shut and in a new generation. As token_reopen and domain_find. */
enum err health_open_token(struct health *health, struct complaint *why);
/* health_probe.c: learns what the admitted token can do, once a process. ERR_CLOSED: the node
 * stops. Else the token is not at work, or can do nothing, and `why` says so. */
enum err health_probe(struct health *health, struct complaint *why);
/* health_record.c, for the care. The first is for the first attempt; ERR_REFUSED: the node would
 * found a second cluster. The other needs an admitted token. */
enum err health_read_record(struct health *health, struct complaint *why);
void health_write_record(struct health *health);
/* health_lend.c, for the care: whether the token is asked for; and lends it until it is not. */
bool health_is_asked_for(struct health *health);
void health_lend_until_back(struct health *health);
/* health_care.c: finalises and reopens the paused token, without a change of state unless that
 * fails. */
void health_reinitialise(struct health *health);
/* health_reclaim.c, for the care, after a health check: reinitialises a module that leaks, if that
 * is due. May wait for some seconds. */
void health_reclaim_memory(struct health *health);
/* The token's state is this from now on. */
void health_say(struct health *health, enum node_state state, const char *why);
/* The same, and nobody gets in any more, and nobody waits. */
void health_take_out(struct health *health, enum node_state state, const char *why);
