#include "ha/wake.h"
#include <sys/socket.h>
#include <unistd.h>

static bool is_open(const struct wake *wake, int end)
{
	return descriptor_is_ours(wake->fds[end], wake->cookies[end]);
}

bool wake_is_open(const struct wake *wake)
{
	return is_open(wake, 0) && is_open(wake, 1);
}

void wake_close(struct wake *wake)
{
	for (int end = 0; end < 2; end++)
		if (descriptor_closing(wake->fds[end], wake->cookies[end]))
			close(wake->fds[end]);
	*wake = (struct wake){ .fds = { -1, -1 } };
}

bool wake_open(struct wake *wake)
{
	if (wake_is_open(wake))
		return true;

	wake_close(wake);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, wake->fds) < 0)
		return false;

	for (int end = 0; end < 2; end++) {
		wake->fds[end] = descriptor_move_up(wake->fds[end]);
		wake->cookies[end] = descriptor_opened(wake->fds[end]);
	}

	/* A cookie is 0 if no descriptor above stderr's was left. */
	return wake->cookies[0] && wake->cookies[1];
}

void wake_signal(const struct wake *wake)
{
	if (is_open(wake, 1))
		/* If the socket's buffer is full, the thread has been woken already. */
		send(wake->fds[1], "", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

void wake_drain(const struct wake *wake)
{
	char ignored[64];
	while (is_open(wake, 0)) {
		if (recv(wake->fds[0], ignored, sizeof ignored, MSG_DONTWAIT) <= 0)
			break;
	}
}

int wake_fd(const struct wake *wake)
{
	return wake->cookies[0] ? wake->fds[0] : -1;
}
