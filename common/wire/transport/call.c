#include "common/wire/transport/call.h"
#include "common/wire/levels.h"
#include "common/wire/transport/revoked_keys.h"
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#define PROTOCOL 1

/* Client side */

static deadline_ms sooner(deadline_ms a, deadline_ms b)
{
	return a < b ? a : b;
}

/* Reports a reply that is too large as ERR_MALFORMED, because ERR_TOO_BIG tells the caller that its
 * request is too large. */
static enum err reply_error(enum err err)
{
	return err == ERR_TOO_BIG ? ERR_MALFORMED : err;
}

/* Unpacks and releases a received frame, which must be a reply or a heartbeat. */
static enum err take_reply(struct channel *channel, const struct frame *frame,
                           enum received *received, Craton__Reply **reply)
{
	bool is_good = frame->kind == FRAME_HEARTBEAT;
	*received = is_good ? RECEIVED_HEARTBEAT : RECEIVED_REPLY;

	if (frame->kind == FRAME_REPLY) {
		*reply = reply_unpack(frame->data, frame->size);
		is_good = *reply != NULL;
	}
	channel_release_frame(channel);
	if (!is_good)
		return ERR_MALFORMED;

	if (*received == RECEIVED_REPLY)
		revoked_keys_learn(channel, &(*reply)->revoked_keys);
	return ERR_OK;
}

/* Waits for the reply, at most until `last`. A heartbeat shows that the node is still working on
 * the request, and starts another wait of `patience_ms`. */
static enum err await_reply(struct channel *channel, size_t size_max, int64_t patience_ms,
                            deadline_ms last, Craton__Reply **reply)
{
	struct frame frame;
	enum received received = RECEIVED_NOTHING;
	enum err err = ERR_OK;

	while (err == ERR_OK && received != RECEIVED_REPLY) {
		if (deadline_passed(last))
			return ERR_TIMEOUT;

		deadline_ms idle = sooner(deadline_in(patience_ms), last);
		err = channel_await_frame(channel, size_max, idle, patience_ms, &frame);
		if (err == ERR_OK)
			err = take_reply(channel, &frame, &received, reply);
	}
	return reply_error(err);
}

static enum err exchange(struct channel *channel, const Craton__Request *request, size_t size_max,
                         int64_t patience_ms, deadline_ms last, Craton__Reply **out)
{
	deadline_ms deadline = sooner(deadline_in(patience_ms), last);
	enum err err = channel_send_message(channel, FRAME_REQUEST, &request->base, deadline);
	if (err != ERR_OK)
		return err;

	return await_reply(channel, size_max, patience_ms, last, out);
}

enum err call(struct channel *channel, const Craton__Request *request, int64_t patience_ms,
              deadline_ms last, Craton__Reply **out)
{
	return exchange(channel, request, FRAME_SIZE_MAX, patience_ms, last, out);
}

enum err call_send_request(struct channel *channel, const Craton__Request *request)
{
	short events;
	enum err err = channel_pack(channel, FRAME_REQUEST, &request->base);
	if (err != ERR_OK)
		return err;

	return channel_send_on(channel, &events);
}

enum err call_receive_reply(struct channel *channel, size_t size_max, int64_t wait_ms,
                            enum received *received, Craton__Reply **reply, short *events)
{
	struct frame frame;
	enum err err = ERR_OK;
	*received = RECEIVED_NOTHING;
	*events = 0;

	if (channel_is_sending(channel))
		err = channel_send_on(channel, events);
	if (err == ERR_OK && !*events)
		err = channel_receive_frame(channel, size_max, wait_ms, &frame, events);
	if (err != ERR_OK || *events)
		return reply_error(err);

	return take_reply(channel, &frame, received, reply);
}

static enum err err_of_fault(Craton__Fault fault)
{
	switch (fault) {
	case CRATON__FAULT__FAULT_REFUSED:
		return ERR_REFUSED;
	case CRATON__FAULT__FAULT_BUSY:
		return ERR_BUSY;
	case CRATON__FAULT__FAULT_NONE:
	case CRATON__FAULT__FAULT_MALFORMED:
		return ERR_MALFORMED;
	default:
		return ERR_CLOSED;
	}
}

enum err call_judge_hello(const Craton__Reply *reply)
{
	bool good = reply->fault == CRATON__FAULT__FAULT_NONE &&
	            reply->body_case == CRATON__REPLY__BODY_HELLO &&
	            reply->hello->protocol == PROTOCOL;
	return good ? ERR_OK : err_of_fault(reply->fault);
}

bool call_is_node_too_old(const Craton__Reply *welcome)
{
	const Craton__NodeHealth *health = welcome->hello->health;
	return !health || health->level_known < LEVEL_FLOOR;
}

/* Builds the first request of a connection. The returned request points to `hello`. */
static Craton__Request make_greeting(const struct channel *channel, Craton__Hello *hello,
                                     const char *program, uint64_t era, bool wants_health)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	craton__hello__init(hello);
	hello->protocol = PROTOCOL;
	hello->program = (char *)(uintptr_t)program;
	hello->version = (char *)(uintptr_t)CRATON_VERSION;
	hello->installation = channel_get_installation(channel);
	hello->process = (uint32_t)getpid();
	hello->era = era;
	hello->wants_health = wants_health;

	request.body_case = CRATON__REQUEST__BODY_HELLO;
	request.hello = hello;
	return request;
}

enum err call_send_hello(struct channel *channel, const char *program, uint64_t era)
{
	Craton__Hello hello;
	Craton__Request request = make_greeting(channel, &hello, program, era, true);
	hello.is_library = true;
	return call_send_request(channel, &request);
}

enum err call_send_hello_for_health(struct channel *channel, const char *program)
{
	Craton__Hello hello;
	Craton__Request request = make_greeting(channel, &hello, program, 0, true);
	return call_send_request(channel, &request);
}

enum err call_hello_for_health(struct channel *channel, const char *program, deadline_ms deadline,
                               Craton__Reply **out)
{
	Craton__Hello hello;
	Craton__Request request = make_greeting(channel, &hello, program, 0, true);
	return exchange(channel, &request, FRAME_SIZE_MAX_EARLY, INT32_MAX, deadline, out);
}

enum err call_hello_for_reply(struct channel *channel, const char *program, deadline_ms deadline,
                              Craton__Reply **out)
{
	Craton__Hello hello;
	Craton__Request request = make_greeting(channel, &hello, program, 0, false);
	int64_t patience_ms = deadline == DEADLINE_NEVER ? INT32_MAX : deadline_left(deadline);

	enum err err = exchange(channel, &request, FRAME_SIZE_MAX_EARLY, patience_ms, deadline,
	                        out);
	return reply_error(err);
}

/* Server side */

enum err call_receive(struct channel *channel, size_t size_max, deadline_ms idle, int64_t rest_ms,
                      Craton__Request **out)
{
	struct frame frame;
	enum err err = channel_await_frame(channel, size_max, idle, rest_ms, &frame);
	if (err != ERR_OK)
		return err;

	err = ERR_MALFORMED;
	if (frame.kind == FRAME_REQUEST) {
		*out = request_unpack(frame.data, frame.size);
		if (*out)
			err = ERR_OK;
	}

	channel_release_frame(channel);
	return err;
}

enum err call_answer(struct channel *channel, const Craton__Reply *reply, deadline_ms deadline)
{
	return channel_send_message(channel, FRAME_REPLY, &reply->base, deadline);
}
