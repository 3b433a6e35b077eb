/* `cratond reload`: a SIGHUP with a reply. The command queues the signal with a mark, and the node returns the result with SIGURG, which other senders
 * ignore. systemd before 253 has no other way to learn that a reload has failed. */
#pragma once
#include "node/config/config.h"
#include "node/signals.h"

/* For the node, after a SIGHUP. Does nothing unless it came from reload_request. */
void reload_reply(const struct signal_sender *sender, bool is_loaded);
/* Makes the node with this pid load its TLS files, and waits for the result. ERR_CONFIG or ERR_NOT_YET: it cannot use them; ERR_CLOSED: it cannot be
 * signalled; ERR_TIMEOUT: the files are good, but it does not reply, like a node of release 0.2.0. */
enum err reload_request(const struct node_config *config, pid_t node, struct complaint *complaint);
