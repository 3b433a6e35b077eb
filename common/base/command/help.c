/* The texts of --help and --version. */
#include "common/base/command/command.h"
#include <string.h>

#define USAGE_SIZE 64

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

static void print_options(const struct program *program, const struct command *command, FILE *out)
{
	char usage[USAGE_SIZE];
	fprintf(out, "\n");
	for (const struct option *option = program->options; option->name; option++) {
		if (!option->summary || !command_takes(command, option->name))
			continue;
		struct option described = command_describe_option(program, command, option);
		format_usage("--", option->name, described.value, usage);
		fprintf(out, "  %-24s %s\n", usage, described.summary);
	}
}

static void print_commands(const struct program *program, const char *prefix, FILE *out)
{
	const struct command *wordless = NULL;
	char usage[USAGE_SIZE];
	for (const struct command *command = program->commands; command->name; command++) {
		if (command->hidden || strncmp(command->name, prefix, strlen(prefix)) != 0)
			continue;
		if (!*command->name)
			wordless = command;
		format_usage("", *command->name ? command->name : "(no command)", command->operand,
		             usage);
		fprintf(out, "  %-22s %s\n", usage, command->summary);
	}
	if (wordless)
		print_options(program, wordless, out);
	fprintf(out, "\nFor details run `%s COMMAND --help` or `man %s`.\n", program->name,
	        program->name);
}

void command_print_overview(const struct program *program, const char *group, FILE *out)
{
	fprintf(out, "usage: %s %s\n\n", program->name, program->synopsis);
	print_commands(program, command_is_group(program, group) ? group : "", out);
}

static void print_help(const struct program *program, const struct command *command)
{
	char usage[USAGE_SIZE];
	format_usage("", command->name, command->operand, usage);
	printf("usage: %s %s [OPTION]...\n\n%s\n", program->name, usage, command->summary);
	if (command->help) {
		printf("\n");
		fputs(command->help, stdout);
		printf("\n");
	}
	print_options(program, command, stdout);
	if (command_is_group(program, command->name)) {
		printf("\n");
		print_commands(program, command->name, stdout);
	}
}

bool command_answer(const struct program *program, const struct command_line *line)
{
	if (line->wants_help && line->command && *line->command->name)
		print_help(program, line->command);
	else if (line->wants_help)
		command_print_overview(program, line->word_count ? line->words[0] : "", stdout);
	else if (line->wants_version)
		printf("%s %s\n", program->name, program->version);
	return line->wants_help || line->wants_version;
}
