/* A node's doors: who comes in, who is thrown out, and that the others notice nothing. */
#include "node/access.h"
#include "store/parts.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/doors.h"
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* The log of refused handshakes waits for its lock until a time of the wall clock, which is long past while that stands still. Linked with --wrap. */
int __wrap_pthread_mutex_timedlock(pthread_mutex_t *lock, const struct timespec *until);
int __wrap_pthread_mutex_timedlock(pthread_mutex_t *lock, const struct timespec *until)
{
	(void)until;
	return pthread_mutex_lock(lock);
}

/* A socket that speaks no protocol of ours. */
static int raw(void)
{
	struct sockaddr_un name = { .sun_family = AF_UNIX };
	snprintf(name.sun_path, sizeof name.sun_path, "%s", house_file(&house, "socket"));
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	CU_ASSERT_EQUAL_FATAL(connect(fd, (struct sockaddr *)&name, sizeof name), 0);
	return fd;
}

static bool has_hung_up(int fd)
{
	struct pollfd wait = { .fd = fd, .events = POLLIN };
	return poll(&wait, 1, 0) != 0;
}

/* Waits until the node hangs up, which it must while the clock stands still. */
static void hung_up(int fd)
{
	char byte;
	AWAIT("the node to hang up", has_hung_up(fd));
	CU_ASSERT_TRUE(read(fd, &byte, 1) <= 0);
	close(fd);
}

static void hung_up_in_time(int fd)
{
	AWAIT_STEPPING("the connection to time out", 100, has_hung_up(fd));
	hung_up(fd);
}

static void who_says_nothing_is_dropped_in_time(void)
{
	doors_open(100, 0);
	struct channel *other = welcome();
	hung_up_in_time(raw());
	comes_to(COUNTER_CONNECTIONS_DROPPED, 1);
	CU_ASSERT_TRUE(is_served(other));
	channel_close(other);
	doors_close();
}

static void who_talks_garbage_is_dropped_at_once(void)
{
	static const char garbage[] = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
	doors_open(0, 0);
	struct channel *other = welcome();
	int fd = raw();
	CU_ASSERT_EQUAL(send(fd, garbage, sizeof garbage, MSG_NOSIGNAL), sizeof garbage);
	hung_up(fd);
	comes_to(COUNTER_CONNECTIONS_DROPPED, 1);
	CU_ASSERT_EQUAL(counted(COUNTER_FRAMES_REFUSED), 1);
	CU_ASSERT_TRUE(is_served(other));
	channel_close(other);
	doors_close();
}

static void who_stops_in_the_middle_of_a_frame_is_dropped_in_time(void)
{
	static const uint8_t half[] = { 0, 0, 1, 0, FRAME_REQUEST, 1, 2, 3 };
	doors_open(100, 0);
	struct channel *other = welcome(), *late = welcome();
	int fd = raw();
	CU_ASSERT_EQUAL(send(fd, half, sizeof half, MSG_NOSIGNAL), sizeof half);
	hung_up_in_time(fd);
	comes_to(COUNTER_CONNECTIONS_DROPPED, 1);
	CU_ASSERT_EQUAL(send(channel_fd(late), half, sizeof half, MSG_NOSIGNAL), sizeof half); /* after Hello the same */
	hung_up_in_time(dup(channel_fd(late)));
	comes_to(COUNTER_CONNECTIONS_DROPPED, 2);
	CU_ASSERT_TRUE(is_served(other));
	channel_close(late);
	channel_close(other);
	doors_close();
}

static void a_stranger_cannot_make_us_take_memory(void)
{
	static const uint8_t huge[] = { 4, 0, 0, 0, FRAME_REQUEST }; /* 64 MiB, which is for those who said Hello */
	doors_open(0, 0);
	int fd = raw();
	CU_ASSERT_EQUAL(send(fd, huge, sizeof huge, MSG_NOSIGNAL), sizeof huge);
	hung_up(fd);
	comes_to(COUNTER_FRAMES_REFUSED, 1);
	doors_close();
}

static void hello_comes_first(void)
{
	doors_open(0, 0);
	struct address address = unix_door();
	struct channel *channel = connect_to(&address, NULL);
	CU_ASSERT_FALSE(is_served(channel));
	channel_close(channel);
	comes_to(COUNTER_FRAMES_REFUSED, 1);
	doors_close();
}

