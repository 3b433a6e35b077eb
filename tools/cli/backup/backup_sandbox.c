#include "tools/cli/backup/backup_sandbox.h"
#include "common/base/path.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define STEPS_MAX 256

/* ---- the signs of each setting */

/* ProtectHome covers a folder with an empty one. */
static bool is_covered(const char *top)
{
	struct stat status, parent;
	if (stat(top, &status) != 0 || stat(path_parent(top).text, &parent) != 0)
		return false;

	bool is_empty_mount = status.st_dev != parent.st_dev && status.st_nlink == 2;
	return !(status.st_mode & ACCESSPERMS) || (is_empty_mount && getenv("INVOCATION_ID"));
}

static bool is_read_only(const char *top)
{
	struct statvfs status;
	return getenv("INVOCATION_ID") && statvfs(top, &status) == 0 && status.f_flag & ST_RDONLY;
}

static bool is_private(const char *top)
{
	FILE *mounts = fopen("/proc/self/mountinfo", "re");
	if (!mounts)
		return false;

	char line[PATH_MAX];
	struct path place = path_format("/tmp %s ", top);
	bool is_found = false;
	while (!is_found && fgets(line, sizeof line, mounts))
		is_found = strstr(line, "/systemd-private-") && strstr(line, place.text);

	fclose(mounts);
	return is_found;
}

static const struct sandbox_rule {
	const char *top, *effect, *setting;
	bool (*is_in_force)(const char *top);
} rules[] = {
	{ "/home", "hides", "ProtectHome", is_covered },
	{ "/root", "hides", "ProtectHome", is_covered },
	{ "/run/user", "hides", "ProtectHome", is_covered },
	{ "/tmp", "hides", "PrivateTmp", is_private },
	{ "/var/tmp", "hides", "PrivateTmp", is_private },
	{ "/usr", "forbids writing to", "ProtectSystem", is_read_only },
	{ "/etc", "forbids writing to", "ProtectSystem", is_read_only },
	{ "/boot", "forbids writing to", "ProtectSystem", is_read_only },
	{ "/efi", "forbids writing to", "ProtectSystem", is_read_only },
};

/* ---- the folder */

/* Returns the real path of the last visible folder on the way to `folder`. Symbolic links are
 * followed even if their targets are hidden. */
static struct path find_visible(const char *folder)
{
	struct path path = path_absolute(folder);
	char text[PATH_MAX];

	for (int step = 0; step < STEPS_MAX; step++) {
		if (realpath(path.text, text))
			return path_format("%s", text);

		for (size_t end = strlen(path.text); end > 1 && path.text[end - 1] == '/'; end--)
			path.text[end - 1] = '\0';

		int size = (int)readlink(path.text, text, sizeof text);
		path = path_parent(path.text);
		if (size > 0)
			path = path_format("%s/%.*s", *text == '/' ? "" : path.text, size, text);
	}
	return path;
}

static const struct sandbox_rule *find_rule(const char *path)
{
	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
		size_t size = strlen(rules[i].top);
		if (strncmp(path, rules[i].top, size) == 0 && (!path[size] || path[size] == '/'))
			return &rules[i];
	}
	return NULL;
}

enum err backup_sandbox_check(const char *folder, struct complaint *complaint)
{
	struct path visible = find_visible(folder);
	const struct sandbox_rule *rule = find_rule(visible.text);
	if (!rule || !rule->is_in_force(rule->top))
		return ERR_OK;

	/* Craton's units could write to their private /tmp, but systemd deletes it when they end.
	 */
	bool is_discarded = rule->is_in_force == is_private && getenv("BACKUP_FOLDER") &&
	                    strcmp(visible.text, rule->top) == 0;
	if (access(folder, W_OK) == 0 && !is_discarded)
		return ERR_OK;

	return complain(complaint, ERR_CONFIG,
	                "%s: the unit's sandbox %s %s (%s). Create a folder outside it with "
	                "`install -d -o craton -g craton -m 700 /srv/craton-backup`, and set "
	                "BACKUP_FOLDER=/srv/craton-backup in /etc/default/craton-backup",
	                folder, rule->effect, rule->top, rule->setting);
}
