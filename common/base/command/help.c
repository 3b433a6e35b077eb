/* The texts of --help and --version. The help has four kinds of page: the overview, the list of all
 * commands, the list of one group's commands, and the page of one command. */
#include "common/base/command/command_private.h"
#include <string.h>

#define USAGE_SIZE 64
#define FURTHER_LABEL "Further commands: "
#define FURTHER_SIZE 1024

/* The columns at which the summaries begin. */
#define OVERVIEW_COLUMN 17
#define LIST_COLUMN 26

/* The first word of a command's name. It is the name of a group, or the whole name. */
struct first_word {
	char text[USAGE_SIZE];
};

bool command_is_group(const struct program *program, const char *word)
{
	for (const struct command_group *group = program->groups; group->name; group++)
		if (strcmp(group->name, word) == 0)
			return true;
	return false;
}

struct option command_describe_option(const struct program *program, const struct command *command,
                                      const struct option *option)
{
	struct option described = *option;
	for (const struct option_text *text = program->option_texts; text && text->command;
	     text++) {
		size_t size = strlen(text->command);
		if (strcmp(text->option, option->name) != 0 ||
		    strncmp(command->name, text->command, size) != 0 ||
		    !strchr(" ", command->name[size]))
			continue;
		described.value = text->value;
		described.summary = text->summary;
	}
	return described;
}

static void format_usage(const char *prefix, const char *name, const char *placeholder,
                         char usage[USAGE_SIZE])
{
	snprintf(usage, USAGE_SIZE, "%s%s%s%s", prefix, name, placeholder ? " " : "",
	         placeholder ? placeholder : "");
}

/* ---- first words and their sections */

static struct first_word get_first_word(const char *words)
{
	struct first_word word;
	snprintf(word.text, sizeof word.text, "%.*s", (int)strcspn(words, " "), words);
	return word;
}

/* Returns the rest of a list after its first word, or NULL if that word is the last. */
static const char *skip_word(const char *words)
{
	const char *space = strchr(words, ' ');
	return space ? space + 1 : NULL;
}

static bool is_listed_under(const struct command *command, const char *word)
{
	return !command->hidden && *command->name &&
	       strcmp(get_first_word(command->name).text, word) == 0;
}

/* Returns the first command that the help lists under `word`, or NULL. */
static const struct command *find_first_command(const struct program *program, const char *word)
{
	for (const struct command *command = program->commands; command->name; command++)
		if (is_listed_under(command, word))
			return command;
	return NULL;
}

/* Returns the summary of the group or the command with this name, or NULL. */
static const char *find_summary(const struct program *program, const char *word)
{
	for (const struct command_group *group = program->groups; group->name; group++)
		if (strcmp(group->name, word) == 0)
			return group->summary;

	const struct command *command = find_first_command(program, word);
	return command ? command->summary : NULL;
}

static bool is_main_word(const struct program *program, const char *word)
{
	for (const struct command_section *section = program->sections; section->heading; section++)
		if (command_lists(section->main_words, word))
			return true;
	return false;
}

static bool has_section(const struct program *program, const char *word)
{
	for (const struct command_section *section = program->sections; section->heading; section++)
		if (command_lists(section->further_words, word))
			return true;
	return is_main_word(program, word);
}

/* Returns the command that runs if the line names none, or NULL. */
static const struct command *find_default_command(const struct program *program)
{
	const struct command *first = program->commands;
	return first->name && !*first->name ? first : NULL;
}

/* ---- parts of pages */

static void print_option(const struct program *program, const struct command *command,
                         const struct option *option, size_t column, FILE *out)
{
	struct option described = command_describe_option(program, command, option);
	char usage[USAGE_SIZE];

	format_usage("--", option->name, described.value, usage);
	command_print_row(usage, described.summary, column, out);
}

static void print_options(const struct program *program, const struct command *command, FILE *out)
{
	for (const struct option *option = program->options; option->name; option++)
		if (option->summary && command_takes(command, option->name))
			print_option(program, command, option, LIST_COLUMN, out);
}

static void print_command_row(const struct command *command, FILE *out)
{
	char usage[USAGE_SIZE];

	format_usage("", command->name, command->operand, usage);
	command_print_row(usage, command->summary, LIST_COLUMN, out);
}

/* Lists the commands that begin with one of `words`, in the order of these words. */
static void print_commands(const struct program *program, const char *words, FILE *out)
{
	for (; words; words = skip_word(words)) {
		struct first_word word = get_first_word(words);

		for (const struct command *command = program->commands; command->name; command++)
			if (is_listed_under(command, word.text))
				print_command_row(command, out);
	}
}

static void print_synopsis(const struct program *program, FILE *out)
{
	fprintf(out, "usage: %s %s\n", program->name, program->synopsis);
	if (program->second_synopsis)
		fprintf(out, "   or: %s %s\n", program->name, program->second_synopsis);
}