static void client_without_a_version_is_refused_and_logged(void)
{
	doors_open(0, 0);
	struct address address = unix_door();
	struct channel *channel = connect_to(&address, NULL);
	Craton__Hello body = CRATON__HELLO__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = nullptr;
	enum received received = RECEIVED_NOTHING;
	short events;
	body.protocol = 1;
	request.body_case = CRATON__REQUEST__BODY_HELLO;
	request.hello = &body;

	log_listen();
	CHECK_EQUAL(call_send_request(channel, &request), ERR_OK);
	AWAIT("the reply to hello", call_receive_reply(channel, FRAME_SIZE_MAX_EARLY, PATIENCE_MS, &received, &reply, &events) != ERR_OK || received != RECEIVED_NOTHING);
	CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
	CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(log_heard("client too old"), 1);
	CU_ASSERT_FALSE(is_served(channel));

	reply_free(reply);
	channel_close(channel);
	doors_close();
}

static enum err hello_in_era(uint64_t era)
{
	struct address address = unix_door();
	struct channel *channel = connect_to(&address, NULL);
	Craton__Reply *reply = NULL;
	enum received received = RECEIVED_NOTHING;
	short events;
	CU_ASSERT_EQUAL(call_send_hello(channel, "test", era), ERR_OK);
	AWAIT("the reply to hello", call_receive_reply(channel, FRAME_SIZE_MAX_EARLY, PATIENCE_MS, &received, &reply, &events) != ERR_OK || received != RECEIVED_NOTHING);
	CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
	enum err err = call_judge_hello(reply);
	CU_ASSERT(err != ERR_OK || !call_is_node_too_old(reply));
	reply_free(reply);
	channel_close(channel);
	return err;
}

/* Their word ends no node. */
static void applications_that_know_a_later_era_are_refused_and_that_is_logged_once(void)
{
	doors_open(0, 0);
	struct channel *other = welcome();
	log_listen();
	for (int i = 0; i < 3; i++)
		CU_ASSERT_EQUAL(hello_in_era(1797926400), ERR_REFUSED);
	CU_ASSERT_EQUAL(log_heard("client knows a later era"), 1);
	CU_ASSERT_EQUAL(hello_in_era(0), ERR_OK);
	CU_ASSERT_TRUE(is_served(other));
	channel_close(other);
	doors_close();
}

static void set_readable(bool is_readable)
{
	struct readers *readers = house.node->directory->readers;
	CU_ASSERT_TRUE_FATAL(readers_suspend(readers, deadline_in(PATIENCE_MS)));
	readers_resume(readers, is_readable);
}

/* Both ask for the node's health, and both run as an administrator here. */
static void unreadable_directory_admits_a_command_but_no_library(void)
{
	doors_open(0, 0);
	struct address address = unix_door();
	struct channel *command = connect_to(&address, NULL);
	Craton__Reply *reply = NULL;
	set_readable(false);

	CU_ASSERT_EQUAL(hello_in_era(0), ERR_CLOSED);
	CU_ASSERT_EQUAL(call_hello_for_health(command, "test", deadline_in(PATIENCE_MS), &reply), ERR_OK);
	CU_ASSERT(reply && call_judge_hello(reply) == ERR_OK);

	set_readable(true);
	CU_ASSERT_EQUAL(hello_in_era(0), ERR_OK);
	reply_free(reply);
	channel_close(command);
	doors_close();
}

static void beyond_the_limit_the_idle_give_way(void)
{
	doors_open(0, 2);
	struct channel *one = welcome(), *two = welcome();
	CU_ASSERT_TRUE(is_served(one));
	CU_ASSERT_TRUE(is_served(two));
	struct channel *three = welcome();
	CU_ASSERT_TRUE(is_served(three));
	CU_ASSERT_EQUAL(counted(COUNTER_CONNECTIONS_GAVE_WAY), 1);
	CU_ASSERT_EQUAL(is_served(one) + is_served(two), 1);
	CU_ASSERT_TRUE(is_served(three));
	channel_close(three);
	channel_close(two);
	channel_close(one);
	CU_ASSERT_EQUAL(counted(COUNTER_CONNECTIONS_BUSY), 0);
	doors_close();
}

