/*
 * Gives each command that a message advises the options of the running command that choose the
 * cluster and the slot. Without them, a copied command could change another slot's key.
 *
 * A message needs no code for this. It writes a command of its own program between backquotes,
 * after a colon, or on an indented line, and prints it with one call. The options are added on the
 * way to stdout or stderr, quoted for a shell. A command gets only the options that it accepts and
 * does not have yet, so `cratond -c FILE recover` stays as it is, for use on another host.
 *
 * The functions that change the options must be called while no other thread prints.
 */
#pragma once
#include "common/base/command/command.h"

/* One row in a program's table of the options that advised commands get. The table has at most
 * CARRIED_OPTIONS_MAX rows, and ends with one whose name is nullptr. */
struct carried_option {
	const char *name;

	/* True if the value is a file or a folder. It is then made absolute. */
	bool is_path;

	/* True if the option means something else in each group of commands. Only commands with the
	 * first word of the running one then get it. */
	bool is_for_group;

	/* The first words of the commands that never get the option, separated by spaces. */
	const char *except;
};

constexpr size_t CARRIED_OPTIONS_MAX = 8;

/* Starts to add those of `options` that `line` has. The tables are not copied. */
void advised_command_begin(const struct program *program, const struct carried_option *options,
                           const struct command_line *line);

/* Stops adding options, for example because all further advice is for another host. */
void advised_command_end(void);

/* Gives `option` a value, unless it has one from the command line or from an earlier call. */
void advised_command_set_default(const char *option, const char *value);

/* From now on, only the commands that `may_get` accepts get `option`. */
void advised_command_restrict(const char *option, bool (*may_get)(const struct command *command));

/* Returns `text` with the options added, or nullptr if nothing is to be added. The caller frees the
 * result. */
char *advised_command_complete(const char *text);
