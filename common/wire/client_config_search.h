/* The search for craton.conf when no file is named explicitly. These places are tried in order:
 *
 *   0  $XDG_CONFIG_HOME/craton/craton.conf
 *   1  $HOME/.config/craton/craton.conf
 *   2  CONFIG_SYSTEM_FILE
 *
 * A process that can use none of these takes the installed client whose key its user owns. An
 * installed client is a folder beside CONFIG_SYSTEM_FILE that has a craton.conf. */
#pragma once
#include "common/base/err.h"
#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#define CONFIG_SYSTEM_FILE "/etc/craton/craton.conf"

/* The path of the system-wide craton.conf. It is CONFIG_SYSTEM_FILE unless a test changes it. */
extern const char *config_system_file;

/* The number of places that are searched: two in the user's folders, then the system-wide file. */
#define CONFIG_PLACES 3

struct config_candidate {
	char path[PATH_MAX];

	/* True if the file's owner is neither root nor the effective user of this process. */
	bool is_foreign;
};

/* Checks whether there is a craton.conf at one of the standard paths, and fills in `place`.
 * `number` is 0 for the path under $XDG_CONFIG_HOME, 1 for the path under $HOME/.config, and 2 for
 * the system-wide file. Returns:
 *
 *   ERR_OK         The file exists and can be read.
 *   ERR_NOT_FOUND  There is no such file, or this user may not look into its folder.
 *   ERR_REFUSED    Something exists at the path, but cannot be read as a file.
 *   ERR_IO         The process is out of descriptors or memory, and can open no file at all.
 *
 * Unless the file simply does not exist, a failure writes the path and the reason to `why`. */
enum err config_place_look(size_t number, struct config_candidate *place, struct complaint *why);

/* ---- installed clients */

/* An empty file of this name in a client's folder chooses it among the clients of one user. */
#define CONFIG_DEFAULT_MARK "default"

struct client_config;

struct installed_client {
	/* The name of the client's folder, and the path of its craton.conf. */
	const char *name, *file;

	/* The owner of the client's key. */
	uid_t user;

	/* True if the folder has the file CONFIG_DEFAULT_MARK. */
	bool is_default;
};

/* The strings of `client` are valid only during the call. */
typedef void installed_visitor(void *context, const struct installed_client *client);

/* Calls `visit` for each installed client whose settings this process can read, in no particular
 * order. Settings count only if they belong to root or to the owner of their key. */
void config_visit_installed(installed_visitor *visit, void *context);

/* Returns false if this process is denied access to the key of `config`, or to all its sockets if
 * it has no key. A missing key or socket counts as accessible, because it may come back. */
bool config_is_accessible(const struct client_config *config);

/* Writes the path of the craton.conf of `user`'s installed client to `file`. `found` holds the
 * settings from one of the standard paths, or is NULL if there are none. Returns:
 *
 *   ERR_OK         The user has one client, or one that is marked as the default.
 *   ERR_NOT_FOUND  The user has none, or `found` takes precedence. If `found` is NULL, the names
 *                  of other users' clients are appended to `complaint`.
 *   ERR_CONFIG     The user has several. `complaint` names them. */
enum err config_find_installed(uid_t user, const struct client_config *found, char file[PATH_MAX],
                               struct complaint *complaint);
