#include "tools/commands/detach.h"
#include "common/base/child.h"
#include "common/base/clock.h"
#include "common/base/secret.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sysexits.h>
#include <termios.h>
#include <unistd.h>

#define SHOW_AFTER_MS 1000

/* The first byte of a packet from the child. */
enum packet_kind { PACKET_WAIT = 1, PACKET_LINE, PACKET_CALL, PACKET_DETACH };

struct call_result {
	enum err err;
	struct complaint complaint;
};

struct detach_link {
	const struct detach_job *job;
	int socket, parent_socket;
	pid_t parent;
};

/* ---- the child */

static bool send_packet(struct detach_link *link, enum packet_kind kind, const void *data,
                        size_t size)
{
	uint8_t head = (uint8_t)kind;
	struct iovec parts[] = { { &head, sizeof head }, { (void *)(uintptr_t)data, size } };
	return link->socket >= 0 &&
	       sendmsg(link->socket, &(struct msghdr){ .msg_iov = parts, .msg_iovlen = 2 },
	               MSG_NOSIGNAL) >= 0;
}

void detach_show_wait(struct detach_link *link, const char *text)
{
	send_packet(link, PACKET_WAIT, text, strlen(text));
}

void detach_show_line(struct detach_link *link, const char *text)
{
	send_packet(link, PACKET_LINE, text, strlen(text));
}

enum err detach_call(struct detach_link *link, const struct bytes *request,
                     struct complaint *complaint)
{
	struct call_result result;
	if (!send_packet(link, PACKET_CALL, request->data, request->size) ||
	    TEMP_FAILURE_RETRY(recv(link->socket, &result, sizeof result, 0)) !=
	            (ssize_t)sizeof result)
		return ERR_CLOSED;
	return result.err == ERR_OK ? ERR_OK
	                            : complain(complaint, result.err, "%s", result.complaint.text);
}

void detach_tie(struct detach_link *link)
{
	if (!child_tie(link->parent, SIGTERM))
		_exit(EX_TEMPFAIL);
}

void detach_complete(struct detach_link *link)
{
	child_tie(link->parent, 0);
	setsid();
	send_packet(link, PACKET_DETACH, NULL, 0);
	close(link->socket);
	link->socket = -1;
}

/* The child outlives the command, so it ends as a program does, with the handlers of atexit(3). */
static int run_job(void *context)
{
	struct detach_link *link = context;
	close(link->parent_socket);
	exit(link->job->run(link->job->context, link));
}

/* ---- the parent */

struct current_wait {
	char text[sizeof(struct complaint)];
	deadline_ms due; /* when it is shown; DEADLINE_NEVER once it was */
};

static void note_wait(struct current_wait *wait, const struct bytes *text)
{
	char next[sizeof wait->text];
	snprintf(next, sizeof next, "%.*s", (int)text->size, (const char *)text->data);
	if (strcmp(wait->text, next) == 0)
		return;
	memcpy(wait->text, next, sizeof next);
	wait->due = text->size ? deadline_in(SHOW_AFTER_MS) : DEADLINE_NEVER;
}

static void await_packet(int socket, struct current_wait *wait)
{
	struct pollfd wanted = { .fd = socket, .events = POLLIN };
	while (poll(&wanted, 1, deadline_left(wait->due)) <= 0) {
		if (!deadline_passed(wait->due))
			continue;
		fprintf(stderr, "%s\n", wait->text);
		wait->due = DEADLINE_NEVER;
	}
}

static void serve_call(const struct detach_job *job, int socket, const struct bytes *request)
{
	struct call_result result = { .err = ERR_OK };
	result.err = job->serve(job->context, request, &result.complaint);
	send(socket, &result, sizeof result, MSG_NOSIGNAL);
}

/* True when the child has detached, false when it has ended. A request may hold a secret, and so
 * may `packet`. */
static bool follow_child(const struct detach_job *job, int socket, struct secret *packet)
{
	struct current_wait wait = { .due = DEADLINE_NEVER };
	for (;;) {
		await_packet(socket, &wait);
		ssize_t size = recv(socket, packet->data, packet->size, 0);
		if (size <= 0 || packet->data[0] == PACKET_DETACH)
			return size > 0;
		const struct bytes body = { packet->data + 1, (size_t)size - 1 };
		if (packet->data[0] == PACKET_CALL)
			serve_call(job, socket, &body);
		else if (packet->data[0] == PACKET_LINE)
			fprintf(stderr, "%.*s\n", (int)body.size, (const char *)body.data);
		else
			note_wait(&wait, &body);
	}
}

/* Never 0, because the child ended before it had succeeded. */
static int await_exit_status(pid_t pid)
{
	struct child_end end = child_wait(pid);
	if (end.signal)
		return 128 + end.signal;
	return end.status > 0 ? end.status : EX_TEMPFAIL;
}

/* The terminal sends SIGINT to both processes, and the child may end while a PIN is typed unseen.
 * So the parent outlives it, and restores the terminal. */
static int supervise_child(const struct detach_job *job, pid_t pid, int socket,
                           const struct termios *terminal)
{
	struct secret *packet = secret_create(NULL, 1 + DETACH_REQUEST_SIZE_MAX);
	struct sigaction before;
	if (!packet)
		kill(pid, SIGTERM);
	sigaction(SIGINT, &(struct sigaction){ .sa_handler = SIG_IGN }, &before);
	int status = packet && follow_child(job, socket, packet) ? EX_OK : await_exit_status(pid);
	sigaction(SIGINT, &before, NULL);
	if (terminal)
		tcsetattr(STDIN_FILENO, TCSANOW, terminal);
	secret_destroy(packet);
	return status;
}

int detach_run(const struct detach_job *job)
{
	int ends[2];
	struct termios terminal;
	bool has_terminal = tcgetattr(STDIN_FILENO, &terminal) == 0;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
		perror("cratond: socketpair");
		return EX_OSERR;
	}

	struct detach_link link = {
		.job = job, .socket = ends[1], .parent_socket = ends[0], .parent = getpid()
	};
	pid_t pid = child_start(
		&(struct child){ .run = run_job, .context = &link, .orphan_signal = SIGTERM });
	if (pid < 0)
		perror("cratond: fork");
	close(ends[1]);
	int status = pid < 0 ? EX_OSERR
	                     : supervise_child(job, pid, ends[0], has_terminal ? &terminal : NULL);
	close(ends[0]);
	return status;
}
