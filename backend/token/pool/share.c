/* The queue for a token's sessions, and each client's share of them. */
#include "backend/token/token_private.h"

static _Thread_local struct token_borrower *current;
static _Thread_local deadline_ms *current_deadline;
static _Thread_local bool wants_spare_sessions;

void token_set_borrower(struct token_borrower *borrower)
{
	current = borrower;
}

struct token_borrower *share_get_borrower(void)
{
	return current;
}

void share_want_spare_sessions(bool is_wanted)
{
	wants_spare_sessions = is_wanted;
}

bool share_wants_spare_sessions(void)
{
	return wants_spare_sessions;
}

struct queue_caller share_get_caller(void)
{
	if (!current)
		return (struct queue_caller){ 0, 0 };
	return (struct queue_caller){ current->client, current->process };
}

bool share_is_cancelled(void)
{
	return current && current->is_cancelled;
}

/* ---- the time of a request */

void share_set_deadline(deadline_ms *deadline)
{
	current_deadline = deadline;
}

void share_extend_deadline(int64_t ms)
{
	if (current_deadline)
		*current_deadline += ms;
}

int64_t share_begin_wait(const struct queue_progress *queue)
{
	if (current)
		current->queue = queue;
	return clock_ms();
}

void share_end_wait(int64_t begun_ms)
{
	if (current)
		current->queue = NULL;
	share_extend_deadline(clock_ms() - begun_ms);
}

/* ---- shares */

static bool is_generation(enum token_hold hold)
{
	return hold == TOKEN_HOLD_GENERATION || hold == TOKEN_HOLD_CURVE_PAIR;
}

static bool is_lent(const struct pool_entry *lease)
{
	return lease->state == LEASE_OUT || lease->state == LEASE_ASIDE;
}

/* The numbers of sessions that are lent to one client, or to all clients. */
struct holdings {
	size_t lent;
	size_t held; /* the lent sessions that are kept for long (enum token_hold) */
	size_t kinds[TOKEN_HOLD_COUNT];
	size_t running; /* the key generations that are within their time limit */
};

struct session_counts {
	size_t sessions; /* the number of sessions that the token allows, as far as known */
	struct holdings all, own;
};

static void add_lease(struct holdings *holdings, const struct pool_entry *lease)
{
	holdings->lent++;
	if (lease->hold != TOKEN_HOLD_NONE)
		holdings->held++;
	holdings->kinds[lease->hold]++;

	const struct token_borrower *borrower = lease->stay.borrower;
	if (is_generation(lease->hold) && !(borrower && borrower->is_abandoned))
		holdings->running++;
}

static struct session_counts count_leases_locked(const struct token *token, uint64_t client)
{
	struct session_counts census = { .sessions = 0 };
	bool has_refused = false;

	for (size_t i = 0; i < token->lease_count; i++) {
		const struct pool_entry *lease = &token->leases[i];
		if (lease->state == LEASE_ABSENT)
			has_refused = true;
		else if (lease->state != LEASE_CLOSED)
			census.sessions++;

		if (is_lent(lease))
			add_lease(&census.all, lease);
		if (is_lent(lease) && lease->stay.client == client)
			add_lease(&census.own, lease);
	}

	if (!has_refused)
		census.sessions = token->lease_count;

	/* Do not count the sessions beyond the pool's configured size. They are added only for
	 * short calls, and must not raise the quota for long uses such as key generations. */
	if (census.sessions > token->size.least)
		census.sessions = token->size.least;
	return census;
}

/* Decides whether a client may take a session for a long use (`hold`), that is, for a multi-part
 * operation or a key generation. The quota for long uses is half of the sessions for one client,
 * and three quarters for all clients together.
 *
 * If a quota is used up, the request fails (SHARE_FULL), with two exceptions for key generations.
 * A generation waits if another one is running, because that one has a time limit. And it starts at
 * once if only multi-part operations fill the common quota, because the application may finish
 * those only after the generation, in the same thread. */
static enum share_turn judge_hold(const struct session_counts *census, enum token_hold hold)
{
	const struct holdings *all = &census->all, *own = &census->own;
	if (hold == TOKEN_HOLD_NONE)
		return SHARE_TAKE;

	if (own->held >= census->sessions / 2 && own->kinds[hold])
		return is_generation(hold) && own->running ? SHARE_WAIT : SHARE_FULL;

	if (!all->held || all->held < census->sessions * 3 / 4)
		return SHARE_TAKE;
	if (is_generation(hold) && all->held == all->kinds[TOKEN_HOLD_PARTS])
		return SHARE_TAKE;
	return is_generation(hold) && all->running ? SHARE_WAIT : SHARE_FULL;
}

/* ---- the queue */

struct share_priority {
	enum share_turn turn;
	size_t rank; /* the waiter with the lowest rank is served first */
};

static size_t count_short_calls(const struct pool_entry *leases, size_t count, uint64_t client)
{
	size_t calls = 0;
	for (size_t i = 0; i < count; i++)
		if (leases[i].state == LEASE_OUT && leases[i].stay.is_counted &&
		    leases[i].stay.client == client)
			calls++;
	return calls;
}

