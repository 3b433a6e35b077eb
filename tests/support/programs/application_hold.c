/* Keeps the library's threads out of the gap that common/wire/transport/descriptors.h describes.
 * They wake on timeouts at any moment. So this program replaces the calls that open a socket or
 * compare its cookie, and a thread that is held waits before such a call. */
#include "tests/support/programs/application.h"
#include "tests/support/await.h"
#include "tests/support/thread_rest.h"
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define REPLACES_LIBC __attribute__((visibility("default")))

static pthread_mutex_t hold = PTHREAD_MUTEX_INITIALIZER;
static atomic_bool is_holding;
static _Thread_local bool is_holder;
/* A thread must not wait before it has read the cookies of its new sockets. */
static _Thread_local int cookies_unread;

void hold_other_threads(void)
{
	pthread_mutex_lock(&hold);
	is_holder = true;
	atomic_store(&is_holding, true);
	AWAIT("all other threads to sleep", threads_are_at_rest());
}

void release_other_threads(void)
{
	atomic_store(&is_holding, false);
	is_holder = false;
	pthread_mutex_unlock(&hold);
}

static void wait_while_held(void)
{
	if (is_holder || !atomic_load(&is_holding))
		return;
	pthread_mutex_lock(&hold);
	pthread_mutex_unlock(&hold);
}

REPLACES_LIBC int socket(int domain, int type, int protocol)
{
	wait_while_held();
	cookies_unread = 1;
	return (int)syscall(SYS_socket, domain, type, protocol);
}

REPLACES_LIBC int socketpair(int domain, int type, int protocol, int fds[2])
{
	wait_while_held();
	cookies_unread = 2;
	return (int)syscall(SYS_socketpair, domain, type, protocol, fds);
}

REPLACES_LIBC int getsockopt(int fd, int level, int optname, void *optval, socklen_t *optlen)
{
	if (cookies_unread > 0)
		cookies_unread--;
	else
		wait_while_held();
	return (int)syscall(SYS_getsockopt, fd, level, optname, optval, optlen);
}
