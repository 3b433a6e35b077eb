/* The session pool of an open token. It lends sessions to threads, makes threads wait for one, and
 * measures how long each thread uses its session. In this file, a lease is an entry of the pool,
 * and a stay is one period in which a thread uses a session. */
#include "backend/token/token_private.h"
#include <assert.h>

/* Before a client takes a session for a long use, the pool tries to open this many sessions. That
 * shows how many sessions the token really allows. Each client's quota for long uses is a fraction
 * of that number. */
#define SESSIONS_TRIED 32

static _Thread_local bool wants_fresh_sessions;

/* The token that the calling thread is using, and the number of its sessions (`stays`) that the
 * thread has borrowed. */
static _Thread_local struct {
	struct token *token;
	unsigned stays;
} entered;

void token_note_step(void)
{
	if (!entered.stays)
		return;

	pthread_mutex_lock(&entered.token->lock);
	token_note_step_locked(entered.token);
	pthread_mutex_unlock(&entered.token->lock);
}

void token_want_fresh_sessions(bool is_wanted)
{
	wants_fresh_sessions = is_wanted;
}

/* Lends the entry's session to the calling thread, and starts timing its use. */
static void begin_stay_locked(struct token *token, struct pool_entry *lease, enum token_work work)
{
	struct token_borrower *borrower = share_get_borrower();
	if (lease->state != LEASE_ASIDE)
		lease->hold = TOKEN_HOLD_NONE;

	lease->state = LEASE_OUT;
	lease->stay = (struct stay){ .since_us = clock_us(),
		                     .mark = progress_make_mark(&token->progress),
		                     .work = work,
		                     .thread = pthread_self(),
		                     .borrower = borrower,
		                     .client = borrower ? borrower->client : 0 };
	if (lease == &token->service)
		return;

	entered.stays = entered.token == token ? entered.stays + 1 : 1;
	entered.token = token;

	if (!token->stays)
		token->stays_peak = 0;
	if (++token->stays > token->stays_peak)
		token->stays_peak = token->stays;
}

/* Lends the entry's session for short work that is not optional. Such calls count towards the limit
 * on concurrent calls (depth.h). */
static void lease_enter_locked(struct token *token, struct pool_entry *lease)
{
	begin_stay_locked(token, lease, TOKEN_WORK_SHORT);
	lease->stay.is_counted = true;
	depth_enter(&token->depth, lease->stay.since_us);
}

static void announce_free_locked(struct token *token)
{
	share_wake_next_locked(token);
	if (token->is_single)
		pthread_cond_signal(&token->returned);
}

/* Records that the calling thread has stopped using the entry's session. Returns the duration of
 * that use in microseconds. */
static int64_t count_stay_locked(struct token *token, const struct pool_entry *lease)
{
	const struct stay *stay = &lease->stay;
	int64_t now_us = clock_us();
	int64_t stay_us = now_us - stay->since_us;
	token->busy_us += (uint64_t)stay_us;
	if (lease == &token->service)
		return stay_us;

	if (entered.token == token && entered.stays)
		entered.stays--;

	token->stays--;

	/* A shortcut for a fast call that ran alone in the token, while no thread was waiting. It
	 * has delayed no other call, so the bookkeeping below is skipped. */
	if (stay_us < DEPTH_PACE_MIN_US && stay->is_counted && !token->waiters.first &&
	    depth_leave_alone(&token->depth, stay_us))
		return stay_us;

	progress_advance(&token->progress, stay->since_us + stay->earlier_us, now_us);
	share_extend_deadline(stay_us / 1000);

	const struct depth_call call = { stay->since_us, now_us, token->short_waiters > 0 };
	if (stay->is_counted)
		depth_leave(&token->depth, &call);
	return stay_us;
}

/* ---- the size */

/* Limits the pool's growth to three quarters of the `available` sessions. The rest is left to the
 * token's other users, such as an enrolment. */
static void leave_sessions_locked(struct token *token, CK_ULONG available)
{
	if (available != CK_EFFECTIVELY_INFINITE && available != CK_UNAVAILABLE_INFORMATION)
		pool_size_cap(&token->size, available - (available / 4));
}

