#include "backend/token/softhsm_files.h"
#include "common/base/file.h"
#include "common/cryptoki/mechanism/disclosure.h"
#include "common/token/softhsm_guard.h"
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CONF_SIZE_MAX 65536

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

/* Returns the value of the setting `name` in the SoftHSM settings file `conf`, or an empty text. As
 * in SoftHSM, the last line with this name and a value counts. */
static struct path read_setting(const char *conf, const char *name)
{
	struct path value = { "" };
	char line[PATH_MAX];
	FILE *file = fopen(conf, "re");
	while (file && fgets(line, sizeof line, file)) {
		line[strcspn(line, "#")] = '\0';
		for (size_t end = strlen(line); end && isspace((unsigned char)line[end - 1]); end--)
			line[end - 1] = '\0';

		char found[32];
		int start = 0;
		bool has_value = sscanf(line, " %31[a-z.] = %n", found, &start) == 1 && start &&
		                 line[start];
		if (has_value && strcmp(found, name) == 0)
			value = path_format("%s", line + start);
	}

	if (file)
		fclose(file);
	return value;
}

struct path softhsm_find_folder(const char *module, const char *conf)
{
	struct path folder = { "" };
	if (softhsm_is_module(module))
		folder = read_setting(softhsm_find_conf(conf).text, "directories.tokendir");
	return *folder.text ? path_absolute(folder.text) : folder;
}

static enum err append_line(const char *conf, const char *line, struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, CONF_SIZE_MAX);
	enum err err = file_read(conf, &text);
	bool lacks_newline = text.size && text.data[text.size - 1] != '\n';
	buf_add_format(&text, "%s%s\n", lacks_newline ? "\n" : "", line);
	if (err == ERR_OK)
		err = text.failed ? ERR_TOO_BIG : file_replace(conf, text.data, text.size);
	buf_finish(&text);

	if (err != ERR_OK)
		return complain(complaint, ERR_IO,
		                "%s: cannot be changed (%s); add this line to it: %s", conf,
		                err == ERR_IO ? file_strerror(errno) : err_name(err), line);
	return ERR_OK;
}

/* Returns true if `list`, the mechanism list from SoftHSM's settings, enables the CKM_CONCATENATE_
 * mechanisms, which copy a key's bytes into a derived key. A list that begins with '-' names the
 * disabled mechanisms instead. There the names count only without blanks, because SoftHSM splits
 * the list at commas, and ignores a name with a blank beside it. */
static bool list_allows_copying(const char *list)
{
	if (*list != '-')
		return strstr(list, "CKM_CONCATENATE_") != NULL;

	struct path names = path_format(",%s,", list + 1);
	return !strstr(names.text, "," SOFTHSM_COPYING_MECHANISMS ",");
}

enum err softhsm_forbid_copying(const char *conf, bool *has_changed, struct complaint *complaint)
{
	struct path list = read_setting(conf, SOFTHSM_MECHANISMS_SETTING);
	*has_changed = !*list.text || strcmp(list.text, "ALL") == 0;
	if (*has_changed)
		return append_line(conf, SOFTHSM_NO_COPYING_LINE, complaint);

	if (!list_allows_copying(list.text))
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%s has its own list in " SOFTHSM_MECHANISMS_SETTING
	                ", and was not changed; %s: " SOFTHSM_COPYING_MECHANISMS,
	                conf,
	                *list.text == '-' ? "add these to it, without blanks"
	                                  : "remove these from it");
}

static enum err complain_of_disk(const char *path, int error, struct complaint *complaint)
{
	return complain(complaint, ERR_IO,
	                "the token's files cannot be synced, so a power failure may lose its keys; "
	                "check the disk (%s: %s)",
	                path, strerror(error));
}

static enum err sync_path(const char *path, struct complaint *complaint)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	int error = fd >= 0 && fsync(fd) == 0 ? 0 : errno;
	if (fd >= 0)
		close(fd);

	if (error != EIO && error != ENOSPC && error != EDQUOT)
		return ERR_OK;
	return complain_of_disk(path, error, complaint);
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

	/* sync_path does not follow a symbolic link. Appending "." makes it work even if `folder`
	 * is one. */
	return err == ERR_OK ? sync_path(path_join(folder, ".").text, complaint) : err;
}

/* Syncs the files of one token. A token without token.object is skipped, because it is an SQLite
 * database, which syncs itself. */
static enum err sync_token(const char *folder, struct complaint *complaint)
{
	if (!path_exists(path_join(folder, "token.object")))
		return ERR_OK;
	return sync_entries(folder, sync_path, complaint);
}

enum err softhsm_sync_folder(const char *folder, struct complaint *complaint)
{
	int error = softhsm_guard_take_failure();
	if (error)
		return complain_of_disk(folder, error, complaint);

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
