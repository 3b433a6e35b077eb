/* The last step of `craton spare create`, when its child ends in the token's module. The module and
 * `craton` are fakes. */
#include "tests/check.h"
#include "common/base/text/json_result.h"
#include "tools/commands/domain/domain_private.h"
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

/* The module raises this signal. Without one, it exits with `module_status`, unless that is -1. */
static int module_signal, module_status;
static bool is_withdrawn;

__typeof__(token_open) __wrap_token_open;
enum err __wrap_token_open(const struct token_config *config, struct token **out,
                           struct complaint *complaint)
{
	(void)config, (void)out;
	setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
	if (module_signal)
		raise(module_signal);
	if (module_status >= 0)
		_exit(module_status);
	return complain(complaint, ERR_TOKEN, "the token is not there");
}

/* Only a call by the parent is seen here. */
__typeof__(domain_run_craton) __wrap_domain_run_craton;
int __wrap_domain_run_craton(const char *const *argv, int output)
{
	(void)output;
	if (strcmp(argv[3], "spare") == 0)
		is_withdrawn = strcmp(argv[7], "4711") == 0 && strcmp(argv[9], "never") == 0;
	return 0;
}

/* Returns true if the earlier check is withdrawn. */
static bool run_failing_check(int signal_number, int status)
{
	const struct node_config config = { .name = "safe", .file = "safe/cratond.conf" };
	module_signal = signal_number;
	module_status = status;
	is_withdrawn = false;

	const struct domain_options options = { .from = "admin.conf" };
	CU_ASSERT_NOT_EQUAL(domain_check_spare(&config, "4711", &options), EXIT_SUCCESS);
	CU_ASSERT_TRUE(json_is_false(json_object_get(json_result(), "checked")));
	return is_withdrawn;
}

static void crash_or_exit_of_the_module_withdraws_the_check(void)
{
	CU_ASSERT_TRUE(run_failing_check(SIGABRT, -1));
	CU_ASSERT_TRUE(run_failing_check(0, EXIT_FAILURE));
	CU_ASSERT_TRUE(run_failing_check(0, EXIT_SUCCESS));
}

static void kill_from_outside_or_absent_token_keeps_the_check(void)
{
	CU_ASSERT_FALSE(run_failing_check(SIGKILL, -1));
	CU_ASSERT_FALSE(run_failing_check(0, -1));
}

TESTS("commands: spare check", SAY(crash_or_exit_of_the_module_withdraws_the_check),
      SAY(kill_from_outside_or_absent_token_keeps_the_check))
