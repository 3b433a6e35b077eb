#include "tools/kmip/roster.h"
#include "tests/check.h"
#include <ctype.h>
#include <sys/socket.h>
#include <unistd.h>

#define NONE (-1)

/* One letter for each connection's owner, the longest idle first. A capital is busy, and a dot is
 * in its handshake. Returns the evicted one's position. */
static int choose_among(const char *owners, char newcomer)
{
	struct roster_entry entries[16];
	int count = 0;
	for (; owners[count]; count++)
		entries[count] = (struct roster_entry){
			owners[count] == '.' ? ROSTER_HANDSHAKE : ROSTER_ADMITTED,
			(uint64_t)tolower(owners[count]),
			isupper(owners[count]) ? DEADLINE_NEVER : count, -1
		};
	const struct roster_entry *chosen = roster_choose(
		entries, (size_t)count,
		&(struct roster_entry){ ROSTER_ADMITTED, (uint64_t)newcomer, 100, -1 }, 100);
	return chosen ? (int)(chosen - entries) : NONE;
}

static void longest_idle_connection_of_the_owner_with_most_gives_way(void)
{
	CHECK_EQUAL(choose_among("aaa", 'a'), 0);
	CHECK_EQUAL(choose_among("baaa", 'b'), 1);
	CHECK_EQUAL(choose_among("bAaa", 'c'), 2);
	CHECK_EQUAL(choose_among("abc", 'd'), 0);
	CHECK_EQUAL(choose_among("abc", 'c'), 2);
}

static void owner_never_evicts_one_that_has_fewer(void)
{
	CHECK_EQUAL(choose_among("bAA", 'a'), NONE);
	CHECK_EQUAL(choose_among("bA", 'a'), NONE);
}

static void busy_connection_gives_way_only_to_an_owner_with_fewer(void)
{
	CHECK_EQUAL(choose_among("AAA", 'b'), 0);
	CHECK_EQUAL(choose_among("cAAA", 'b'), 1);
	CHECK_EQUAL(choose_among("AAA", 'a'), NONE);
	CHECK_EQUAL(choose_among("AAB", 'b'), NONE);
	CHECK_EQUAL(choose_among("AB", 'c'), NONE);
}

static void handshakes_neither_count_nor_give_way_for_connections(void)
{
	CHECK_EQUAL(choose_among("...a", 'b'), 3);
	CHECK_EQUAL(choose_among("...A", 'a'), NONE);
}

static struct roster roster;

static void handshake_gives_way_to_its_own_host_only_after_its_grace(void)
{
	roster_init(&roster, 1);
	for (int i = 0; i < ROSTER_HANDSHAKES_MAX; i++)
		roster_enter(&roster, -1, 'a')->idle_ms = DEADLINE_NEVER;
	CU_ASSERT_PTR_NULL(roster_enter(&roster, -1, 'a'));
	CU_ASSERT_PTR_NOT_NULL(roster_enter(&roster, -1, 'b'));
	CHECK_EQUAL(roster.entries[0].stage, ROSTER_EVICTED);
	roster.entries[7].idle_ms = 0;
	CU_ASSERT_PTR_NOT_NULL(roster_enter(&roster, -1, 'a'));
	CHECK_EQUAL(roster.entries[7].stage, ROSTER_EVICTED);
	CU_ASSERT_FALSE(roster_admit(&roster, &roster.entries[7], 'x'));
}

static void evicted_connections_that_stay_are_bounded(void)
{
	size_t entered = 0;
	roster_init(&roster, 1);
	for (struct roster_entry *entry; (entry = roster_enter(&roster, -1, 'a')); entered++)
		CU_ASSERT_TRUE(roster_admit(&roster, entry, 'x'));
	CHECK_EQUAL(entered, 1 + ROSTER_SPARE);
	roster_leave(&roster, &roster.entries[5]);
	CU_ASSERT_PTR_EQUAL(roster_enter(&roster, -1, 'a'), &roster.entries[5]);
}

static void drain_ends_the_input_and_lets_a_reply_pass(void)
{
	int pair[2];
	char byte;
	roster_init(&roster, 1);
	CHECK_EQUAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
	struct roster_entry *entry = roster_enter(&roster, pair[0], 'a');
	CU_ASSERT_FALSE(roster_drain(&roster, deadline_in(0)));
	CHECK_EQUAL(read(pair[0], &byte, 1), 0);
	CHECK_EQUAL(write(pair[0], "r", 1), 1);
	roster_leave(&roster, entry);
	CU_ASSERT_TRUE(roster_drain(&roster, deadline_in(0)));
	close(pair[1]);
}

TESTS("kmip: roster", SAY(longest_idle_connection_of_the_owner_with_most_gives_way),
      SAY(owner_never_evicts_one_that_has_fewer),
      SAY(busy_connection_gives_way_only_to_an_owner_with_fewer),
      SAY(handshakes_neither_count_nor_give_way_for_connections),
      SAY(handshake_gives_way_to_its_own_host_only_after_its_grace),
      SAY(evicted_connections_that_stay_are_bounded),
      SAY(drain_ends_the_input_and_lets_a_reply_pass))
