/* The listener of a joining host. The handshake (greeting) of each connection runs in its own
 * thread. When CALLERS_MAX handshakes are running, a new connection evicts one
 * (common/wire/eviction.h). */
#include "common/base/array.h"
#include "common/base/thread_name.h"
#include "node/enrol/enrol_private.h"
#include "common/wire/eviction.h"
#include "common/wire/transport/channel.h"
#include "common/wire/transport/socket.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define CALLERS_MAX 64
#define GREETING_MS 5000

struct caller {
	bool is_used;
	_Atomic bool is_done; /* true once the thread has set the last three fields */
	pthread_t thread;
	int fd;       /* the socket, which the thread owns */
	int spare_fd; /* a duplicate of `fd`, by which the listener can shut it down */
	int done_fd;
	uint64_t source, number; /* `number` is the order of acceptance */
	deadline_ms deadline;
	const struct introducer *introducer;
	enum err err;
	struct introduction introduction;
	struct complaint complaint;
};

struct enrol_listener {
	int listening;
	int done_fd; /* an eventfd that is signalled when a handshake ends */
	uint64_t accepted;
	struct caller callers[CALLERS_MAX];
};

enum err enrol_listener_open(const struct address *address, struct enrol_listener **out,
                             struct complaint *complaint)
{
	struct enrol_listener *listener = calloc(1, sizeof *listener);
	if (!listener)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	listener->listening = -1;
	listener->done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	enum err err = listener->done_fd >= 0
	                       ? address_listen(address, 0600, &listener->listening, complaint)
	                       : complain(complaint, ERR_IO, "eventfd: %s", strerror(errno));

	if (err == ERR_OK)
		*out = listener;
	else
		enrol_listener_close(listener);
	return err;
}

static void *greet_caller(void *context)
{
	struct caller *caller = context;
	thread_set_name("enrol-greet");
	caller->err = introduction_accept(caller->introducer, caller->fd, caller->deadline,
	                                  &caller->introduction, &caller->complaint);
	if (caller->err != ERR_OK)
		shutdown(caller->spare_fd, SHUT_WR);

	caller->is_done = true;
	eventfd_write(caller->done_fd, 1);
	return NULL;
}

static void join_caller(struct caller *caller)
{
	pthread_join(caller->thread, NULL);
	close(caller->spare_fd);
	caller->is_used = false;
}

static void evict_caller(struct caller *caller)
{
	shutdown(caller->spare_fd, SHUT_RDWR);
	join_caller(caller);
	if (caller->err == ERR_OK)
		introduction_end(&caller->introduction);
}

/* Returns a free entry for a connection from `source`. If there is none, it evicts a connection. */
static struct caller *make_place(struct enrol_listener *listener, uint64_t source)
{
	struct eviction_candidate candidates[CALLERS_MAX];
	for (struct caller *caller = listener->callers; caller < listener->callers + CALLERS_MAX;
	     caller++) {
		if (!caller->is_used)
			return caller;
		size_t newer = 0;
		for (size_t i = 0; i < CALLERS_MAX; i++)
			newer += listener->callers[i].number > caller->number;
		candidates[newer] = (struct eviction_candidate){ caller->source, caller };
	}

	struct caller *evicted = eviction_choose(candidates, CALLERS_MAX, source);
	evict_caller(evicted);
	return evicted;
}

/* Accepts a connection, and starts the thread for its handshake. If that fails, the connection is
 * just dropped, because the enrolling member connects again. */
static void start_greeting(struct enrol_listener *listener, const struct introducer *introducer)
{
	int fd = accept4(listener->listening, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd < 0)
		return;

	socket_tune(fd);
	uint64_t source = eviction_source_of_socket(fd);
	struct caller *caller = make_place(listener, source);
	*caller = (struct caller){
		.fd = fd,
		.spare_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0),
		.done_fd = listener->done_fd,
		.deadline = deadline_in(GREETING_MS),
		.introducer = introducer,
		.source = source,
		.number = listener->accepted++,
	};

	caller->is_used = caller->spare_fd >= 0 &&
	                  pthread_create(&caller->thread, NULL, greet_caller, caller) == 0;
	if (caller->is_used)
		return;

	if (caller->spare_fd >= 0)
		close(caller->spare_fd);
	close(fd);
}

static struct caller *find_greeted(struct enrol_listener *listener)
{
	for (struct caller *caller = listener->callers; caller < listener->callers + CALLERS_MAX;
	     caller++)
		if (caller->is_used && caller->is_done)
			return caller;
	return NULL;
}

enum err enrol_listener_accept(struct enrol_listener *listener, const struct introducer *introducer,
                               int other_fd, deadline_ms deadline, struct introduction *out,
                               struct complaint *complaint)
{
	struct caller *caller;
	while (!(caller = find_greeted(listener))) {
		struct pollfd wanted[] = { { other_fd, POLLIN, 0 },
			                   { listener->listening, POLLIN, 0 },
			                   { listener->done_fd, POLLIN, 0 } };
		eventfd_t count;
		poll(wanted, COUNT(wanted), deadline_left(deadline));
		if (wanted[0].revents || deadline_passed(deadline))
			return ERR_NOT_YET;

		if (wanted[1].revents)
			start_greeting(listener, introducer);
		eventfd_read(listener->done_fd, &count);
	}

	join_caller(caller);
	*out = caller->introduction;
	*complaint = caller->complaint;
	return caller->err;
}

void enrol_listener_close(struct enrol_listener *listener)
{
	if (!listener)
		return;

	if (listener->listening >= 0)
		close(listener->listening);
	for (struct caller *caller = listener->callers; caller < listener->callers + CALLERS_MAX;
	     caller++)
		if (caller->is_used)
			evict_caller(caller);

	if (listener->done_fd >= 0)
		close(listener->done_fd);
	free(listener);
}
