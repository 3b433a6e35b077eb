/* Lets a command that root runs continue as the node's service user, for example the user of the
 * systemd unit. The service can then use the files that the command creates, and can take over from
 * the process that `cratond join` leaves running. */
#pragma once
#include "node/config/so_pin.h"
#include <sys/stat.h>

/* Finds the user and group of the node's service, and stores them in owner->st_uid and
 * owner->st_gid. Normally they are the owner and group of the certificate's key file. If root owns
 * that file and its group may read it, they are those of the state folder. If that folder is not in
 * use yet, the user is the one who has the same name as the key's group. Returns false if there is
 * no key file. */
bool service_user_find(const struct node_config *config, struct stat *owner);

/* Switches a process that runs as root to the node's service user, and prepares what the systemd
 * unit would prepare. While it is still root, it reads the cluster secret and the token's PIN into
 * `config` and the SO PIN into `so_pin`, and creates the node's folders. Then it switches the user
 * and sets HOME, USER and LOGNAME.
 *
 * Does nothing unless the caller is root. If root owns the node's files, it reads the node's two
 * secrets and creates the folders, but stays root. Returns ERR_IO or ERR_NO_MEMORY on failure. */
enum err service_user_become(struct node_config *config, struct so_pin_source *so_pin,
                             struct complaint *complaint);

/* Reads the cluster secret and the token's PIN into `config`, as the first step of
 * service_user_become does. Each comes from the place that the settings name, or else from the file
 * that the systemd unit passes as a credential. A secret that cannot be read stays NULL. */
void service_user_hold_secrets(struct node_config *config);

/* Switches a process that runs as root to the node's service user, as the last step of
 * service_user_become does. Sets HOME, USER and LOGNAME, unless the process then runs as the user
 * `caller`. Creates no folder. Returns ERR_IO or ERR_NO_MEMORY on failure. */
enum err service_user_assume(const struct node_config *config, uid_t caller,
                             struct complaint *complaint);
