/* A program's commands and options as tables. The parser, the help text, shell completion and the
 * checks of the man pages share them.
 *
 * Options may stand anywhere among the words, as --name VALUE or --name=VALUE; `--` ends them. -c
 * and -h are the only short ones. -c, --conf and --config are one option. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define COMMAND_OPTIONS_MAX 128 /* rows */
#define COMMAND_WORDS_MAX 4098  /* two of the name, and the operands */
#define OPTION_LIST_MAX 64

/* The values of a command line. Each program defines its own. */
struct options;

struct option_list {
	const char *values[OPTION_LIST_MAX];
	size_t count;
};

struct option {
	const char *name;  /* without the dashes */
	const char *value; /* the placeholder of its value; NULL: a flag */
	size_t offset; /* in struct options, of a bool, a const char * or a struct option_list */
	/* NULL: only for other processes; completion shows it up to the first semicolon */
	const char *summary;
	bool is_list; /* it may be repeated */
};

struct command {
	/* one or two words: "status", "slot create"; "" for a line without words, in the first
	 * row */
	const char *name;
	const char *operand; /* "NODE", "[NODE]", "NAME VALUE", "FILE..." (one or more), or NULL */
	/* its options besides help and json, separated by blanks; no-json if stdout carries other
	 * data */
	const char *takes;
	const char *summary; /* one line */
	const char *help;    /* further text for --help, or NULL */
	bool hidden;         /* only for other processes */
	int (*run)(const struct options *options);
};

/* Another placeholder and summary for an option, in one command or in all of a group. */
struct option_text {
	const char *command, *option;
	const char *value, *summary;
};

/* The first word of commands that have two. It may also be a command. */
struct command_group {
	const char *name;
	const char *summary;
};

/* Values for completion that the placeholder in the help text does not show. */
struct command_choice {
	const char *after;  /* an option, or the words so far; * is any one word */
	const char *values; /* "one|two", or a placeholder */
};

/* Each table ends with a row whose first field is NULL. */
struct program {
	const char *name, *version;
	const char *synopsis;        /* the arguments in the first line of the overview */
	const char *settings_option; /* the long name of -c */
	const struct command *commands;
	const struct option *options;
	const struct command_group *groups;
	const struct command_choice *choices;
	const struct option_text *option_texts; /* or NULL */
	/* For a program whose releases used getopt_long: the options of each such release, oldest
	 * first, as in `takes`, and then NULL. These may be abbreviated, short options may be
	 * joined, and --help or --version ends the line. The program itself judges options of other
	 * commands. */
	const char *const *getopt_releases;
};

/* The texts point into argv. */
struct command_line {
	const struct command *command;      /* NULL only with wants_help or wants_version */
	char *words[COMMAND_WORDS_MAX + 1]; /* the command's name and operands */
	int word_count;
	char **operands; /* in `words`; an absent one is NULL */
	/* for each row of the options its last value, "" for a flag, or NULL */
	const char *given[COMMAND_OPTIONS_MAX];
	bool wants_help, wants_version;
};

/* Stores the options in `options`, which the caller has zeroed. False if the line is invalid; the
 * reason then goes to `messages`. */
bool command_parse(const struct program *program, int argc, char **argv, FILE *messages,
                   struct options *options, struct command_line *line);
bool command_takes(const struct command *command, const char *option);
/* Whether `name` is one of the words in `list`, which may be NULL. */
bool command_lists(const char *list, const char *name);

/* Prints the help or the version to stdout, if the line asks for one. */
bool command_answer(const struct program *program, const struct command_line *line);
/* Lists the commands, or those of `group` if there is one of that name. */
void command_print_overview(const struct program *program, const char *group, FILE *out);
/* The option with its texts for this command. */
struct option command_describe_option(const struct program *program, const struct command *command,
                                      const struct option *option);
bool command_is_group(const struct program *program, const char *word);

/* Prints the script for bash, zsh or fish to stdout, or the reason for a failure to stderr.
 * ERR_USAGE for another shell; ERR_IO. */
enum err command_print_completion(const struct program *program, const char *shell);
