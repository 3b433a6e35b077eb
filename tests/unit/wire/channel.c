#include "tests/unit/wire/pair.h"
#include "common/wire/transport/channel_private.h"
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

static struct buf in;
static enum frame_kind kind;

/* Copies the next frame to `kind` and `in`. */
static enum err receive_within(struct channel *channel, size_t size_max, deadline_ms idle, int64_t rest_ms)
{
	struct frame frame;
	enum err err = channel_await_frame(channel, size_max, idle, rest_ms, &frame);
	if (err != ERR_OK)
		return err;
	kind = frame.kind;
	buf_reset(&in);
	buf_add(&in, frame.data, frame.size);
	channel_release_frame(channel);
	return ERR_OK;
}

static enum err receive(struct channel *channel)
{
	return receive_within(channel, FRAME_SIZE_MAX, deadline_in(PATIENCE_MS), PATIENCE_MS);
}

/* A raw end that can send whatever it likes. */
static int raw_pair(struct channel **channel)
{
	int fds[2];
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
	CU_ASSERT_EQUAL_FATAL(channel_accept(fds[0], NULL, deadline_in(PATIENCE_MS), channel), ERR_OK);
	return fds[1];
}

static enum err receive_raw(const void *bytes, size_t size, size_t size_max, int64_t rest_ms)
{
	struct channel *channel;
	int fd = raw_pair(&channel);
	CU_ASSERT_EQUAL(write(fd, bytes, size), (ssize_t)size);
	enum err err = receive_within(channel, size_max, deadline_in(PATIENCE_MS), rest_ms);
	close(fd);
	channel_close(channel);
	return err;
}

static void init_buffer(void)
{
	buf_init(&in, FRAME_SIZE_MAX);
}

static void finish_buffer(void)
{
	buf_finish(&in);
}

static void frames_arrive_as_they_were_sent(struct pair *pair)
{
	static const struct { enum frame_kind kind; const char *text; } frames[] = {
		{ FRAME_REQUEST, "a question" }, { FRAME_HEARTBEAT, "" }, { FRAME_REPLY, "an answer" },
	};
	for (size_t i = 0; i < 3; i++) /* all three, so that they may arrive in one piece */
		CU_ASSERT_EQUAL(channel_send(pair->a, frames[i].kind, frames[i].text, strlen(frames[i].text), deadline_in(PATIENCE_MS)), ERR_OK);
	for (size_t i = 0; i < 3; i++) {
		CU_ASSERT_EQUAL_FATAL(receive(pair->b), ERR_OK);
		CU_ASSERT_EQUAL(kind, frames[i].kind);
		CU_ASSERT(in.size == strlen(frames[i].text) && !memcmp(in.data, frames[i].text, in.size));
	}
}

static void frames_arrive_over_a_unix_socket(void)
{
	struct pair pair;
	pair_open_unix(&pair);
	frames_arrive_as_they_were_sent(&pair);
	CU_ASSERT_EQUAL(channel_peer(pair.b)->kind, IDENTITY_LOCAL_USER);
	char me[32];
	snprintf(me, sizeof me, "uid:%u", geteuid());
	CU_ASSERT_STRING_EQUAL(channel_peer(pair.b)->name, me);
	pair_close(&pair);
}

static void frames_arrive_over_tls(void)
{
	struct pair pair;
	pair_open_tls(&pair);
	frames_arrive_as_they_were_sent(&pair);
	CU_ASSERT_STRING_EQUAL(channel_peer(pair.b)->name, "web");
	CU_ASSERT_EQUAL(channel_peer(pair.b)->kind, IDENTITY_CLIENT);
	CU_ASSERT_STRING_EQUAL(channel_peer(pair.a)->name, "a");
	pair_close(&pair);
}

struct sending {
	struct channel *channel;
	size_t size, count;
	enum err err;
};

/* Frames of one byte each, over and over: a mixture would show. */
static void *send_many(void *at)
{
	struct sending *sending = at;
	uint8_t *data = malloc(sending->size + 1);
	for (size_t i = 0; i < sending->count && sending->err == ERR_OK; i++) {
		memset(data, (int)i, sending->size);
		sending->err = channel_send(sending->channel, FRAME_REQUEST, data, sending->size, deadline_in(PATIENCE_MS));
	}
	free(data);
	return NULL;
}

static bool is_uniform(const struct buf *buf)
{
	return buf->size < 2 || memcmp(buf->data, buf->data + 1, buf->size - 1) == 0;
}

