/* The parts of the command-line module that only its own files call. */
#pragma once
#include "common/base/command/command.h"

/* Prints `text` and a line end, in lines of at most COMMAND_HELP_COLUMNS. The cursor is at column
 * `indent`, where each further line also begins. Lines break between words, and a command in
 * backquotes stays whole if it fits on a line. The text ends at its first line end. */
void command_print_wrapped(const char *text, size_t indent, FILE *out);

/* Prints one row of a list: the indented `term`, and `text` from `column` on. If the term is too
 * long for that, the text begins on the next line. */
void command_print_row(const char *term, const char *text, size_t column, FILE *out);

/* Wraps each line of `text`. A line with two spaces in a row is a row of a table, and continues
 * under its second column. */
void command_print_lines(const char *text, FILE *out);

/* Reports that the words of `line`, of which there is at least one, name no command. It adds the
 * nearest commands, or else says where the commands are listed. */
void command_report_unknown(const struct program *program, const struct command_line *line,
                            FILE *messages);

/* Prints the options of `command` that are nearest to the mistyped `name`, if any is near. The name
 * has no leading dashes, and ends at an equals sign. `command` may be NULL. */
void command_suggest_option(const struct program *program, const struct command *command,
                            const char *name, FILE *messages);

/* An argument in the form that an error message repeats. */
struct shown_argument {
	char text[52];
};

/* Escapes the argument's control characters. A long argument is cut, and then ends with "...". */
struct shown_argument command_show_argument(const char *argument);
