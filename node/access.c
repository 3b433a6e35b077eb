#include "node/access.h"
#include "store/ended_logins.h"
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Parses the name of a local user, such as "uid:1000". The channel took it from the kernel. */
bool access_get_uid(const struct identity *identity, uid_t *uid)
{
	char *end;
	if (identity->kind != IDENTITY_LOCAL_USER || strncmp(identity->name, "uid:", 4) != 0)
		return false;

	*uid = (uid_t)strtoul(identity->name + 4, &end, 10);
	return end != identity->name + 4 && !*end;
}

static bool is_own(uid_t uid)
{
	return uid == 0 || uid == geteuid();
}

#define LOOKUP_SIZE_MAX (1u << 20)

/* Returns the id of the user or group, or -1 if none was found. *error is not 0 if the lookup
 * itself failed. The buffer grows because a group's list of members can be long. */
static int64_t look_up(const struct node_visitor *visitor, int *error)
{
	int64_t id = -1;
	*error = ERANGE;

	for (size_t size = 4096; *error == ERANGE && size <= LOOKUP_SIZE_MAX; size *= 4) {
		struct passwd user, *found_user = NULL;
		struct group group, *found_group = NULL;
		char *text = malloc(size);
		if (!text)
			return -1;

		if (visitor->is_group)
			*error = getgrnam_r(visitor->name, &group, text, size, &found_group);
		else
			*error = getpwnam_r(visitor->name, &user, text, size, &found_user);

		if (found_group)
			id = found_group->gr_gid;
		if (found_user)
			id = found_user->pw_uid;
		free(text);
	}

	return id;
}

/* An id that was found is cached for the life of the process. */
static int64_t find(struct node_visitor *visitor, int *error)
{
	int64_t id = atomic_load(&visitor->id);
	*error = 0;
	if (id >= 0)
		return id;

	id = look_up(visitor, error);
	if (id >= 0)
		atomic_store(&visitor->id, id);
	return id;
}

enum err access_find_users(const struct node_config *config, struct complaint *complaint)
{
	for (size_t i = 0; i < config->visitor_count; i++) {
		struct node_visitor *visitor = &config->visitors[i];
		const char *kind = visitor->is_group ? "group" : "user";
		int error;
		if (find(visitor, &error) >= 0)
			continue;

		if (error)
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

#define GROUPS_MAX 256
static int groups_of(uid_t uid, gid_t groups[GROUPS_MAX])
{
	struct passwd entry, *user = NULL;
	char text[4096];
	int count = GROUPS_MAX;
	if (getpwuid_r(uid, &entry, text, sizeof text, &user) != 0 || !user)
		return 0;

	if (getgrouplist(user->pw_name, user->pw_gid, groups, &count) < 0)
		return GROUPS_MAX; /* the user has more groups than fit */
	return count;
}

static bool is_listed(const struct node_config *config, uid_t uid)
{
	gid_t groups[GROUPS_MAX];
	int count = -1; /* the number of the user's groups; -1 until they are needed */
	int error;

	for (size_t i = 0; i < config->visitor_count; i++) {
		struct node_visitor *visitor = &config->visitors[i];
		int64_t id = find(visitor, &error);
		if (!visitor->is_group && id == (int64_t)uid)
			return true;
		if (!visitor->is_group || id < 0)
			continue;

		if (count < 0)
			count = groups_of(uid, groups);
		for (int j = 0; j < count; j++)
			if ((int64_t)groups[j] == id)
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

bool access_name_user(uid_t uid, char name[ACCESS_NAME_SIZE])
{
	struct passwd entry, *user = NULL;
	char text[4096];
	if (getpwuid_r(uid, &entry, text, sizeof text, &user) != 0 || !user)
		return false;

	return snprintf(name, ACCESS_NAME_SIZE, "user:%s", user->pw_name) < ACCESS_NAME_SIZE;
}

void access_name(const struct identity *identity, char name[ACCESS_NAME_SIZE])
{
	uid_t uid;
	if (identity->kind == IDENTITY_CLIENT)
		snprintf(name, ACCESS_NAME_SIZE, "client:%s", identity->name);
	else if (!access_get_uid(identity, &uid) || !access_name_user(uid, name))
		snprintf(name, ACCESS_NAME_SIZE, "-");
}

void access_name_own_users(struct own_users *out)
{
	const uid_t uids[OWN_USERS_MAX] = { 0, geteuid() };
	for (size_t i = 0; i < OWN_USERS_MAX; i++) {
		out->names[i] = out->texts[i];
		if (!access_name_user(uids[i], out->texts[i]))
			snprintf(out->texts[i], ACCESS_NAME_SIZE, "-");
	}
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

	/* A user without a name must not share the mark of "client:-". */
	return login_compute_mark(strchr(name, ':') ? name : "user:");
}

void access_add_own_users(Craton__Event *event, uint32_t level, struct own_users *users)
{
	if (level < ACCESS_LOSS_LEVEL)
		return;

	access_name_own_users(users);
	event->own_users = users->names;
	event->n_own_users = OWN_USERS_MAX;
	event->level = ACCESS_LOSS_LEVEL;
}
