/* Armoured messages (-----BEGIN … -----END …) on stdin: how the commands that bring the domain's
 * keys into a token talk with each other. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include <stdbool.h>

/* One message, up to its END line, is added to `out`. ERR_CLOSED: stdin ended before;
 * ERR_TOO_BIG. */
enum err armour_read(struct buf *out, struct complaint *complaint);

/* The last line of `cratond domain enroll` for a spare token: it holds the keys. */
#define ARMOUR_ENROLLED "-----CRATON TOKEN ENROLLED-----\n"
/* Waits for that line where the other command's output comes straight here. False: it ended
 * without. True where nothing can tell. */
bool armour_await_enrolled(void);