static void large_frames_arrive_whole(struct pair *pair)
{
	static const size_t sizes[] = { 16374, 16379, 16380, 16384, 16385, 65536, 1000003, 20u << 20 };
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		struct sending sending = { .channel = pair->a, .size = sizes[i], .count = 1 };
		pthread_t thread;
		pthread_create(&thread, NULL, send_many, &sending);
		CU_ASSERT_EQUAL(receive(pair->b), ERR_OK);
		CU_ASSERT(in.size == sizes[i] && is_uniform(&in));
		AWAIT_THREAD(thread, NULL);
		CU_ASSERT_EQUAL(sending.err, ERR_OK);
	}
}

static void large_frames_arrive_whole_over_a_unix_socket(void)
{
	struct pair pair;
	pair_open_unix(&pair);
	large_frames_arrive_whole(&pair);
	pair_close(&pair);
}

static void large_frames_arrive_whole_over_tls(void)
{
	struct pair pair;
	pair_open_tls(&pair);
	large_frames_arrive_whole(&pair);
	pair_close(&pair);
}

/* Both ways at once, two senders on one side: frames stay whole, nobody waits for ever. */
static void crowd(struct pair *pair)
{
	struct sending sendings[3] = {
		{ .channel = pair->a, .size = 100, .count = 300 }, { .channel = pair->a, .size = 100000, .count = 30 },
		{ .channel = pair->b, .size = 50000, .count = 50 },
	};
	pthread_t threads[3];
	size_t wrong = 0;
	for (size_t i = 0; i < 3; i++)
		pthread_create(&threads[i], NULL, send_many, &sendings[i]);
	for (size_t i = 0; i < 330; i++)
		wrong += receive(pair->b) != ERR_OK || !is_uniform(&in);
	for (size_t i = 0; i < 50; i++)
		wrong += receive(pair->a) != ERR_OK || !is_uniform(&in);
	for (size_t i = 0; i < 3; i++) {
		AWAIT_THREAD(threads[i], NULL);
		wrong += sendings[i].err != ERR_OK;
	}
	CU_ASSERT_EQUAL(wrong, 0);
}

static void two_senders_and_a_receiver_share_a_unix_socket(void)
{
	struct pair pair;
	pair_open_unix(&pair);
	crowd(&pair);
	pair_close(&pair);
}

static void two_senders_and_a_receiver_share_tls(void)
{
	struct pair pair;
	pair_open_tls(&pair);
	crowd(&pair);
	pair_close(&pair);
}

static void frames_come_in_whatever_pieces(void)
{
	struct channel *channel;
	int fd = raw_pair(&channel);
	static const uint8_t frames[] = { 0, 0, 0, 3, FRAME_REPLY, 'h', 'i', 0, 0, 0, 1, FRAME_HEARTBEAT };
	for (size_t i = 0; i < 4; i++) /* not even a header */
		CU_ASSERT_EQUAL(write(fd, frames + i, 1), 1);
	CU_ASSERT_EQUAL(receive_within(channel, 100, deadline_in(PATIENCE_MS), 1), ERR_TIMEOUT);
	CU_ASSERT_EQUAL(write(fd, frames + 4, sizeof frames - 4), (ssize_t)sizeof frames - 4);
	CU_ASSERT_EQUAL(receive(channel), ERR_OK);
	CU_ASSERT(kind == FRAME_REPLY && in.size == 2 && !memcmp(in.data, "hi", 2));
	CU_ASSERT_EQUAL(receive(channel), ERR_OK);
	CU_ASSERT(kind == FRAME_HEARTBEAT && in.size == 0);
	close(fd);
	channel_close(channel);
}

static void what_is_no_frame_is_malformed(void)
{
	CU_ASSERT_EQUAL(receive_raw("\0\0\0\0\1", 5, 100, PATIENCE_MS), ERR_MALFORMED);
	CU_ASSERT_EQUAL(receive_raw("\0\0\0\2\0x", 6, 100, PATIENCE_MS), ERR_MALFORMED);
	CU_ASSERT_EQUAL(receive_raw("\0\0\0\2\4x", 6, 100, PATIENCE_MS), ERR_MALFORMED);
	CU_ASSERT_EQUAL(receive_raw("GET / HTTP/1.1\r\n", 16, FRAME_SIZE_MAX, PATIENCE_MS), ERR_MALFORMED);
}

