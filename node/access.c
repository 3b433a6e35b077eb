#include "node/access.h"
#include "node/user_database.h"
#include "store/slot/ended_logins.h"
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NO_NAME "-"

/* Sets *uid to the user id of a client on the Unix socket. Returns false for any other client. The
 * id is parsed from a name such as "uid:1000". The node built that name from the kernel's
 * credentials of the connection, so the client cannot have forged it. */
bool access_get_uid(const struct identity *identity, uid_t *uid)
{
	char *end;
	if (identity->kind != IDENTITY_LOCAL_USER || strncmp(identity->name, "uid:", 4) != 0)
		return false;

	*uid = (uid_t)strtoul(identity->name + 4, &end, 10);
	return end != identity->name + 4 && !*end;
}

/* Returns true for root and for the user that the daemon runs as. */
static bool is_own(uid_t uid)
{
	return uid == 0 || uid == geteuid();
}

/* Returns the numeric id of a user or group in [listen] users, or -1 with an errno value in *error.
 * An id that was found is cached for the life of the process. */
static int64_t find(struct node_visitor *visitor, int *error)
{
	int64_t id = atomic_load(&visitor->id);
	*error = 0;
	if (id >= 0)
		return id;

	id_t found;
	*error = user_database_find_id(visitor->name, visitor->is_group, &found);
	if (*error)
		return -1;

	atomic_store(&visitor->id, found);
	return found;
}

enum err access_find_users(const struct node_config *config, struct complaint *complaint)
{
	for (size_t i = 0; i < config->visitor_count; i++) {
		struct node_visitor *visitor = &config->visitors[i];
		const char *kind = visitor->is_group ? "group" : "user";
		int error;
		if (find(visitor, &error) >= 0)
			continue;

		if (error != ENOENT)
			return complain(complaint, ERR_NOT_YET,
			                "%s: the %s \"%s\" can't be looked up: %s",
			                node_config_locate(config, "[listen] users").text, kind,
			                visitor->name, strerror(error));
		return complain(complaint, ERR_NOT_YET,
		                "%s: there is no %s \"%s\"; create it or remove it here",
		                node_config_locate(config, "[listen] users").text, kind,
		                visitor->name);
	}

	return ERR_OK;
}

static bool is_in_group(uid_t uid, int64_t id)
{
	gid_t *groups;
	size_t count = user_database_list_groups(uid, &groups);
	bool is_member = false;

	for (size_t j = 0; j < count; j++)
		if ((int64_t)groups[j] == id)
			is_member = true;

	free(groups);
	return is_member;
}

static bool is_listed(const struct node_config *config, uid_t uid)
{
	if (config->admits_all_users)
		return true;

	for (size_t i = 0; i < config->visitor_count; i++) {
		struct node_visitor *visitor = &config->visitors[i];
		int error;
		int64_t id = find(visitor, &error);

		if (!visitor->is_group && id == (int64_t)uid)
			return true;
		if (visitor->is_group && id >= 0 && is_in_group(uid, id))
			return true;
	}

	return false;
}

bool access_allowed(const struct node_config *config, const struct identity *identity)
{
	uid_t uid;
	switch (identity->kind) {
	case IDENTITY_CLIENT:
	case IDENTITY_ADMIN:
	case IDENTITY_BACKUP:
	case IDENTITY_AUDITOR:
		return true;
	case IDENTITY_LOCAL_USER:
		return access_get_uid(identity, &uid) && (is_own(uid) || is_listed(config, uid));
	case IDENTITY_NODE:
		break;
	}
	return false;
}

bool access_administers(const struct identity *identity)
{
	uid_t uid;
	return identity->kind == IDENTITY_ADMIN || (access_get_uid(identity, &uid) && is_own(uid));
}

bool access_is_root(const struct identity *identity)
{
	uid_t uid;
	return access_get_uid(identity, &uid) && uid == 0;
}

/* Writes "user:NAME" for the user `uid`, or NO_NAME if it has no usable name. Returns false if the
 * name service has failed. */
