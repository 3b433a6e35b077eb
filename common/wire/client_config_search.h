/* The places where craton.conf is looked for when nothing names one. */
#pragma once
#include "common/base/err.h"
#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

#define CONFIG_SYSTEM_FILE "/etc/craton/craton.conf"
extern const char *config_system_file; /* the same; another for tests */
#define CONFIG_PLACES 3                /* the user's two, then the system's */

struct config_place {
	char path[PATH_MAX];
	bool is_foreign; /* belongs to another user than this one and root */
};

/* Looks at one. ERR_OK: a file that can be read. ERR_NOT_FOUND: none, or a folder that this user
 * can't look into. ERR_REFUSED: there is something that can't be read. ERR_IO: this process can
 * open no file at all. `why`: the path and the reason, where there is one. */
enum err config_place_look(size_t number, struct config_place *place, struct complaint *why);
