/* The command line of a program. Each program describes its commands and options in tables. The
 * parser, the help text, shell completion and the checks of the man pages all read these tables.
 *
 * An option may appear anywhere on the line, as --name VALUE or --name=VALUE. The argument `--`
 * ends the options. The only short options are -c and -h. The spellings -c, --conf and --config
 * mean the same option. A line that begins with the word `help` asks for the help on the words
 * after it. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

/* The most rows in a program's table of options. */
#define COMMAND_OPTIONS_MAX 128

/* The largest number of arguments on a command line, without the options. It covers a command's
 * name of up to two words, and the operands. */
#define COMMAND_WORDS_MAX 4098

/* The most times that a repeatable option may be given. */
#define OPTION_LIST_MAX 64

/* The width to which all help is wrapped. */
#define COMMAND_HELP_COLUMNS 80

/* The parsed option values of a command line. Each program defines this struct for itself. */
struct options;

/* The values of a repeatable option, in the order in which they were given. */
struct option_list {
	const char *values[OPTION_LIST_MAX];
	size_t count;
};

/* One row in a program's table of options. */
struct option {
	/* The option's long name, without the dashes. */
	const char *name;

	/* The placeholder for the option's value in the help text, such as "FILE". It is NULL for a
	 * flag, which takes no value. */
	const char *value;

	/* The offset of the field in struct options that receives the value. That field is a bool
	 * for a flag, a struct option_list if `is_list` is set, and otherwise a const char *. */
	size_t offset;

	/* The option's line in the help text. Shell completion shows it up to the first semicolon.
	 * NULL hides an option that is meant only for other programs. */
	const char *summary;

	/* True if the option may be repeated, and all its values are collected. */
	bool is_list;
};

/* One row in a program's table of commands. */
struct command {
	/* The command's name, of one or two words: "status", "slot create". The name "" stands for
	 * a command line without a command, and belongs in the first row. */
	const char *name;

	/* The operands as the help text shows them, or NULL if there are none. The parser takes
	 * their number from this text: "NODE" is one, "[NODE]" is optional, "NAME VALUE" is two,
	 * and "FILE..." is one or more. */
	const char *operand;

	/* The names of the options that the command accepts, separated by spaces. --help and --json
	 * are accepted without being listed. A command that writes other data to stdout lists
	 * "no-json" to refuse --json. */
	const char *takes;

	/* A description of the command in one line. */
	const char *summary;

	/* Further text for the command's --help, or NULL. It is wrapped when it is printed, so it
	 * needs a line end only between paragraphs. A line with two spaces in a row is a row of a
	 * table, and continues under its second column. */
	const char *help;

	/* True if the command is meant only for other programs, and is left out of the help. */
	bool hidden;

	/* Runs the command, and returns the program's exit status. */
	int (*run)(const struct options *options);
};

/* Replaces an option's placeholder and summary in the help of one command. If `command` names a
 * group of commands, the replacement applies to all of them. */
struct option_text {
	const char *command, *option;
	const char *value, *summary;
};

/* A group of commands that share their first word, such as "slot" in "slot create". That word alone
 * may also be a command. */
struct command_group {
	const char *name;
	const char *summary;
};

/* A command that users expect but that has another name, or belongs to another program. */
struct command_hint {
	const char *typed; /* one or two words */
	const char *meant; /* the whole command, with its program */
};

/* A heading in the help, with the commands under it. Both lists have the names of groups and of
 * one-word commands, separated by spaces. A command that is in no section is still shown: the
 * overview names it, and the list of all commands has it under "Other commands". */
struct command_section {
	const char *heading;

	/* The names that get a row with their summary in the overview, which has to fit on a screen
	 * of 24 lines. */
	const char *main_words;

	/* The names that the overview only mentions at its end, or NULL. */
	const char *further_words;
};

/* Tells shell completion which values to offer where the help text's placeholder does not say. */
struct command_choice {
	/* The place on the command line where the values are offered: after this option, or after
	 * these words. A * matches any one word. */
	const char *after;

	/* The values to offer, as "one|two", or a placeholder such as "FILE". */
	const char *values;
};

/* Describes a program's whole command line. Each of its tables ends with a row whose first field is
 * NULL. */
struct program {
	const char *name, *version;

	/* The text that follows the program's name in the "usage:" line of the overview. */
	const char *synopsis;

	/* Another form of the command line, which gets a line of its own. May be NULL. */
	const char *second_synopsis;

	/* The long name of the option that -c stands for. */
	const char *settings_option;

	const struct command *commands;
	const struct option *options;
	const struct command_group *groups;
	const struct command_section *sections;
	const struct command_choice *choices;

	/* These are suggested in place of the nearest spelling. May be NULL. */
	const struct command_hint *hints;

	/* Help texts of options that differ in certain commands. May be NULL. */
	const struct option_text *option_texts;

	/* If true, the parser does not refuse an option that belongs to another command, so the
	 * program must check that itself. */
	bool checks_own_options;
};

/* The result of command_parse. Its strings point into argv. */
struct command_line {
	/* The command that the line names. It can be NULL only if `wants_help` or `wants_version`
	 * is set. */
	const struct command *command;

	/* The arguments that are not options: the command's name, and then its operands. */
	char *words[COMMAND_WORDS_MAX + 1];

	int word_count;

	/* Points to the first operand in `words`. An operand that was left out is NULL. */
	char **operands;

	/* The value that was given last for each option, indexed like the program's table of
	 * options. It is "" for a flag that was given, and NULL for an option that was not. */
	const char *given[COMMAND_OPTIONS_MAX];

	bool wants_help, wants_version;

	/* True if the line has --all. With `wants_help`, it asks for the list of all commands. */
	bool wants_all;
};

/* Parses the arguments into `line`, and stores the option values in `options`, which the caller
 * must have zeroed. If the command line is invalid, prints the reason to `messages` and returns
 * false. For a mistyped command or option it also prints the nearest ones. */
bool command_parse(const struct program *program, int argc, char **argv, FILE *messages,
                   struct options *options, struct command_line *line);

/* Returns true if `command` accepts the option with this long name. */
bool command_takes(const struct command *command, const char *option);

/* Returns true if `name` is one of the space-separated words in `list`. `list` may be NULL. */
bool command_lists(const char *list, const char *name);

/* Prints the help or the version to stdout and returns true, if the command line asks for either.
 * Otherwise returns false, and the caller runs the command. */
bool command_answer(const struct program *program, const struct command_line *line);

/* Prints the help that `line` asks for: that of its command or its group, the list of all commands,
 * or the overview. */
void command_print_help(const struct program *program, const struct command_line *line, FILE *out);

/* Prints the overview, which shows the groups and commands under their headings on one screen. If
 * `group` is the name of a group, it lists the commands of that group instead. */
void command_print_overview(const struct program *program, const char *group, FILE *out);

/* Returns a copy of `option` with the placeholder and summary that apply to `command` (see struct
 * option_text). */
struct option command_describe_option(const struct program *program, const struct command *command,
                                      const struct option *option);

/* Returns true if `word` is the first word of a group of commands, such as "slot". */
bool command_is_group(const struct program *program, const char *word);

/* Prints the completion script for `shell` ("bash", "zsh" or "fish") to stdout. Returns ERR_USAGE
 * for any other shell, and ERR_IO if the script cannot be written. The reason for a failure is
 * printed to stderr. */
enum err command_print_completion(const struct program *program, const char *shell);
