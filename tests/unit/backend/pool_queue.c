/* The session pool of a token that works on one call at a time, on a stepped clock. */
#include "backend/token/token_private.h"
#include "common/base/array.h"
#include "tests/check.h"
#include "tests/support/softhsm.h"
#include "tests/support/stepped_clock.h"

#define CALL_MS 100
#define LIMIT_MS 250

static const int64_t limits_ms[TOKEN_WORK_COUNT] = { LIMIT_MS, 60000 };
static struct softhsm softhsm;
static struct token *token;

/* Each call draws a number, and ends when the test has served that number. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t served_changed = PTHREAD_COND_INITIALIZER;
static atomic_uint drawn, served;

struct caller {
	struct token_borrower borrower;
	pthread_t thread;
	atomic_bool repeats;
	atomic_uint calls;
};

static void open_token(void)
{
	softhsm_start(&softhsm, (const char *const[]){ "a" }, 1);
	struct token_config config = softhsm_config(&softhsm, 0);
	CU_ASSERT_EQUAL_FATAL(token_open(&config, &token, NULL), ERR_OK);
	drawn = served = 0;
}

static void close_token(void)
{
	token_close(token);
	softhsm_stop(&softhsm);
}

static void *run_caller(void *argument)
{
	struct caller *caller = argument;
	CK_SESSION_HANDLE session;
	token_set_borrower(&caller->borrower);

	do {
		if (token_borrow(token, &session) != CKR_OK)
			break;

		pthread_mutex_lock(&lock);
		for (unsigned number = ++drawn; served < number;)
			pthread_cond_wait(&served_changed, &lock);
		pthread_mutex_unlock(&lock);

		caller->calls++;
		token_return(token, session, CKR_OK);
	} while (caller->repeats);
	return NULL;
}

static void start_callers(struct caller *callers, size_t count, struct queue_caller as,
                          bool repeats)
{
	for (size_t i = 0; i < count; i++) {
		callers[i] = (struct caller){
			.borrower = { .client = as.client, .process = as.process },
			.repeats = repeats,
		};
		CU_ASSERT_EQUAL_FATAL(
			pthread_create(&callers[i].thread, NULL, run_caller, &callers[i]), 0);
	}
	stepped_clock_settle();
}

static void serve_calls(unsigned count)
{
	pthread_mutex_lock(&lock);
	served += count;
	pthread_cond_broadcast(&served_changed);
	pthread_mutex_unlock(&lock);
	stepped_clock_settle();
}

/* Lets the oldest call take its time. Returns true if the token then seems to hang. */
static bool serve_next_call(void)
{
	struct token_call call;
	stepped_clock_advance(CALL_MS);
	bool is_overdue = token_overdue(token, limits_ms, &call);
	serve_calls(1);
	return is_overdue;
}

static void end_callers(struct caller *callers, size_t count)
{
	for (size_t i = 0; i < count; i++)
		callers[i].repeats = false;
	serve_calls(1000);

	for (size_t i = 0; i < count; i++)
		AWAIT_THREAD(callers[i].thread, NULL);
}

static void calls_that_queue_in_the_token_are_no_hang_until_it_stops(void)
{
	struct caller callers[TOKEN_SESSIONS_DEFAULT];
	struct token_call call;
	open_token();
	start_callers(callers, COUNT(callers), (struct queue_caller){ 1, 1 }, false);

	for (size_t i = 0; i < COUNT(callers) / 2; i++)
		CHECK_EQUAL(serve_next_call(), false);

	stepped_clock_advance(LIMIT_MS);
	CHECK_EQUAL(token_overdue(token, limits_ms, &call), false);
	stepped_clock_advance(1);
	CHECK_EQUAL(token_overdue(token, limits_ms, &call), true);

	end_callers(callers, COUNT(callers));
	close_token();
}

static void call_that_others_keep_overtaking_is_a_hang(void)
{
	struct caller other;
	CK_SESSION_HANDLE session;
	open_token();
	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);
	start_callers(&other, 1, (struct queue_caller){ 1, 1 }, true);

	for (int i = 0; i < 10; i++)
		serve_next_call();
	CHECK_EQUAL(serve_next_call(), true);

	token_return(token, session, CKR_OK);
	end_callers(&other, 1);
	close_token();
}