static void but_not_for_strangers(void)
{
	doors_open(0, 2);
	struct channel *one = welcome(), *two = welcome();
	CU_ASSERT_TRUE(is_served(one));
	CU_ASSERT_TRUE(is_served(two));
	int strangers[] = { raw(), raw(), raw() };
	comes_to(COUNTER_CONNECTIONS_OPEN, 5);
	CU_ASSERT_TRUE(is_served(one));
	CU_ASSERT_TRUE(is_served(two));
	CU_ASSERT_EQUAL(counted(COUNTER_CONNECTIONS_GAVE_WAY), 0);
	for (size_t i = 0; i < 3; i++)
		close(strangers[i]);
	channel_close(two);
	channel_close(one);
	doors_close();
}

/* Far more than there are places for, of clients and of connections that have not said who they are. */
static void silent_connections_take_no_place_from_clients(void)
{
	int silent[300];
	doors_open(0, 4);
	struct channel *one = welcome();
	for (size_t i = 0; i < 300; i++)
		silent[i] = raw();
	comes_to(COUNTER_CONNECTIONS, 301); /* another thread accepts the next one, which must not be older than these */
	CU_ASSERT_EQUAL(tls_hello(test_authority_tls(house.authority, IDENTITY_CLIENT, "app")), ERR_OK);
	CU_ASSERT_TRUE(is_served(one));
	CU_ASSERT_EQUAL(counted(COUNTER_CONNECTIONS_GAVE_WAY), 0);
	hung_up(silent[0]); /* the oldest gave way, */
	CU_ASSERT_FALSE(has_hung_up(silent[299])); /* the newest did not */
	for (size_t i = 1; i < 300; i++)
		close(silent[i]);
	channel_close(one);
	doors_close();
}

/* Opens `count` connections, each of which sends one byte of a frame. */
static void begin_handshakes(int *fds, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		uint64_t before = counted(COUNTER_CONNECTIONS);
		fds[i] = raw();
		CU_ASSERT_EQUAL(send(fds[i], "", 1, MSG_NOSIGNAL), 1);
		comes_to(COUNTER_CONNECTIONS, before + 1);
	}
}

static void handshakes_under_way_have_a_larger_limit_than_silent_connections(void)
{
	enum { LIMIT = 160, BEYOND = 10 };
	int fds[LIMIT + BEYOND];
	doors_open(0, LIMIT);
	begin_handshakes(fds, LIMIT);
	CU_ASSERT_EQUAL(counted(COUNTER_CONNECTIONS_DROPPED), 0);

	begin_handshakes(fds + LIMIT, BEYOND);
	for (size_t i = 0; i < BEYOND; i++)
		hung_up(fds[i]);
	for (size_t i = BEYOND; i < LIMIT + BEYOND; i++) {
		CU_ASSERT_FALSE(has_hung_up(fds[i]));
		close(fds[i]);
	}
	doors_close();
}

static void silent_connections_do_not_evict_a_handshake_under_way(void)
{
	int under_way, silent[200];
	doors_open(0, 0);
	begin_handshakes(&under_way, 1);
	for (size_t i = 0; i < 200; i++)
		silent[i] = raw();
	comes_to(COUNTER_CONNECTIONS_DROPPED, 200 - 128);
	CU_ASSERT_FALSE(has_hung_up(under_way));

	close(under_way);
	for (size_t i = 0; i < 200; i++)
		close(silent[i]);
	doors_close();
}

/* Descriptors are given from the lowest number on: there is room for one more, which is the client's own. */
static struct rlimit room_for_one(void)
{
	struct rlimit before, narrow;
	int next = open("/dev/null", O_RDONLY | O_CLOEXEC);
	CU_ASSERT_EQUAL_FATAL(getrlimit(RLIMIT_NOFILE, &before), 0);
	narrow = before;
	narrow.rlim_cur = (rlim_t)next + 1;
	close(next);
	CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &narrow), 0);
	return before;
}

