/* Calls that last: what their askers hear meanwhile, and what becomes of them when the node stops. */
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/doors.h"
#include <poll.h>
#include <pthread.h>
#include <string.h>

/* A call that lasts until it is let go on: in the fake consensus, right before its proposal is applied. */
struct gate {
	atomic_bool is_reached, is_open;
};

static void wait_at(void *context)
{
	struct gate *gate = context;
	gate->is_reached = true;
	AWAIT("the test to let the call go on", gate->is_open);
}

static void let_go(struct gate *gate)
{
	gate->is_open = true;
}

static enum err send_slot_create(struct channel *channel)
{
	struct id id = id_random();
	Craton__SlotCreate body = CRATON__SLOT_CREATE__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.label = (char *)(uintptr_t)"slow";
	body.so_pin = (ProtobufCBinaryData){ strlen(SO_PIN), (uint8_t *)(uintptr_t)SO_PIN };
	request.request_id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	request.body_case = CRATON__REQUEST__BODY_SLOT_CREATE;
	request.slot_create = &body;
	return channel_send_message(channel, FRAME_REQUEST, &request.base, deadline_in(PATIENCE_MS));
}

#define CLOSED_GATE { false, false }

/* A client whose call has come to the gate. */
static struct channel *waits_at(struct gate *gate)
{
	struct channel *channel = welcome();
	fake_before_next(wait_at, gate);
	CU_ASSERT_EQUAL(send_slot_create(channel), ERR_OK);
	AWAIT("the call to reach the gate", gate->is_reached);
	return channel;
}

static enum frame_kind next_frame(struct channel *channel)
{
	struct frame frame;
	CU_ASSERT_EQUAL_FATAL(channel_await_frame(channel, FRAME_SIZE_MAX, deadline_in(PATIENCE_MS), PATIENCE_MS, &frame), ERR_OK);
	channel_release_frame(channel);
	return frame.kind;
}

static void a_long_call_gives_signs_of_life(void)
{
	struct gate gate = CLOSED_GATE;
	doors_open(0, 0);
	struct channel *channel = waits_at(&gate);
	for (int i = 0; i < 2; i++) {
		stepped_clock_advance(2000);
		CU_ASSERT_EQUAL(next_frame(channel), FRAME_HEARTBEAT);
	}
	let_go(&gate);
	CU_ASSERT_EQUAL(next_frame(channel), FRAME_REPLY);
	CU_ASSERT_TRUE(is_served(channel));
	channel_close(channel);
	doors_close();
}

static void where_all_are_at_work_a_client_is_told_that_the_node_is_busy_and_an_administrator_is_not(void)
{
	struct gate gate = CLOSED_GATE;
	doors_open(0, 1);
	struct channel *busy = waits_at(&gate);
	CU_ASSERT_EQUAL(tls_hello(test_authority_tls(house.authority, IDENTITY_CLIENT, "app")), ERR_BUSY);
	comes_to(COUNTER_CONNECTIONS_BUSY, 1);
	CU_ASSERT_EQUAL(tls_hello(test_authority_tls(house.authority, IDENTITY_ADMIN, "op")), ERR_OK);
	CU_ASSERT_EQUAL(counted(COUNTER_CONNECTIONS_GAVE_WAY), 0);
	let_go(&gate);
	channel_close(busy);
	doors_close();
}

struct stopping {
	struct gate gate;
	int idle_fd;
};

static void *let_go_when_stopping(void *context)
{
	struct stopping *stopping = context;
	struct pollfd idle = { .fd = stopping->idle_fd, .events = POLLIN };
	AWAIT("the server to close the idle connection", poll(&idle, 1, 0) == 1);
	let_go(&stopping->gate);
	return NULL;
}

static void a_call_in_progress_is_finished_before_the_node_stops(void)
{
	struct stopping stopping = { .gate = CLOSED_GATE };
	pthread_t thread;
	doors_open(0, 0);
	struct channel *idle = welcome(), *busy = waits_at(&stopping.gate);
	stopping.idle_fd = channel_fd(idle);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, let_go_when_stopping, &stopping), 0);
	CU_ASSERT_TRUE(server_stop(house.server, deadline_in(PATIENCE_MS)));
	pthread_join(thread, NULL);
	CU_ASSERT_EQUAL(next_frame(busy), FRAME_REPLY);
	CU_ASSERT_FALSE(is_served(idle));
	channel_close(busy);
	channel_close(idle);
	doors_close();
}

static void a_call_that_does_not_end_does_not_keep_the_node_from_stopping(void)
{
	struct gate gate = CLOSED_GATE;
	doors_open(0, 0);
	struct channel *channel = waits_at(&gate);
	stepped_clock_expire_waits(true);
	CU_ASSERT_FALSE(server_stop(house.server, deadline_in(50)));
	stepped_clock_expire_waits(false);
	let_go(&gate);
	channel_close(channel);
	doors_close();
}

TESTS_WITH("node calls", NULL, the_end, SAY(a_long_call_gives_signs_of_life),
      SAY(where_all_are_at_work_a_client_is_told_that_the_node_is_busy_and_an_administrator_is_not), SAY(a_call_that_does_not_end_does_not_keep_the_node_from_stopping),
      SAY(a_call_in_progress_is_finished_before_the_node_stops))
