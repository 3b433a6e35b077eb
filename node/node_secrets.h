/* A node's secrets, from the files that its settings name. */
#pragma once
#include "node/config/config.h"
#include "node/tls/tls_files.h"

/* For the daemon and for the domain commands. ERR_CONFIG; ERR_NOT_YET where it may come right by itself: a file
 * that is not there may be on a mount. */
enum err node_load_cluster_secret(const struct node_config *config, struct secret **out, struct complaint *complaint);
enum err node_load_token_pin(const struct node_config *config, struct secret **out, struct complaint *complaint);