void pool_reset_locked(struct token *token)
{
	if (token->is_single)
		token->size = pool_size_make(1, 1);
	else
		token->size = pool_size_make(token->sessions_max, token->lease_max);
	token->lease_count = token->size.least;

	leave_sessions_locked(token, token->module.info.ulMaxSessionCount);
	leave_sessions_locked(token, token->module.info.ulMaxRwSessionCount);
}

bool token_double_pool(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	size_t doubled = (size_t)2 * TOKEN_SESSIONS_DEFAULT;
	size_t size = doubled < token->size.most ? doubled : token->size.most;
	bool is_larger = size > token->size.least;
	if (is_larger) {
		token->sessions_max = size;
		token->size = pool_size_make(size, token->size.most);
		if (token->lease_count < size)
			token->lease_count = size;
		announce_free_locked(token);
	}
	pthread_mutex_unlock(&token->lock);
	return is_larger;
}

/* Returns true if the entry lies beyond the pool's configured size. */
static bool is_further(const struct token *token, const struct pool_entry *lease)
{
	return lease >= token->leases + token->size.least;
}

static void adapt_size_locked(struct token *token, const struct pool_entry *lease, int64_t stay_us)
{
	if (lease->stay.work != TOKEN_WORK_SHORT || lease->hold != TOKEN_HOLD_NONE)
		return;

	if (stay_us > POOL_STALL_US || depth_is_proved(&token->depth))
		pool_size_reset(&token->size);
	else if (token->short_waiters && !token->depth.limit)
		pool_size_count(&token->size, stay_us);

	if (token->lease_count < token->size.limit)
		token->lease_count = token->size.limit;
}

static size_t count_open_locked(const struct token *token)
{
	size_t count = 0;
	for (size_t i = 0; i < token->lease_count; i++)
		if (token->leases[i].state != LEASE_CLOSED &&
		    token->leases[i].state != LEASE_ABSENT)
			count++;
	return count;
}

/* ---- suspending and resuming */

bool token_is_shut(const struct token *token)
{
	return atomic_load_explicit(&token->is_shut, memory_order_acquire);
}

void token_shut(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	atomic_store(&token->is_shut, true);

	share_wake_all_locked(token);
	pthread_cond_broadcast(&token->returned);
	pthread_cond_broadcast(&token->keeper_left);
	pthread_mutex_unlock(&token->lock);
}

void token_admit(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	assert(token->keepers[0].state != LEASE_CLOSED); /* the token must have been opened */
	atomic_store(&token->is_shut, false);
	pthread_mutex_unlock(&token->lock);
}

/* ---- borrowing */

static struct pool_entry *lease_find_locked(struct token *token, enum lease_state state)
{
	for (size_t i = 0; i < token->lease_count; i++)
		if (token->leases[i].state == state)
			return &token->leases[i];
	return NULL;
}

static CK_RV may_enter_locked(const struct token *token, uint64_t generation)
{
	if (token_is_shut(token))
		return CKR_TOKEN_NOT_PRESENT;
	if (generation && generation != token_generation(token))
		return CKR_SESSION_CLOSED;
	return CKR_OK;
}

/* Chooses the pool entry to lend, or returns NULL. The order of preference is an idle session, an
 * empty entry in which the caller opens a session, and last a session with a preinitialised
 * operation. With `is_fresh`, an empty entry comes first. With `tries_absent` as well, an entry for
 * which the token has refused a session before comes second, because other programs may have closed
 * sessions by now. */
static struct pool_entry *lease_choose_locked(struct token *token, bool is_fresh, bool tries_absent)
{
	if (token->lease_count > token->size.limit && !share_count_free_locked(token))
		return NULL;

	struct pool_entry *lease = lease_find_locked(token, is_fresh ? LEASE_CLOSED : LEASE_IDLE);
	if (!lease && is_fresh && tries_absent)
		lease = lease_find_locked(token, LEASE_ABSENT);
	if (!lease)
		lease = lease_find_locked(token, is_fresh ? LEASE_IDLE : LEASE_CLOSED);
	if (!lease)
		lease = lease_find_locked(token, LEASE_READY);
	return lease;
}

/* Returns true if a session can be lent for optional work, and another one stays free. Returns
 * false during a long call, because the token may do one thing at a time, and the optional work
 * would wait behind that call. It also returns false for the node's own work while clients wait at
 * the limit on concurrent calls (depth.h). */
