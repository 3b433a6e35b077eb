#include "common/wire/transport/call.h"
#include "tests/support/hello.h"
#include "tests/unit/wire/pair.h"
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* The other side: answers each request by a script. */
struct server {
	struct channel *channel;
	int heartbeats;           /* before each answer */
	Craton__Fault fault;
	uint32_t protocol;
	bool is_mute;
	enum err err;             /* of the last receive */
	size_t served;
};

static void answer_hello(const struct server *server, Craton__Reply *reply, Craton__HelloReply *hello)
{
	hello->protocol = server->protocol;
	hello->node = (char *)(uintptr_t)"a";
	reply->body_case = CRATON__REPLY__BODY_HELLO;
	reply->hello = hello;
}

static void *serve(void *at)
{
	struct server *server = at;
	Craton__Request *request;
	while ((server->err = call_receive(server->channel, FRAME_SIZE_MAX, deadline_in(PATIENCE_MS), PATIENCE_MS, &request)) == ERR_OK) {
		Craton__Reply reply = CRATON__REPLY__INIT;
		Craton__HelloReply hello = CRATON__HELLO_REPLY__INIT;
		for (int i = 0; i < server->heartbeats; i++)
			(void)channel_send(server->channel, FRAME_HEARTBEAT, NULL, 0, deadline_in(PATIENCE_MS));
		reply.index = request->index_min + 1;
		reply.fault = server->fault;
		if (request->body_case == CRATON__REQUEST__BODY_HELLO && !server->fault)
			answer_hello(server, &reply, &hello);
		if (!server->is_mute)
			(void)call_answer(server->channel, &reply, deadline_in(PATIENCE_MS));
		server->served++;
		request_free(request);
	}
	return NULL;
}

static pthread_t start(struct server *server, struct pair *pair)
{
	pthread_t thread;
	server->channel = pair->b;
	pthread_create(&thread, NULL, serve, server);
	return thread;
}

static void stop(struct pair *pair, pthread_t thread)
{
	channel_interrupt(pair->a);
	AWAIT_THREAD(thread, NULL);
	pair_close(pair);
}

static void a_question_gets_its_answer(void)
{
	for (int i = 0; i < 2; i++) {
		struct pair pair;
		i ? pair_open_tls(&pair) : pair_open_unix(&pair);
		struct server server = { 0 };
		pthread_t thread = start(&server, &pair);
		for (uint64_t n = 0; n < 100; n++) {
			Craton__Request request = CRATON__REQUEST__INIT;
			Craton__Reply *reply = NULL;
			request.index_min = n;
			CU_ASSERT_EQUAL_FATAL(call(pair.a, &request, PATIENCE_MS, DEADLINE_NEVER, &reply), ERR_OK);
			CU_ASSERT_EQUAL(reply->index, n + 1);
			reply_free(reply);
		}
		stop(&pair, thread);
		CU_ASSERT(server.served == 100 && server.err == ERR_CLOSED);
	}
}

static void heartbeats_are_heard_and_passed_over(void)
{
	struct pair pair;
	struct server server = { .heartbeats = 5 };
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	pair_open_unix(&pair);
	pthread_t thread = start(&server, &pair);
	CU_ASSERT_EQUAL(call(pair.a, &request, PATIENCE_MS, DEADLINE_NEVER, &reply), ERR_OK);
	reply_free(reply);
	stop(&pair, thread);
}

struct beating {
	struct channel *channel;
	enum err err;
};

static void *beat_for_ever(void *at)
{
	struct beating *beating = at;
	while ((beating->err = channel_send(beating->channel, FRAME_HEARTBEAT, NULL, 0, deadline_in(PATIENCE_MS))) == ERR_OK)
		;
	return NULL;
}

/* Patience runs anew with each beat, but what is last is last. */
static void a_call_ends_at_the_last_however_the_heart_beats(void)
{
	struct pair pair;
	pthread_t thread;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	pair_open_unix(&pair);
	struct beating beating = { .channel = pair.b };
	pthread_create(&thread, NULL, beat_for_ever, &beating);
	CU_ASSERT_EQUAL(call(pair.a, &request, PATIENCE_MS, deadline_in(50), &reply), ERR_TIMEOUT);
	CU_ASSERT_PTR_NULL(reply);
	channel_interrupt(pair.a);
	AWAIT_THREAD(thread, NULL);
	pair_close(&pair);
}

