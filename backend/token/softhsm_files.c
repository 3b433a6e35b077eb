#include "backend/token/softhsm_files.h"
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool softhsm_is_module(const char *module)
{
	const char *name = strrchr(module, '/');
	return strstr(name ? name : module, "softhsm") != NULL;
}

struct path softhsm_find_conf(const char *named)
{
	if (named)
		return path_format("%s", named);

	struct path debian = path_format("/etc/softhsm/softhsm2.conf");
	return path_exists(debian) ? debian : path_format("/etc/softhsm2.conf");
}

struct path softhsm_find_folder(const char *module, const char *conf)
{
	struct path folder = { "" };
	char line[PATH_MAX];
	FILE *file = softhsm_is_module(module) ? fopen(softhsm_find_conf(conf).text, "re") : NULL;
	while (file && fgets(line, sizeof line, file)) {
		int start = 0;
		line[strcspn(line, "#")] = '\0';
		for (size_t end = strlen(line); end && isspace((unsigned char)line[end - 1]); end--)
			line[end - 1] = '\0';
		if (sscanf(line, " directories.tokendir = %n", &start) == 0 && start)
			folder = path_absolute(line + start);
	}
	if (file)
		fclose(file);
	return folder;
}

static enum err sync_path(const char *path, struct complaint *complaint)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	int error = fd >= 0 && fsync(fd) == 0 ? 0 : errno;
	if (fd >= 0)
		close(fd);

	if (error != EIO && error != ENOSPC && error != EDQUOT)
		return ERR_OK;
	return complain(complaint, ERR_IO,
	                "the token's files cannot be synced, so a power failure may lose its keys; "
	                "check the disk (%s: %s)",
	                path, strerror(error));
}

/* Calls `sync_entry` for each entry of `folder`, and then syncs the folder itself. */
static enum err sync_entries(const char *folder,
                             enum err (*sync_entry)(const char *, struct complaint *),
                             struct complaint *complaint)
{
	DIR *entries = opendir(folder);
	if (!entries)
		return ERR_OK;

	enum err err = ERR_OK;
	for (const struct dirent *entry; err == ERR_OK && (entry = readdir(entries));)
		if (entry->d_name[0] != '.' && !strstr(entry->d_name, ".lock"))
			err = sync_entry(path_join(folder, entry->d_name).text, complaint);
	closedir(entries);

	/* The dot lets the folder be a symbolic link. */
	return err == ERR_OK ? sync_path(path_join(folder, ".").text, complaint) : err;
}

/* A token without token.object is an SQLite database, which syncs itself. */
static enum err sync_token(const char *folder, struct complaint *complaint)
{
	if (!path_exists(path_join(folder, "token.object")))
		return ERR_OK;
	return sync_entries(folder, sync_path, complaint);
}

enum err softhsm_sync_folder(const char *folder, struct complaint *complaint)
{
	return sync_entries(folder, sync_token, complaint);
}

enum err softhsm_sync_tokens(const char *module, struct complaint *complaint)
{
	const char *conf = getenv(SOFTHSM_CONF_VARIABLE);
	const char *home = getenv("HOME");
	struct path personal = path_format("%s/.config/softhsm2/softhsm2.conf", home ? home : "");
	if (!conf && home && access(personal.text, R_OK) == 0)
		conf = personal.text;

	return softhsm_sync_folder(softhsm_find_folder(module, conf).text, complaint);
}
