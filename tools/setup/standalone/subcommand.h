/* Runs one command of `craton` or `cratond` as a step of `cratond standalone`.
 *
 * The command gets no terminal, so it asks no questions. It gets its PINs in files in memory. Its
 * messages are written for an operator who sets up a cluster by hand, so they are kept back. Only
 * its warnings are shown, the reason for a long wait, and everything if it fails. */
#pragma once
#include "common/base/command/command.h"
#include "common/base/secret.h"
#include "common/base/text/json_output.h"
#include <pwd.h>

#define SUBCOMMAND_WORDS_MAX (8 * OPTION_LIST_MAX + 64)
#define SUBCOMMAND_SECRETS_MAX 4

struct subcommand {
	/* The program's name and its arguments, which are allocated. */
	char *words[SUBCOMMAND_WORDS_MAX + 1];
	size_t word_count;

	/* The program and the command, for messages: "craton member add". */
	char title[64];

	/* The secrets that the command reads from /dev/fd/3 and the following files. */
	const struct secret *secrets[SUBCOMMAND_SECRETS_MAX];
	size_t secret_count;

	/* The mappings of those files while the command may read them, or NULL. */
	void *copies[SUBCOMMAND_SECRETS_MAX];

	/* If it is set, the command runs as this user, and without this process's variables. */
	const struct passwd *user;

	/* If it is set, the command's stdout is a pipe, and not a file in memory. */
	bool has_pipe;

	/* If it is set, the command's warnings are not shown. */
	bool is_quiet;

	/* True if an argument could not be added. The command then does not start. */
	bool is_incomplete;

	/* The running process, or 0. */
	pid_t pid;

	/* The descriptors from which the command's stdout and stderr can be read, or -1. */
	int output, messages;

	/* The number of bytes at the start of `messages` that are never shown. */
	off_t skipped;

	/* The JSON that the command has printed, also after a failure, or NULL. */
	json_t *result;
};

/* Prepares a command. `title` is the program's name and the command's words, separated by spaces.
 * The caller calls subcommand_release in the end. */
void subcommand_init(struct subcommand *command, const char *title);

void subcommand_add(struct subcommand *command, const char *word);

/* Adds an option with its value. Does nothing if `value` is NULL. */
void subcommand_add_option(struct subcommand *command, const char *option, const char *value);

/* Adds the option once for each of the values. */
void subcommand_add_list(struct subcommand *command, const char *option,
                         const struct option_list *values);

/* Adds an option that names a file, from which the command reads `secret`. The secret is borrowed.
 * Does nothing if it is NULL. */
void subcommand_add_secret(struct subcommand *command, const char *option,
                           const struct secret *secret);

/* Starts the command, which ends with this process. A command that has ended can be started again.
 */
enum err subcommand_start(struct subcommand *command, struct complaint *complaint);

/* Waits until the command has ended, or until a command with `has_pipe` has written to its pipe.
 * It also returns if `other` has failed, unless that is NULL. */
void subcommand_await(const struct subcommand *command, const struct subcommand *other);

/* Waits for the command's end, and sets command->result. Returns ERR_CONFIG if the command has
 * failed. `complaint` then has its error message, but no other message has been shown yet. */
enum err subcommand_finish(struct subcommand *command, struct complaint *complaint);

/* Shows all messages of a command that has failed, apart from the last, which is the error. */
void subcommand_explain(const struct subcommand *command);

/* Makes later calls ignore the messages that the command has written so far. */
void subcommand_skip_messages(struct subcommand *command);

/* Starts the command, finishes it, and explains a failure. */
enum err subcommand_run(struct subcommand *command, struct complaint *complaint);

/* Works like subcommand_run, but a command that prints its result counts as successful whatever its
 * exit status. The JSON counts as a result, and not as an error report, if it has the field
 * `member`. */
enum err subcommand_query(struct subcommand *command, const char *member,
                          struct complaint *complaint);

/* Ends the command if it still runs, and frees all that it owns. */
void subcommand_release(struct subcommand *command);

/* Replaces the options of a second token in `text`, such as --resident-token, by their names in
 * `cratond standalone`. */
void subcommand_rename_options(char *text);

/* Returns the string `name` of a JSON object, or an empty string. `object` may be NULL. */
const char *subcommand_get_text(const json_t *object, const char *name);

/* Returns the first object of the JSON array whose string `name` is `text`, or NULL. */
const json_t *subcommand_find_item(const json_t *array, const char *name, const char *text);

/* Returns true if the JSON array has the string `text`. `array` may be NULL. */
bool subcommand_has_text(const json_t *array, const char *text);