static void without_descriptors_clients_wait_until_there_are_some_again(void)
{
	doors_open(0, 0);
	struct address address = unix_door();
	struct channel *other = welcome();
	log_listen();
	struct rlimit before = room_for_one();
	struct channel *waiting = connect_to(&address, NULL);
	AWAIT_STEPPING("three failures of accept", 100, counted(COUNTER_ACCEPTS_FAILED) >= 3);
	CU_ASSERT_TRUE(is_served(other));
	CU_ASSERT_EQUAL(setrlimit(RLIMIT_NOFILE, &before), 0);
	AWAIT_STEPPING("the waiting client to be accepted", 100, counted(COUNTER_CONNECTIONS) == 2);
	CU_ASSERT_EQUAL(hello(waiting), ERR_OK);
	CU_ASSERT_TRUE(is_served(waiting));
	CU_ASSERT_EQUAL(log_heard("cannot accept connections"), 1);
	channel_close(waiting);
	channel_close(other);
	doors_close();
}

struct crowd {
	unsigned count;
	_Atomic unsigned served;
};

static void *come_and_go(void *context)
{
	struct crowd *crowd = context;
	for (unsigned i = 0; i < crowd->count; i++) {
		struct channel *channel = welcome();
		crowd->served += is_served(channel);
		channel_close(channel);
	}
	return NULL;
}

static void many_come_and_go_at_once(void)
{
	struct crowd crowd = { .count = 25 };
	pthread_t threads[8];
	doors_open(0, 0);
	for (unsigned i = 0; i < 8; i++)
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, come_and_go, &crowd), 0);
	for (unsigned i = 0; i < 8; i++)
		pthread_join(threads[i], NULL);
	CU_ASSERT_EQUAL(crowd.served, 8 * 25);
	doors_close();
}

static void certificates_say_who_may_come(void)
{
	doors_open(0, 0);
	struct test_authority *strangers = test_authority_create();
	CU_ASSERT_EQUAL(tls_hello(test_authority_tls(house.authority, IDENTITY_CLIENT, "app")), ERR_OK);
	CU_ASSERT_EQUAL(tls_hello(test_authority_tls(house.authority, IDENTITY_ADMIN, "op")), ERR_OK);
	CU_ASSERT_EQUAL(tls_hello(test_authority_tls(house.authority, IDENTITY_NODE, "b")), ERR_REFUSED);
	comes_to(COUNTER_CONNECTIONS_REFUSED, 1);
	log_listen();
	CU_ASSERT_NOT_EQUAL(tls_hello(test_authority_tls(strangers, IDENTITY_CLIENT, "app")), ERR_OK);
	comes_to(COUNTER_CONNECTIONS_REFUSED, 2);
	CU_ASSERT_EQUAL(log_heard("handshake refused peer=127.0.0.1"), 2); /* both sides log it */
	struct channel *other = welcome();
	CU_ASSERT_TRUE(is_served(other));
	channel_close(other);
	test_authority_destroy(strangers);
	doors_close();
}

static void only_an_admin_certificate_administers(void)
{
	struct identity client = { IDENTITY_CLIENT, "app" }, admin = { IDENTITY_ADMIN, "op" }, other = { IDENTITY_LOCAL_USER, "uid:12345" };
	struct identity own = { .kind = IDENTITY_LOCAL_USER };
	snprintf(own.name, sizeof own.name, "uid:%u", (unsigned)geteuid());
	CU_ASSERT_TRUE(access_administers(&admin));
	CU_ASSERT_TRUE(access_administers(&own));
	CU_ASSERT_FALSE(access_administers(&client));
	CU_ASSERT_FALSE(access_administers(&other));
}

TESTS_WITH("node server", NULL, the_end, SAY(who_says_nothing_is_dropped_in_time), SAY(who_talks_garbage_is_dropped_at_once),
      SAY(who_stops_in_the_middle_of_a_frame_is_dropped_in_time), SAY(a_stranger_cannot_make_us_take_memory),
      SAY(hello_comes_first), SAY(client_without_a_version_is_refused_and_logged),
      SAY(applications_that_know_a_later_era_are_refused_and_that_is_logged_once),
      SAY(unreadable_directory_admits_a_command_but_no_library),
      SAY(beyond_the_limit_the_idle_give_way), SAY(but_not_for_strangers),
      SAY(silent_connections_take_no_place_from_clients),
      SAY(handshakes_under_way_have_a_larger_limit_than_silent_connections), SAY(silent_connections_do_not_evict_a_handshake_under_way),
      SAY(without_descriptors_clients_wait_until_there_are_some_again), SAY(many_come_and_go_at_once),
      SAY(certificates_say_who_may_come), SAY(only_an_admin_certificate_administers))
