/* The frame of a unit test. TESTS("buf", SAY(buffer_never_grows_past_its_limit), ...) gives main(), which runs each case and exits with 1 if one fails.
 * With CASE=NAME in the environment only that case runs; for an unknown name the cases are listed, and the exit status is 2. So no case may depend
 * on another. TESTS_WITH("keys", start_node, stop_node, SAY(...), ...) also has a set-up, which runs before the first case, and a tear-down, which runs
 * after the last. Both may assert, and either may be NULL. After a failed set-up no case runs.
 *
 * The last line of the output is `cases: N passed, N failed, N skipped`, which scripts/tally reads.
 *
 * CUnit's comparisons are replaced by ones that print both values when they fail. */
#pragma once
#include "tests/support/await.h"
#include <CUnit/Basic.h>
#include <CUnit/CUnit.h>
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

static inline void check_numbers(long long actual, long long expected, const struct check_place *place)
{
	bool holds = (actual == expected) == place->wants_equal;
	if (!holds)
		fprintf(stderr, "%s:%u: %s is %lld (0x%llx), expected %s%lld (0x%llx)\n", place->file, place->line, place->what, actual, (unsigned long long)actual,
		        place->wants_equal ? "" : "anything but ", expected, (unsigned long long)expected);
	CU_assertImplementation(holds, place->line, place->what, place->file, "", place->is_fatal);
}

static inline void check_strings(const char *actual, const char *expected, const struct check_place *place)
{
	bool holds = actual && expected && (strcmp(actual, expected) == 0) == place->wants_equal;
	if (!holds)
		fprintf(stderr, "%s:%u: %s is \"%s\", expected %s\"%s\"\n", place->file, place->line, place->what, actual ? actual : "(null)",
		        place->wants_equal ? "" : "anything but ", expected ? expected : "(null)");
	CU_assertImplementation(holds, place->line, place->what, place->file, "", place->is_fatal);
}

/* `actual` is evaluated before `expected`, each once. */
#define CHECK_NUMBERS(actual, expected, what, wants_equal, is_fatal)                                         \
	{                                                                                                    \
		static const struct check_place check_place = { what, __FILE__, __LINE__, wants_equal, is_fatal }; \
		_Static_assert(_Generic((actual), float: 0, double: 0, default: 1), "use CU_ASSERT_DOUBLE_EQUAL"); \
		long long check_actual = (long long)(actual);                                                \
		check_numbers(check_actual, (long long)(expected), &check_place);                            \
	}