static void print_list_footer(const struct program *program, FILE *out)
{
	fprintf(out, "\nFor details run `%s COMMAND --help` or `man %s`.\n", program->name,
	        program->name);
}

/* ---- the overview */

/* Leaves out the options that every command accepts. */
static void print_default_command(const struct program *program, FILE *out)
{
	const struct command *command = find_default_command(program);
	if (!command)
		return;

	fprintf(out, "Without a command: %s\n", command->summary);
	for (const struct option *option = program->options; option->name; option++)
		if (option->summary && command_lists(command->takes, option->name))
			print_option(program, command, option, OVERVIEW_COLUMN, out);
}

static void print_main_words(const struct program *program, const struct command_section *section,
                             FILE *out)
{
	fprintf(out, "%s:\n", section->heading);

	for (const char *words = section->main_words; words; words = skip_word(words)) {
		struct first_word word = get_first_word(words);
		const char *summary = find_summary(program, word.text);
		if (summary)
			command_print_row(word.text, summary, OVERVIEW_COLUMN, out);
	}
}

/* Names each first word that has no row. It reads the table of commands, so the overview also has
 * a command that is in no section. */
static void print_further_words(const struct program *program, FILE *out)
{
	char words[FURTHER_SIZE] = "";

	for (const struct command *command = program->commands; command->name; command++) {
		struct first_word word = get_first_word(command->name);
		if (command != find_first_command(program, word.text) ||
		    is_main_word(program, word.text))
			continue;

		size_t size = strlen(words);
		snprintf(words + size, sizeof words - size, "%s%s", size ? ", " : "", word.text);
	}
	if (!*words)
		return;

	fputs(FURTHER_LABEL, out);
	command_print_wrapped(words, strlen(FURTHER_LABEL), out);
}

static void print_sections(const struct program *program, FILE *out)
{
	print_synopsis(program, out);
	fprintf(out, "\n");

	print_default_command(program, out);
	for (const struct command_section *section = program->sections; section->heading; section++)
		print_main_words(program, section, out);
	fprintf(out, "\n");

	print_further_words(program, out);
	fprintf(out, "See `%s help COMMAND`, `%s help --all` or `man %s`.\n", program->name,
	        program->name, program->name);
}

/* ---- the other pages */

static void print_commands_without_section(const struct program *program, FILE *out)
{
	bool has_heading = false;

	for (const struct command *command = program->commands; command->name; command++) {
		struct first_word word = get_first_word(command->name);
		if (!is_listed_under(command, word.text) || has_section(program, word.text))
			continue;

		if (!has_heading)
			fprintf(out, "\nOther commands:\n");
		has_heading = true;
		print_command_row(command, out);
	}
}

static void print_all_commands(const struct program *program, FILE *out)
{
	print_synopsis(program, out);

	const struct command *default_command = find_default_command(program);
	if (default_command) {
		fprintf(out, "\nWithout a command: %s\n", default_command->summary);
		print_options(program, default_command, out);
	}

	for (const struct command_section *section = program->sections; section->heading;
	     section++) {
		fprintf(out, "\n%s:\n", section->heading);
		print_commands(program, section->main_words, out);
		print_commands(program, section->further_words, out);
	}
	print_commands_without_section(program, out);
	print_list_footer(program, out);
}

static void print_group(const struct program *program, const char *group, FILE *out)
{
	fprintf(out, "usage: %s %s COMMAND [OPTION]...\n\n", program->name, group);
	command_print_wrapped(find_summary(program, group), 0, out);

	fprintf(out, "\n");
	print_commands(program, group, out);
	print_list_footer(program, out);
}

static void print_command(const struct program *program, const struct command *command, FILE *out)
{
	char usage[USAGE_SIZE];
	format_usage("", command->name, command->operand, usage);
	fprintf(out, "usage: %s %s [OPTION]...\n\n", program->name, usage);
	command_print_wrapped(command->summary, 0, out);

	if (command->help) {
		fprintf(out, "\n");
		command_print_lines(command->help, out);
	}

	fprintf(out, "\n");
	print_options(program, command, out);

	if (command_is_group(program, command->name)) {
		fprintf(out, "\n");
		print_commands(program, command->name, out);
		print_list_footer(program, out);
	}
}

void command_print_overview(const struct program *program, const char *group, FILE *out)
{
	if (command_is_group(program, group))
		print_group(program, group, out);
	else
		print_sections(program, out);
}

void command_print_help(const struct program *program, const struct command_line *line, FILE *out)
{
	const char *first = line->word_count ? line->words[0] : "";

	if (line->command && *line->command->name)
		print_command(program, line->command, out);
	else if (line->wants_all && !command_is_group(program, first))
		print_all_commands(program, out);
	else
		command_print_overview(program, first, out);
}

bool command_answer(const struct program *program, const struct command_line *line)
{
	if (line->wants_help)
		command_print_help(program, line, stdout);
	else if (line->wants_version)
		printf("%s %s\n", program->name, program->version);
	return line->wants_help || line->wants_version;
}
