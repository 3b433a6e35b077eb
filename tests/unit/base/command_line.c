/* The help and the suggestions of the shared parser, on the tables of an invented program. */
#include "common/base/command/command_private.h"
#include "tests/check.h"

#define ARGUMENTS_MAX 8
#define HUGE_SIZE 1000000

struct options {
	const char *conf, *pin_file, *secret_option;
	bool is_forced;
};

static const struct option options[] = {
	{ "conf", "FILE", offsetof(struct options, conf), .summary = "the settings" },
	{ "pin-file", "FILE", offsetof(struct options, pin_file), .summary = "the PIN" },
	{ "force", NULL, offsetof(struct options, is_forced), .summary = "do it anyway" },
	{ "internal", "N", offsetof(struct options, secret_option), .summary = NULL },
	{ .name = NULL },
};

static const struct command commands[] = {
	{ "status", NULL, "conf", .summary = "show the state" },
	{ "key create", "LABEL", "force pin-file internal", .summary = "create a key" },
	{ "key list", .summary = "list the keys" },
	{ "key rotate", .summary = "rotate a key" },
	{ "key destroy", .summary = "destroy a key" },
	{ "key undelete", .summary = "bring back a key" },
	{ "key fetch", .summary = "for other programs", .hidden = true },
	{ "authority list", .summary = "list the authorities" },
	{ "debug", .summary = "collect logs" },
	{ "unsorted", .summary = "belong to no section" },
	{ "worker", .summary = "for other programs", .hidden = true },
	{ .name = NULL },
};

static const struct command_group groups[] = {
	{ "key", "manage keys" },
	{ "authority", "manage authorities" },
	{ NULL, NULL },
};

static const struct command_section sections[] = {
	{ "Look", "status", "debug" },
	{ "Change", "key authority", NULL },
	{ NULL, NULL, NULL },
};

static const struct program plain_program = {
	.name = "tool",
	.synopsis = "COMMAND",
	.settings_option = "conf",
	.commands = commands,
	.options = options,
	.groups = groups,
	.sections = sections,
	.hints = (const struct command_hint[]){ { "rotor", "daemon rotor" },
	                                        { "key rotor", "tool debug" },
	                                        { NULL, NULL } },
};

static const char overview[] = "usage: tool COMMAND\n"
			       "\n"
			       "Look:\n"
			       "  status         show the state\n"
			       "Change:\n"
			       "  key            manage keys\n"
			       "  authority      manage authorities\n"
			       "\n"
			       "Further commands: debug, unsorted\n"
			       "See `tool help COMMAND`, `tool help --all` or `man tool`.\n";

static char printed[4096];