static bool has_spare_locked(const struct token *token)
{
	if (token->depth.limit && token->short_waiters && !share_get_borrower())
		return false;

	size_t left = 0;
	for (size_t i = 0; i < token->lease_count; i++) {
		const struct pool_entry *lease = &token->leases[i];
		if (lease->state == LEASE_OUT && lease->stay.work == TOKEN_WORK_LONG)
			return false;
		if (lease->state == LEASE_IDLE || lease->state == LEASE_CLOSED)
			left++;
	}

	return left >= 2 &&
	       (token->lease_count == token->size.limit || share_count_free_locked(token) >= 2);
}

/* A pool entry that a thread has taken, and the session that the entry had. */
struct taken {
	struct pool_entry *lease;
	CK_SESSION_HANDLE session; /* CK_INVALID_HANDLE if the entry had no session */
	bool is_usable;            /* false if a new session must be opened in its place */
};

static CK_RV await_lease_locked(struct token *token, const struct token_need *need,
                                bool tries_absent, struct pool_waiter *waiter,
                                struct pool_entry **out)
{
	for (;;) {
		CK_RV rv = may_enter_locked(token, need->generation);
		if (rv != CKR_OK)
			return rv;

		enum share_turn turn = share_judge_locked(token, waiter);
		if (turn == SHARE_CANCELLED)
			return CKR_FUNCTION_CANCELED;
		if (turn == SHARE_FULL)
			return CKR_SESSION_COUNT;

		/* Optional work does not wait for a session, but fails at once. */
		if (need->is_spare && (turn != SHARE_TAKE || !has_spare_locked(token)))
			return CKR_SESSION_COUNT;

		*out = NULL;
		if (turn == SHARE_TAKE)
			*out = lease_choose_locked(token, need->is_fresh, tries_absent);
		if (*out)
			return CKR_OK;

		share_wait_locked(token, waiter, turn);
	}
}

static CK_RV lease_take_locked(struct token *token, const struct token_need *need,
                               struct pool_entry *lease, struct taken *out)
{
	bool has_session = lease->state == LEASE_IDLE || lease->state == LEASE_READY;
	bool wants_fresh = need->is_fresh || wants_fresh_sessions;
	bool is_usable = lease->state == LEASE_IDLE && (!wants_fresh || token->is_single);
	if (!is_usable && token->is_single)
		return CKR_OPERATION_ACTIVE;

	*out = (struct taken){ lease, has_session ? lease->session : CK_INVALID_HANDLE, is_usable };
	if (!is_usable)
		/* Remove the handle from the entry now, because the token may give it to another
		 * session as soon as the caller has closed this one. */
		lease->session = CK_INVALID_HANDLE;

	if (need->work == TOKEN_WORK_SHORT && !need->is_spare)
		lease_enter_locked(token, lease);
	else
		begin_stay_locked(token, lease, need->work);

	lease->hold = need->hold;
	if (is_further(token, lease) && !need->is_fresh)
		token->has_used_growth = true;
	token->last_client = lease->stay.client;
	return CKR_OK;
}

static CK_RV take_lease(struct token *token, const struct token_need *need, bool tries_absent,
                        struct taken *out)
{
	struct pool_entry *lease = NULL;

	pthread_mutex_lock(&token->lock);
	struct pool_waiter waiter = share_make_waiter_locked(token, need->hold);
	CK_RV rv = await_lease_locked(token, need, tries_absent, &waiter, &lease);
	if (rv == CKR_OK)
		rv = lease_take_locked(token, need, lease, out);
	share_leave_locked(token, &waiter);
	pthread_mutex_unlock(&token->lock);

	return rv;
}

/* Gives back an entry whose session could not be opened. If the token has no more sessions, the
 * entry is marked as absent. Returns true if the borrower can then wait for one of the open
 * sessions, and false if it must fail. */
