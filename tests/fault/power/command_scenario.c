#include "tests/fault/power/command_scenario.h"
#include "tests/check.h"
#include <sys/stat.h>
#include <unistd.h>

const char *command_words;

void command_enter_root(const char *settings)
{
	REQUIRE(chdir(scenario_root) == 0);
	runner_write("../conf", settings);
	setenv("CRATON_ADMIN_CONF", "../conf", 1);
	setenv("CRATON_CONF", "../conf", 1);
	setenv("HOME", scenario_root, 1);
}

void command_enter_root_with_socket(void)
{
	char settings[PATH_MAX + 64];
	snprintf(settings, sizeof settings,
	         "[member a]\naddress = unix:%s.socket\n[slot]\nid = 1\n", scenario_root);
	command_enter_root(settings);
}

void command_run_words(void)
{
	scenario_acknowledge(runner_run(command_words) == 0);
}

void command_run_everywhere(const char *words, const struct scenario *scenario)
{
	command_words = words;
	scenario_cut_everywhere(scenario);
	scenario_fail_each_sync(scenario);
}

off_t command_measure_file(const char *path)
{
	struct stat status;
	return stat(path, &status) == 0 ? status.st_size : -1;
}

void command_tear_down(void)
{
	REQUIRE(chdir("/") == 0);
	scenario_tear_down();
}
