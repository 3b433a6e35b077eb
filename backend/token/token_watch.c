/* Measures how long calls have been running in the token, to detect a token that hangs and to
 * report its load. */
#include "backend/token/token_private.h"

/* Returns entry `i` in a numbering of all entries that can have a running token call: first the
 * pool's entries, then token->keepers, and last token->service. */
static const struct pool_entry *lease_at_locked(const struct token *token, size_t i)
{
	if (i < token->lease_count)
		return &token->leases[i];
	return i < token->lease_count + TOKEN_KEEPERS_MAX ? &token->keepers[i - token->lease_count]
	                                                  : &token->service;
}

/* A short call may have to wait inside the token for a long call, and that wait does not count
 * towards its time limit. The wait that is not counted is at most this multiple of that limit. */
#define WAITS_LIMITS 2

/* Sets token->long_work_ms to now if a long call is running within its time limit. A token may do
 * one thing at a time, so short calls may be waiting for that call, and need not be hanging. */
static void note_long_work_locked(struct token *token, int64_t limit_ms, int64_t now_ms)
{
	for (size_t i = 0; i <= token->lease_count + TOKEN_KEEPERS_MAX; i++) {
		const struct pool_entry *lease = lease_at_locked(token, i);
		if (lease->state == LEASE_OUT && lease->stay.work == TOKEN_WORK_LONG &&
		    now_ms - lease->stay.since_us / 1000 <= limit_ms)
			token->long_work_ms = now_ms;
	}
}

/* Time that a call may have spent queued inside the token does not count towards its time limit.
 * That holds only until the other calls that have ended number more than WAITS_ROUNDS per session
 * in use. One per session would be too few: a token need not serve calls in order, and the ends of
 * some calls, such as Init functions, are not noted (token_note_step). */
#define WAITS_ROUNDS 4

/* Returns for how many milliseconds a thread's current token call has been running. `stay`
 * describes the thread's use of its session. A short call may have been queued inside the token
 * behind other calls. So the time of the calls that have ended during this one is subtracted. */
static int64_t find_own_age_locked(const struct token *token, const struct stay *stay,
                                   int64_t now_ms)
{
	if (stay->work == TOKEN_WORK_LONG)
		return now_ms - (stay->since_us / 1000);

	int64_t begun_us = stay->since_us + stay->earlier_us;
	int64_t waited_us = progress_get_waited_us(&token->progress, stay->mark,
	                                           WAITS_ROUNDS * token->stays_peak);
	if (!waited_us)
		return now_ms - (begun_us / 1000);

	/* `waited_us` can be too high, because the first of the other calls may have begun long
	 * before this one. This call has waited at most until the last of them ended. */
	int64_t served_from_us = begun_us + waited_us;
	if (served_from_us > token->progress.last_turn_us)
		served_from_us = token->progress.last_turn_us;
	return now_ms - (served_from_us / 1000);
}

/* The time of other calls that have ended is subtracted from a call's age, because it may have been
 * queued behind them. At most this multiple of its time limit is subtracted, because the call may
 * instead be hanging while the others run beside it. */
#define QUEUED_LIMITS 10

/* Returns the age in milliseconds that the hang detection compares with a call's time limit. For a
 * short call, the time that it may have been queued behind other calls is subtracted. That time is
 * capped, because otherwise a token that hangs in a long call would be detected late. */
static int64_t age_locked(const struct token *token, const struct stay *stay, int64_t limit_ms,
                          int64_t now_ms)
{
	int64_t own_ms = find_own_age_locked(token, stay, now_ms);
	int64_t begun_ms = (stay->since_us + stay->earlier_us) / 1000;
	if (stay->work == TOKEN_WORK_LONG)
		return own_ms;

	int64_t least_ms = now_ms - begun_ms - (QUEUED_LIMITS * limit_ms);
	if (own_ms < least_ms)
		own_ms = least_ms;

	int64_t waited_ms = token->long_work_ms - begun_ms;
	if (waited_ms <= 0)
		return own_ms;

	if (waited_ms > WAITS_LIMITS * limit_ms)
		waited_ms = WAITS_LIMITS * limit_ms;
	int64_t age_ms = now_ms - begun_ms - waited_ms;
	return age_ms < own_ms ? age_ms : own_ms;
}

