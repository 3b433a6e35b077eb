/* Purging destroyed objects before their grace period ends. A node takes that only from root on its Unix socket. */
#pragma once
#include "cli/command.h"

typedef int purge_action(const struct options *options);
/* Runs the action with options whose settings lead to a node's socket: --socket, the settings that --conf or the environment name, or the socket of this
 * host's only node. Returns the exit status. */
int purge_run(const struct options *options, purge_action *act);

/* Says what will be lost, and asks unless --yes was given. ERR_REFUSED also if no member is on a Unix socket. */
enum err purge_confirm(struct admin *admin, const struct options *options, const char *subject, struct complaint *complaint);
/* Repeats the request until nothing that it names is left. */
enum err purge_send(struct admin *admin, Craton__Purge *purge, struct complaint *complaint);
