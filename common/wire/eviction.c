#include "common/wire/eviction.h"
#include "common/base/buf.h"
#include "common/wire/transport/socket.h"
#include <netinet/in.h>

uint64_t eviction_source_of_address(const struct sockaddr_storage *address)
{
	if (address->ss_family == AF_INET)
		return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr);
	const struct in6_addr *ip = &((const struct sockaddr_in6 *)address)->sin6_addr;
	struct cursor cursor = cursor_over(ip, sizeof *ip);
	uint64_t prefix = cursor_u64(&cursor); /* never that small: ::/8 is reserved */
	return IN6_IS_ADDR_V4MAPPED(ip) ? (uint32_t)cursor_u64(&cursor) : prefix;
}

uint64_t eviction_source_of_socket(int fd)
{
	struct place peer = { .size = 0 };
	struct ucred user;
	if (socket_get_peer(fd, &peer) && peer.name.ss_family != AF_UNIX)
		return eviction_source_of_address(&peer.name);
	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &user, &(socklen_t){ sizeof user }) == 0
	               ? user.uid
	               : UINT64_MAX;
}

void *eviction_choose(const struct eviction_candidate *newest_first, size_t count,
                      uint64_t newcomer)
{
	size_t chosen = 0, most = 0;
	for (size_t i = 0; i < count; i++) {
		size_t same = newest_first[i].source == newcomer;
		for (size_t newer = 0; newer <= i; newer++)
			same += newest_first[newer].source == newest_first[i].source;
		if (same >= most) {
			most = same;
			chosen = i;
		}
	}
	return newest_first[chosen].connection;
}
