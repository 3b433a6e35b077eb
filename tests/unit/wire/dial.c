#include "common/wire/transport/dial.h"
#include "tests/check.h"
#include "tests/support/await.h"
#include "tests/support/reserved_port.h"
#include "tests/support/silent_port.h"
#include "tests/support/skipping_clock.h"
#include "common/wire/transport/channel.h"
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <string.h>

static struct silent_port silent;
static int listening;
static uint16_t working_port;
static struct resolved host; /* the addresses of every name */
static int64_t lookup_ms;

int __wrap_getaddrinfo(const char *name, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out);
int __wrap_getaddrinfo(const char *name, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out)
{
	static struct addrinfo list[PLACES_MAX];
	(void)name, (void)port, (void)hints;
	skipping_clock_skip(lookup_ms);
	for (size_t i = 0; i < host.count; i++)
		list[i] = (struct addrinfo){ .ai_addr = (struct sockaddr *)&host.places[i].name,
			                     .ai_addrlen = host.places[i].size,
			                     .ai_next = i + 1 < host.count ? &list[i + 1] : NULL };
	*out = list;
	return 0;
}

void __wrap_freeaddrinfo(struct addrinfo *list);
void __wrap_freeaddrinfo(struct addrinfo *list)
{
	(void)list;
}

static void add_place(uint16_t port)
{
	struct sockaddr_in name = { .sin_family = AF_INET,
		                    .sin_port = htons(port),
		                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	struct place *place = &host.places[host.count++];
	place->size = sizeof name;
	memcpy(&place->name, &name, sizeof name);
}

static void set_up(void)
{
	struct address address = { .host = "working.test" };
	silent = silent_port_open();
	working_port = reserve_port();
	add_place(working_port);
	CU_ASSERT_EQUAL_FATAL(address_listen(&address, 0, &listening, NULL), ERR_OK);
}

static void tear_down(void)
{
	silent_port_close(&silent);
	close(listening);
}

static uint16_t read_peer_port(int fd)
{
	struct sockaddr_in name = { .sin_port = 0 };
	CHECK_EQUAL(getpeername(fd, (struct sockaddr *)&name, &(socklen_t){ sizeof name }), 0);
	return ntohs(name.sin_port);
}

static void connection_passes_silent_and_refusing_addresses(void)
{
	struct address address = { .host = "three.test" };
	int fd = -1;
	host.count = 0;
	add_place(ntohs(silent.name.sin_port));
	add_place(reserve_port());
	add_place(working_port);
	CU_ASSERT_EQUAL_FATAL(address_connect(&address, deadline_in(PATIENCE_MS), &fd), ERR_OK);
	CHECK_EQUAL(read_peer_port(fd), working_port);
	close(fd);
}

/* If the first server of resolv.conf is down, every lookup takes longer than a node allows for a
 * connection. */
static void slow_lookup_does_not_use_up_the_deadline(void)
{
	struct address address = { .host = "slow.test" };
	int fd = -1;
	host.count = 0;
	add_place(ntohs(silent.name.sin_port));
	add_place(working_port);
	lookup_ms = 2 * (int64_t)PATIENCE_MS;
	enum err err = address_connect(&address, deadline_in(PATIENCE_MS), &fd);
	lookup_ms = 0;
	CU_ASSERT_EQUAL_FATAL(err, ERR_OK);
	CHECK_EQUAL(read_peer_port(fd), working_port);
	close(fd);
}

static void slow_first_address_wins_over_a_silent_second(void)
{
	struct silent_port first = silent_port_open();
	struct dial dial;
	host.count = 0;
	add_place(ntohs(first.name.sin_port));
	add_place(ntohs(silent.name.sin_port));
	dial_init(&dial, &host);
	AWAIT("the second attempt", dial_step(&dial) == ERR_OK && dial.started == 2);
	int loser = dial.sockets[1].fd;
	close(accept4(first.listening, NULL, NULL, SOCK_CLOEXEC));
	CU_ASSERT_EQUAL_FATAL(dial_wait(&dial, deadline_in(PATIENCE_MS)), ERR_OK);
	int fd = dial_take(&dial).fd;
	CHECK_EQUAL(read_peer_port(fd), ntohs(first.name.sin_port));
	CHECK_EQUAL(fcntl(loser, F_GETFD), -1);
	close(fd);
	silent_port_close(&first);
}

static void silent_addresses_time_out_and_refusing_ones_fail(void)
{
	struct dial dial;
	host.count = 0;
	add_place(reserve_port());
	add_place(reserve_port());
	dial_init(&dial, &host);
	CHECK_EQUAL(dial_wait(&dial, deadline_in(PATIENCE_MS)), ERR_CLOSED);
	CHECK_EQUAL(dial.error, ECONNREFUSED);
	add_place(ntohs(silent.name.sin_port));
	dial_init(&dial, &host);
	CHECK_EQUAL(dial_wait(&dial, deadline_in(1)), ERR_TIMEOUT);
	dial_finish(&dial);
}

static void preferred_address_moves_to_the_front(void)
{
	host.count = 0;
	for (uint16_t port = 1; port <= 3; port++)
		add_place(port);
	struct resolved where = host;
	resolved_prefer(&where, &(struct place){ .size = 0 });
	resolved_prefer(&where, &host.places[2]);
	for (size_t i = 0; i < 3; i++)
		CHECK_EQUAL(memcmp(&where.places[i].name, &host.places[(i + 2) % 3].name,
		                   host.places[0].size),
		            0);
}

TESTS_WITH("wire/dial", set_up, tear_down, SAY(connection_passes_silent_and_refusing_addresses),
           SAY(slow_first_address_wins_over_a_silent_second),
           SAY(silent_addresses_time_out_and_refusing_ones_fail),
           SAY(preferred_address_moves_to_the_front), SAY(slow_lookup_does_not_use_up_the_deadline))
