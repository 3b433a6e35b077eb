/* Commands that root runs for a node whose service has a user of its own, as with the systemd unit.
 * They go on as that user: then the service can use what they make, and take over from the process
 * that `join` leaves running. */
#pragma once
#include "node/config/so_pin.h"
#include <sys/stat.h>

/* The service's user and group, as st_uid and st_gid: the owner of the certificate's key. If that
 * is root and a group may read the key, the owner of the state folder, or before that exists the
 * user whose name the group has. False: there is no key file. */
bool service_user_find(const struct node_config *config, struct stat *owner);

/* Reads as root what the unit would hand over as credentials, and the SO PIN; makes the folders
 * that the unit would make; sets HOME, USER and LOGNAME. Does nothing for other users, or where the
 * node's files are root's. ERR_IO, ERR_CONFIG, ERR_NO_MEMORY. */
enum err service_user_become(struct node_config *config, struct so_pin_source *so_pin,
                             struct complaint *complaint);
/* Its first step alone: the secrets from where the settings say, else from where the unit takes
 * them. One that cannot be read stays NULL. */
void service_user_hold_secrets(struct node_config *config);
/* Its last step alone: goes on as the service's user, and sets that user's variables unless it is
 * `caller`. Makes no folder. */
enum err service_user_assume(const struct node_config *config, uid_t caller,
                             struct complaint *complaint);
