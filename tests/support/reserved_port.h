/* A TCP port on the loopback that is reserved until this process ends.
 *
 * The reservation is a socket that is bound with SO_REUSEADDR and never listens. The kernel then
 * gives the port neither to another reservation nor to an outgoing connection. A server that also
 * sets SO_REUSEADDR can listen there, in any process and any number of times; while none does,
 * connections are refused. */
#pragma once
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

static inline uint16_t reserve_port(void)
{
	struct sockaddr_in name = { .sin_family = AF_INET,
		                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t size = sizeof name;
	int on = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
	    bind(fd, (struct sockaddr *)&name, size) != 0 ||
	    getsockname(fd, (struct sockaddr *)&name, &size) != 0) {
		perror("cannot reserve a port");
		abort();
	}
	return ntohs(name.sin_port);
}
