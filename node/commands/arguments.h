/* The command line of cratond: the command that it names, and the options that this command takes. docs/cratond.8 */
#pragma once
#include "node/commands/domain_command.h"
#include "node/commands/restore.h"
#include <stdio.h>

/* One bit for each command, so that an option can name a set of them. */
enum daemon_command {
	DO_RUN = 1 << 0,
	DO_CHECK = 1 << 1,
	DO_JOIN = 1 << 2,
	DO_RECOVER = 1 << 3,
	DO_RESTORE = 1 << 4,
	DO_FOUND = 1 << 5,
	DO_DOMAIN_CHECK = 1 << 8,
	DO_DOMAIN_CREATE = 1 << 9,
	DO_DOMAIN_ADOPT = 1 << 10,
	DO_DOMAIN_ENROLL = 1 << 11,
	DO_DOMAIN_ENROLL_FROM = 1 << 12,
	DO_DOMAIN_ADMIT = 1 << 13,
	DO_DOMAIN_RENEW = 1 << 14,
	DO_DOMAIN_SHOW = 1 << 15,
	DO_DOMAIN = 0xff00, /* any domain command */
	DO_ANY = 0xffff,
};

/* The texts point into argv. */
struct arguments {
	enum daemon_command command;
	char **words;            /* the command and its operand */
	int word_count;
	const char *operand;     /* BACKUP; NULL: none */
	const char *config_file;
	struct so_pin_source so_pin;
	struct domain_options domain;
	struct restore_options restore; /* recover uses its address, ends_logins and is_yes, found is_yes */
	bool is_check, is_background;
	bool wants_version, wants_help; /* the rest of the line is not read then */
	bool needs_usage;               /* the line is invalid, and the messages alone do not help */
};

/* False if the line is invalid, or has an option of another command that would have changed the meaning of this one. Any other option of
 * another command only causes a warning, because released versions ignored it. Errors and warnings go to `messages`. Reorders argv. */
bool arguments_parse(int argc, char **argv, FILE *messages, struct arguments *out);
