/* A TCP port on the loopback that drops packets, as an address behind a firewall does: its queue of
 * connections is full. */
#pragma once
#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

struct silent_port {
	/* accept one connection of `listening`, and the port answers again */
	int listening, queued;
	struct sockaddr_in name;
};

static inline struct silent_port silent_port_open(void)
{
	struct silent_port port = {
		.listening = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0),
		.queued = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0),
		.name = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) },
	};
	struct sockaddr *name = (struct sockaddr *)&port.name;
	socklen_t size = sizeof port.name;
	if (bind(port.listening, name, size) != 0 ||
	    getsockname(port.listening, name, &size) != 0 || listen(port.listening, 0) != 0 ||
	    connect(port.queued, name, size) != 0 ||
	    poll(&(struct pollfd){ .fd = port.listening, .events = POLLIN }, 1, -1) != 1)
		abort();
	return port;
}

static inline void silent_port_close(const struct silent_port *port)
{
	close(port->queued);
	close(port->listening);
}
