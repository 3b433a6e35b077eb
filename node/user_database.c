#include "node/user_database.h"
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>

#define ENTRY_SIZE_MIN 4096
#define ENTRY_SIZE_MAX (1u << 20)
#define GROUP_COUNT_MIN 256
#define GROUP_COUNT_MAX 65536

struct account_lookup {
	/* The entry to look up. If `name` is NULL, it is the user `uid`. */
	const char *name;
	bool is_group;
	uid_t uid;

	/* The result. Its strings are in `text`, which the caller frees. */
	struct passwd user;
	struct group group;
	char *text;
};

/* getpwnam(3) and getgrnam(3) allow each of these results for a missing entry. */
static bool is_missing_entry(int error)
{
	return error == 0 || error == ENOENT || error == ESRCH || error == EBADF || error == EPERM;
}

static int query_service(struct account_lookup *lookup, char *text, size_t size)
{
	struct passwd *user = NULL;
	struct group *group = NULL;
	int error;

	if (!lookup->name)
		error = getpwuid_r(lookup->uid, &lookup->user, text, size, &user);
	else if (lookup->is_group)
		error = getgrnam_r(lookup->name, &lookup->group, text, size, &group);
	else
		error = getpwnam_r(lookup->name, &lookup->user, text, size, &user);

	if (user || group)
		return 0;
	return is_missing_entry(error) ? ENOENT : error;
}

/* Looks up the entry, and retries with a larger buffer after ERANGE, because a group's list of
 * members can be long. */
static int find_entry(struct account_lookup *lookup)
{
	int error = ERANGE;
	for (size_t size = ENTRY_SIZE_MIN; error == ERANGE && size <= ENTRY_SIZE_MAX; size *= 4) {
		char *text = malloc(size);
		if (!text)
			return ENOMEM;

		error = query_service(lookup, text, size);
		if (error)
			free(text);
		else
			lookup->text = text;
	}
	return error;
}

int user_database_find_id(const char *name, bool is_group, id_t *id)
{
	struct account_lookup lookup = { .name = name, .is_group = is_group };
	int error = find_entry(&lookup);
	if (!error)
		*id = is_group ? lookup.group.gr_gid : lookup.user.pw_uid;

	free(lookup.text);
	return error;
}

int user_database_find_name(uid_t uid, char **name)
{
	struct account_lookup lookup = { .uid = uid };
	int error = find_entry(&lookup);
	*name = error ? NULL : strdup(lookup.user.pw_name);
	if (!error && !*name)
		error = ENOMEM;

	free(lookup.text);
	return error;
}

/* Stores the user's groups in *groups, and returns their number, or 0 on failure. If getgrouplist
 * fails, it is called again with a larger array. The array from a failed call is never used,
 * because the call may have written nothing to it. */
static size_t read_groups(const struct passwd *user, gid_t **groups)
{
	for (int capacity = GROUP_COUNT_MIN; capacity <= GROUP_COUNT_MAX; capacity *= 4) {
		int count = capacity;
		free(*groups);
		*groups = calloc((size_t)capacity, sizeof **groups);
		if (*groups && getgrouplist(user->pw_name, user->pw_gid, *groups, &count) >= 0)
			return (size_t)count;
	}
	return 0;
}

size_t user_database_list_groups(uid_t uid, gid_t **groups)
{
	struct account_lookup lookup = { .uid = uid };
	size_t count = 0;

	*groups = NULL;
	if (find_entry(&lookup) == 0)
		count = read_groups(&lookup.user, groups);

	free(lookup.text);
	return count;
}
