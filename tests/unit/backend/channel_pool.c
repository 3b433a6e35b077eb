/* The queue for a second token's sessions, and its detection of a hang, on a stepped clock. */
#include "backend/second/channel_pool.h"
#include "backend/token/pool/share.h"
#include "common/base/array.h"
#include "tests/check.h"
#include "tests/support/stepped_clock.h"

#define LIMIT_MS 1000

static struct channel_pool pool;
static _Atomic int served;

struct queued_caller {
	pthread_t thread;
	struct token_borrower borrower;
	CK_RV rv;
	enum channel_priority priority;
	int place;
};

/* Opens the pool with `count` channels, and borrows all of them. */
static void occupy_pool(struct channel_loan *loans, size_t count)
{
	static const int fds[] = { -1, -1 };
	served = 0;
	channel_pool_init(&pool, LIMIT_MS);
	channel_pool_open(&pool, fds, count);

	for (size_t i = 0; i < count; i++)
		CHECK_EQUAL(channel_pool_borrow(&pool, 1, CHANNEL_FOR_OPERATION, &loans[i]),
		            CKR_OK);
}

static void *borrow_once(void *argument)
{
	struct queued_caller *caller = argument;
	struct channel_loan loan;

	token_set_borrower(&caller->borrower);
	caller->rv = channel_pool_borrow(&pool, 1, caller->priority, &loan);
	if (caller->rv == CKR_OK) {
		caller->place = ++served;
		channel_pool_return(&loan);
	}
	return NULL;
}

static size_t count_waiters(enum channel_priority priority)
{
	pthread_mutex_lock(&pool.lock);
	size_t count = pool.waiter_counts[priority];
	pthread_mutex_unlock(&pool.lock);
	return count;
}

static void start_caller(struct queued_caller *caller)
{
	size_t before = count_waiters(caller->priority);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&caller->thread, NULL, borrow_once, caller), 0);
	AWAIT("the caller to wait", count_waiters(caller->priority) > before);
}

static void join_queue(struct queued_caller *caller, enum channel_priority priority)
{
	*caller = (struct queued_caller){ .priority = priority };
	start_caller(caller);
}

static CK_RV await_caller(struct queued_caller *caller)
{
	AWAIT_THREAD(caller->thread, NULL);
	return caller->rv;
}

static void lookups_go_first_and_operations_keep_their_order(void)
{
	struct channel_loan loan;
	struct queued_caller callers[3];
	occupy_pool(&loan, 1);

	join_queue(&callers[1], CHANNEL_FOR_OPERATION);
	join_queue(&callers[2], CHANNEL_FOR_OPERATION);
	join_queue(&callers[0], CHANNEL_FOR_LOOKUP);
	channel_pool_return(&loan);

	for (size_t i = 0; i < COUNT(callers); i++) {
		CHECK_EQUAL(await_caller(&callers[i]), CKR_OK);
		CHECK_EQUAL(callers[i].place, i + 1);
	}
	channel_pool_finish(&pool);
}

static void operation_waits_beyond_the_limit(void)
{
	struct channel_loan loan;
	struct queued_caller operation;
	occupy_pool(&loan, 1);
	join_queue(&operation, CHANNEL_FOR_OPERATION);

	stepped_clock_advance(LIMIT_MS + 1);
	stepped_clock_settle();
	CHECK_EQUAL(count_waiters(CHANNEL_FOR_OPERATION), 1);

	channel_pool_return(&loan);
	CHECK_EQUAL(await_caller(&operation), CKR_OK);
	channel_pool_finish(&pool);
}

static void other_process_passes_a_full_queue(void)
{
	static struct queued_caller busy[CHANNEL_WAITERS_MAX];
	struct queued_caller quiet = { .priority = CHANNEL_FOR_OPERATION, .borrower.process = 1 };
	struct channel_loan loan;
	occupy_pool(&loan, 1);
	for (size_t i = 0; i < COUNT(busy); i++)
		join_queue(&busy[i], CHANNEL_FOR_OPERATION);
	start_caller(&quiet);

	channel_pool_return(&loan);
	for (size_t i = 0; i < COUNT(busy); i++)
		CHECK_EQUAL(await_caller(&busy[i]), CKR_OK);
	CHECK_EQUAL(await_caller(&quiet), CKR_OK);
	CHECK_EQUAL(quiet.place, 2);
	channel_pool_finish(&pool);
}

static void operation_of_a_disconnected_client_is_not_started(void)
{
	struct channel_loan loan;
	struct queued_caller operation;
	occupy_pool(&loan, 1);
	join_queue(&operation, CHANNEL_FOR_OPERATION);

	operation.borrower.is_cancelled = true;
	channel_pool_return(&loan);
	CHECK_EQUAL(await_caller(&operation), CKR_SESSION_COUNT);
	channel_pool_finish(&pool);
}

static void full_queue_refuses_callers_and_closing_empties_it(void)
{
	static struct queued_caller callers[CHANNEL_WAITERS_MAX];
	struct channel_loan loan, further;
	occupy_pool(&loan, 1);
	for (size_t i = 0; i < COUNT(callers); i++)
		join_queue(&callers[i], CHANNEL_FOR_LOOKUP);

	CHECK_EQUAL(channel_pool_borrow(&pool, 1, CHANNEL_FOR_LOOKUP, &further), CKR_SESSION_COUNT);

	channel_pool_close(&pool);
	for (size_t i = 0; i < COUNT(callers); i++)
		CHECK_EQUAL(await_caller(&callers[i]), CKR_TOKEN_NOT_PRESENT);
	channel_pool_finish(&pool);
}

static void late_call_hangs_only_once_it_has_had_the_token_alone(void)
{
	struct channel_loan loans[2];
	struct queued_caller next;
	occupy_pool(loans, 2);

	stepped_clock_advance(LIMIT_MS);
	channel_pool_return(&loans[0]);
	stepped_clock_advance(LIMIT_MS);
	CHECK_EQUAL(channel_pool_keep_waiting(&loans[1]), true);

	/* This caller waits although a channel is idle. */
	join_queue(&next, CHANNEL_FOR_LOOKUP);
	stepped_clock_advance(1);
	CHECK_EQUAL(channel_pool_keep_waiting(&loans[1]), false);

	channel_pool_return(&loans[1]);
	CHECK_EQUAL(await_caller(&next), CKR_OK);
	channel_pool_finish(&pool);
}

TESTS("channel_pool", SAY(lookups_go_first_and_operations_keep_their_order),
      SAY(operation_waits_beyond_the_limit), SAY(other_process_passes_a_full_queue),
      SAY(operation_of_a_disconnected_client_is_not_started),
      SAY(full_queue_refuses_callers_and_closing_empties_it),
      SAY(late_call_hangs_only_once_it_has_had_the_token_alone))
