/* The queue for a token's sessions, and each client's share of them. */
#include "backend/token/token_private.h"

static _Thread_local struct token_borrower *current;

void token_set_borrower(struct token_borrower *borrower)
{
	current = borrower;
}

struct token_borrower *share_get_borrower(void)
{
	return current;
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

struct holdings {
	size_t lent;
	size_t held; /* of these, for long */
	size_t kinds[TOKEN_HOLD_COUNT];
	size_t running; /* generations that are not abandoned */
};

struct session_counts {
	size_t sessions; /* that the token gives, as far as known */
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
	if (census.sessions > token->size.least) /* the pool grows for short calls only */
		census.sessions = token->size.least;
	return census;
}

/* A generation waits only for one that ends or is abandoned within the limit. The first one does
 * not depend on multi-part operations, which may belong to the same thread of the application. */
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
	size_t rank; /* the lowest is served first */
};

/* Clients with equally many sessions take turns. */
static struct share_priority find_standing_locked(const struct token *token,
                                                  const struct pool_waiter *waiter)
{
	struct session_counts census = count_leases_locked(token, waiter->client);
	size_t rank = 2 * census.own.lent;
	if (waiter->client == token->last_client)
		rank++;

	return (struct share_priority){ judge_hold(&census, waiter->hold), rank };
}

static bool is_alike(const struct pool_waiter *waiter, const struct pool_waiter *other)
{
	return other && waiter->client == other->client && waiter->hold == other->hold;
}

/* The waiter that gets the next free session, or NULL. Wakes those that have nothing left to wait
 * for. */
static struct pool_waiter *find_next_locked(struct token *token, size_t *rank)
{
	struct pool_waiter *next = NULL;
	const struct pool_waiter *judged = NULL;
	struct share_priority standing = { SHARE_WAIT, 0 };

	for (struct pool_waiter *waiter = token->waiters; waiter; waiter = waiter->next) {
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
	for (struct pool_waiter *waiter = token->waiters; waiter; waiter = waiter->next)
		pthread_cond_signal(&waiter->woken);
}

struct pool_waiter share_make_waiter(enum token_hold hold)
{
	return (struct pool_waiter){ .client = current ? current->client : 0,
		                     .hold = hold,
		                     .woken = PTHREAD_COND_INITIALIZER };
}

/* A borrower may pass the waiters of its own client: that saves a switch of threads. */
enum share_turn share_judge_locked(struct token *token, const struct pool_waiter *waiter)
{
	size_t rank = 0;
	if (!token->waiters && waiter->hold == TOKEN_HOLD_NONE)
		return SHARE_TAKE;
	if (is_generation(waiter->hold) && current && current->is_cancelled)
		return SHARE_CANCELLED;

	struct share_priority standing = find_standing_locked(token, waiter);
	if (standing.turn != SHARE_TAKE)
		return standing.turn;

	const struct pool_waiter *next = find_next_locked(token, &rank);
	if (next && rank < standing.rank)
		return SHARE_YIELD;
	return SHARE_TAKE;
}

static void add_waiter_locked(struct token *token, struct pool_waiter *waiter)
{
	struct pool_waiter *last = token->last_waiter;
	waiter->previous = last;
	token->has_unlike_waiters = last && (token->has_unlike_waiters || !is_alike(waiter, last));

	if (last)
		last->next = waiter;
	else
		token->waiters = waiter;
	token->last_waiter = waiter;

	if (waiter->hold == TOKEN_HOLD_NONE)
		token->short_waiters++;
	waiter->is_listed = true;
}

static void remove_waiter_locked(struct token *token, const struct pool_waiter *waiter)
{
	if (waiter->previous)
		waiter->previous->next = waiter->next;
	else
		token->waiters = waiter->next;

	if (waiter->next)
		waiter->next->previous = waiter->previous;
	else
		token->last_waiter = waiter->previous;

	if (waiter->hold == TOKEN_HOLD_NONE)
		token->short_waiters--;
}

void share_wait_locked(struct token *token, struct pool_waiter *waiter, enum share_turn turn)
{
	if (!waiter->is_listed)
		add_waiter_locked(token, waiter);
	if (current && turn == SHARE_WAIT)
		current->is_queued = true;

	/* This thread may have been woken for a session that it leaves to another waiter. */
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

/* ---- generations beyond the limit */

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
