/* Parses the command line of cratond, which packaging/man/cratond.8 documents. The parser is that
 * of common/base/command/command.h, and commands.c has the tables of commands and options. */
#pragma once
#include "common/base/command/command.h"
#include "tools/commands/domain/domain_command.h"
#include "tools/setup/standalone/standalone.h"

/* The options of `init` and `join` for a second token and resident keys. */
#define RESIDENT_OPTIONS \
	"resident-module resident-token resident-pin-file resident-no-pin " \
	"resident-environment resident-check-interval"

/* The options of `cratond restore`. The commands `recover` and `found` use some of them too. */
struct restore_options {
	/* The path of the backup file. */
	const char *backup;

	/* The HOST:PORT at which the other nodes will reach this node, or NULL to take the address
	 * from the settings. */
	const char *address;

	/* True for --copy. The restored cluster gets a new cluster id, so that a restore can be
	 * rehearsed beside the original. */
	bool is_copy;

	/* True for --end-logins. Every application must then log in again. */
	bool ends_logins;

	/* True if `cratond standalone` answers for an owner who has not given --yes. A backup that
	 * may be forged is then refused. */
	bool is_unattended;

	/* True for --yes. The command then does not ask for confirmation. */
	bool is_yes;
};

/* The parsed command line of cratond. The strings point into argv, and are NULL if their option was
 * not given. */
struct options {
	/* The command that was chosen, with its operands. */
	struct command_line line;

	/* The path of the settings file, from -c. */
	const char *config_file;

	/* The unparsed values of --so-pin-file, --so-pin-fd, --pin-fd, --new-pin-file and
	 * --level. */
	const char *so_pin_file, *so_pin_fd, *pin_fd, *new_pin_file, *level;

	/* The label and the serial of the slot, for `offer`. `extract` takes a label or an id. */
	const char *slot, *serial;

	/* True for --dry-run and --accept-missing of `extract`. `domain replace` also has a dry
	 * run. */
	bool is_dry_run, accepts_missing;

	/* The file of `domain replace --pins`. */
	const char *pins_file;

	/* True for --force of `domain retire` and `standalone`. */
	bool is_force;

	/* The options of the `domain` commands. `init` and `join` also take their protection level
	 * from domain.level. */
	struct domain_options domain;

	/* The options of `restore`. `recover` uses the fields `address`, `ends_logins` and
	 * `is_yes`, and `found`, `offer` and `withdraw` use `is_yes`. */
	struct restore_options restore;

	/* The options of the commands that set up a node or a spare token. */
	struct setup_options setup;

	/* The options of `standalone`. Its lists also collect --module, --token, --pin-file,
	 * --so-pin-file and --init-arguments for the other commands, which take the last value. */
	struct standalone_options standalone;

	/* `is_check` is true for --check, which only checks the settings. `is_background` is true
	 * for --background, with which `init` and `join` start the node. */
	bool is_check, is_background;

	/* The settings read from `config_file`, or NULL without -c. main sets this field before it
	 * runs the command. */
	struct node_config *config;

	/* The source of the token's SO PIN. main sets this field before it runs the command. */
	struct so_pin_source *so_pin;
};

/* The tables of cratond's commands and options. */
extern const struct program cratond_program;

/* Parses cratond's command line into `out`, and prints errors and warnings to `messages`. Returns
 * false if the line is invalid.
 *
 * An option that belongs to another command is an error if ignoring it would make this command do
 * something that the user did not ask for. Some harmless options of other commands only cause a
 * warning, because released versions ignored them. */
bool arguments_parse(int argc, char **argv, FILE *messages, struct options *out);
