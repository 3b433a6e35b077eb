/* The command line of cratond (common/base/command/command.h, packaging/man/cratond.8). commands.c
 * has the tables. */
#pragma once
#include "common/base/command/command.h"
#include "tools/commands/domain/domain_command.h"
#include "tools/setup/setup.h"

struct restore_options {
	const char *backup; /* the file */
	/* HOST:PORT where the other nodes will reach this one; NULL: as the settings have it */
	const char *address;
	bool is_copy;     /* for a rehearsal: the cluster gets an id of its own */
	bool ends_logins; /* every application must log in again */
	bool is_yes;      /* it is not asked whether to go on */
};

/* The texts point into argv. */
struct options {
	struct command_line line;
	const char *config_file;
	const char *so_pin_file, *so_pin_fd, *pin_fd, *new_pin_file, *level;
	struct domain_options domain; /* its level is also that of init and join */
	/* recover uses its address, ends_logins and is_yes, found is_yes */
	struct restore_options restore;
	struct setup_options setup;
	bool is_check, is_background;
	/* Set by main, before a command runs: */
	struct node_config *config; /* NULL without -c */
	struct so_pin_source *so_pin;
};

extern const struct program cratond_program;

/* False if the line is invalid, or has an option of another command that would have changed the
 * meaning of this one. Any other option of another command only causes a warning, because released
 * versions ignored it. Errors and warnings go to `messages`. */
bool arguments_parse(int argc, char **argv, FILE *messages, struct options *out);