static void silence_ends_with_patience(void)
{
	struct pair pair;
	struct server server = { .is_mute = true };
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	pair_open_unix(&pair);
	pthread_t thread = start(&server, &pair);
	CU_ASSERT_EQUAL(call(pair.a, &request, 20, DEADLINE_NEVER, &reply), ERR_TIMEOUT);
	CU_ASSERT_PTR_NULL(reply);
	stop(&pair, thread);
}

static void a_peer_that_left_is_closed(void)
{
	struct pair pair;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	pair_open_unix(&pair);
	channel_close(pair.b);
	pair.b = NULL;
	CU_ASSERT_EQUAL(call(pair.a, &request, PATIENCE_MS, DEADLINE_NEVER, &reply), ERR_CLOSED);
	pair_close(&pair);
}

static void a_question_that_is_too_big_is_not_asked(void)
{
	struct pair pair;
	struct server server = { 0 };
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	uint8_t *much = calloc(1, FRAME_SIZE_MAX);
	pair_open_unix(&pair);
	pthread_t thread = start(&server, &pair);
	request.ticket = (ProtobufCBinaryData){ FRAME_SIZE_MAX, much };
	CU_ASSERT_EQUAL(call(pair.a, &request, PATIENCE_MS, DEADLINE_NEVER, &reply), ERR_TOO_BIG);
	request.ticket.len = 3;
	CU_ASSERT_EQUAL(call(pair.a, &request, PATIENCE_MS, DEADLINE_NEVER, &reply), ERR_OK); /* the channel is as good as before */
	reply_free(reply);
	stop(&pair, thread);
	free(much);
}

static void an_answer_that_is_none_is_malformed(void)
{
	static const struct { enum frame_kind kind; const char *bytes; size_t size; } wrong[] = {
		{ FRAME_REQUEST, "", 0 }, { FRAME_REPLY, "\xff\xff\xff", 3 },
	};
	for (size_t i = 0; i < 2; i++) {
		struct pair pair;
		Craton__Request request = CRATON__REQUEST__INIT;
		Craton__Reply *reply = NULL;
		pair_open_unix(&pair);
		(void)channel_send(pair.b, wrong[i].kind, wrong[i].bytes, wrong[i].size, deadline_in(PATIENCE_MS));
		CU_ASSERT_EQUAL(call(pair.a, &request, PATIENCE_MS, DEADLINE_NEVER, &reply), ERR_MALFORMED);
		CU_ASSERT_PTR_NULL(reply);
		pair_close(&pair);
	}
}

static void a_question_that_is_none_is_malformed(void)
{
	struct pair pair;
	Craton__Request *request = NULL;
	pair_open_unix(&pair);
	(void)channel_send(pair.a, FRAME_REPLY, "", 0, deadline_in(PATIENCE_MS));
	CU_ASSERT_EQUAL(call_receive(pair.b, 100, deadline_in(PATIENCE_MS), PATIENCE_MS, &request), ERR_MALFORMED);
	(void)channel_send(pair.a, FRAME_REQUEST, "\xff", 1, deadline_in(PATIENCE_MS));
	CU_ASSERT_EQUAL(call_receive(pair.b, 100, deadline_in(PATIENCE_MS), PATIENCE_MS, &request), ERR_MALFORMED);
	(void)channel_send(pair.a, FRAME_REQUEST, "0123456789", 10, deadline_in(PATIENCE_MS));
	CU_ASSERT_EQUAL(call_receive(pair.b, 10, deadline_in(PATIENCE_MS), PATIENCE_MS, &request), ERR_TOO_BIG);
	CU_ASSERT_PTR_NULL(request);
	pair_close(&pair);
}

