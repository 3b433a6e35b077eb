/* Who may come to a node, and who may administer it. */
#pragma once
#include "node/config/config.h"
#include "store/slot/slot_access.h"
#include "common/wire/transport/channel.h"

/* Client and admin certificates, and on the Unix socket root, the daemon's own user and those in [listen] users. Other nodes'
 * certificates are for consensus alone. */
bool access_allowed(const struct node_config *config, const struct identity *identity);
/* Looks up those in [listen] users that were not found yet. ERR_NOT_YET with the first that is not there: the user database may know it later,
 * and access_allowed looks again. */
enum err access_find_users(const struct node_config *config, struct complaint *complaint);
/* Admin certificates; root and the daemon's own user on the Unix socket. */
bool access_administers(const struct identity *identity);
/* Root on the Unix socket. */
bool access_is_root(const struct identity *identity);

#define ACCESS_NAME_SIZE 80
/* How slots' lists call it: "client:NAME", "user:bob"; "-" for one that no list can name. */
void access_name(const struct identity *identity, char name[ACCESS_NAME_SIZE]);
/* May it use the slot? Those on its list; any client if that is empty. Root and the daemon's own user could become any local
 * user (and read what the node knows), so they may, too. An admin certificate is not a client. */
bool access_sees(const struct identity *identity, const char *name, const struct slot_access *access);
/* Its rights in the slot; RIGHTS_NONE unless it sees it. Root and the daemon's own user have all, unless the list names them with less. */
enum rights access_get_rights(const struct identity *identity, const char *name, const struct slot_access *access);

/* Stores the id of a local user in *uid. Returns false for any other identity. */
bool access_get_uid(const struct identity *identity, uid_t *uid);

/* Writes "user:NAME" for the local user `uid`. Returns false if no list can name that user. */
bool access_name_user(uid_t uid, char name[ACCESS_NAME_SIZE]);

/* Fills in a connection's `name`, which is empty at first, for a decision by the list `access`. A
 * user without a name is looked up again. Returns false if the decision needs the name, and the
 * name service has failed. */
bool access_complete_name(const struct identity *identity, const struct slot_access *access,
                          char name[ACCESS_NAME_SIZE]);

#define OWN_USERS_MAX 2

/* The names of root and of the daemon's user, as access_name gives them. `names` points into `texts`. */
struct own_users {
	char *names[OWN_USERS_MAX];
	char texts[OWN_USERS_MAX][ACCESS_NAME_SIZE];
};
/* Returns false if the name service has failed. */
bool access_name_own_users(struct own_users *out);

/* Returns the mark for the logins of `identity` (store/slot/ended_logins.h). `name` is from access_name. */
uint64_t access_compute_mark(const struct identity *identity, const char *name);

/* Sets Event.own_users. The event borrows them from `users`. */
void access_add_own_users(Craton__Event *event, struct own_users *users);
