/* The client's settings and the commands, as their manual has them. It runs in the top of the source tree. */
#include "tools/cli/program.h"
#include "tests/check.h"
#include "tests/support/manual.h"
#include "common/wire/client_config.h"
#include <stdlib.h>
#include <string.h>

static void every_setting_is_in_the_page(void)
{
	manual_check_page("packaging/man/craton.conf.5", client_config_keys);
	manual_check_page_presets("packaging/man/craton.conf.5", client_config_keys);
}

static void every_setting_and_preset_is_in_the_example(void)
{
	manual_check_example("deploy/examples/craton.conf", client_config_keys);
}

static void every_command_and_option_is_in_the_page(void)
{
	char *page = manual_load("packaging/man/craton.1"), line[128], bare_line[128];
	for (const struct command *command = commands; command->name; command++) {
		snprintf(line, sizeof line, "\n.It Cm %s ", command->name);
		snprintf(bare_line, sizeof bare_line, "\n.It Cm %s\n", command->name);
		CU_ASSERT_TRUE(command->hidden || strstr(page, line) != NULL || strstr(page, bare_line) != NULL);
	}
	for (const struct option *option = command_options; option->name; option++) {
		snprintf(line, sizeof line, "\n.It Fl Fl %s", option->name);
		CU_ASSERT_TRUE(strstr(page, line) != NULL);
	}
	free(page);
}

static void set_up(void)
{
	manual_begin(".");
}

TESTS_WITH("cli manual", set_up, NULL, SAY(every_setting_is_in_the_page), SAY(every_setting_and_preset_is_in_the_example),
	SAY(every_command_and_option_is_in_the_page))