static bool lease_lost(struct token *token, struct pool_entry *lease, CK_RV rv)
{
	pthread_mutex_lock(&token->lock);
	count_stay_locked(token, lease);
	lease->session = CK_INVALID_HANDLE;
	lease->state = LEASE_CLOSED;

	bool wait = false;

	/* Beyond the pool's configured size, any error is treated like the token's session limit. A
	 * call must not fail only because the pool has grown. */
	if (rv == CKR_SESSION_COUNT || is_further(token, lease)) {
		lease->state = LEASE_ABSENT;
		leave_sessions_locked(token, count_open_locked(token));
		wait = lease_find_locked(token, LEASE_OUT) ||
		       lease_find_locked(token, LEASE_IDLE) ||
		       lease_find_locked(token, LEASE_ASIDE) ||
		       lease_find_locked(token, LEASE_READY);
		if (!wait)
			lease->state = LEASE_CLOSED;
	}

	announce_free_locked(token);
	pthread_cond_broadcast(&token->left);
	pthread_mutex_unlock(&token->lock);
	return wait;
}

static CK_RV open_session(struct token *token, struct pool_entry *lease, CK_SESSION_HANDLE *session)
{
	CK_RV rv = token->module.p11->C_OpenSession(
		token->module.slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, session);
	if (rv != CKR_OK)
		return rv;

	pthread_mutex_lock(&token->lock);
	lease->session = *session;
	pthread_mutex_unlock(&token->lock);
	return CKR_OK;
}

CK_RV token_borrow_for(struct token *token, const struct token_need *need,
                       CK_SESSION_HANDLE *session)
{
	struct token_need spare;
	if (share_wants_spare_sessions()) {
		spare = *need;
		spare.is_spare = true;
		need = &spare;
	}

	if (need->hold != TOKEN_HOLD_NONE && share_get_borrower())
		token_sessions(token, SESSIONS_TRIED);

	for (bool is_first = true;; is_first = false) {
		struct taken taken = { .session = CK_INVALID_HANDLE };
		CK_RV rv = take_lease(token, need, is_first, &taken);
		*session = taken.session;
		if (rv != CKR_OK || taken.is_usable)
			return rv;

		if (taken.session)
			token->module.p11->C_CloseSession(taken.session);
		rv = open_session(token, taken.lease, session);
		if (rv == CKR_OK)
			return CKR_OK;

		bool may_wait = lease_lost(token, taken.lease, rv);
		if (!may_wait || need->is_spare)
			return rv;
	}
}

CK_RV token_borrow(struct token *token, CK_SESSION_HANDLE *session)
{
	return token_borrow_for(token, &(struct token_need){ .work = TOKEN_WORK_SHORT }, session);
}

/* Opens one more session. Returns false if the pool is full or the token gives none. */
static bool open_further(struct token *token)
{
	struct pool_entry *lease = NULL;
	pthread_mutex_lock(&token->lock);
	if (!token_is_shut(token))
		lease = lease_find_locked(token, LEASE_CLOSED);
	if (lease)
		lease_enter_locked(token, lease);
	pthread_mutex_unlock(&token->lock);
	if (!lease)
		return false;

	CK_SESSION_HANDLE session;
	CK_RV rv = open_session(token, lease, &session);
	if (rv == CKR_OK)
		token_return(token, session, CKR_OK);
	else
		lease_lost(token, lease, rv);
	return rv == CKR_OK;
}

size_t token_sessions(struct token *token, size_t wanted)
{
	size_t count;
	do {
		pthread_mutex_lock(&token->lock);
		count = count_open_locked(token);
		pthread_mutex_unlock(&token->lock);
	} while (count < wanted && open_further(token));
	return count;
}

/* ---- giving back */

/* Returns true if the session certainly has no active operation after a call has returned `rv`.
 * That holds after success, and after C_Verify has rejected a signature. By the standard, other
 * errors end the operation too, but not every token complies. So the caller replaces the session
 * after any other error. That is cheap, and a left-over operation would give the next borrower
 * CKR_OPERATION_ACTIVE. */
static bool leaves_session_clean(CK_RV rv)
{
	return rv == CKR_OK || rv == CKR_SIGNATURE_INVALID || rv == CKR_SIGNATURE_LEN_RANGE;
}

static struct pool_entry *lease_out_locked(struct token *token, CK_SESSION_HANDLE session)
{
	for (size_t i = 0; i < token->lease_count; i++)
		if (token->leases[i].state == LEASE_OUT && token->leases[i].session == session)
			return &token->leases[i];
	return NULL;
}

/* Ends the calling thread's use of the entry, which gets the new `state`. Returns the duration of
 * that use in microseconds. */
