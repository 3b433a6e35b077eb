/* Purging destroyed objects before their grace period ends. A node takes that only from root on its
 * Unix socket. */
#pragma once
#include "tools/cli/command.h"

/* Says what will be lost, and asks unless --yes was given. ERR_REFUSED also if no member is on a
 * Unix socket. */
enum err purge_confirm(struct admin *admin, const struct options *options, const char *subject,
                       struct complaint *complaint);
/* Repeats the request until nothing that it names is left. */
enum err purge_send(struct admin *admin, Craton__Purge *purge, struct complaint *complaint);
