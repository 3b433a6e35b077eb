/* The node tells local clients whether their requests sleep. */
#include "node/server/pace.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/doors.h"
#include <time.h>

/* Returns the reply to the last of PACE_PERIOD requests. */
static Craton__Reply sample_requests(bool is_local, bool sleeps)
{
	struct pace pace = pace_make(is_local);
	Craton__Reply reply = CRATON__REPLY__INIT;
	for (int i = 0; i < PACE_PERIOD; i++) {
		CHECK_EQUAL(reply.processors, 0);
		pace_begin(&pace);
		if (sleeps)
			nanosleep(&(struct timespec){ .tv_nsec = 1000000 }, NULL);
		pace_end(&pace, &reply);
	}
	return reply;
}

static bool is_reported(bool sleeps)
{
	Craton__Reply reply = sample_requests(true, sleeps);
	return reply.processors && !!reply.has_slept == sleeps;
}

/* A page fault may make any request sleep. */
static void request_that_only_computes_is_reported_so(void)
{
	AWAIT("a sample without sleep", is_reported(false));
}

/* A short sleep may be over before it has begun. */
static void request_that_sleeps_is_reported_so(void)
{
	AWAIT("a sample with sleep", is_reported(true));
}

static void remote_client_gets_no_report(void)
{
	CHECK_EQUAL(sample_requests(false, true).processors, 0);
}

static void some_replies_on_the_unix_socket_have_a_report(void)
{
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	unsigned reports = 0;
	request.body_case = CRATON__REQUEST__BODY_SLOT_LIST;
	request.slot_list = &body;
	doors_open(0, 0);
	struct channel *channel = welcome();
	stepped_clock_settle(); /* the connection's thread has slept */
	for (int i = 0; i < 3 * PACE_PERIOD; i++) {
		Craton__Reply *reply = NULL;
		CU_ASSERT_EQUAL_FATAL(
			call(channel, &request, PATIENCE_MS, deadline_in(PATIENCE_MS), &reply),
			ERR_OK);
		reports += reply->processors != 0;
		reply_free(reply);
	}
	CHECK_EQUAL(reports, 3);
	channel_close(channel);
	doors_close();
}

TESTS_WITH("node: pace", NULL, the_end, SAY(request_that_only_computes_is_reported_so),
           SAY(request_that_sleeps_is_reported_so), SAY(remote_client_gets_no_report),
           SAY(some_replies_on_the_unix_socket_have_a_report))
