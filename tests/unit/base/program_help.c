/* The help of a real program: craton, cratond or craton-kmip. Two of them keep their tables
 * private. This file is therefore linked with the program's own main.c, and runs its cases in place
 * of the program's call of command_parse. */
#include "common/base/command/command.h"
#include "tests/check.h"

#define SCREEN_LINES 24
#define ARGUMENTS_MAX 8
#define WORDS_SIZE 96

__typeof__(command_parse) __real_command_parse, __wrap_command_parse;

static const struct program *program;
static char printed[32768];

/* Returns the help or the error for these arguments, of which none may store an option's value. */
static const char *read_answer(const char *first_arguments, const char *further_arguments)
{
	static struct command_line line;
	char words[WORDS_SIZE];
	char *argv[ARGUMENTS_MAX] = { "program" };
	int argc = 1;

	snprintf(words, sizeof words, "%s %s", first_arguments, further_arguments);
	for (char *rest = words; rest && *rest && argc < ARGUMENTS_MAX;)
		argv[argc++] = strsep(&rest, " ");

	memset(printed, 0, sizeof printed);
	FILE *out = fmemopen(printed, sizeof printed - 1, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(out);
	if (__real_command_parse(program, argc, argv, out, NULL, &line) && line.wants_help)
		command_print_help(program, &line, out);
	CHECK_EQUAL(fclose(out), 0);
	return printed;
}

/* Only craton has an option --all, and stores its value. So the full list is printed directly. */
static const char *read_full_list(void)
{
	static const struct command_line line = { .wants_help = true, .wants_all = true };

	memset(printed, 0, sizeof printed);
	FILE *out = fmemopen(printed, sizeof printed - 1, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(out);
	command_print_help(program, &line, out);
	CHECK_EQUAL(fclose(out), 0);
	return printed;
}

static bool is_visible(const struct command *command)
{
	return !command->hidden && *command->name;
}

/* Returns the first line that is too wide with all that follows it, or "". */
static const char *find_wide_line(const char *text)
{
	while (*text) {
		size_t width = strcspn(text, "\n");
		if (width > COMMAND_HELP_COLUMNS)
			break;
		text += width + (text[width] == '\n');
	}
	return text;
}

static void check_page(const char *page)
{
	CHECK_EQUAL(strncmp(page, "usage: ", strlen("usage: ")), 0);
	CU_ASSERT_STRING_EQUAL(find_wide_line(page), "");
}

/* Returns `name` if the page has a row for it, and otherwise the page. */
static const char *find_row(const char *page, const char *name)
{
	char row[WORDS_SIZE];
	snprintf(row, sizeof row, "\n  %s ", name);
	return strstr(page, row) ? name : page;
}

static bool is_further_command(const char *overview, const char *word)
{
	const char *list = strstr(overview, "\nFurther commands:");
	char words[256];

	snprintf(words, sizeof words, "%s", list ? list : "");
	for (char *rest = words; rest;)
		if (strcmp(strsep(&rest, " ,\n"), word) == 0)
			return true;
	return false;
}

static void overview_fits_on_one_screen(void)
{
	const char *overview = read_answer("help", "");
	size_t lines = 0;

	check_page(overview);
	for (const char *at = overview; *at; at++)
		lines += *at == '\n';
	if (lines > SCREEN_LINES)
		CHECK_EQUAL(lines, SCREEN_LINES);
}

static void every_line_of_every_page_fits_80_columns(void)
{
	check_page(read_full_list());

	for (const struct command_group *group = program->groups; group->name; group++)
		check_page(read_answer("help", group->name));
	for (const struct command *command = program->commands; command->name; command++)
		check_page(read_answer("help", command->name));
}

static void every_command_is_reachable_from_the_overview(void)
{
	for (const struct command *command = program->commands; command->name; command++) {
		if (!is_visible(command))
			continue;

		char first[WORDS_SIZE];
		snprintf(first, sizeof first, "%.*s", (int)strcspn(command->name, " "),
		         command->name);

		const char *overview = read_answer("help", "");
		if (!is_further_command(overview, first))
			CU_ASSERT_STRING_EQUAL(find_row(overview, first), first);
		if (strchr(command->name, ' '))
			CU_ASSERT_STRING_EQUAL(find_row(read_answer("help", first), command->name),
			                       command->name);
	}
}

static void full_list_has_every_visible_command(void)
{
	const char *list = read_full_list();

	for (const struct command *command = program->commands; command->name; command++)
		if (is_visible(command))
			CU_ASSERT_STRING_EQUAL(find_row(list, command->name), command->name);
}

static void check_section_words(const char *list)
{
	char words[WORDS_SIZE];

	snprintf(words, sizeof words, "%s", list ? list : "");
	for (char *rest = words; rest && *rest;)
		check_page(read_answer("help", strsep(&rest, " ")));
}

static void sections_name_only_groups_and_commands(void)
{
	for (const struct command_section *section = program->sections; section->heading;
	     section++) {
		check_section_words(section->main_words);
		check_section_words(section->further_words);
	}
}

static void every_command_is_suggested_when_its_first_letters_are_swapped(void)
{
	for (const struct command *command = program->commands; command->name; command++) {
		if (!is_visible(command))
			continue;

		char typed[WORDS_SIZE];
		char meant[WORDS_SIZE];
		snprintf(typed, sizeof typed, "%c%c%s", command->name[1], command->name[0],
		         command->name + 2);
		snprintf(meant, sizeof meant, "Did you mean `%s %s`?\n", program->name,
		         command->name);
		CU_ASSERT_STRING_EQUAL(strstr(read_answer(typed, ""), "Did you mean"), meant);
	}
}

bool __wrap_command_parse(const struct program *tested, int argc, char **argv, FILE *messages,
                          struct options *options, struct command_line *line)
{
	static const struct sentence cases[] = {
		SAY(overview_fits_on_one_screen),
		SAY(every_line_of_every_page_fits_80_columns),
		SAY(every_command_is_reachable_from_the_overview),
		SAY(full_list_has_every_visible_command),
		SAY(sections_name_only_groups_and_commands),
		SAY(every_command_is_suggested_when_its_first_letters_are_swapped),
	};
	const struct check_program checks = {
		.name = tested->name,
		.cases = cases,
		.case_count = sizeof cases / sizeof *cases,
		.source = __FILE__,
	};
	(void)argc, (void)argv, (void)messages, (void)options, (void)line;

	program = tested;
	exit(check_run(&checks));
}
