/* The token keeps how often its node has started, and nothing else in it minds. */
#include "backend/token/records.h"
#include "tests/unit/backend/house.h"

static struct house house;

/* As the thread that opens the token finds it. */
static void reopen(void)
{
	struct complaint complaint = { "" };
	token_shut(house.tokens[0]);
	CU_ASSERT_EQUAL_FATAL(token_reopen(house.tokens[0], true, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_find(house.domains[0], &complaint), ERR_OK);
}

static struct run_count read_count(void)
{
	struct run_count count;
	struct complaint complaint = { "" };
	CU_ASSERT_EQUAL(run_count_read(house.tokens[0], &count, &complaint), ERR_OK);
	return count;
}

static void a_token_without_a_count_says_so(void)
{
	house_open(&house, 1);
	reopen();
	struct run_count count = read_count();
	CU_ASSERT(id_is_zero(&count.folder));
	CU_ASSERT_EQUAL(count.runs, 0);
	house_close(&house);
}

static void the_last_count_lasts(void)
{
	struct complaint complaint = { "" };
	struct run_count first = { id_random(), 7 }, second = { first.folder, 8 },
			 other = { id_random(), 1 };
	house_open(&house, 1);
	reopen();
	CU_ASSERT_EQUAL(run_count_write(house.tokens[0], &first, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(run_count_write(house.tokens[0], &second, &complaint), ERR_OK);
	reopen();
	struct run_count count = read_count();
	CU_ASSERT_EQUAL(count.runs, 8);
	CU_ASSERT(id_equal(&count.folder, &first.folder));
	/* a new node's folder: it counts from 1 */
	CU_ASSERT_EQUAL(run_count_write(house.tokens[0], &other, &complaint), ERR_OK);
	reopen();
	count = read_count();
	CU_ASSERT_EQUAL(count.runs, 1);
	CU_ASSERT(id_equal(&count.folder, &other.folder));
	house_close(&house);
}

TESTS("backend: run count", SAY(a_token_without_a_count_says_so), SAY(the_last_count_lasts))
