/* libport-map.so, for LD_PRELOAD: replaces IPv4 ports in bind and connect, as CRATON_PORT_MAP says:
 * "OLD=NEW OLD=NEW ...". A stored cluster then runs beside other copies of itself, without a
 * network namespace. */
#include <dlfcn.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define EXPORT __attribute__((visibility("default")))

typedef int socket_call(int fd, const struct sockaddr *address, socklen_t size);

static socket_call *real_bind, *real_connect;
static const char *port_map;

__attribute__((constructor)) static void read_port_map(void)
{
	real_bind = (socket_call *)dlsym(RTLD_NEXT, "bind");
	real_connect = (socket_call *)dlsym(RTLD_NEXT, "connect");
	port_map = getenv("CRATON_PORT_MAP");
}

static uint16_t map_port(uint16_t port)
{
	char *end;
	for (const char *rest = port_map; rest; rest = end) {
		unsigned long old = strtoul(rest, &end, 10);
		if (*end != '=')
			break;
		unsigned long new = strtoul(end + 1, &end, 10);
		if (old == port)
			return (uint16_t)new;
	}
	return port;
}

static int call_mapped(socket_call *call, int fd, const struct sockaddr *address, socklen_t size)
{
	struct sockaddr_in mapped;
	if (size < sizeof mapped || address->sa_family != AF_INET)
		return call(fd, address, size);
	memcpy(&mapped, address, sizeof mapped);
	mapped.sin_port = htons(map_port(ntohs(mapped.sin_port)));
	return call(fd, (const struct sockaddr *)&mapped, sizeof mapped);
}

/* With _GNU_SOURCE glibc declares the address as a transparent union, hence the names in
 * assembly. */
EXPORT int bind_mapped(int fd, const struct sockaddr *address, socklen_t size) __asm__("bind");
EXPORT int connect_mapped(int fd, const struct sockaddr *address,
                          socklen_t size) __asm__("connect");

int bind_mapped(int fd, const struct sockaddr *address, socklen_t size)
{
	return call_mapped(real_bind, fd, address, size);
}

int connect_mapped(int fd, const struct sockaddr *address, socklen_t size)
{
	return call_mapped(real_connect, fd, address, size);
}