/* One expression, so that a text in a structure returned by value lives until it is compared. */
#define CHECK_STRINGS(actual, expected, what, wants_equal, is_fatal)                                         \
	{                                                                                                    \
		static const struct check_place check_place = { what, __FILE__, __LINE__, wants_equal, is_fatal }; \
		check_strings((const char *)(actual), (const char *)(expected), &check_place);               \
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
#define CU_ASSERT_EQUAL(actual, expected)              CHECK_NUMBERS(actual, expected, #actual, true, false)
#define CU_ASSERT_EQUAL_FATAL(actual, expected)        CHECK_NUMBERS(actual, expected, #actual, true, true)
#define CU_ASSERT_NOT_EQUAL(actual, expected)          CHECK_NUMBERS(actual, expected, #actual, false, false)
#define CU_ASSERT_NOT_EQUAL_FATAL(actual, expected)    CHECK_NUMBERS(actual, expected, #actual, false, true)
#define CU_ASSERT_PTR_EQUAL(actual, expected)          CHECK_NUMBERS(actual, expected, #actual, true, false)
#define CU_ASSERT_PTR_EQUAL_FATAL(actual, expected)    CHECK_NUMBERS(actual, expected, #actual, true, true)
#define CU_ASSERT_STRING_EQUAL(actual, expected)       CHECK_STRINGS(actual, expected, #actual, true, false)
#define CU_ASSERT_STRING_EQUAL_FATAL(actual, expected) CHECK_STRINGS(actual, expected, #actual, true, true)
#define CU_ASSERT_STRING_NOT_EQUAL(actual, expected)   CHECK_STRINGS(actual, expected, #actual, false, false)
#define CHECK_EQUAL(actual, expected)                  do CHECK_NUMBERS(actual, expected, #actual, true, false) while (0)

/* CUnit leaves a failed case by longjmp, which the static analyzer cannot see. */
#ifdef __clang_analyzer__
#undef CU_ASSERT_PTR_NOT_NULL_FATAL
#define CU_ASSERT_PTR_NOT_NULL_FATAL(pointer) { if (!(pointer)) abort(); }
#endif

/* Weak, so that all files of a test program share it. */
__attribute__((weak)) const char *check_skip_reason;

/* Ends a case that cannot run on this system. It is listed with the reason, and does not count as passed. */
#define CHECK_SKIP(reason)                    \
	do {                                  \
		check_skip_reason = (reason); \
		return;                       \
	} while (0)

struct check_program {
	const char *name;
	void (*set_up)(void), (*tear_down)(void);
	const struct sentence *cases;
	size_t case_count;
};

static inline bool check_is_selected(const char *name)
{
	const char *wanted = getenv("CASE");
	return !wanted || !*wanted || strcmp(wanted, name) == 0;
}

static inline bool check_selects_any(const struct check_program *program)
{
	for (size_t i = 0; i < program->case_count; i++)
		if (check_is_selected(program->cases[i].name))
			return true;
	return false;
}

static inline int check_list_cases(const struct check_program *program)
{
	fprintf(stderr, "%s has no case %s. Its cases:\n", program->name, getenv("CASE"));
	for (size_t i = 0; i < program->case_count; i++)
		fprintf(stderr, "  %s\n", program->cases[i].name);
	return 2;
}

/* Runs a case, the set-up or the tear-down, and prints its failed assertions. The name comes first, so that it is known after a crash. */
static inline bool check_run_step(CU_pSuite suite, const char *name, void (*step)(void))
{
	if (!step)
		return true;
	printf("%s ...\n", name);
	CU_pTest test = CU_add_test(suite, name, step);
	bool has_passed = test && CU_run_test(suite, test) == CUE_SUCCESS && CU_get_number_of_failures() == 0;
	for (CU_pFailureRecord failure = CU_get_failure_list(); failure; failure = failure->pNext)
		printf("    %s:%u: %s\n", failure->strFileName, failure->uiLineNumber, failure->strCondition);
	if (!has_passed)
		printf("FAILED: %s\n", name);
	return has_passed;
}

static inline int check_run(const struct check_program *program)
{
	if (!check_selects_any(program))
		return check_list_cases(program);
	CU_pSuite suite = CU_initialize_registry() == CUE_SUCCESS ? CU_add_suite(program->name, NULL, NULL) : NULL;
	if (!suite)
		return 2;
	bool is_set_up = check_run_step(suite, "(set-up)", program->set_up);
	unsigned passed = 0, failed = !is_set_up, skipped = 0;
	for (size_t i = 0; is_set_up && i < program->case_count; i++) {
		const struct sentence *next = &program->cases[i];
		if (!check_is_selected(next->name))
			continue;
		check_skip_reason = NULL;
		if (!check_run_step(suite, next->name, next->story)) {
			failed++;
		} else if (check_skip_reason) {
			printf("skipped: %s: %s\n", next->name, check_skip_reason);
			skipped++;
		} else {
			passed++;
		}
	}
	failed += is_set_up && !check_run_step(suite, "(tear-down)", program->tear_down);
	CU_cleanup_registry();
	printf("cases: %u passed, %u failed, %u skipped\n", passed, failed, skipped);
	return failed ? 1 : 0;
}

#define TESTS_WITH(suite_name, set_up, tear_down, ...)                                                                     \
	int main(void)                                                                                                     \
	{                                                                                                                  \
		setvbuf(stdout, NULL, _IOLBF, 0);                                                                          \
		static const struct sentence cases[] = { __VA_ARGS__ };                                                    \
		return check_run(&(struct check_program){ suite_name, set_up, tear_down, cases, sizeof cases / sizeof *cases }); \
	}
#define TESTS(suite_name, ...) TESTS_WITH(suite_name, NULL, NULL, __VA_ARGS__)
