/* Finds a token's SO PIN in the authority's folder. Up to release 0.6.0, `cratond init --softhsm`
 * has put one there, as token-NODE.so-pin. With that PIN and the administrator's certificate beside
 * it, the folder alone can export the domain keys. */
#pragma once
#include "common/base/path.h"
#include "tools/admin/admin.h"

#define LEFT_SO_PIN_TEXT "%s has a token's SO PIN, so its folder alone opens every key"
#define LEFT_SO_PIN_REMEDY \
	"move that file to a safe place, also out of the folder's copies, and give it with " \
	"`--so-pin-file` when a command needs it"

/* Returns the path of such a file in `folder`, or an empty path. */
struct path left_so_pin_find(const char *folder);

/* Prints a warning on stderr if the folder of the command's settings has such a file. */
void left_so_pin_warn(const struct admin *admin);