static bool look_up_name(uid_t uid, char name[ACCESS_NAME_SIZE])
{
	char *user;
	int error = user_database_find_name(uid, &user);
	if (error || snprintf(name, ACCESS_NAME_SIZE, "user:%s", user) >= ACCESS_NAME_SIZE)
		snprintf(name, ACCESS_NAME_SIZE, NO_NAME);

	free(user);
	return !error || error == ENOENT;
}

bool access_name_user(uid_t uid, char name[ACCESS_NAME_SIZE])
{
	return look_up_name(uid, name) && strcmp(name, NO_NAME) != 0;
}

void access_name(const struct identity *identity, char name[ACCESS_NAME_SIZE])
{
	uid_t uid;
	if (identity->kind == IDENTITY_CLIENT)
		snprintf(name, ACCESS_NAME_SIZE, "client:%s", identity->name);
	else if (!access_get_uid(identity, &uid) || !access_name_user(uid, name))
		snprintf(name, ACCESS_NAME_SIZE, NO_NAME);
}

/* Returns true if the user `uid` must be looked up by name to find its rights under the access
 * list. That is so if the list has a "user:" entry. Root and the daemon's user have all rights by
 * default, so for them only a "user:" entry with fewer rights counts. */
static bool needs_name(uid_t uid, const struct slot_access *access)
{
	for (size_t i = 0; i < access->count; i++) {
		const char *entry = access->allowed[i];
		if (strncmp(entry, "user:", strlen("user:")) != 0)
			continue;

		if (!is_own(uid) || slot_access_get_rights(access, entry) != RIGHTS_ALL)
			return true;
	}
	return false;
}

bool access_complete_name(const struct identity *identity, const struct slot_access *access,
                          char name[ACCESS_NAME_SIZE])
{
	uid_t uid;
	bool has_name = *name && strcmp(name, NO_NAME) != 0;
	if (!has_name && access_get_uid(identity, &uid) && needs_name(uid, access))
		return look_up_name(uid, name);

	if (!*name)
		access_name(identity, name);
	return true;
}

bool access_name_own_users(struct own_users *out)
{
	const uid_t uids[OWN_USERS_MAX] = { 0, geteuid() };
	bool is_complete = true;

	for (size_t i = 0; i < OWN_USERS_MAX; i++) {
		out->names[i] = out->texts[i];
		is_complete &= look_up_name(uids[i], out->texts[i]);
	}
	return is_complete;
}

bool access_sees(const struct identity *identity, const char *name,
                 const struct slot_access *access)
{
	uid_t uid;
	if (identity->kind != IDENTITY_CLIENT && identity->kind != IDENTITY_LOCAL_USER)
		return false;

	if (access->count == 0 || slot_access_has(access, name))
		return true;
	return access_get_uid(identity, &uid) && is_own(uid);
}

enum rights access_get_rights(const struct identity *identity, const char *name,
                              const struct slot_access *access)
{
	if (!access_sees(identity, name, access))
		return RIGHTS_NONE;

	enum rights rights = slot_access_get_rights(access, name);
	return rights == RIGHTS_NONE ? RIGHTS_ALL : rights;
}

uint64_t access_compute_mark(const struct identity *identity, const char *name)
{
	uid_t uid;
	if (access_get_uid(identity, &uid) && is_own(uid))
		return LOGIN_MARK_OWN;

	/* The mark is a hash of the client's name, without a "client:" prefix. A local user whose
	 * name is unknown is called "-", and would get the same hash as "client:-". So "user:" is
	 * hashed for such a user. */
	return login_compute_mark(strchr(name, ':') ? name : "user:");
}

void access_add_own_users(Craton__Event *event, struct own_users *users)
{
	/* If the names of root and the daemon's user cannot be looked up, the event is sent without
	 * them. That is safe: access_change_lifts_limit then treats every local user as if it might
	 * be one of the two. */
	if (!access_name_own_users(users))
		return;

	event->own_users = users->names;
	event->n_own_users = OWN_USERS_MAX;
}
