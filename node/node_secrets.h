/* Loads a node's two secrets, which are the cluster secret and the user PIN of its token. Each
 * comes from the file that the settings name, or else from an environment variable or a systemd
 * credential. The daemon and the domain commands use these functions. */
#pragma once
#include "node/config/config.h"
#include "node/tls/tls_files.h"
#include <limits.h>

/* Loads the cluster secret as the settings say, or copies config->cluster_secret if that is set.
 * The caller destroys *out. Returns ERR_NOT_YET if the named file does not exist, because it may be
 * on a file system that is not mounted yet. Returns ERR_CONFIG if the secret is unusable or not
 * given. */
enum err node_load_cluster_secret(const struct node_config *config, struct secret **out,
                                  struct complaint *complaint);

/* Loads the token's user PIN as the settings say, or copies config->token_pin if that is set. The
 * caller destroys *out. The errors are those of node_load_cluster_secret. */
enum err node_load_token_pin(const struct node_config *config, struct secret **out,
                             struct complaint *complaint);

/* Reads the cluster secret from `file`. If `file` is NULL, reads CRATON_CLUSTER_SECRET or the
 * credential cluster-secret. The result and errors are those of node_load_cluster_secret, but the
 * complaint does not name the setting. */
enum err node_read_cluster_secret(const char *file, struct secret **out,
                                  struct complaint *complaint);

/* Reads the token's user PIN from `file`. If `file` is NULL, reads CRATON_TOKEN_PIN or the
 * credential token-pin. The result and errors are those of node_load_token_pin, but the complaint
 * does not name the setting. */
enum err node_read_token_pin(const char *file, struct secret **out, struct complaint *complaint);

/* Writes to `path` the path of the file `name` beside the settings file, from where the packaged
 * systemd unit loads its credentials. Returns false if that file does not exist, or if the settings
 * are not in the unit's place, /etc/craton/NODE/cratond.conf. */
bool config_find_credential(const struct node_config *config, const char *name,
                            char path[PATH_MAX]);
