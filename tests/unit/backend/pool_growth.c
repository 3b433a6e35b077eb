/* The session pool of a token that takes a millisecond for each call, however many it gets at
 * once. */
#include "backend/token/token_private.h"
#include "common/base/wait.h"
#include "tests/check.h"
#include "tests/support/softhsm.h"
#include "tests/support/stepped_clock.h"

#define THREADS 72
#define STEPS_TO_GROW (3 * POOL_ROUNDS)

static struct softhsm softhsm;
static struct token *token;
static CK_FUNCTION_LIST real;
static pthread_t threads[THREADS];
static atomic_uint open_sessions, open_max, inside, failures;
static atomic_bool is_load_over;

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *application, CK_NOTIFY notify,
                          CK_SESSION_HANDLE *session)
{
	if (atomic_fetch_add(&open_sessions, 1) < open_max)
		return real.C_OpenSession(slot, flags, application, notify, session);
	open_sessions--;
	return CKR_DEVICE_MEMORY;
}

static CK_RV close_session(CK_SESSION_HANDLE session)
{
	open_sessions--;
	return real.C_CloseSession(session);
}

static void open_token(bool may_grow)
{
	softhsm_start(&softhsm, (const char *const[]){ "a" }, 1);
	struct token_config config = softhsm_config(&softhsm, 0);
	config.may_grow = may_grow;
	CU_ASSERT_EQUAL_FATAL(token_open(&config, &token, NULL), ERR_OK);
	real = *token_functions(token);
	token_functions(token)->C_OpenSession = open_session;
	token_functions(token)->C_CloseSession = close_session;
	open_sessions = failures = 0;
	open_max = THREADS;
}

static void close_token(void)
{
	*token_functions(token) = real;
	token_close(token);
	softhsm_stop(&softhsm);
}

static void await_next_ms(void)
{
	pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	pthread_cond_t never = PTHREAD_COND_INITIALIZER;
	pthread_mutex_lock(&lock);
	for (deadline_ms end = deadline_in(1); !deadline_passed(end);)
		wait_until(&never, &lock, end);
	pthread_mutex_unlock(&lock);
}

static void *run_calls(void *argument)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = CKR_OK;
	while (!is_load_over && (rv = token_borrow(token, &session)) == CKR_OK) {
		inside++;
		if (!is_load_over)
			await_next_ms();
		inside--;
		token_return(token, session, CKR_OK);
	}
	failures += rv != CKR_OK;
	return argument;
}

static void step_clock(int64_t ms)
{
	stepped_clock_advance(ms);
	stepped_clock_settle();
}

static void begin_load(void)
{
	is_load_over = false;
	for (size_t i = 0; i < THREADS; i++)
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, run_calls, NULL), 0);
	stepped_clock_settle();
	CHECK_EQUAL(inside, TOKEN_SESSIONS_DEFAULT);
	for (int i = 0; i < STEPS_TO_GROW; i++)
		step_clock(1);
}

static void end_load(void)
{
	is_load_over = true;
	step_clock(1);
	for (size_t i = 0; i < THREADS; i++)
		AWAIT_THREAD(threads[i], NULL);
	CHECK_EQUAL(failures, 0);
}

static void pool_grows_under_load_and_closes_its_further_sessions_afterwards(void)
{
	open_token(true);
	begin_load();
	token_trim_pool(token);
	CHECK_EQUAL(inside, TOKEN_SESSIONS_GROWN);
	CHECK_EQUAL(token_get_usage(token).sessions_max, TOKEN_SESSIONS_GROWN);
	step_clock(1);
	end_load();
	token_trim_pool(token);
	CHECK_EQUAL(open_sessions, TOKEN_SESSIONS_GROWN);
	token_trim_pool(token);
	CHECK_EQUAL(open_sessions, TOKEN_SESSIONS_DEFAULT);
	CHECK_EQUAL(token_get_usage(token).sessions_max, TOKEN_SESSIONS_DEFAULT);
	close_token();
}

static void configured_size_is_never_exceeded(void)
{
	open_token(false);
	begin_load();
	CHECK_EQUAL(open_sessions, TOKEN_SESSIONS_DEFAULT);
	end_load();
	close_token();
}

