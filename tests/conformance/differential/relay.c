#include "tests/conformance/differential/relay.h"
#include "tests/check.h"
#include "common/messages/craton.pb-c.h"
#include "common/wire/transport/channel.h"
#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#define CONNECTIONS_MAX 16
#define HEADER_SIZE 4

static void count_reply(struct relay *relay, const uint8_t *message, size_t size)
{
	Craton__Reply *reply = craton__reply__unpack(NULL, size, message);
	if (!reply)
		return;
	relay->refusals += reply->may_differ ? 1u : 0u;
	relay->unable_replies += reply->fault == CRATON__FAULT__FAULT_UNABLE;
	craton__reply__free_unpacked(reply, NULL);
}

static bool pass_frame(struct relay *relay, int from, int to)
{
	uint32_t header;
	if (recv(from, &header, HEADER_SIZE, MSG_WAITALL) != HEADER_SIZE || !header)
		return false;
	size_t size = ntohl(header);
	uint8_t *frame = malloc(HEADER_SIZE + size);
	bool is_passed = frame &&
	                 recv(from, frame + HEADER_SIZE, size, MSG_WAITALL) == (ssize_t)size;
	if (is_passed) {
		memcpy(frame, &header, HEADER_SIZE);
		if (frame[HEADER_SIZE] == FRAME_REPLY)
			count_reply(relay, frame + HEADER_SIZE + 1, size - 1);
		is_passed = send(to, frame, HEADER_SIZE + size, MSG_NOSIGNAL) ==
		            (ssize_t)(HEADER_SIZE + size);
	}
	free(frame);
	return is_passed;
}

static void close_connection(struct pollfd *ends)
{
	for (size_t i = 0; i < 2; i++) {
		if (ends[i].fd >= 0)
			close(ends[i].fd);
		ends[i] = (struct pollfd){ .fd = -1, .events = POLLIN };
	}
}

/* False once the listener is shut down. */
static bool accept_connection(const struct relay *relay, struct pollfd *ends)
{
	size_t at = 0;
	int library = accept4(relay->listener, NULL, NULL, SOCK_CLOEXEC);
	if (library < 0)
		return false;
	while (ends[at].fd >= 0 && at < 2 * (CONNECTIONS_MAX - 1))
		at += 2;
	close_connection(&ends[at]);
	ends[at].fd = library;
	ends[at + 1].fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (connect(ends[at + 1].fd, (const struct sockaddr *)&relay->node, sizeof relay->node) !=
	    0)
		close_connection(&ends[at]);
	return true;
}

/* The two ends of a connection are neighbours in the array, and the listener is last. */
static void *run_relay(void *context)
{
	struct relay *relay = context;
	struct pollfd ends[2 * CONNECTIONS_MAX + 1], *listener = &ends[2 * CONNECTIONS_MAX];
	for (size_t i = 0; i <= 2 * CONNECTIONS_MAX; i++)
		ends[i] = (struct pollfd){ .fd = -1, .events = POLLIN };
	listener->fd = relay->listener;
	do {
		if (poll(ends, 2 * CONNECTIONS_MAX + 1, -1) < 0)
			break;
		for (size_t i = 0; i < 2 * CONNECTIONS_MAX; i++)
			if (ends[i].revents && !pass_frame(relay, ends[i].fd, ends[i ^ 1].fd))
				close_connection(&ends[i - i % 2]);
	} while (!listener->revents || accept_connection(relay, ends));
	for (size_t i = 0; i < 2 * CONNECTIONS_MAX; i += 2)
		close_connection(&ends[i]);
	return NULL;
}

static struct sockaddr_un make_address(const char *path)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	CU_ASSERT_FATAL(snprintf(address.sun_path, sizeof address.sun_path, "%s", path) <
	                (int)sizeof address.sun_path);
	return address;
}

void relay_start(struct relay *relay, const char *path, const char *node_path)
{
	struct sockaddr_un address = make_address(path);
	relay->node = make_address(node_path);
	relay->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	unlink(path);
	CU_ASSERT_EQUAL_FATAL(
		bind(relay->listener, (const struct sockaddr *)&address, sizeof address), 0);
	CU_ASSERT_EQUAL_FATAL(listen(relay->listener, CONNECTIONS_MAX), 0);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&relay->thread, NULL, run_relay, relay), 0);
}

void relay_stop(struct relay *relay)
{
	shutdown(relay->listener, SHUT_RDWR);
	pthread_join(relay->thread, NULL);
	close(relay->listener);
}