/* Returns true if the waiter's client has reached the limit on its concurrent short calls in the
 * token (depth.h). The limit does not apply to a waiter that wants a session for long. Nor does it
 * apply to a thread that already uses a session, which would wait for its own call to end. */
static bool is_at_depth_locked(const struct token *token, const struct pool_waiter *waiter)
{
	if (!token->depth.limit || waiter->hold != TOKEN_HOLD_NONE || waiter->is_inside)
		return false;

	uint64_t client = waiter->entry.caller.client;
	size_t calls = count_short_calls(token->leases, token->lease_count, client) +
	               count_short_calls(token->keepers, TOKEN_KEEPERS_MAX, client);
	return calls >= depth_get_limit(&token->depth, clock_us());
}

/* Returns whether `waiter` may take a session, and its rank. The client with the fewest sessions
 * ranks first. Among clients with equally many, the one that was served last ranks behind the
 * others. */
static struct share_priority find_standing_locked(const struct token *token,
                                                  const struct pool_waiter *waiter)
{
	if (is_at_depth_locked(token, waiter))
		return (struct share_priority){ SHARE_YIELD, 0 };

	uint64_t client = waiter->entry.caller.client;
	struct session_counts census = count_leases_locked(token, client);
	size_t rank = 2 * census.own.lent;
	if (client == token->last_client)
		rank++;

	return (struct share_priority){ judge_hold(&census, waiter->hold), rank };
}

static bool is_alike(const struct pool_waiter *waiter, const struct pool_waiter *other)
{
	return other && waiter->entry.caller.client == other->entry.caller.client &&
	       waiter->hold == other->hold && waiter->is_inside == other->is_inside;
}

static struct pool_waiter *get_waiter(struct fair_entry *entry)
{
	return (struct pool_waiter *)entry;
}

/* Returns the waiter that gets the next free session, or NULL, and sets *rank to its rank. It also
 * wakes the waiters that must fail because their quota is used up. */
static struct pool_waiter *find_next_locked(struct token *token, size_t *rank)
{
	struct pool_waiter *next = NULL;
	const struct pool_waiter *judged = NULL;
	struct share_priority standing = { SHARE_WAIT, 0 };

	for (struct fair_entry *entry = token->waiters.first; entry; entry = entry->next) {
		struct pool_waiter *waiter = get_waiter(entry);
		if (is_alike(waiter, next))
			continue;
		if (!is_alike(waiter, judged))
			standing = find_standing_locked(token, waiter);
		judged = waiter;

		if (standing.turn == SHARE_FULL)
			pthread_cond_signal(&waiter->woken);
		if (standing.turn == SHARE_TAKE && (!next || standing.rank < *rank)) {
			next = waiter;
			*rank = standing.rank;
		}
		if (standing.turn != SHARE_FULL && !token->has_unlike_waiters)
			break;
	}

	return next;
}

size_t share_count_free_locked(const struct token *token)
{
	size_t lent = 0, places = 0;
	for (size_t i = 0; i < token->lease_count; i++) {
		if (is_lent(&token->leases[i]))
			lent++;
		if (token->leases[i].state != LEASE_ABSENT)
			places++;
	}

	places = places < token->size.limit ? places : token->size.limit;
	return places > lent ? places - lent : 0;
}

void share_wake_next_locked(struct token *token)
{
	size_t rank = 0;
	struct pool_waiter *next = find_next_locked(token, &rank);
	if (next && share_count_free_locked(token))
		pthread_cond_signal(&next->woken);
}

void share_wake_all_locked(struct token *token)
{
	for (struct fair_entry *entry = token->waiters.first; entry; entry = entry->next)
		pthread_cond_signal(&get_waiter(entry)->woken);
}

struct pool_waiter share_make_waiter_locked(struct token *token, enum token_hold hold)
{
	struct pool_waiter waiter = { .entry.caller = share_get_caller(),
		                      .hold = hold,
		                      .woken = PTHREAD_COND_INITIALIZER };
	if (token->depth.limit)
		waiter.is_inside = token_find_stay_locked(token, pthread_self()) != NULL;
	if (current && current->process != token->depth.last_process)
		depth_note_process(&token->depth, current->process, clock_us());
	return waiter;
}

/* Decides whether `waiter` may take a session, must wait, or fails. A thread may overtake the
 * waiting threads of its own client, because that saves a thread switch. It may not while the
 * token's concurrent calls are limited (depth.h). Only slow tokens get that limit, and there a
 * thread switch does not matter. */
enum share_turn share_judge_locked(struct token *token, const struct pool_waiter *waiter)
{
	size_t rank = 0;
	if (!token->waiters.first && waiter->hold == TOKEN_HOLD_NONE && !token->depth.limit)
		return SHARE_TAKE;
	if (is_generation(waiter->hold) && share_is_cancelled())
		return SHARE_CANCELLED;

