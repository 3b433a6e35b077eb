#include "common/wire/eviction.h"
#include "tests/check.h"
#include <arpa/inet.h>
#include <string.h>
#include <unistd.h>

/* One letter for each connection's source, the newest first. Returns the position of the evicted
 * one. */
static size_t choose_among(const char *sources, char newcomer)
{
	struct eviction_candidate candidates[16];
	size_t count = strlen(sources);
	for (size_t i = 0; i < count; i++)
		candidates[i] = (struct eviction_candidate){ (uint64_t)sources[i], &candidates[i] };
	return (size_t)((struct eviction_candidate *)eviction_choose(candidates, count,
	                                                             (uint64_t)newcomer) -
	                candidates);
}

static void oldest_connection_of_the_source_with_most_is_evicted(void)
{
	CHECK_EQUAL(choose_among("a", 'b'), 0);
	CHECK_EQUAL(choose_among("aaaa", 'a'), 3);
	CHECK_EQUAL(choose_among("aaab", 'a'), 2);
	CHECK_EQUAL(choose_among("aaab", 'b'), 2);
	CHECK_EQUAL(choose_among("abacabd", 'e'), 4);
}

static void newcomer_counts_and_a_tie_evicts_the_oldest(void)
{
	CHECK_EQUAL(choose_among("abcd", 'e'), 3);
	CHECK_EQUAL(choose_among("abcd", 'b'), 1);
	CHECK_EQUAL(choose_among("aabbc", 'd'), 3);
	CHECK_EQUAL(choose_among("aabbc", 'a'), 1);
}

static uint64_t find_source(const char *text)
{
	struct sockaddr_storage address = { .ss_family = strchr(text, ':') ? AF_INET6 : AF_INET };
	void *ip = address.ss_family == AF_INET
	                   ? (void *)&((struct sockaddr_in *)&address)->sin_addr
	                   : (void *)&((struct sockaddr_in6 *)&address)->sin6_addr;
	CHECK_EQUAL(inet_pton(address.ss_family, text, ip), 1);
	return eviction_source_of_address(&address);
}

static void source_is_an_ipv4_address_or_an_ipv6_network(void)
{
	CHECK_EQUAL(find_source("2001:db8:0:1::1"), find_source("2001:db8:0:1:ffff:2:3:4"));
	CHECK_EQUAL(find_source("::ffff:192.0.2.1"), find_source("192.0.2.1"));
	CU_ASSERT_NOT_EQUAL(find_source("2001:db8:0:1::1"), find_source("2001:db8:0:2::1"));
	CU_ASSERT_NOT_EQUAL(find_source("::ffff:192.0.2.1"), find_source("::ffff:192.0.2.2"));
	CU_ASSERT_NOT_EQUAL(find_source("2001:db8::1"), find_source("32.1.13.184"));
	CU_ASSERT_NOT_EQUAL(find_source("::1"), find_source("127.0.0.1"));
}

static void source_on_a_unix_socket_is_the_user(void)
{
	int pair[2];
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
	CHECK_EQUAL(eviction_source_of_socket(pair[0]), geteuid());
	close(pair[0]);
	close(pair[1]);
}

TESTS("wire: eviction", SAY(oldest_connection_of_the_source_with_most_is_evicted),
      SAY(newcomer_counts_and_a_tie_evicts_the_oldest),
      SAY(source_is_an_ipv4_address_or_an_ipv6_network), SAY(source_on_a_unix_socket_is_the_user))
