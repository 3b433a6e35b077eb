/* A node's secrets, from the files that its settings name. */
#pragma once
#include "node/config/config.h"
#include "node/tls/tls_files.h"
#include <limits.h>

/* For the daemon and for the domain commands. ERR_CONFIG; ERR_NOT_YET where it may come right by
 * itself: a file that is not there may be on a mount. */
enum err node_load_cluster_secret(const struct node_config *config, struct secret **out,
                                  struct complaint *complaint);
enum err node_load_token_pin(const struct node_config *config, struct secret **out,
                             struct complaint *complaint);
/* The same from this file, or with NULL from the variable or the credential. The complaint does not
 * name the setting. */
enum err node_read_cluster_secret(const char *file, struct secret **out,
                                  struct complaint *complaint);
enum err node_read_token_pin(const char *file, struct secret **out, struct complaint *complaint);
/* The file that the systemd unit hands over as a credential, in the folder with the settings.
 * False: there is none, or the settings are elsewhere. */
bool config_find_credential(const struct node_config *config, const char *name,
                            char path[PATH_MAX]);
