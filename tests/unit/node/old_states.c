#include "tools/commands/replace/old_states.h"
#include "tests/check.h"

static bool is_ahead(uint64_t era, uint64_t term, uint64_t index)
{
	static const struct former_domain converted = { .era = 100, .term = 5, .index = 120 };
	const struct last_change change = { .era = era, .term = term, .index = index };
	return old_states_is_ahead(&change, &converted);
}

static void index_decides_within_a_term(void)
{
	CU_ASSERT(!is_ahead(100, 5, 120));
	CU_ASSERT(is_ahead(100, 5, 121));
}

static void term_decides_between_diverged_logs(void)
{
	CU_ASSERT(is_ahead(100, 6, 110));
	CU_ASSERT(!is_ahead(100, 4, 130));
}

static void index_decides_if_the_term_is_unknown(void)
{
	CU_ASSERT(!is_ahead(100, 0, 120));
	CU_ASSERT(is_ahead(100, 0, 121));
}

static void terms_of_different_eras_are_not_compared(void)
{
	CU_ASSERT(!is_ahead(0, 9, 50));
	CU_ASSERT(is_ahead(200, 1, 201));
}

TESTS("old_states", SAY(index_decides_within_a_term), SAY(term_decides_between_diverged_logs),
      SAY(index_decides_if_the_term_is_unknown), SAY(terms_of_different_eras_are_not_compared))
