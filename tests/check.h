/* The frame of a unit test. TESTS("buf", SAY(buffer_never_grows_past_its_limit), ...) offers a
 * file's cases to main() (support/check_main.c), which runs each case and exits with 1 if one
 * fails. A program of several such files runs the one that its argument names: `test-base buf`.
 * With CASE=NAME in the environment only that case runs; for an unknown name the cases are listed,
 * and the exit status is 2. So no case may depend on another. TESTS_WITH("keys", start_node,
 * stop_node, SAY(...), ...) also has a set-up, which runs before the first case, and a tear-down,
 * which runs after the last. Both may assert, and either may be NULL. After a failed set-up no case
 * runs.
 *
 * The last line of the output is `cases: N passed, N failed, N skipped`, which scripts/tally reads.
 *
 * CUnit's comparisons are replaced by ones that print both values when they fail. */
#pragma once
#include "tests/support/await.h"
/* CUnit includes <math.h> only for its comparison of doubles, and that header takes a fifth of a
 * test's compile time. So its guard is set here. A test that needs it includes it itself. */
#pragma push_macro("_MATH_H")
#define _MATH_H 1
#include <CUnit/Basic.h>
#include <CUnit/CUnit.h>
#pragma pop_macro("_MATH_H")
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct sentence {
	const char *name;
	void (*story)(void);
};
#define SAY(story) { #story, story }

struct check_place {
	const char *what, *file;
	unsigned line;
	bool wants_equal, is_fatal;
};

static inline void check_numbers(long long actual, long long expected,
                                 const struct check_place *place)
{
	bool holds = (actual == expected) == place->wants_equal;
	if (!holds)
		fprintf(stderr, "%s:%u: %s is %lld (0x%llx), expected %s%lld (0x%llx)\n",
		        place->file, place->line, place->what, actual, (unsigned long long)actual,
		        place->wants_equal ? "" : "anything but ", expected,
		        (unsigned long long)expected);
	CU_assertImplementation(holds, place->line, place->what, place->file, "", place->is_fatal);
}

static inline void check_strings(const char *actual, const char *expected,
                                 const struct check_place *place)
{
	bool holds = actual && expected && (strcmp(actual, expected) == 0) == place->wants_equal;
	if (!holds)
		fprintf(stderr, "%s:%u: %s is \"%s\", expected %s\"%s\"\n", place->file,
		        place->line, place->what, actual ? actual : "(null)",
		        place->wants_equal ? "" : "anything but ", expected ? expected : "(null)");
	CU_assertImplementation(holds, place->line, place->what, place->file, "", place->is_fatal);
}

/* `actual` is evaluated before `expected`, each once. */
#define CHECK_NUMBERS(actual, expected, what, wants_equal, is_fatal) \
	{ \
		static const struct check_place check_place = { what, __FILE__, __LINE__, \
			                                        wants_equal, is_fatal }; \
		_Static_assert(_Generic((actual), float: 0, double: 0, default: 1), \
		               "use CU_ASSERT_DOUBLE_EQUAL"); \
		long long check_actual = (long long)(actual); \
		check_numbers(check_actual, (long long)(expected), &check_place); \
	}
/* One expression, so that a text in a structure returned by value lives until it is compared. */
#define CHECK_STRINGS(actual, expected, what, wants_equal, is_fatal) \
	{ \
		static const struct check_place check_place = { what, __FILE__, __LINE__, \
			                                        wants_equal, is_fatal }; \
		check_strings((const char *)(actual), (const char *)(expected), &check_place); \
	}

#undef CU_ASSERT_EQUAL
#undef CU_ASSERT_EQUAL_FATAL
#undef CU_ASSERT_NOT_EQUAL
#undef CU_ASSERT_NOT_EQUAL_FATAL
#undef CU_ASSERT_PTR_EQUAL
#undef CU_ASSERT_PTR_EQUAL_FATAL
#undef CU_ASSERT_STRING_EQUAL
#undef CU_ASSERT_STRING_EQUAL_FATAL
#undef CU_ASSERT_STRING_NOT_EQUAL
#define CU_ASSERT_EQUAL(actual, expected) CHECK_NUMBERS(actual, expected, #actual, true, false)
#define CU_ASSERT_EQUAL_FATAL(actual, expected) CHECK_NUMBERS(actual, expected, #actual, true, true)
#define CU_ASSERT_NOT_EQUAL(actual, expected) CHECK_NUMBERS(actual, expected, #actual, false, false)
#define CU_ASSERT_NOT_EQUAL_FATAL(actual, expected) \
	CHECK_NUMBERS(actual, expected, #actual, false, true)
#define CU_ASSERT_PTR_EQUAL(actual, expected) CHECK_NUMBERS(actual, expected, #actual, true, false)
#define CU_ASSERT_PTR_EQUAL_FATAL(actual, expected) \
	CHECK_NUMBERS(actual, expected, #actual, true, true)
#define CU_ASSERT_STRING_EQUAL(actual, expected) \
	CHECK_STRINGS(actual, expected, #actual, true, false)
#define CU_ASSERT_STRING_EQUAL_FATAL(actual, expected) \
	CHECK_STRINGS(actual, expected, #actual, true, true)
#define CU_ASSERT_STRING_NOT_EQUAL(actual, expected) \
	CHECK_STRINGS(actual, expected, #actual, false, false)
#define CHECK_EQUAL(actual, expected) \
	do \
	CHECK_NUMBERS(actual, expected, #actual, true, false) while (0)

/* CUnit leaves a failed case by longjmp, which the static analyzer cannot see. */
#ifdef __clang_analyzer__
#undef CU_ASSERT_PTR_NOT_NULL_FATAL
#define CU_ASSERT_PTR_NOT_NULL_FATAL(pointer) \
	{ \
		if (!(pointer)) \
			abort(); \
	}
#endif

extern const char *check_skip_reason;

/* Ends a case that cannot run on this system. It is listed with the reason, and does not count as
 * passed. */
#define CHECK_SKIP(reason) \
	do { \
		check_skip_reason = (reason); \
		return; \
	} while (0)

struct check_program {
	const char *name;
	void (*set_up)(void), (*tear_down)(void);
	const struct sentence *cases;
	size_t case_count;
	const char *source; /* the file's path */
	struct check_program *next;
};

bool check_is_selected(const char *name);
/* For a file with a main() of its own. Returns the exit status. */
int check_run(const struct check_program *program);
/* Offers the cases to the common main(). */
void check_register(struct check_program *program);

#define TESTS_WITH(suite_name, set_up, tear_down, ...) \
	__attribute__((constructor)) static void register_cases(void) \
	{ \
		static const struct sentence cases[] = { __VA_ARGS__ }; \
		static struct check_program own = { \
			suite_name, set_up, tear_down, cases, sizeof cases / sizeof *cases, \
			__FILE__,   NULL \
		}; \
		check_register(&own); \
	}
#define TESTS(suite_name, ...) TESTS_WITH(suite_name, NULL, NULL, __VA_ARGS__)