static void refusal_of_a_further_session_fails_no_call(void)
{
	open_token(true);
	open_max = 28;
	begin_load();
	CHECK_EQUAL(inside, 21);
	end_load();
	close_token();
}

static void growth_leaves_a_quarter_of_the_stated_sessions(void)
{
	open_token(true);
	token->module.info.ulMaxRwSessionCount = 40;
	pool_reset_locked(token);
	begin_load();
	CHECK_EQUAL(open_sessions, 30);
	end_load();
	close_token();
}

static void stalled_call_ends_the_growth(void)
{
	open_token(true);
	begin_load();
	step_clock((POOL_STALL_US / 1000) + 1);
	CHECK_EQUAL(inside, TOKEN_SESSIONS_DEFAULT);
	end_load();
	close_token();
}

static void long_work_gets_no_further_sessions(void)
{
	CK_SESSION_HANDLE sessions[TOKEN_SESSIONS_GROWN];
	size_t count = 0;
	open_token(true);
	begin_load();
	end_load();
	while (token_borrow_for(token, &(struct token_need){ .hold = TOKEN_HOLD_PARTS },
	                        &sessions[count]) == CKR_OK)
		count++;
	CHECK_EQUAL(count, TOKEN_SESSIONS_DEFAULT / 2);
	while (count)
		token_return(token, sessions[--count], CKR_OK);
	close_token();
}

static void operation_on_a_further_session_survives_trimming(void)
{
	CK_SESSION_HANDLE sessions[TOKEN_SESSIONS_DEFAULT], further;
	open_token(true);
	begin_load();
	end_load();
	for (size_t i = 0; i < TOKEN_SESSIONS_DEFAULT; i++)
		CU_ASSERT_EQUAL_FATAL(token_borrow(token, &sessions[i]), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(
		token_borrow_for(token, &(struct token_need){ .hold = TOKEN_HOLD_PARTS }, &further),
		CKR_OK);
	uint64_t ticket = token_lay_aside(token, further);
	for (size_t i = 0; i < TOKEN_SESSIONS_DEFAULT; i++)
		token_return(token, sessions[i], CKR_OK);
	token_trim_pool(token);
	token_trim_pool(token);
	CHECK_EQUAL(open_sessions, TOKEN_SESSIONS_DEFAULT + 1);
	CU_ASSERT_EQUAL_FATAL(token_take_up(token, ticket, &further), CKR_OK);
	token_return(token, further, CKR_OK);
	token_trim_pool(token);
	CHECK_EQUAL(open_sessions, TOKEN_SESSIONS_DEFAULT);
	close_token();
}

static void *enter_any_keeper(void *argument)
{
	if (token_keeper_enter_any(token, argument) == CKR_OK)
		token_keeper_leave(token);
	return NULL;
}

static void expect_single_keeper(void)
{
	CK_SESSION_HANDLE first, second = 0;
	pthread_t thread;
	CU_ASSERT_EQUAL_FATAL(token_keeper_enter(token, &first), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, enter_any_keeper, &second), 0);
	stepped_clock_settle();
	token_keeper_leave(token);
	AWAIT_THREAD(thread, NULL);
	CU_ASSERT_EQUAL(second, first);
	close_token();
}

static void configured_or_refusing_token_keeps_one_keeper(void)
{
	open_token(false);
	token_sessions(token, 8);
	expect_single_keeper();
	open_token(true);
	open_max = 8;
	token_sessions(token, 8);
	expect_single_keeper();
}

TESTS("backend: pool growth", SAY(configured_or_refusing_token_keeps_one_keeper),
      SAY(pool_grows_under_load_and_closes_its_further_sessions_afterwards),
      SAY(configured_size_is_never_exceeded), SAY(refusal_of_a_further_session_fails_no_call),
      SAY(growth_leaves_a_quarter_of_the_stated_sessions), SAY(stalled_call_ends_the_growth),
      SAY(long_work_gets_no_further_sessions),
      SAY(operation_on_a_further_session_survives_trimming))
