/* The search for craton.conf when no file is named explicitly. These places are tried in order:
 *
 *   0  $XDG_CONFIG_HOME/craton/craton.conf
 *   1  $HOME/.config/craton/craton.conf
 *   2  CONFIG_SYSTEM_FILE */
#pragma once
#include "common/base/err.h"
#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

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
