/*
 * Purging removes destroyed objects permanently, before the grace period in which they could be
 * undeleted has ended. A node accepts a purge only from root on its Unix socket.
 */
#pragma once
#include "tools/cli/command.h"

/*
 * Tells the user that `subject` will be lost permanently, and asks for confirmation unless --yes
 * was given. Returns ERR_REFUSED if the user declines, is not root, or has no member on a Unix
 * socket.
 */
enum err purge_confirm(struct admin *admin, const struct options *options, const char *subject,
                       struct complaint *complaint);

/*
 * Sends the request `purge`, and repeats it until the node reports that nothing is left to purge.
 */
enum err purge_send(struct admin *admin, Craton__Purge *purge, struct complaint *complaint);
