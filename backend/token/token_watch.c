/* How long calls have been in the token. */
#include "backend/token/token_private.h"

static const struct pool_entry *lease_at_locked(const struct token *token, size_t i)
{
	if (i < token->lease_count)
		return &token->leases[i];
	return i < token->lease_count + TOKEN_KEEPERS_MAX ? &token->keepers[i - token->lease_count]
	                                                  : &token->service;
}

#define WAITS_LIMITS 2 /* of a call's own may be spent on waiting for a longer one */

/* A token may do one thing at a time: while a long call is at work in it, and not overdue itself,
 * others may be waiting for their turn. */
static void note_long_work_locked(struct token *token, int64_t limit_ms, int64_t now_ms)
{
	for (size_t i = 0; i <= token->lease_count + TOKEN_KEEPERS_MAX; i++) {
		const struct pool_entry *lease = lease_at_locked(token, i);
		if (lease->state == LEASE_OUT && lease->stay.work == TOKEN_WORK_LONG &&
		    now_ms - lease->stay.since_us / 1000 <= limit_ms)
			token->long_work_ms = now_ms;
	}
}

/* How long it is at work, for all that can be known: it may have waited, but not for ever, or a
 * token that hangs in a long call would be found out late. */
static int64_t age_locked(const struct token *token, const struct stay *stay, int64_t limit_ms,
                          int64_t now_ms)
{
	int64_t waited_ms = stay->work == TOKEN_WORK_LONG
	                            ? 0
	                            : token->long_work_ms - stay->since_us / 1000;
	int64_t most_ms = WAITS_LIMITS * limit_ms;
	return now_ms - stay->since_us / 1000 -
	       (waited_ms < 0         ? 0
	        : waited_ms < most_ms ? waited_ms
	                              : most_ms);
}

bool token_overdue(struct token *token, const int64_t limits_ms[TOKEN_WORK_COUNT],
                   struct token_call *out)
{
	int64_t now_ms = clock_ms(), worst_ms = 0;
	pthread_mutex_lock(&token->lock);
	note_long_work_locked(token, limits_ms[TOKEN_WORK_LONG], now_ms);
	for (size_t i = 0; i <= token->lease_count + TOKEN_KEEPERS_MAX; i++) {
		const struct pool_entry *lease = lease_at_locked(token, i);
		int64_t age_ms = lease->state == LEASE_OUT
		                         ? age_locked(token, &lease->stay,
		                                      limits_ms[lease->stay.work], now_ms)
		                         : 0;
		int64_t beyond_ms = age_ms - limits_ms[lease->stay.work];
		if (lease->state != LEASE_OUT || beyond_ms <= worst_ms ||
		    share_may_overrun_locked(token, lease))
			continue;
		worst_ms = beyond_ms;
		*out = (struct token_call){ lease->stay.work, age_ms };
	}
	pthread_mutex_unlock(&token->lock);
	return worst_ms > 0;
}

bool token_call_of(struct token *token, pthread_t thread, struct token_call *out)
{
	bool is_in = false;
	int64_t now_ms = clock_ms();
	pthread_mutex_lock(&token->lock);
	for (size_t i = 0; !is_in && i <= token->lease_count + TOKEN_KEEPERS_MAX; i++) {
		const struct pool_entry *lease = lease_at_locked(token, i);
		is_in = lease->state == LEASE_OUT && pthread_equal(lease->stay.thread, thread);
		if (is_in)
			*out = (struct token_call){ lease->stay.work,
				                    now_ms - lease->stay.since_us / 1000 };
	}
	pthread_mutex_unlock(&token->lock);
	return is_in;
}

static void restart_stay_locked(struct token *token, struct pool_entry *lease)
{
	if (lease->state != LEASE_OUT || !pthread_equal(lease->stay.thread, pthread_self()))
		return;

	int64_t now_us = clock_us();
	token->busy_us += (uint64_t)(now_us - lease->stay.since_us);
	lease->stay.since_us = now_us;
}

void token_note_progress(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	restart_stay_locked(token, &token->service);
	for (size_t i = 0; i < token->lease_count; i++)
		restart_stay_locked(token, &token->leases[i]);
	pthread_mutex_unlock(&token->lock);
}

struct token_usage token_get_usage(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	struct token_usage usage = { .busy_us = token->busy_us,
		                     .sessions_max = token->lease_count };
	int64_t now_us = clock_us();
	for (size_t i = 0; i <= token->lease_count + TOKEN_KEEPERS_MAX; i++) {
		const struct pool_entry *lease = lease_at_locked(token, i);
		usage.sessions_max -= i < token->lease_count && lease->state == LEASE_ABSENT &&
		                      usage.sessions_max > 1;
		if (lease->state != LEASE_OUT)
			continue;
		usage.sessions_busy++;
		usage.busy_us += (uint64_t)(now_us - lease->stay.since_us);
	}
	if (usage.sessions_max > token->size.limit)
		usage.sessions_max = token->size.limit;
	pthread_mutex_unlock(&token->lock);
	return usage;
}
