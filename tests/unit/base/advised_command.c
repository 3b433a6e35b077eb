/* The options that a message's commands get from the running command. */
#include "common/base/command/advised_command.h"
#include "common/base/terminal/output.h"
#include "tests/check.h"
#include <stdlib.h>
#include <unistd.h>

struct options {
	const char *conf, *slot, *module;
};

static const struct program program = {
	.name = "tool",
	.settings_option = "conf",
	.commands = (const struct command[]){ { .name = "status", .takes = "conf" },
	                                      { .name = "join", .takes = "conf" },
	                                      { .name = "key", .takes = "" },
	                                      { .name = "key revert", .takes = "conf slot module" },
	                                      { .name = "spare create", .takes = "module" },
	                                      { .name = nullptr } },
	.groups = (const struct command_group[]){ { .name = "key" }, { .name = nullptr } },
	.options =
		(const struct option[]){
			{ .name = "conf",
	                  .value = "FILE",
	                  .offset = offsetof(struct options, conf) },
			{ .name = "slot",
	                  .value = "SLOT",
	                  .offset = offsetof(struct options, slot) },
			{ .name = "module",
	                  .value = "FILE",
	                  .offset = offsetof(struct options, module) },
			{ .name = nullptr },
		},
};

static const struct carried_option carried[] = {
	{ .name = "slot" },
	{ "conf", .is_path = true, .except = "join" },
	{ "module", .is_for_group = true },
	{ .name = nullptr },
};

static void begin_with(char *option, char *value)
{
	static struct command_line line;
	struct options options = {};
	char *argv[] = { "tool", "key", "revert", option, value };

	CU_ASSERT_FATAL(command_parse(&program, 5, argv, stderr, &options, &line));
	advised_command_begin(&program, carried, &line);
}

static void check_completed(const char *text, const char *expected)
{
	char *completed = advised_command_complete(text);

	CU_ASSERT_STRING_EQUAL(completed ? completed : text, expected);
	free(completed);
}

static void check_unchanged(const char *text)
{
	check_completed(text, text);
}

static void each_command_of_a_text_gets_the_quoted_slot(void)
{
	begin_with("--slot", "a b$(c)");
	check_completed("`tool key revert k --version 1` or `tool key revert`.\n",
	                "`tool key revert k --version 1 --slot a\\ b\\$\\(c\\)` or "
	                "`tool key revert --slot a\\ b\\$\\(c\\)`.\n");
}

static void options_never_land_in_prose_or_after_an_operator(void)
{
	begin_with("--slot", "s");
	check_completed("    tool key revert k\n", "    tool key revert k --slot s\n");
	check_completed("run: tool key revert k. Then wait\n",
	                "run: tool key revert --slot s k. Then wait\n");
	check_completed("`tool key revert k <a | less`", "`tool key revert --slot s k <a | less`");
	check_completed("`tool key revert -- -k`", "`tool key revert --slot s -- -k`");
	check_completed("`tool key revert cut", "`tool key revert --slot s cut");
	check_completed("`tool key revert a\\`b\\|`", "`tool key revert a\\`b\\| --slot s`");
}

static void command_gets_only_options_that_it_takes_and_lacks(void)
{
	begin_with("--slot", "s");
	check_unchanged(
		"`tool status`, `tool key revert k --slot other`, `tool key revert --help`");
	check_unchanged("`toold key revert`, `tool key reverts`, the tool key revert");
	check_completed("`tool -c f key revert`", "`tool -c f key revert --slot s`");

	begin_with("--module", "m.so");
	check_completed("`tool spare create`, `tool key revert`",
	                "`tool spare create`, `tool key revert --module m.so`");
}

static void settings_are_named_by_an_absolute_path(void)
{
	CHECK_EQUAL(chdir("/tmp"), 0);
	begin_with("-c", "my.conf");

	check_completed("see `tool status`", "see `tool status -c /tmp/my.conf`");
	check_unchanged("`tool -c FILE status`, `tool status -c FILE`, `tool join`");
}

static bool takes_slot(const struct command *command)
{
	return command_takes(command, "slot");
}

static void running_command_can_add_and_restrict_options(void)
{
	begin_with("-c", "/c");
	advised_command_set_default("slot", "first");
	advised_command_set_default("slot", "second");
	advised_command_restrict("conf", takes_slot);
	check_completed("`tool status` `tool key revert`",
	                "`tool status` `tool key revert --slot first -c /c`");

	advised_command_end();
	check_unchanged("`tool key revert`");
}

static void printed_text_is_completed(void)
{
	char text[128] = "";
	FILE *saved = stdout;
	stdout = fmemopen(text, sizeof text, "w");
	begin_with("--slot", "s");

	output_printf(stdout, "%s\n", "`tool key revert`");
	output_lines("  tool key revert\n", stdout);
	fclose(stdout);
	stdout = saved;

	CU_ASSERT_STRING_EQUAL(text, "`tool key revert --slot s`\n  tool key revert --slot s\n");
}

TESTS("base/advised_command", SAY(each_command_of_a_text_gets_the_quoted_slot),
      SAY(options_never_land_in_prose_or_after_an_operator),
      SAY(command_gets_only_options_that_it_takes_and_lacks),
      SAY(settings_are_named_by_an_absolute_path),
      SAY(running_command_can_add_and_restrict_options), SAY(printed_text_is_completed))