static void a_frame_beyond_the_limit_is_too_big_before_memory_is_taken(void)
{
	CU_ASSERT_EQUAL(receive_raw("\0\0\0\4\1abc", 8, 3, PATIENCE_MS), ERR_TOO_BIG);
	CU_ASSERT_EQUAL(receive_raw("\xff\xff\xff\xff\1abc", 8, FRAME_SIZE_MAX, PATIENCE_MS), ERR_TOO_BIG);
	CU_ASSERT_EQUAL(receive_raw("\0\0\0\4\1abc", 8, 4, PATIENCE_MS), ERR_OK);
}

static void memory_grows_with_the_bytes_that_came(void)
{
	struct channel *channel;
	int fd = raw_pair(&channel);
	CU_ASSERT_EQUAL(write(fd, "\4\0\0\0\1abc", 8), 8);
	CU_ASSERT_EQUAL(receive_within(channel, FRAME_SIZE_MAX, deadline_in(PATIENCE_MS), 20), ERR_TIMEOUT);
	CU_ASSERT(channel->large.capacity <= 64u << 10);
	close(fd);
	channel_close(channel);
}

static void silence_and_half_a_frame_time_out(void)
{
	CU_ASSERT_EQUAL(receive_raw("\0\0\0\4\1ab", 7, 100, 20), ERR_TIMEOUT);
	struct channel *channel;
	int fd = raw_pair(&channel);
	CU_ASSERT_EQUAL(receive_within(channel, 100, deadline_in(20), PATIENCE_MS), ERR_TIMEOUT);
	close(fd);
	CU_ASSERT_EQUAL(receive(channel), ERR_CLOSED);
	channel_close(channel);
}

static void a_peer_that_does_not_read_times_out_and_one_that_left_is_closed(void)
{
	struct pair pair;
	uint8_t *much = calloc(1, 8 << 20);
	pair_open_unix(&pair);
	CU_ASSERT_EQUAL(channel_send(pair.a, FRAME_REPLY, much, 8 << 20, deadline_in(20)), ERR_TIMEOUT);
	channel_close(pair.b);
	pair.b = NULL;
	CU_ASSERT_EQUAL(channel_send(pair.a, FRAME_REPLY, much, 8 << 20, deadline_in(PATIENCE_MS)), ERR_CLOSED); /* and no SIGPIPE */
	CU_ASSERT_EQUAL(receive(pair.a), ERR_CLOSED);
	pair_close(&pair);
	free(much);
}

static void too_much_is_not_sent(void)
{
	struct pair pair;
	pair_open_unix(&pair);
	CU_ASSERT_EQUAL(channel_send(pair.a, FRAME_REPLY, "x", FRAME_SIZE_MAX, deadline_in(PATIENCE_MS)), ERR_TOO_BIG);
	frames_arrive_as_they_were_sent(&pair); /* and no harm is done */
	pair_close(&pair);
}

static void *wait_for_a_frame(void *at)
{
	struct sending *sending = at;
	struct frame frame;
	sending->err = channel_await_frame(sending->channel, 100, DEADLINE_NEVER, PATIENCE_MS, &frame);
	return NULL;
}

static void whoever_waits_can_be_interrupted(void)
{
	for (int i = 0; i < 2; i++) {
		struct pair pair;
		pthread_t thread;
		i ? pair_open_tls(&pair) : pair_open_unix(&pair);
		struct sending waiting = { .channel = pair.b };
		pthread_create(&thread, NULL, wait_for_a_frame, &waiting);
		channel_interrupt(pair.b);
		AWAIT_THREAD(thread, NULL);
		CU_ASSERT_EQUAL(waiting.err, ERR_CLOSED);
		pair_close(&pair);
	}
}

static struct place place_of(int fd)
{
	struct place place = { .size = sizeof place.name };
	CU_ASSERT_EQUAL_FATAL(getsockname(fd, (struct sockaddr *)&place.name, &place.size), 0);
	return place;
}

/* The host's first address refuses; that is no reason to go on to the second. */
static void so_can_whoever_connects(void)
{
	struct address address = { .host = "127.0.0.1" };
	struct resolved where = { .count = 2 };
	struct channel *channel;
	struct pair pair;
	int refusing;
	short events;
	pair_open_tls(&pair);
	CU_ASSERT_EQUAL_FATAL(address_bind(&address, 0, &refusing, NULL), ERR_OK);
	where.places[0] = place_of(refusing);
	where.places[1] = place_of(pair.listening);
	CU_ASSERT_EQUAL_FATAL(channel_dial(&address, &where, pair.client, NULL, &channel), ERR_OK);
	channel_interrupt(channel);
	CU_ASSERT_EQUAL(channel_dial_on(channel, &events), ERR_CLOSED);
	channel_close(channel);
	close(refusing);
	pair_close(&pair);
}

