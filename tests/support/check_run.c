#include "tests/check.h"

const char *check_skip_reason;

bool check_is_selected(const char *name)
{
	const char *wanted = getenv("CASE");
	return !wanted || !*wanted || strcmp(wanted, name) == 0;
}

static bool check_selects_any(const struct check_program *program)
{
	for (size_t i = 0; i < program->case_count; i++)
		if (check_is_selected(program->cases[i].name))
			return true;
	return false;
}

static int check_list_cases(const struct check_program *program)
{
	fprintf(stderr, "%s has no case %s. Its cases:\n", program->name, getenv("CASE"));
	for (size_t i = 0; i < program->case_count; i++)
		fprintf(stderr, "  %s\n", program->cases[i].name);
	return 2;
}

/* Runs a case, the set-up or the tear-down, and prints its failed assertions. The name comes first,
 * so that it is known after a crash. */
static bool check_run_step(CU_pSuite suite, const char *name, void (*step)(void))
{
	if (!step)
		return true;
	printf("%s ...\n", name);
	CU_pTest test = CU_add_test(suite, name, step);
	bool has_passed = test && CU_run_test(suite, test) == CUE_SUCCESS &&
	                  CU_get_number_of_failures() == 0;
	for (CU_pFailureRecord failure = CU_get_failure_list(); failure; failure = failure->pNext)
		printf("    %s:%u: %s\n", failure->strFileName, failure->uiLineNumber,
		       failure->strCondition);
	if (!has_passed)
		printf("FAILED: %s\n", name);
	return has_passed;
}

int check_run(const struct check_program *program)
{
	if (!check_selects_any(program))
		return check_list_cases(program);
	CU_pSuite suite = CU_initialize_registry() == CUE_SUCCESS
	                          ? CU_add_suite(program->name, NULL, NULL)
	                          : NULL;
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