static int64_t lease_leave_locked(struct token *token, struct pool_entry *lease,
                                  enum lease_state state)
{
	lease->state = state;
	if (token_is_shut(token))
		pthread_cond_broadcast(&token->left);
	return count_stay_locked(token, lease);
}

/* Closes the entry's session, and releases the lock for that call. The handle is removed from the
 * entry first, because the token may reuse it as soon as the session is closed. A suspended token
 * is not called: all its sessions are closed at once before it serves again. */
static void close_returned_locked(struct token *token, struct pool_entry *lease)
{
	CK_SESSION_HANDLE session = lease->session;
	lease->session = CK_INVALID_HANDLE;

	pthread_mutex_unlock(&token->lock);
	if (!token_is_shut(token))
		token->module.p11->C_CloseSession(session);
	pthread_mutex_lock(&token->lock);
}

/* Closes a returned session that may still have an active operation, and returns the entry's new
 * state. A token's only session cannot be closed. It becomes idle again, because by the standard
 * any error ends an operation. But after CKR_OPERATION_ACTIVE the operation is known to remain.
 * That session then becomes LEASE_READY, in which state such a token does not lend it. */
static enum lease_state give_back_locked(struct token *token, struct pool_entry *lease, CK_RV rv)
{
	if (token->is_single)
		return rv == CKR_OPERATION_ACTIVE ? LEASE_READY : LEASE_IDLE;

	close_returned_locked(token, lease);
	return LEASE_CLOSED;
}

void token_return(struct token *token, CK_SESSION_HANDLE session, CK_RV rv)
{
	if (!session)
		return;

	pthread_mutex_lock(&token->lock);
	struct pool_entry *lease = lease_out_locked(token, session);
	assert(lease);

	enum lease_state state = LEASE_IDLE;
	if (!leaves_session_clean(rv) || token_is_shut(token))
		state = give_back_locked(token, lease, rv);

	int64_t stay_us = lease_leave_locked(token, lease, state);
	adapt_size_locked(token, lease, stay_us);
	announce_free_locked(token);
	pthread_mutex_unlock(&token->lock);
}

/* Takes one step towards removing the pool's last entry: it closes the entry's session, or removes
 * an entry without one. Returns false if the entry is in use. The lock is released while the
 * session is closed. */
static bool drop_last_lease_locked(struct token *token)
{
	struct pool_entry *lease = &token->leases[token->lease_count - 1];
	if (lease->state == LEASE_OUT || lease->state == LEASE_ASIDE)
		return false;

	if (lease->state == LEASE_CLOSED || lease->state == LEASE_ABSENT) {
		lease->state = LEASE_CLOSED;
		token->lease_count--;
		return true;
	}

	lease_enter_locked(token, lease);
	close_returned_locked(token, lease);
	lease_leave_locked(token, lease, LEASE_CLOSED);
	return true;
}

/* Shrinks the pool to its configured size. Entries for which the token has refused a session become
 * usable again, because it may have refused only while the extra sessions were open. */
static void shrink_pool_locked(struct token *token)
{
	pool_size_reset(&token->size);
	while (token->lease_count > token->size.limit && !token_is_shut(token)) {
		if (!drop_last_lease_locked(token))
			break;
	}

	for (struct pool_entry *lease; (lease = lease_find_locked(token, LEASE_ABSENT));)
		lease->state = LEASE_CLOSED;

	if (token->lease_count == token->size.least)
		pool_reset_locked(token);
	announce_free_locked(token);
}

void token_trim_pool(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	if (token->lease_count > token->size.least && !token->has_used_growth)
		shrink_pool_locked(token);
	token->has_used_growth = false;
	pthread_mutex_unlock(&token->lock);
}

/* ---- sessions that are set aside */

static struct pool_entry *lease_aside_locked(struct token *token, uint64_t ticket)
{
	for (size_t i = 0; i < token->lease_count; i++)
		if ((token->leases[i].state == LEASE_ASIDE ||
		     token->leases[i].state == LEASE_READY) &&
		    token->leases[i].ticket == ticket)
			return &token->leases[i];
	return NULL;
}

static uint64_t lay_aside(struct token *token, CK_SESSION_HANDLE session, enum lease_state state)
{
	pthread_mutex_lock(&token->lock);
	struct pool_entry *lease = lease_out_locked(token, session);
	assert(lease);

	uint64_t ticket = ++token->last_ticket;
	lease->ticket = ticket;
	lease_leave_locked(token, lease, state);
	if (state == LEASE_READY || token->waiters.first)
		announce_free_locked(token);
	pthread_mutex_unlock(&token->lock);
	return ticket;
}