static enum err greet(struct server *server)
{
	struct pair pair;
	Craton__HelloReply *hello = NULL;
	pair_open_unix(&pair);
	pthread_t thread = start(server, &pair);
	enum err err = call_hello(pair.a, "test", deadline_in(PATIENCE_MS), &hello);
	CU_ASSERT_EQUAL(hello != NULL, err == ERR_OK);
	if (hello) {
		CU_ASSERT_STRING_EQUAL(hello->node, "a");
		craton__hello_reply__free_unpacked(hello, NULL);
	}
	stop(&pair, thread);
	return err;
}

static void a_greeting_is_returned_or_not(void)
{
	CU_ASSERT_EQUAL(greet(&(struct server){ .protocol = 1 }), ERR_OK);
	CU_ASSERT_EQUAL(greet(&(struct server){ .protocol = 2 }), ERR_MALFORMED);
	CU_ASSERT_EQUAL(greet(&(struct server){ .fault = CRATON__FAULT__FAULT_REFUSED }), ERR_REFUSED);
	CU_ASSERT_EQUAL(greet(&(struct server){ .fault = CRATON__FAULT__FAULT_BUSY }), ERR_BUSY);
	CU_ASSERT_EQUAL(greet(&(struct server){ .fault = CRATON__FAULT__FAULT_NOT_SERVING }), ERR_CLOSED);
}

/* Next heartbeat or reply, waited for in either way. */
static enum err receive(struct channel *channel, int64_t wait_ms, enum received *received, Craton__Reply **reply)
{
	short events;
	enum err err;
	while ((err = call_receive_reply(channel, FRAME_SIZE_MAX, wait_ms, received, reply, &events)) == ERR_OK && *received == RECEIVED_NOTHING)
		if ((err = socket_wait(channel_fd(channel), events, deadline_in(PATIENCE_MS))) != ERR_OK)
			break;
	return err;
}

static void requests_get_heartbeats_and_replies(bool is_tls, int64_t wait_ms)
{
	struct pair pair;
	is_tls ? pair_open_tls(&pair) : pair_open_unix(&pair);
	struct server server = { .heartbeats = 2 };
	pthread_t thread = start(&server, &pair);
	for (uint64_t n = 0; n < 20; n++) {
		Craton__Request request = CRATON__REQUEST__INIT;
		Craton__Reply *reply = NULL;
		enum received received;
		request.index_min = n;
		CU_ASSERT_EQUAL_FATAL(call_send_request(pair.a, &request), ERR_OK);
		for (int beats = 0; beats < 2; beats++)
			CU_ASSERT(receive(pair.a, wait_ms, &received, &reply) == ERR_OK && received == RECEIVED_HEARTBEAT);
		CU_ASSERT_FATAL(receive(pair.a, wait_ms, &received, &reply) == ERR_OK && received == RECEIVED_REPLY);
		CU_ASSERT_EQUAL(reply->index, n + 1);
		reply_free(reply);
	}
	stop(&pair, thread);
}

static void request_gets_heartbeats_and_reply(void)
{
	requests_get_heartbeats_and_replies(false, 0);
	requests_get_heartbeats_and_replies(false, PATIENCE_MS);
	requests_get_heartbeats_and_replies(true, 0);
	requests_get_heartbeats_and_replies(true, PATIENCE_MS);
}

static void request_larger_than_the_socket_buffer_is_sent_by_receive(void)
{
	struct pair pair;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	enum received received;
	short events;
	pair_open_unix(&pair);
	request.ticket = (ProtobufCBinaryData){ 8 << 20, calloc(1, 8 << 20) };
	CU_ASSERT_EQUAL(call_send_request(pair.a, &request), ERR_OK);
	CU_ASSERT(channel_is_sending(pair.a));
	CU_ASSERT_EQUAL(call_receive_reply(pair.a, FRAME_SIZE_MAX, PATIENCE_MS, &received, &reply, &events), ERR_OK);
	CU_ASSERT(received == RECEIVED_NOTHING && events == POLLOUT);
	struct server server = { 0 };
	pthread_t thread = start(&server, &pair);
	CU_ASSERT(receive(pair.a, PATIENCE_MS, &received, &reply) == ERR_OK && received == RECEIVED_REPLY);
	CU_ASSERT_FALSE(channel_is_sending(pair.a));
	reply_free(reply);
	free(request.ticket.data);
	stop(&pair, thread);
}

