/* Lookups in the host's database of users and groups. Any thread may call them.
 *
 * A result of type int is 0, ENOENT if there is no such entry, or another errno value if the name
 * service has failed. */
#pragma once
#include <stdbool.h>
#include <sys/types.h>

/* Stores the id of the user or group `name` in *id. */
int user_database_find_id(const char *name, bool is_group, id_t *id);

/* Stores the name of the user `uid` in *name, or NULL after an error. The caller frees it. */
int user_database_find_name(uid_t uid, char **name);

/* Returns the number of the user's groups, which is 0 after an error. The caller frees *groups. */
size_t user_database_list_groups(uid_t uid, gid_t **groups);