static FILE *open_printed(void)
{
	memset(printed, 0, sizeof printed);
	FILE *out = fmemopen(printed, sizeof printed - 1, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(out);
	return out;
}

/* Returns true if the arguments are valid. Their help or their error is then in `printed`. */
static bool parse_arguments(const struct program *program, const char *arguments)
{
	static struct command_line line;
	struct options values = { .conf = NULL };
	char *argv[ARGUMENTS_MAX] = { "tool" };
	int argc = 1;

	char *copy = strdup(arguments);
	for (char *rest = copy; rest && *rest && argc < ARGUMENTS_MAX;)
		argv[argc++] = strsep(&rest, " ");

	FILE *out = open_printed();
	bool is_valid = command_parse(program, argc, argv, out, &values, &line);
	if (is_valid && line.wants_help)
		command_print_help(program, &line, out);

	fclose(out);
	free(copy);
	return is_valid;
}

static const char *read_help(const char *arguments)
{
	return parse_arguments(&plain_program, arguments) ? printed : "(refused)";
}

static const char *read_error(const char *arguments)
{
	return parse_arguments(&plain_program, arguments) ? "(accepted)" : printed;
}

/* Returns the lines after the error's first. */
static const char *read_advice(const char *arguments)
{
	const char *error = read_error(arguments);
	const char *line_end = strchr(error, '\n');
	return line_end ? line_end + 1 : error;
}

#define CHECK_SUGGESTED(arguments, meant) \
	CU_ASSERT_STRING_EQUAL(read_advice(arguments), "Did you mean `" meant "`?\n")

/* ---- pages */

static void overview_has_headings_and_names_all_other_commands(void)
{
	CU_ASSERT_STRING_EQUAL(read_help("--help"), overview);
	CU_ASSERT_STRING_EQUAL(read_help("-h"), overview);
	CU_ASSERT_STRING_EQUAL(read_help("help"), overview);
	CU_ASSERT_STRING_EQUAL(read_help("help help"), overview);
	CU_ASSERT_STRING_EQUAL(read_error(""), overview);
}

static void full_list_has_commands_without_a_section_but_no_hidden_ones(void)
{
	const char *expected = "usage: tool COMMAND\n"
			       "\nLook:\n"
			       "  status                  show the state\n"
			       "  debug                   collect logs\n"
			       "\nChange:\n"
			       "  key create LABEL        create a key\n"
			       "  key list                list the keys\n"
			       "  key rotate              rotate a key\n"
			       "  key destroy             destroy a key\n"
			       "  key undelete            bring back a key\n"
			       "  authority list          list the authorities\n"
			       "\nOther commands:\n"
			       "  unsorted                belong to no section\n"
			       "\nFor details run `tool COMMAND --help` or `man tool`.\n";

	CU_ASSERT_STRING_EQUAL(read_help("help --all"), expected);
	CU_ASSERT_STRING_EQUAL(read_help("--help --all"), expected);
	CU_ASSERT_STRING_EQUAL(read_help("--all -h"), expected);
}

static void all_is_refused_outside_a_request_for_help(void)
{
	CU_ASSERT_STRING_EQUAL(read_error("status --all"),
	                       "tool: status: no such option: --all; see `tool status --help`\n");
}

static void group_lists_only_its_own_commands(void)
{
	const char *expected = "usage: tool authority COMMAND [OPTION]...\n"
			       "\nmanage authorities\n"
			       "\n  authority list          list the authorities\n"
			       "\nFor details run `tool COMMAND --help` or `man tool`.\n";

	CU_ASSERT_STRING_EQUAL(read_help("help authority"), expected);
	CU_ASSERT_STRING_EQUAL(read_help("authority --help"), expected);
	CU_ASSERT_STRING_EQUAL(read_error("authority"), expected);
}

static void help_before_a_command_needs_no_operand(void)
{
	CU_ASSERT_STRING_EQUAL(read_help("help key create"),
	                       "usage: tool key create LABEL [OPTION]...\n"
	                       "\ncreate a key\n"
	                       "\n  --pin-file FILE         the PIN\n"
	                       "  --force                 do it anyway\n");
}

/* ---- wrapping */

#define TEN "123456789 "
#define FIFTY TEN TEN TEN TEN TEN

static const char *wrap_lines(const char *text)
{
	FILE *out = open_printed();
	command_print_lines(text, out);
	fclose(out);
	return printed;
}

static void line_breaks_after_column_80(void)
{
	CU_ASSERT_STRING_EQUAL(wrap_lines(FIFTY TEN TEN "1234567890 a"),
	                       FIFTY TEN TEN "1234567890\na\n");
	CU_ASSERT_STRING_EQUAL(wrap_lines(FIFTY TEN "123456789 12345678901"),
	                       FIFTY TEN "123456789\n12345678901\n");
	CU_ASSERT_STRING_EQUAL(wrap_lines("one\n\ntwo"), "one\n\ntwo\n");
}

static void quoted_command_breaks_only_if_it_is_longer_than_a_line(void)
{
	CU_ASSERT_STRING_EQUAL(wrap_lines(FIFTY TEN "123456789 `tool key list`."),
	                       FIFTY TEN "123456789\n`tool key list`.\n");
	CU_ASSERT_STRING_EQUAL(wrap_lines("`" FIFTY TEN TEN "123456789 end`"),
	                       "`" FIFTY TEN TEN "123456789\nend`\n");
}

static void row_of_a_table_continues_under_its_second_column(void)
{
	CU_ASSERT_STRING_EQUAL(wrap_lines("a term    " FIFTY TEN "123456789 more"),
	                       "a term    " FIFTY TEN "123456789\n          more\n");
}

static void long_term_has_its_text_on_the_next_line(void)
{
	FILE *out = open_printed();
	command_print_row("123456", "fits", 10, out);
	command_print_row("1234567", "below", 10, out);
	fclose(out);

	CU_ASSERT_STRING_EQUAL(printed, "  123456  fits\n  1234567\n          below\n");
}

/* ---- suggestions */

static void typo_in_either_word_gets_the_nearest_command(void)
{
	CU_ASSERT_STRING_EQUAL(read_error("stauts"),
	                       "tool: no such command: stauts\nDid you mean `tool status`?\n");
	CU_ASSERT_STRING_EQUAL(read_error("key lsit"),
	                       "tool: no such command: key lsit\nDid you mean `tool key list`?\n");

	CHECK_SUGGESTED("kye list", "tool key list");
	CHECK_SUGGESTED("kye craete label", "tool key create");
	CHECK_SUGGESTED("kye", "tool key");
	CHECK_SUGGESTED("STATUS", "tool status");
	CHECK_SUGGESTED("key-list", "tool key list");
	CHECK_SUGGESTED("help stauts", "tool status");
	CHECK_SUGGESTED("hlep", "tool help");
	CHECK_SUGGESTED("version", "tool --version");
}

static void swapped_plural_and_shortened_words_get_their_command(void)
{
	CHECK_SUGGESTED("create key", "tool key create");
	CHECK_SUGGESTED("list keys", "tool key list");
	CHECK_SUGGESTED("list authorities", "tool authority list");
	CHECK_SUGGESTED("keys", "tool key");
	CHECK_SUGGESTED("auth list", "tool authority list");
	CHECK_SUGGESTED("show status", "tool status");
}

static void second_word_alone_gets_each_command_that_has_it(void)
{
	CHECK_SUGGESTED("rotate", "tool key rotate");
	CHECK_SUGGESTED("rotate label", "tool key rotate");
	CU_ASSERT_STRING_EQUAL(
		read_advice("list"),
		"Did you mean one of these?\n  tool key list\n  tool authority list\n");
}

static void delete_is_not_taken_for_undelete(void)
{
	CHECK_SUGGESTED("key delete", "tool key destroy");
	CHECK_SUGGESTED("delete", "tool key destroy");
}

static void hint_wins_over_the_nearest_spelling(void)
{
	CHECK_SUGGESTED("rotor", "daemon rotor");
	CHECK_SUGGESTED("rotor file", "daemon rotor");
	CHECK_SUGGESTED("key rotor", "tool debug");

	CHECK_SUGGESTED("rot", "tool key rotate");
	CHECK_SUGGESTED("key rot", "tool key rotate");
}

static void word_near_no_visible_command_gets_the_place_of_the_list(void)
{
	CU_ASSERT_STRING_EQUAL(read_advice("frobnicate"), "`tool help` lists the commands.\n");
	CU_ASSERT_STRING_EQUAL(read_advice("workre"), "`tool help` lists the commands.\n");
	CU_ASSERT_STRING_EQUAL(read_advice("key fecth"), "`tool help key` lists the commands.\n");
}

static void mistyped_option_gets_the_nearest_visible_one_of_its_command(void)
{
	CHECK_SUGGESTED("key create a --froce", "--force");
	CHECK_SUGGESTED("key create a --pin=file", "--pin-file");
	CHECK_SUGGESTED("--verison", "--version");

	CU_ASSERT_STRING_EQUAL(read_advice("status --froce"), "");
	CU_ASSERT_STRING_EQUAL(read_advice("key create a --intrenal"), "");
}

static void control_characters_are_escaped(void)
{
	CU_ASSERT_STRING_EQUAL(read_error("\033[2J\n\xff"),
	                       "tool: no such command: \\x1b[2J\\x0a\\xff\n"
	                       "`tool help` lists the commands.\n");
}

static void huge_word_is_cut(void)
{
	static char arguments[HUGE_SIZE];
	const char *beginnings[] = { "", "key ", "rotate ", "status --" };

	for (size_t i = 0; i < sizeof beginnings / sizeof *beginnings; i++) {
		memset(arguments, 's', sizeof arguments - 1);
		memcpy(arguments, beginnings[i], strlen(beginnings[i]));

		CU_ASSERT_FALSE(parse_arguments(&plain_program, arguments));
		CU_ASSERT_TRUE(strlen(printed) < 200);
	}
	CU_ASSERT_PTR_NOT_NULL(strstr(printed, "sss...; see"));
}

TESTS("command line", SAY(overview_has_headings_and_names_all_other_commands),
      SAY(full_list_has_commands_without_a_section_but_no_hidden_ones),
      SAY(all_is_refused_outside_a_request_for_help), SAY(group_lists_only_its_own_commands),
      SAY(help_before_a_command_needs_no_operand), SAY(line_breaks_after_column_80),
      SAY(quoted_command_breaks_only_if_it_is_longer_than_a_line),
      SAY(row_of_a_table_continues_under_its_second_column),
      SAY(long_term_has_its_text_on_the_next_line),
      SAY(typo_in_either_word_gets_the_nearest_command),
      SAY(swapped_plural_and_shortened_words_get_their_command),
      SAY(second_word_alone_gets_each_command_that_has_it), SAY(delete_is_not_taken_for_undelete),
      SAY(hint_wins_over_the_nearest_spelling),
      SAY(word_near_no_visible_command_gets_the_place_of_the_list),
      SAY(mistyped_option_gets_the_nearest_visible_one_of_its_command),
      SAY(control_characters_are_escaped), SAY(huge_word_is_cut))
