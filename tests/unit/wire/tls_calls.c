/* The system calls that a request and its reply cost over TLS. */
#include "tests/unit/wire/pair.h"

#define RECORD_OVERHEAD 22 /* bytes: header, content type and tag (RFC 8446, 5.2) */
#define FRAME_HEADER_SIZE 5
#define SHORT_WAIT_MS 1

static _Thread_local struct call_counts {
	size_t sends, bytes_sent, receives, others;
} counts;

#define WRAP(type, name, parameters, arguments, counting) \
	type __real_##name parameters; \
	type __wrap_##name parameters; \
	type __wrap_##name parameters \
	{ \
		counting; \
		return __real_##name arguments; \
	}

WRAP(ssize_t, send, (int fd, const void *data, size_t size, int flags), (fd, data, size, flags),
     counts.sends++;
     counts.bytes_sent += size)
WRAP(ssize_t, recv, (int fd, void *data, size_t size, int flags), (fd, data, size, flags),
     counts.receives++)
WRAP(int, poll, (struct pollfd * fds, nfds_t count, int wait_ms), (fds, count, wait_ms),
     counts.others++)
WRAP(int, setsockopt, (int fd, int level, int name, const void *value, socklen_t size),
     (fd, level, name, value, size), counts.others++)
WRAP(int, getsockopt, (int fd, int level, int name, void *value, socklen_t *size),
     (fd, level, name, value, size), counts.others++)

/* The frame is in the socket before it is received, so no wait ends early. */
static void pass_frame(struct channel *from, struct channel *to, size_t size, int64_t wait_ms)
{
	static const uint8_t data[16000];
	struct frame frame;
	short events;
	CU_ASSERT_EQUAL_FATAL(
		channel_send(from, FRAME_REQUEST, data, size, deadline_in(PATIENCE_MS)), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(
		__real_poll(&(struct pollfd){ .fd = channel_fd(to), .events = POLLIN }, 1,
	                    PATIENCE_MS),
		1);
	CU_ASSERT_EQUAL_FATAL(channel_receive_frame(to, FRAME_SIZE_MAX, wait_ms, &frame, &events),
	                      ERR_OK);
	CU_ASSERT_EQUAL_FATAL(events, 0);
	CHECK_EQUAL(frame.size, size);
	channel_release_frame(to);
}

static void exchange_frames(struct pair *pair, size_t size, int64_t wait_ms)
{
	pass_frame(pair->a, pair->b, size, WAIT_FOREVER);
	pass_frame(pair->b, pair->a, size, wait_ms);
}

static void frame_is_one_record_one_send_and_one_receive(void)
{
	static const size_t sizes[] = { 100, 1100, 16000 };
	struct pair pair;
	pair_open_tls(&pair);
	exchange_frames(&pair, 1, PATIENCE_MS);
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		counts = (struct call_counts){ 0 };
		exchange_frames(&pair, sizes[i], PATIENCE_MS);
		CHECK_EQUAL(counts.sends, 2);
		CHECK_EQUAL(counts.bytes_sent,
		            2 * (FRAME_HEADER_SIZE + sizes[i] + RECORD_OVERHEAD));
		CHECK_EQUAL(counts.receives, 2);
		CHECK_EQUAL(counts.others, 0);
	}
	pair_close(&pair);
}

static void alternating_timeouts_cost_no_system_call(void)
{
	struct pair pair;
	pair_open_tls(&pair);
	exchange_frames(&pair, 100, 20);
	counts.others = 0;
	for (int i = 0; i < 3; i++) {
		exchange_frames(&pair, 100, 1000);
		exchange_frames(&pair, 100, 20);
	}
	CHECK_EQUAL(counts.others, 0);
	pair_close(&pair);
}

static int64_t read_timeout_ms(const struct channel *channel)
{
	struct timeval timeout = { 0 };
	socklen_t size = sizeof timeout;
	CHECK_EQUAL(getsockopt(channel_fd(channel), SOL_SOCKET, SO_RCVTIMEO, &timeout, &size), 0);
	return timeout.tv_sec * 1000 + timeout.tv_usec / 1000;
}

static void timeout_shrinks_at_once_and_grows_after_it_has_ended_a_wait(void)
{
	struct pair pair;
	struct frame frame;
	short events;
	pair_open_tls(&pair);
	exchange_frames(&pair, 100, 4000);
	exchange_frames(&pair, 100, SHORT_WAIT_MS);
	CU_ASSERT_FATAL(read_timeout_ms(pair.a) <= 10); /* the kernel rounds up to its tick */
	CHECK_EQUAL(channel_receive_frame(pair.a, FRAME_SIZE_MAX, 4000, &frame, &events), ERR_OK);
	CHECK_EQUAL(events, POLLIN);
	exchange_frames(&pair, 100, 4000);
	CHECK_EQUAL(read_timeout_ms(pair.a), 3000);
	pair_close(&pair);
}

TESTS("wire: tls_calls", SAY(frame_is_one_record_one_send_and_one_receive),
      SAY(alternating_timeouts_cost_no_system_call),
      SAY(timeout_shrinks_at_once_and_grows_after_it_has_ended_a_wait))
