/* The command `cratond standalone`, which sets up one server with its HSMs (docs/standalone.md).
 *
 * The result is an ordinary cluster on the loopback: a node for each token, and a witness beside
 * two. The command builds it by running `cratond init`, `cratond join`, `craton member add` and the
 * other commands that an operator would run. Each step first looks at what exists, so the command
 * can be repeated, also after a kill. */
#pragma once
#include "tools/setup/setup.h"

/* The options of `cratond standalone` that struct setup_options lacks, or holds only once. */
struct standalone_options {
	/* All values of the options that may differ from token to token. */
	struct option_list tokens, modules, pin_files, so_pin_files, init_arguments;

	/* The values of --user and --keys. */
	struct option_list users, keys;

	const char *slot, *slot_pin_file, *backup, *spare, *replace, *from_so_pin_file;
	bool has_new_keys, is_restore, is_force, is_stop, is_yes;

	/* The value of --level, or the default. */
	enum domain_level level;
};

/* Runs the command, and returns its exit status. `common` has the options that it shares with
 * `cratond init`. Call this before any thread starts. */
int standalone_run(const struct standalone_options *options, const struct setup_options *common);
