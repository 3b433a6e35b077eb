/*
 * The function types and helpers with which the commands of `craton` are written.
 * common/base/command/command.h parses the command line.
 */
#pragma once
#include "common/base/text/json_result.h"
#include "tools/cli/options.h"
#include "tools/admin/member_status.h"
#include <limits.h>

/* The exit statuses of `craton`. */
enum { COMMAND_OK = 0, COMMAND_FAILED = 1, COMMAND_USAGE = 2 };

/* Prints the complaint of a failed command as one line on stderr, and returns COMMAND_FAILED. */
int command_failed(const struct complaint *complaint);

/*
 * The type of a command that opens its own connections, if it needs any. COMMAND(name) begins
 * the definition of such a function, for a PLAIN row of the table in tools/cli/commands.c.
 *
 * If the function returns an error, the complaint is printed unless it is empty. The program then
 * exits with COMMAND_USAGE after ERR_USAGE, and with COMMAND_FAILED after any other error.
 */
typedef enum err plain_command(const struct options *options, struct complaint *complaint);

#define COMMAND(function) \
	plain_command function##_plain; \
	enum err function##_plain

/* Runs `command`, prints its complaint if it fails, and returns the program's exit status. */
int command_run_plain(const struct options *options, plain_command *command);

/*
 * The type of a command that talks to the cluster through `admin`, which is opened and closed for
 * it. ADMIN_COMMAND(name) begins the definition of such a function, for a row of
 * tools/cli/commands.c that names an enum command_view. Errors are handled as for a plain_command.
 */
typedef enum err admin_command(struct admin *admin, const struct options *options,
                               struct complaint *complaint);

#define ADMIN_COMMAND(function) \
	admin_command function##_with_admin; \
	enum err function##_with_admin

/* Says whether a command accepts replies from a member that has no contact with a majority. */
enum command_view {
	/*
	 * The command only reads, or must work without a majority. If no current reply is
	 * available, it uses a stale one and prints a warning.
	 */
	ANY_VIEW,

	/*
	 * The command changes something. It decides only from current replies, and fails without
	 * them.
	 */
	CURRENT_VIEW,
};

/*
 * Opens an administrator's settings, runs `command` with them, and closes them. Returns the error
 * from opening, or else the result of `command`.
 */
enum err command_run(const struct options *options, enum command_view view, admin_command *command,
                     struct complaint *complaint);

/*
 * Returns the path of the settings file for an administrator's command. The candidates are, in
 * order, `given` (the value of -c), $CRATON_ADMIN_CONF, $CRATON_CONF, and admin.conf or
 * auditor.conf in the certificate authority's folder. `path` is the buffer for the last two.
 *
 * Returns NULL if the command should use the same file as the PKCS#11 library. That is the case if
 * $CRATON_CONF is the first candidate, or if there is none.
 */
const char *admin_conf_find(const char *given, char path[PATH_MAX]);

/* Calls admin_open with the settings file that admin_conf_find chooses for `given`. */
enum err admin_conf_open(const char *given, enum identity_kind other_role, struct admin *admin,
                         struct complaint *complaint);

/*
 * Sets the certificate authority's folder (--authority) in which admin_conf_find looks. If `folder`
 * is NULL, it looks in $CRATON_AUTHORITY or ~/craton-authority. The string is not copied.
 */
void admin_conf_set_authority(const char *folder);