uint64_t token_lay_aside(struct token *token, CK_SESSION_HANDLE session)
{
	return lay_aside(token, session, LEASE_ASIDE);
}

uint64_t token_lay_ready(struct token *token, CK_SESSION_HANDLE session)
{
	return lay_aside(token, session, LEASE_READY);
}

CK_RV token_take_up(struct token *token, uint64_t ticket, CK_SESSION_HANDLE *session)
{
	pthread_mutex_lock(&token->lock);
	struct pool_entry *lease = lease_aside_locked(token, ticket);
	if (lease && lease->state == LEASE_ASIDE && token->depth.limit) {
		share_await_depth_locked(token);
		lease = lease_aside_locked(token, ticket);
	}

	CK_RV rv = lease ? may_enter_locked(token, 0) : CKR_SESSION_CLOSED;

	if (rv == CKR_OK) {
		lease_enter_locked(token, lease);
		*session = lease->session;
	} else if (lease) {
		lease->state = LEASE_CLOSED;
	}
	pthread_mutex_unlock(&token->lock);
	return rv;
}

void token_give_up(struct token *token, uint64_t ticket)
{
	CK_SESSION_HANDLE session;
	if (token_take_up(token, ticket, &session) == CKR_OK)
		token_return(token, session, CKR_OPERATION_ACTIVE);
}

/* ---- keeper sessions (permanent, they own the loaded keys), and calls without a session */

/* Returns true if the token has a single session, and the calling thread has already borrowed it.
 * That session doubles as the keeper session, which owns the loaded keys. So the thread need not
 * wait for the keeper session. */
static bool is_nested_locked(const struct token *token)
{
	return token->is_single && token->leases[0].state == LEASE_OUT &&
	       pthread_equal(token->leases[0].stay.thread, pthread_self());
}

static void await_keeper_locked(struct token *token, pthread_cond_t *released)
{
	int64_t begun_ms = share_begin_wait(&token->progress);
	pthread_cond_wait(released, &token->lock);
	share_end_wait(begun_ms);
	token_note_step_locked(token);
}

static CK_RV keeper_take_locked(struct token *token, size_t index, CK_SESSION_HANDLE *keeper)
{
	struct pool_entry *lease;
	for (;;) {
		CK_RV rv = may_enter_locked(token, 0);
		if (rv != CKR_OK)
			return rv;

		lease = token->is_single && !index ? &token->leases[0] : &token->keepers[index];
		if (lease->state != LEASE_OUT)
			break;

		token->keeper_waiters[index]++;
		await_keeper_locked(token,
		                    token->is_single ? &token->returned : &token->keeper_left);
		token->keeper_waiters[index]--;
	}

	if (lease->state != LEASE_IDLE)
		return index ? CKR_SESSION_COUNT : CKR_OPERATION_ACTIVE;

	lease_enter_locked(token, lease);
	*keeper = lease->session;
	return CKR_OK;
}

CK_RV token_keeper_enter_at(struct token *token, size_t index, CK_SESSION_HANDLE *keeper)
{
	if (index >= TOKEN_KEEPERS_MAX)
		return CKR_SESSION_COUNT;

	CK_RV rv;
	pthread_mutex_lock(&token->lock);
	if (!index && is_nested_locked(token)) {
		rv = may_enter_locked(token, 0);
		if (rv == CKR_OK) {
			token->leases[0].nested++;
			*keeper = token->leases[0].session;
		}
	} else {
		rv = keeper_take_locked(token, index, keeper);
	}
	pthread_mutex_unlock(&token->lock);
	return rv;
}

CK_RV token_keeper_enter(struct token *token, CK_SESSION_HANDLE *keeper)
{
	return token_keeper_enter_at(token, 0, keeper);
}

/* Returns true if keeper session number `index`, which is at least 1, may be opened. Keeper
 * sessions own the loaded keys and are never closed, so the token must have plenty of sessions. The
 * pool must be allowed to grow to its full size, and must have 2 * `index` sessions open. The
 * previous keeper session must be open too. */
