/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/server_client.h"
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define CLIENTS_FOLDER "/etc/craton"

static bool is_owned_by(const char *path, uid_t user)
{
	struct stat status;
	return stat(path, &status) == 0 && status.st_uid == user;
}

static bool has_file_of_root(const char *folder, const char *name)
{
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s/%s", folder, name);
	return is_owned_by(path, 0);
}

const char *server_client_find(const char *key_file)
{
	static char file[PATH_MAX];
	struct stat status;
	if (geteuid() != 0 || getenv("CRATON_CONF") || stat(key_file, &status) != 0 ||
	    status.st_uid == 0)
		return "";

	glob_t keys = { .gl_pathc = 0 };
	size_t count = 0, default_count = 0;
	glob(CLIENTS_FOLDER "/*/client-*.key", 0, NULL, &keys);
	for (size_t i = 0; i < keys.gl_pathc; i++) {
		bool is_servers = is_owned_by(keys.gl_pathv[i], status.st_uid);
		const char *folder = dirname(keys.gl_pathv[i]);
		if (!is_servers || !has_file_of_root(folder, "craton.conf"))
			continue;

		if (!default_count)
			snprintf(file, sizeof file, "%s/craton.conf", folder);
		count++;
		default_count += has_file_of_root(folder, "default");
	}
	globfree(&keys);

	/* A client is marked as the default only if its user had no other settings. */
	bool is_alone = count == 1 && access(CLIENTS_FOLDER "/craton.conf", F_OK) != 0;
	return default_count == 1 || is_alone ? file : "";
}