static void request_to_closed_peer_was_not_received(void)
{
	struct pair pair;
	Craton__Request request = CRATON__REQUEST__INIT;
	pair_open_unix(&pair);
	channel_close(pair.b);
	pair.b = NULL;
	CU_ASSERT_EQUAL(call_send_request(pair.a, &request), ERR_CLOSED);
	CU_ASSERT(channel_is_sending(pair.a));
	pair_close(&pair);
}

static void receive_returns_when_its_wait_is_over(void)
{
	struct pair pair;
	Craton__Reply *reply = NULL;
	enum received received = RECEIVED_REPLY;
	short events = 0;
	pair_open_unix(&pair);
	CU_ASSERT_EQUAL(call_receive_reply(pair.a, FRAME_SIZE_MAX, 20, &received, &reply, &events), ERR_OK);
	CU_ASSERT(received == RECEIVED_NOTHING && events == POLLIN);
	pair_close(&pair);
}

struct waiting {
	struct channel *channel;
	atomic_bool is_over;
	enum err err;
	enum received received;
};

static void *wait_for_reply(void *at)
{
	struct waiting *waiting = at;
	Craton__Reply *reply = NULL;
	short events;
	waiting->err = call_receive_reply(waiting->channel, FRAME_SIZE_MAX, 2 * PATIENCE_MS, &waiting->received, &reply, &events);
	waiting->is_over = true;
	return NULL;
}

static void interrupt_ends_the_wait_for_a_reply(void)
{
	for (int i = 0; i < 2; i++) {
		struct pair pair;
		pthread_t thread;
		i ? pair_open_tls(&pair) : pair_open_unix(&pair);
		struct waiting waiting = { .channel = pair.a };
		pthread_create(&thread, NULL, wait_for_reply, &waiting);
		channel_interrupt(pair.a);
		AWAIT_THREAD(thread, NULL);
		CU_ASSERT_EQUAL(waiting.err, ERR_CLOSED);
		pair_close(&pair);
	}
}

static void ignore_signal(int signal)
{
	(void)signal;
}

/* An application's timer may interrupt every system call: none may begin its wait again. */
static void signal_ends_the_wait_for_a_reply(void)
{
	struct sigaction action = { .sa_handler = ignore_signal, .sa_flags = SA_RESTART }, before;
	CU_ASSERT_EQUAL_FATAL(sigaction(SIGUSR1, &action, &before), 0);
	for (int i = 0; i < 2; i++) {
		struct pair pair;
		pthread_t thread;
		i ? pair_open_tls(&pair) : pair_open_unix(&pair);
		struct waiting waiting = { .channel = pair.a };
		pthread_create(&thread, NULL, wait_for_reply, &waiting);
		AWAIT("a signal to end the wait", waiting.is_over || (pthread_kill(thread, SIGUSR1), false));
		AWAIT_THREAD(thread, NULL);
		CU_ASSERT(waiting.err == ERR_OK && waiting.received == RECEIVED_NOTHING);
		pair_close(&pair);
	}
	sigaction(SIGUSR1, &before, NULL);
}

TESTS("wire/call", SAY(interrupt_ends_the_wait_for_a_reply), SAY(signal_ends_the_wait_for_a_reply),
      SAY(request_gets_heartbeats_and_reply), SAY(request_larger_than_the_socket_buffer_is_sent_by_receive),
      SAY(request_to_closed_peer_was_not_received), SAY(receive_returns_when_its_wait_is_over),
      SAY(a_question_gets_its_answer), SAY(heartbeats_are_heard_and_passed_over),
      SAY(a_call_ends_at_the_last_however_the_heart_beats), SAY(silence_ends_with_patience), SAY(a_peer_that_left_is_closed),
      SAY(a_question_that_is_too_big_is_not_asked), SAY(an_answer_that_is_none_is_malformed),
      SAY(a_question_that_is_none_is_malformed), SAY(a_greeting_is_returned_or_not))