static bool may_open_keeper_locked(const struct token *token, size_t index)
{
	bool is_ample = token->lease_max > token->sessions_max &&
	                token->size.most == token->lease_max;
	return is_ample && token->keepers[index - 1].session &&
	       count_open_locked(token) >= 2 * index;
}

/* Returns an idle keeper session (a permanent session that owns loaded keys), or an empty entry in
 * which the caller may open one. Returns NULL if the caller must wait. */
static struct pool_entry *choose_keeper_locked(struct token *token)
{
	for (size_t i = 0; i < TOKEN_KEEPERS_MAX; i++) {
		struct pool_entry *lease = &token->keepers[i];
		if (lease->state == LEASE_IDLE && !token->keeper_waiters[i])
			return lease;
		if (lease->state == LEASE_CLOSED)
			return i && may_open_keeper_locked(token, i) ? lease : NULL;
	}
	return NULL;
}

static void leave_keeper_locked(struct token *token, struct pool_entry *lease,
                                enum lease_state state)
{
	lease_leave_locked(token, lease, state);
	share_wake_next_locked(token);

	unsigned waiters = 0;
	for (size_t i = 0; i < TOKEN_KEEPERS_MAX; i++)
		waiters += token->keeper_waiters[i];
	if (waiters)
		pthread_cond_broadcast(&token->keeper_left);
	else
		pthread_cond_signal(&token->keeper_left);
}

/* Takes the keeper session `lease`, and opens it first if necessary. The lock is released for that
 * call. Returns false if the token refuses the session. The entry is then not tried again until the
 * token is restarted. */
static bool enter_keeper_locked(struct token *token, struct pool_entry *lease)
{
	CK_SESSION_HANDLE session;
	bool is_open = lease->state == LEASE_IDLE;
	lease_enter_locked(token, lease);
	if (is_open)
		return true;

	pthread_mutex_unlock(&token->lock);
	is_open = open_session(token, lease, &session) == CKR_OK;
	pthread_mutex_lock(&token->lock);

	/* Wake the other threads, because they may open the next keeper session only once this one
	 * is open. */
	if (is_open)
		pthread_cond_broadcast(&token->keeper_left);
	else
		leave_keeper_locked(token, lease, LEASE_ABSENT);
	return is_open;
}

CK_RV token_keeper_enter_any(struct token *token, CK_SESSION_HANDLE *keeper)
{
	CK_RV rv;
	bool is_entered = false;

	pthread_mutex_lock(&token->lock);
	share_await_depth_locked(token);
	while (!is_entered) {
		rv = may_enter_locked(token, 0);
		if (rv != CKR_OK || token->is_single)
			break;

		struct pool_entry *lease = choose_keeper_locked(token);
		if (!lease) {
			await_keeper_locked(token, &token->keeper_left);
			continue;
		}

		is_entered = enter_keeper_locked(token, lease);
		if (is_entered)
			*keeper = lease->session;
	}
	pthread_mutex_unlock(&token->lock);

	if (is_entered || rv != CKR_OK)
		return rv;

	/* The token is used through a single session, which token_keeper_enter lends. */
	return token_keeper_enter(token, keeper);
}

static struct pool_entry *find_own_keeper_locked(struct token *token)
{
	for (size_t i = 1; i < TOKEN_KEEPERS_MAX; i++)
		if (token->keepers[i].state == LEASE_OUT &&
		    pthread_equal(token->keepers[i].stay.thread, pthread_self()))
			return &token->keepers[i];
	return &token->keepers[0];
}

void token_keeper_leave(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	if (is_nested_locked(token) && token->leases[0].nested) {
		token->leases[0].nested--;
	} else if (token->is_single) {
		lease_leave_locked(token, &token->leases[0], LEASE_IDLE);
		announce_free_locked(token);
	} else {
		leave_keeper_locked(token, find_own_keeper_locked(token), LEASE_IDLE);
	}
	pthread_mutex_unlock(&token->lock);
}

void token_service_begin(struct token *token, enum token_work work)
{
	pthread_mutex_lock(&token->lock);
	begin_stay_locked(token, &token->service, work);
	pthread_mutex_unlock(&token->lock);
}

void token_service_end(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	lease_leave_locked(token, &token->service, LEASE_CLOSED);
	pthread_mutex_unlock(&token->lock);
}
