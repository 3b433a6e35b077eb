/* A new connection to a socket whose node is slow to accept it, or never answers. */
#include "ha/connection_private.h"
#include "ha/timing/host_load.h"
#include "tests/check.h"
#include "tests/support/stepped_clock.h"
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define CONNECT_MS 2000
#define PAUSE_MS 60000

static char folder[] = "/tmp/craton-test-XXXXXX";
static struct sockaddr_un name = { .sun_family = AF_UNIX };
static int listener;
static struct member *member;
static struct member_connection *connection;
static struct connection_poll last;

/* The socket's queue has room for one connection. */
static void open_listener(void)
{
	listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	CU_ASSERT_EQUAL_FATAL(bind(listener, (struct sockaddr *)&name, sizeof name), 0);
	CU_ASSERT_EQUAL_FATAL(listen(listener, 0), 0);
}

static void fill_queue(void)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	CU_ASSERT_EQUAL_FATAL(connect(fd, (struct sockaddr *)&name, sizeof name), 0);
	close(fd);
}

/* Returns false if the queue is empty. */
static bool accept_and_close(void)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	return fd >= 0 && close(fd) == 0;
}

static enum err poll_connection(void)
{
	return member->ops->poll(member, &connection, 0, &last);
}

static void begin_connecting(void)
{
	struct client_member config = { .name = (char[]){ "a" }, .address = { .is_unix = true } };
	enum connection_state state;
	snprintf(config.address.host, sizeof config.address.host, "%s", name.sun_path);
	member = node_member_create(&config, NULL, CONNECT_MS, true);

	connection = NULL;
	CU_ASSERT_EQUAL_FATAL(member->ops->send(member, &connection, NULL, REUSE_ANY, &state),
	                      ERR_OK);
	CU_ASSERT_EQUAL_FATAL(poll_connection(), ERR_OK);
}

/* Polls whenever the connection asks for it. Returns the time until the timeout. */
static int64_t await_timeout(void)
{
	int64_t begun_ms = clock_ms();
	enum err err = ERR_OK;
	while (err == ERR_OK && clock_ms() - begun_ms < PAUSE_MS) {
		stepped_clock_advance(last.until - clock_ms());
		err = poll_connection();
	}

	CHECK_EQUAL(err, ERR_TIMEOUT);
	return clock_ms() - begun_ms;
}

static void close_all(void)
{
	if (connection)
		member->ops->release(member, connection, RELEASE_BROKEN);
	member->ops->destroy(member);
	close(listener);
	unlink(name.sun_path);
}

static void full_queue_is_dialled_again(void)
{
	open_listener();
	fill_queue();
	begin_connecting();
	CU_ASSERT_TRUE(accept_and_close());
	CU_ASSERT_FALSE(accept_and_close());

	stepped_clock_advance(last.until - clock_ms());
	CHECK_EQUAL(poll_connection(), ERR_OK);
	CU_ASSERT_TRUE(accept_and_close());
	close_all();
}

static void queue_that_stays_full_is_a_timeout(void)
{
	open_listener();
	fill_queue();
	begin_connecting();
	CHECK_EQUAL(await_timeout(), CONNECT_MS);
	close_all();
}

static void pause_does_not_use_up_the_time_to_connect(void)
{
	open_listener();
	begin_connecting();
	stepped_clock_advance(PAUSE_MS);
	CU_ASSERT_EQUAL_FATAL(poll_connection(), ERR_OK);
	CHECK_EQUAL(await_timeout(), CONNECT_MS - OWN_DELAY_SLICE_MS);
	close_all();
}

static void overloaded_host_waits_longer_for_a_greeting(void)
{
	open_listener();
	begin_connecting();
	stepped_clock_overload_host(true);
	CHECK_EQUAL(await_timeout(), HOST_LOAD_PATIENCE * CONNECT_MS);
	stepped_clock_overload_host(false);
	close_all();
}

/* Leaves a connection that is open only because the host was overloaded. */
static void outlast_the_timeout(void)
{
	open_listener();
	begin_connecting();
	stepped_clock_overload_host(true);
	for (deadline_ms end = deadline_in(2 * CONNECT_MS); !deadline_passed(end);) {
		stepped_clock_advance(last.until - clock_ms());
		CU_ASSERT_EQUAL_FATAL(poll_connection(), ERR_OK);
	}
	stepped_clock_overload_host(false);
}

static void longer_wait_ends_with_the_overload(void)
{
	outlast_the_timeout();
	CHECK_EQUAL(await_timeout(), OWN_DELAY_SLICE_MS);
	close_all();
}

static void close_after_a_longer_wait_does_not_count_against_the_node(void)
{
	outlast_the_timeout();
	CU_ASSERT_TRUE(accept_and_close());
	CHECK_EQUAL(poll_connection(), ERR_CLOSED);
	CU_ASSERT_TRUE(last.is_stale);
	close_all();
}

static bool is_stale_when_closed_after(int64_t ms)
{
	open_listener();
	begin_connecting();
	stepped_clock_advance(ms);
	CU_ASSERT_TRUE(accept_and_close());
	CHECK_EQUAL(poll_connection(), ERR_CLOSED);
	close_all();
	return last.is_stale;
}

static void close_during_hello_counts_against_the_node_only_without_a_pause(void)
{
	CU_ASSERT_FALSE(is_stale_when_closed_after(OWN_DELAY_SLICE_MS));
	CU_ASSERT_TRUE(is_stale_when_closed_after(PAUSE_MS));
}

static void make_folder(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(name.sun_path, sizeof name.sun_path, "%s/node.sock", folder);
}

static void remove_folder(void)
{
	CU_ASSERT_EQUAL(rmdir(folder), 0);
}

TESTS_WITH("ha: connecting", make_folder, remove_folder, SAY(full_queue_is_dialled_again),
           SAY(queue_that_stays_full_is_a_timeout), SAY(pause_does_not_use_up_the_time_to_connect),
           SAY(overloaded_host_waits_longer_for_a_greeting),
           SAY(longer_wait_ends_with_the_overload),
           SAY(close_after_a_longer_wait_does_not_count_against_the_node),
           SAY(close_during_hello_counts_against_the_node_only_without_a_pause))
