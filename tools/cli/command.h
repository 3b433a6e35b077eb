/* The commands of `craton` and their options (common/base/command/command.h). */
#pragma once
#include "common/base/text/json_result.h"
#include "tools/cli/options.h"
#include "tools/admin/member_status.h"
#include <limits.h>

enum { COMMAND_OK = 0, COMMAND_FAILED = 1, COMMAND_USAGE = 2 }; /* exit statuses */

/* For a command that has failed: one line on stderr; COMMAND_FAILED. */
int command_failed(const struct complaint *complaint);

/* Begins the definition of a function that a PLAIN row of tools/cli/commands.c names. After an
 * error the table prints the complaint unless it is empty, and exits with COMMAND_FAILED; after
 * ERR_USAGE with COMMAND_USAGE. */
typedef enum err plain_command(const struct options *options, struct complaint *complaint);
#define COMMAND(function) \
	plain_command function##_plain; \
	enum err function##_plain
/* Runs `command` as such a row does, and returns the exit status. */
int command_run_plain(const struct options *options, plain_command *command);

/* The same for a row that names a view. The table also opens and closes `admin`. */
typedef enum err admin_command(struct admin *admin, const struct options *options,
                               struct complaint *complaint);
#define ADMIN_COMMAND(function) \
	admin_command function##_with_admin; \
	enum err function##_with_admin

enum command_view {
	/* it only reads, or must work without a majority: a stale reply is used if there is no
	 * other, with a warning */
	ANY_VIEW,
	CURRENT_VIEW, /* it changes something: it decides from current replies, or fails */
};
/* Runs `command` with an open `admin`. */
enum err command_run(const struct options *options, enum command_view view, admin_command *command,
                     struct complaint *complaint);

/* The first of: `given` (-c), $CRATON_ADMIN_CONF, $CRATON_CONF, and admin.conf or auditor.conf in
 * the authority's folder, whose path is written to `path`. NULL: the file that the library would
 * use, which may be that of $CRATON_CONF. */
const char *admin_conf_find(const char *given, char path[PATH_MAX]);
/* admin_open for that file. */
enum err admin_conf_open(const char *given, enum identity_kind other_role, struct admin *admin,
                         struct complaint *complaint);
/* Names the authority's folder (--authority), in place of $CRATON_AUTHORITY and ~/craton-authority.
 * NULL: none is named. */
void admin_conf_set_authority(const char *folder);