/* A socket that is bound, and does not listen unless told. */
static struct channel *dial_port(struct pair *pair, int *port)
{
	struct address address = { .host = "127.0.0.1" };
	struct resolved where = { .count = 1 };
	struct channel *channel;
	pair_open_tls(pair);
	CU_ASSERT_EQUAL_FATAL(address_bind(&address, 0, port, NULL), ERR_OK);
	where.places[0] = place_of(*port);
	CU_ASSERT_EQUAL_FATAL(channel_dial(&address, &where, pair->client, NULL, &channel), ERR_OK);
	return channel;
}

static void refused_connection_is_not_one_that_the_application_closed(void)
{
	struct pair pair;
	int port;
	short events;
	enum err err;
	struct channel *channel = dial_port(&pair, &port);
	AWAIT("the refusal", (err = channel_dial_on(channel, &events)) != ERR_OK || !events);
	CU_ASSERT_EQUAL(err, ERR_CLOSED);
	CU_ASSERT(channel_has_socket(channel));
	channel_close(channel);
	close(port);
	pair_close(&pair);
}

static void applications_file_under_the_channels_number_stays_open(void)
{
	struct pair pair;
	int port, file = open("/dev/null", O_RDONLY | O_CLOEXEC);
	short events;
	struct channel *channel = dial_port(&pair, &port);
	int number = channel_fd(channel);
	CU_ASSERT(channel_has_socket(channel));
	CU_ASSERT_EQUAL(dup2(file, number), number);
	CU_ASSERT(!channel_has_socket(channel));
	CU_ASSERT_EQUAL(channel_dial_on(channel, &events), ERR_CLOSED);
	channel_interrupt(channel);
	channel_close(channel);
	CU_ASSERT_EQUAL(close(number), 0);
	close(file);
	close(port);
	pair_close(&pair);
}

static bool socket_is_readable(int fd)
{
	return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, PATIENCE_MS) == 1;
}

static void idle_is_who_has_nothing_unread_and_is_still_there(void)
{
	for (int i = 0; i < 2; i++) {
		struct pair pair;
		i ? pair_open_tls(&pair) : pair_open_unix(&pair);
		CU_ASSERT(channel_is_idle(pair.a) && channel_is_idle(pair.b));
		(void)channel_send(pair.a, FRAME_REPLY, "x", 1, deadline_in(PATIENCE_MS));
		(void)channel_send(pair.a, FRAME_REPLY, "y", 1, deadline_in(PATIENCE_MS));
		CU_ASSERT_EQUAL(socket_is_readable(channel_fd(pair.b)), true);
		CU_ASSERT(!channel_is_idle(pair.b));
		(void)receive(pair.b);
		CU_ASSERT(!channel_is_idle(pair.b)); /* the second lies in a buffer */
		(void)receive(pair.b);
		CU_ASSERT(channel_is_idle(pair.b));
		channel_close(pair.a);
		pair.a = NULL;
		CU_ASSERT_EQUAL(socket_is_readable(channel_fd(pair.b)), true);
		CU_ASSERT(!channel_is_idle(pair.b));
		pair_close(&pair);
	}
}

static void descriptors_close_on_exec_and_do_not_block(void)
{
	int fds[2];
	struct channel *channel;
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	CU_ASSERT_EQUAL_FATAL(channel_accept(fds[0], NULL, deadline_in(PATIENCE_MS), &channel), ERR_OK);
	CU_ASSERT(fcntl(channel_fd(channel), F_GETFD) & FD_CLOEXEC);
	CU_ASSERT(fcntl(channel_fd(channel), F_GETFL) & O_NONBLOCK);
	channel_close(channel);
	close(fds[1]);
	channel_close(NULL);
}

static int option_of(int fd, int level, int name)
{
	int value = -1;
	socklen_t size = sizeof value;
	CU_ASSERT_EQUAL(getsockopt(fd, level, name, &value, &size), 0);
	return value;
}

