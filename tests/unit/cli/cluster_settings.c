/* `craton` does not link the directory, so its help and completion repeat the settings' names.
 * These tests compare them with the table. */
#include "store/cluster/cluster_setting.h"
#include "tests/check.h"
#include "tools/cli/program.h"
#include <stdio.h>
#include <string.h>

static void check_each_name(const char *text, const char *separators)
{
	for (size_t i = 0; i < CLUSTER_SETTING_COUNT; i++) {
		const char *name = cluster_settings[i].name;
		char list[2048], word[64];
		snprintf(list, sizeof list, "%c%s%c", separators[0], text, separators[1]);
		snprintf(word, sizeof word, "%c%s%c", separators[0], name, separators[1]);
		CU_ASSERT_STRING_EQUAL(strstr(list, word) ? name : "missing", name);
	}
}

static void help_names_every_cluster_setting(void)
{
	const struct command *command = commands;
	while (strcmp(command->name, "cluster set") != 0)
		command++;

	check_each_name(command->help, "\n ");
}

static void completion_names_every_cluster_setting(void)
{
	const struct command_choice *choice = command_choices;
	while (strcmp(choice->after, "cluster set") != 0)
		choice++;

	check_each_name(choice->values, "||");
}

TESTS("cli cluster settings", SAY(help_names_every_cluster_setting),
      SAY(completion_names_every_cluster_setting))
