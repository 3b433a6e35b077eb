/* Reads ASCII-armoured messages (-----BEGIN … -----END …) from stdin. The two commands that copy
 * the domain keys (the keys that all tokens of the cluster share) from one token to another
 * exchange their messages in this form. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include <stdbool.h>

/* Reads stdin up to and including the next "-----END" line of an ASCII-armoured message, and
 * appends the text to `out`. Returns ERR_CLOSED if stdin ends before that line, and ERR_TOO_BIG if
 * the text does not fit into `out`. */
enum err armour_read(struct buf *out, struct complaint *complaint);

/* The last line that `cratond domain enroll` prints for a spare token, which is kept offline for
 * recovery. The line confirms that the token has imported the domain keys (the keys that all tokens
 * of the cluster share). */
#define ARMOUR_ENROLLED "-----CRATON TOKEN ENROLLED-----\n"

/* Waits until `cratond domain enroll`, whose output is connected to stdin, confirms that its token
 * has imported the domain keys (the keys that all tokens of the cluster share). The function reads
 * stdin up to the line ARMOUR_ENROLLED. Returns false if stdin ends without that line. If stdin is
 * not a pipe or a socket, no confirmation can arrive, and the function returns true at once. */
bool armour_await_enrolled(void);