	struct share_priority standing = find_standing_locked(token, waiter);
	if (standing.turn != SHARE_TAKE)
		return standing.turn;

	const struct pool_waiter *next = find_next_locked(token, &rank);
	if (next && rank < standing.rank)
		return SHARE_YIELD;
	if (token->depth.limit && next != waiter && is_alike(waiter, next))
		return SHARE_YIELD;
	return SHARE_TAKE;
}

static void add_waiter_locked(struct token *token, struct pool_waiter *waiter)
{
	/* Note whether this thread already uses a session, which exempts it from the limit on
	 * concurrent calls (depth.h). share_make_waiter_locked does so only while that limit is in
	 * force, but the limit may come into force during the wait. */
	waiter->is_inside = token_find_stay_locked(token, pthread_self()) != NULL;

	const struct pool_waiter *first = get_waiter(token->waiters.first);
	token->has_unlike_waiters = first &&
	                            (token->has_unlike_waiters || !is_alike(waiter, first));
	fair_queue_add(&token->waiters, &waiter->entry);

	if (waiter->hold == TOKEN_HOLD_NONE)
		token->short_waiters++;
	waiter->is_listed = true;
	waiter->begun_ms = share_begin_wait(&token->progress);
}

static void remove_waiter_locked(struct token *token, struct pool_waiter *waiter)
{
	fair_queue_remove(&token->waiters, &waiter->entry);
	if (waiter->hold == TOKEN_HOLD_NONE)
		token->short_waiters--;
	share_end_wait(waiter->begun_ms);
}

void share_wait_locked(struct token *token, struct pool_waiter *waiter, enum share_turn turn)
{
	if (!waiter->is_listed)
		add_waiter_locked(token, waiter);
	if (current && turn == SHARE_WAIT)
		current->is_queued = true;

	/* This thread may have been woken for a free session that it may not take. Wake the next
	 * waiter, so that the session does not stay unused. */
	if (turn != SHARE_TAKE)
		share_wake_next_locked(token);
	pthread_cond_wait(&waiter->woken, &token->lock);
}

void share_leave_locked(struct token *token, struct pool_waiter *waiter)
{
	if (waiter->is_listed) {
		remove_waiter_locked(token, waiter);
		pthread_cond_destroy(&waiter->woken);
	}

	if (current)
		current->is_queued = false;
	share_wake_next_locked(token);
}

void share_await_depth_locked(struct token *token)
{
	if (!token->depth.limit)
		return;

	struct pool_waiter waiter = share_make_waiter_locked(token, TOKEN_HOLD_NONE);
	while (!token_is_shut(token) && token->depth.limit && !waiter.is_inside) {
		enum share_turn turn = share_judge_locked(token, &waiter);
		if (turn == SHARE_TAKE)
			break;
		share_wait_locked(token, &waiter, turn);
	}
	share_leave_locked(token, &waiter);
}

/* ---- key generations that are cancelled or take too long */

void token_cancel_borrower(struct token *token, struct token_borrower *borrower)
{
	pthread_mutex_lock(&token->lock);
	borrower->is_cancelled = true;
	if (borrower->is_queued)
		share_wake_all_locked(token);
	pthread_mutex_unlock(&token->lock);
}

static const struct pool_entry *find_generation_locked(const struct token *token,
                                                       const struct token_borrower *borrower)
{
	for (size_t i = 0; i < token->lease_count; i++) {
		const struct pool_entry *lease = &token->leases[i];
		if (lease->state == LEASE_OUT && is_generation(lease->hold) &&
		    lease->stay.borrower == borrower)
			return lease;
	}
	return NULL;
}

enum generation_state token_watch_generation(struct token *token, struct token_borrower *borrower,
                                             int64_t limit_ms, int64_t *left_ms)
{
	pthread_mutex_lock(&token->lock);
	const struct pool_entry *lease = find_generation_locked(token, borrower);
	enum generation_state state = GENERATION_NONE;
	if (lease || borrower->is_queued)
		state = GENERATION_ACTIVE;

	int64_t elapsed_ms = lease ? clock_ms() - (lease->stay.since_us / 1000) : 0;
	*left_ms = limit_ms + 1 - elapsed_ms;
	if (*left_ms <= 0) {
		state = GENERATION_ABANDONED;
		borrower->is_abandoned = true;
		share_wake_next_locked(token);
	}
	pthread_mutex_unlock(&token->lock);
	return state;
}

bool token_is_generation_abandoned(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	bool is_abandoned = current && current->is_abandoned;
	pthread_mutex_unlock(&token->lock);
	return is_abandoned;
}

bool share_may_overrun_locked(const struct token *token, const struct pool_entry *lease)
{
	if (!is_generation(lease->hold) || !lease->stay.borrower || token_is_shut(token))
		return false;

	for (size_t i = 0; i < token->lease_count; i++) {
		const struct pool_entry *other = &token->leases[i];
		if (other->state != LEASE_ABSENT &&
		    !(is_lent(other) && other->hold != TOKEN_HOLD_NONE))
			return true;
	}
	return false;
}