/* Firewalls forget connections that are silent for minutes. */
static void idle_tcp_connections_are_probed_from_both_ends(void)
{
	struct pair pair;
	pair_open_tls(&pair);
	for (int i = 0; i < 2; i++) {
		int fd = channel_fd(i ? pair.a : pair.b);
		CU_ASSERT_EQUAL(option_of(fd, SOL_SOCKET, SO_KEEPALIVE), 1);
		CU_ASSERT_EQUAL(option_of(fd, IPPROTO_TCP, TCP_KEEPIDLE), 30);
		CU_ASSERT_EQUAL(option_of(fd, IPPROTO_TCP, TCP_KEEPINTVL), 10);
		CU_ASSERT_EQUAL(option_of(fd, IPPROTO_TCP, TCP_KEEPCNT), 3);
	}
	pair_close(&pair);
}

static void a_unix_socket_of_ours_is_trusted_and_none_there_is_closed(void)
{
	char folder[] = "/tmp/craton-test-XXXXXX";
	struct address address = { .is_unix = true };
	struct channel *channel;
	int listening;
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(address.host, sizeof address.host, "%s/s", folder);
	CU_ASSERT_EQUAL(channel_connect(&address, NULL, NULL, deadline_in(PATIENCE_MS), &channel), ERR_CLOSED);
	CU_ASSERT_EQUAL_FATAL(address_listen(&address, 0600, &listening, NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(channel_connect(&address, NULL, NULL, deadline_in(PATIENCE_MS), &channel), ERR_OK);
	channel_close(channel);
	close(listening);
	unlink(address.host);
	rmdir(folder);
}

/* The linker puts this in place of geteuid, so that any user can play two. */
static bool is_another_user;

uid_t __real_geteuid(void);
uid_t __wrap_geteuid(void);
uid_t __wrap_geteuid(void)
{
	return __real_geteuid() + is_another_user;
}

static void a_socket_of_a_stranger_is_refused(void)
{
	char folder[] = "/tmp/craton-test-XXXXXX", name[32];
	struct address in_own_folder = { .is_unix = true }, in_tmp = { .is_unix = true };
	struct channel *channel;
	int listening[2];
	uid_t self = geteuid(), stranger = self ? self : 65534; /* root is trusted anywhere */
	CU_ASSERT_EQUAL_FATAL(seteuid(stranger), 0);
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(in_own_folder.host, sizeof in_own_folder.host, "%s/s", folder);
	snprintf(in_tmp.host, sizeof in_tmp.host, "%s.s", folder);
	CU_ASSERT_EQUAL_FATAL(address_listen(&in_own_folder, 0666, &listening[0], NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(address_listen(&in_tmp, 0666, &listening[1], NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(seteuid(self), 0);
	is_another_user = true;
	CU_ASSERT_EQUAL(channel_connect(&in_tmp, NULL, NULL, deadline_in(PATIENCE_MS), &channel), ERR_REFUSED);
	CU_ASSERT_EQUAL_FATAL(channel_connect(&in_own_folder, NULL, NULL, deadline_in(PATIENCE_MS), &channel), ERR_OK);
	is_another_user = false;
	snprintf(name, sizeof name, "uid:%u", stranger);
	CU_ASSERT_STRING_EQUAL(channel_peer(channel)->name, name);
	channel_close(channel);
	close(listening[0]);
	close(listening[1]);
	unlink(in_own_folder.host);
	unlink(in_tmp.host);
	rmdir(folder);
}

TESTS_WITH("wire/channel", init_buffer, finish_buffer, SAY(frames_arrive_over_a_unix_socket), SAY(frames_arrive_over_tls),
      SAY(large_frames_arrive_whole_over_a_unix_socket), SAY(large_frames_arrive_whole_over_tls),
      SAY(two_senders_and_a_receiver_share_a_unix_socket), SAY(two_senders_and_a_receiver_share_tls),
      SAY(frames_come_in_whatever_pieces), SAY(what_is_no_frame_is_malformed),
      SAY(a_frame_beyond_the_limit_is_too_big_before_memory_is_taken), SAY(memory_grows_with_the_bytes_that_came),
      SAY(silence_and_half_a_frame_time_out), SAY(a_peer_that_does_not_read_times_out_and_one_that_left_is_closed),
      SAY(too_much_is_not_sent), SAY(whoever_waits_can_be_interrupted), SAY(so_can_whoever_connects),
      SAY(refused_connection_is_not_one_that_the_application_closed), SAY(applications_file_under_the_channels_number_stays_open),
      SAY(idle_is_who_has_nothing_unread_and_is_still_there),
      SAY(descriptors_close_on_exec_and_do_not_block), SAY(idle_tcp_connections_are_probed_from_both_ends),
      SAY(a_unix_socket_of_ours_is_trusted_and_none_there_is_closed),
      SAY(a_socket_of_a_stranger_is_refused))
