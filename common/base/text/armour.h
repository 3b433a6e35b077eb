/* Reads ASCII-armoured messages (-----BEGIN … -----END …) from stdin. The two commands that copy
 * the domain keys from one token to another exchange their messages in this form. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include <stdbool.h>

/* Reads stdin up to and including the next END line, and appends the text to `out`. Returns
 * ERR_CLOSED if stdin ends before that line, and ERR_TOO_BIG if the text does not fit into
 * `out`. */
enum err armour_read(struct buf *out, struct complaint *complaint);

/* The last line that `cratond domain enroll` prints for a spare token. It confirms that the token
 * has imported the domain keys. */
#define ARMOUR_ENROLLED "-----CRATON TOKEN ENROLLED-----\n"

/* Waits for the other command to confirm that its token has imported the domain keys, by reading
 * stdin up to the line ARMOUR_ENROLLED. Returns false if stdin ends without that line. If stdin is
 * not a pipe or a socket, no confirmation can arrive, and the function returns true at once. */
bool armour_await_enrolled(void);
