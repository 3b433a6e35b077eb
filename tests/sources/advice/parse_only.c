/* Parses a command line as one of the programs does, and runs no command. It prints the parser's
 * messages to stderr, and exits with 0 if the line is valid. With the only argument
 * --list-commands, it prints the names of the program's commands.
 *
 * craton and craton-kmip keep their tables private. This file is therefore linked with their own
 * main.c, and ends the process in its call of command_parse. */
#include "common/base/command/command.h"
#include <stdlib.h>
#include <string.h>
#ifdef PARSE_CRATOND
#include "tools/commands/arguments.h"
#include <glob.h>
#endif

static void answer_list_request(const struct program *program, int argc, char **argv)
{
	if (argc != 2 || strcmp(argv[1], "--list-commands") != 0)
		return;

	for (const struct command *command = program->commands; command->name; command++)
		puts(command->name);
	exit(EXIT_SUCCESS);
}

/* The parser takes any argument as a value, also the next option in `--output --force`. */
static int check_values(const struct program *program, const struct command_line *line)
{
	for (size_t i = 0; program->options[i].name; i++) {
		if (line->given[i] && strncmp(line->given[i], "--", 2) == 0) {
			fprintf(stderr, "missing value for --%s\n", program->options[i].name);
			return EXIT_FAILURE;
		}
	}
	return EXIT_SUCCESS;
}

#ifdef PARSE_CRATOND

typedef int glob_function(const char *pattern, int flags, int (*on_error)(const char *, int),
                          glob64_t *found);
glob_function __real_glob64, __wrap_glob64;

/* Some commands need no -c on a host with one node. Every host then looks like such a host. */
int __wrap_glob64(const char *pattern, int flags, int (*on_error)(const char *, int),
                  glob64_t *found)
{
	(void)pattern;
	return __real_glob64("/", flags, on_error, found);
}

int main(int argc, char **argv)
{
	static struct options options;

	answer_list_request(&cratond_program, argc, argv);
	if (!arguments_parse(argc, argv, stderr, &options))
		return EXIT_FAILURE;
	return check_values(&cratond_program, &options.line);
}

#else

__typeof__(command_parse) __real_command_parse, __wrap_command_parse;

bool __wrap_command_parse(const struct program *program, int argc, char **argv, FILE *messages,
                          struct options *options, struct command_line *line)
{
	answer_list_request(program, argc, argv);
	if (!__real_command_parse(program, argc, argv, messages, options, line))
		exit(EXIT_FAILURE);
	exit(check_values(program, line));
}

#endif
