/* pthread_cancel of a thread that is inside the library. C_Finalize waits for all running calls,
 * so each case would hang at its end if a cancelled thread had left its call unfinished. */
#include "tests/unit/pkcs11/module.h"
#include <pthread.h>

static CK_SESSION_HANDLE session;

/* The result of the last call that has returned on the cancelled thread. */
static _Atomic CK_RV last_rv;

static void start_module(void)
{
	module_command = "1h";
	session = module_start();
	stepped_clock_expire_waits(false);
	last_rv = CKR_CANCEL;
}

static void await_cancellation(pthread_t thread)
{
	void *result;
	AWAIT_THREAD_EXPIRING(thread, &result);
	CU_ASSERT_PTR_EQUAL(result, PTHREAD_CANCELED);
}

static CK_RV draw_random(void)
{
	CK_BYTE random[4];
	return C_GenerateRandom(session, random, sizeof random);
}

static void *draw_and_test(void *unused)
{
	last_rv = draw_random();
	pthread_testcancel();
	return unused;
}

static void cancelled_thread_finishes_its_call_first(void)
{
	pthread_t thread;
	start_module();
	pthread_mutex_lock(&module.toy.silence);
	unsigned before = module.toy.asked;
	pthread_create(&thread, NULL, draw_and_test, NULL);
	AWAIT("the request to arrive", module.toy.asked > before);

	pthread_cancel(thread);
	stepped_clock_settle();
	pthread_mutex_unlock(&module.toy.silence);
	await_cancellation(thread);
	EXPECT(last_rv, CKR_OK);

	EXPECT(draw_random(), CKR_OK);
	module_stop();
}

/* These calls read files, connect, wait for replies and close sockets. */
static CK_RV use_library(void)
{
	CK_TOKEN_INFO info;
	CK_RV rv = C_Initialize(NULL);
	if (rv == CKR_OK)
		rv = C_GetTokenInfo(SLOT, &info);
	if (rv == CKR_OK)
		rv = C_OpenSession(SLOT, RW, NULL, NULL, &session);
	if (rv == CKR_OK)
		rv = C_Login(session, CKU_USER, BYTES(TOY_PIN), strlen(TOY_PIN));
	if (rv == CKR_OK)
		rv = draw_random();
	if (rv == CKR_OK)
		rv = C_CloseAllSessions(SLOT);
	if (rv == CKR_OK)
		rv = C_Finalize(NULL);
	return rv;
}

static void *use_library_while_cancelled(void *unused)
{
	pthread_cancel(pthread_self());
	last_rv = use_library();
	pthread_testcancel();
	return unused;
}

static void pending_cancellation_outlasts_the_calls_from_initialize_to_finalize(void)
{
	pthread_t thread;
	last_rv = CKR_CANCEL;
	module_prepare(2, "");
	pthread_create(&thread, NULL, use_library_while_cancelled, NULL);
	await_cancellation(thread);
	EXPECT(last_rv, CKR_OK);
	module_finish();
}

static int swap_cancel_state(int state)
{
	int before;
	pthread_setcancelstate(state, &before);
	return before;
}

static void calls_keep_the_cancel_state_of_the_thread(void)
{
	start_module();
	EXPECT(draw_random(), CKR_OK);
	EXPECT(C_CloseSession(session + 1), CKR_SESSION_HANDLE_INVALID);
	EXPECT(C_Initialize(NULL), CKR_CRYPTOKI_ALREADY_INITIALIZED);
	CHECK_EQUAL(swap_cancel_state(PTHREAD_CANCEL_DISABLE), PTHREAD_CANCEL_ENABLE);

	EXPECT(draw_random(), CKR_OK);
	CHECK_EQUAL(swap_cancel_state(PTHREAD_CANCEL_ENABLE), PTHREAD_CANCEL_DISABLE);

	module_stop();
	EXPECT(draw_random(), CKR_CRYPTOKI_NOT_INITIALIZED);
	CHECK_EQUAL(swap_cancel_state(PTHREAD_CANCEL_ENABLE), PTHREAD_CANCEL_ENABLE);
}

static void *wait_for_event(void *unused)
{
	static CK_SLOT_ID slot;
	last_rv = C_WaitForSlotEvent(0, &slot, NULL);
	return unused;
}

static void wait_for_a_slot_event_can_be_cancelled(void)
{
	pthread_t thread;
	start_module();
	pthread_create(&thread, NULL, wait_for_event, NULL);
	stepped_clock_settle();

	pthread_cancel(thread);
	await_cancellation(thread);
	EXPECT(last_rv, CKR_CANCEL);

	EXPECT(draw_random(), CKR_OK);
	module_stop();
}

TESTS("pkcs11: cancel", SAY(cancelled_thread_finishes_its_call_first),
      SAY(pending_cancellation_outlasts_the_calls_from_initialize_to_finalize),
      SAY(calls_keep_the_cancel_state_of_the_thread), SAY(wait_for_a_slot_event_can_be_cancelled))