static void earlier_burst_excuses_a_hang_for_ten_limits_at_most(void)
{
	struct caller burst[TOKEN_SESSIONS_DEFAULT - 1], other;
	CK_SESSION_HANDLE session;
	open_token();
	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);
	start_callers(burst, COUNT(burst), (struct queue_caller){ 1, 1 }, false);
	serve_calls(COUNT(burst));
	for (size_t i = 0; i < COUNT(burst); i++)
		AWAIT_THREAD(burst[i].thread, NULL);

	start_callers(&other, 1, (struct queue_caller){ 1, 1 }, true);
	for (int i = 0; i < 11 * LIMIT_MS / CALL_MS; i++)
		CHECK_EQUAL(serve_next_call(), false);
	CHECK_EQUAL(serve_next_call(), true);

	token_return(token, session, CKR_OK);
	end_callers(&other, 1);
	close_token();
}

static void call_is_not_excused_for_the_time_before_it_began(void)
{
	struct caller other;
	struct token_call call;
	CK_SESSION_HANDLE session;
	open_token();
	start_callers(&other, 1, (struct queue_caller){ 1, 1 }, false);
	stepped_clock_advance(2 * LIMIT_MS);
	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);
	serve_next_call();

	stepped_clock_advance(LIMIT_MS + 1);
	CHECK_EQUAL(token_overdue(token, limits_ms, &call), true);

	token_return(token, session, CKR_OK);
	end_callers(&other, 1);
	close_token();
}

static void each_call_on_one_session_has_its_own_limit(void)
{
	struct token_call call;
	CK_SESSION_HANDLE session;
	deadline_ms deadline = 0;
	open_token();
	share_set_deadline(&deadline);
	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);

	stepped_clock_advance(LIMIT_MS);
	token_note_step();
	stepped_clock_advance(LIMIT_MS);
	CHECK_EQUAL(token_overdue(token, limits_ms, &call), false);
	stepped_clock_advance(1);
	CHECK_EQUAL(token_overdue(token, limits_ms, &call), true);

	token_return(token, session, CKR_OK);
	CHECK_EQUAL(deadline, (2 * LIMIT_MS) + 1);
	share_set_deadline(NULL);
	close_token();
}

/* Returns the most calls that end until one call of the quiet process has, including that one. */
static unsigned count_calls_beside_busy_process(struct queue_caller as)
{
	struct caller busy[24], quiet;
	unsigned most = 0;
	open_token();
	start_callers(busy, COUNT(busy), (struct queue_caller){ 1, 1 }, true);
	for (int i = 0; i < 2 * TOKEN_SESSIONS_DEFAULT; i++)
		serve_next_call();

	for (int i = 0; i < 3; i++) {
		unsigned calls = 0;
		start_callers(&quiet, 1, as, false);
		for (; !quiet.calls; calls++)
			serve_next_call();

		AWAIT_THREAD(quiet.thread, NULL);
		most = calls > most ? calls : most;
	}

	end_callers(busy, COUNT(busy));
	close_token();
	return most;
}

static void quiet_client_waits_for_two_calls_of_a_busy_one(void)
{
	CHECK_EQUAL(count_calls_beside_busy_process((struct queue_caller){ 2, 2 }), 3);
}

static void quiet_process_waits_for_two_calls_of_its_busy_client(void)
{
	CHECK_EQUAL(count_calls_beside_busy_process((struct queue_caller){ 1, 2 }), 3);
}

TESTS("backend: pool queue", SAY(calls_that_queue_in_the_token_are_no_hang_until_it_stops),
      SAY(call_that_others_keep_overtaking_is_a_hang),
      SAY(earlier_burst_excuses_a_hang_for_ten_limits_at_most),
      SAY(call_is_not_excused_for_the_time_before_it_began),
      SAY(each_call_on_one_session_has_its_own_limit),
      SAY(quiet_client_waits_for_two_calls_of_a_busy_one),
      SAY(quiet_process_waits_for_two_calls_of_its_busy_client))