/* Returns true if the thread holds a session, but is not in a token call: it waits inside the node
 * for another thread's call to end. It does not count as hanging, because the other thread's call
 * has a time limit of its own. */
static bool is_waiting_in_node(const struct stay *stay)
{
	return stay->work == TOKEN_WORK_SHORT && stay->borrower && stay->borrower->queue;
}

bool token_overdue(struct token *token, const int64_t limits_ms[TOKEN_WORK_COUNT],
                   struct token_call *out)
{
	int64_t now_ms = clock_ms(), worst_ms = 0, oldest_ms = 0;
	pthread_mutex_lock(&token->lock);
	note_long_work_locked(token, limits_ms[TOKEN_WORK_LONG], now_ms);

	for (size_t i = 0; i <= token->lease_count + TOKEN_KEEPERS_MAX; i++) {
		const struct pool_entry *lease = lease_at_locked(token, i);
		if (lease->state != LEASE_OUT || is_waiting_in_node(&lease->stay))
			continue;

		int64_t limit_ms = limits_ms[lease->stay.work];
		int64_t age_ms = age_locked(token, &lease->stay, limit_ms, now_ms);
		if (lease->stay.is_counted && age_ms > oldest_ms)
			oldest_ms = age_ms;
		if (age_ms - limit_ms <= worst_ms || share_may_overrun_locked(token, lease))
			continue;

		worst_ms = age_ms - limit_ms;
		*out = (struct token_call){ lease->stay.work, age_ms };
	}

	token->progress.oldest_ms = oldest_ms;
	pthread_mutex_unlock(&token->lock);
	return worst_ms > 0;
}

const struct stay *token_find_stay_locked(const struct token *token, pthread_t thread)
{
	for (size_t i = 0; i <= token->lease_count + TOKEN_KEEPERS_MAX; i++) {
		const struct pool_entry *lease = lease_at_locked(token, i);
		if (lease->state == LEASE_OUT && pthread_equal(lease->stay.thread, thread))
			return &lease->stay;
	}
	return NULL;
}

bool token_call_of(struct token *token, pthread_t thread, struct token_call *out)
{
	int64_t now_ms = clock_ms();
	pthread_mutex_lock(&token->lock);
	const struct stay *stay = token_find_stay_locked(token, thread);
	if (stay)
		*out = (struct token_call){ stay->work, find_own_age_locked(token, stay, now_ms) };
	pthread_mutex_unlock(&token->lock);
	return stay != NULL;
}

const struct queue_progress *token_get_progress(const struct token *token)
{
	return &token->progress;
}

/* Notes that the calling thread's token call has ended, and starts timing its next call, in each of
 * `leases` that the thread uses. A thread may use two sessions at once, but the ended call is
 * recorded only once in token->progress. */
static void note_steps_locked(struct token *token, struct pool_entry *leases, size_t count,
                              int64_t now_us)
{
	for (size_t i = 0; i < count; i++) {
		struct stay *stay = &leases[i].stay;
		if (leases[i].state != LEASE_OUT || !pthread_equal(stay->thread, pthread_self()))
			continue;

		if (token->progress.last_turn_us != now_us)
			progress_advance(&token->progress, stay->since_us + stay->earlier_us,
			                 now_us);
		stay->earlier_us = now_us - stay->since_us;
		stay->mark = progress_make_mark(&token->progress);
	}
}

void token_note_step_locked(struct token *token)
{
	int64_t now_us = clock_us();
	note_steps_locked(token, token->leases, token->lease_count, now_us);
	note_steps_locked(token, token->keepers, TOKEN_KEEPERS_MAX, now_us);
}

static void restart_stay_locked(struct token *token, struct pool_entry *lease)
{
	if (lease->state != LEASE_OUT || !pthread_equal(lease->stay.thread, pthread_self()))
		return;

	int64_t now_us = clock_us();
	token->busy_us += (uint64_t)(now_us - lease->stay.since_us);
	lease->stay.since_us = now_us;
	lease->stay.earlier_us = 0;
	lease->stay.mark = progress_make_mark(&token->progress);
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
