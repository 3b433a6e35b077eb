/* The copy of the old state that `cratond domain replace` keeps. It has no write-ahead logs,
 * because an adoption deletes those. */
#include "common/base/array.h"
#include "common/base/file.h"
#include "store/transfer/refounding.h"
#include "tools/commands/replace/old_states.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE_SIZE (16 << 20)

struct path old_states_locate(const char *folder, uint64_t era)
{
	return path_join(folder, path_format("replaced-%" PRIu64, era).text);
}

static bool copy_contents(int source, const char *path)
{
	int target = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (target < 0)
		return false;

	ssize_t size = 1;
	while (size > 0)
		size = sendfile(target, source, NULL, PIECE_SIZE);
	return close(target) == 0 && size == 0;
}

/* A missing file is no error. */
static bool copy_file(const char *from, const char *to, const char *name)
{
	int source = open(path_join(from, name).text, O_RDONLY | O_CLOEXEC);
	if (source < 0)
		return errno == ENOENT;

	bool is_copied = copy_contents(source, path_join(to, name).text);
	close(source);
	return is_copied;
}

static bool copy_snapshots(const char *folder, const char *kept)
{
	struct path from = path_join(folder, "snapshots");
	struct path to = path_join(kept, "snapshots");
	DIR *listing = opendir(from.text);
	if (!listing)
		return false;

	bool is_copied = mkdir(to.text, 0700) == 0;
	for (const struct dirent *entry; is_copied && (entry = readdir(listing));)
		if (strstr(entry->d_name, ".snapshot"))
			is_copied = copy_file(from.text, to.text, entry->d_name);

	closedir(listing);
	return is_copied;
}

/* A link keeps the log's inode, so a node that goes back to this state does not take it for an
 * outdated copy (node/last_run.h). */
static bool keep_log(const char *folder, const char *kept)
{
	return file_link(path_join(folder, "log.db").text, path_join(kept, "log.db").text) ==
	               ERR_OK ||
	       copy_file(folder, kept, "log.db");
}

enum err old_states_keep(const char *folder, const char *next, uint64_t era,
                         struct complaint *complaint)
{
	static const char *const names[] = { "node",     "state",     "member",
		                             "last-run", "watermark", "acquaintances" };
	struct path kept = old_states_locate(next, era);

	/* SQLite merges and removes this file when it closes the log, unless that fails. */
	if (path_exists(path_join(folder, "log.db-wal")))
		return complain(complaint, ERR_IO,
		                "%s/log.db-wal cannot be merged into the log. Check that the disk "
		                "has space, and repeat this command",
		                folder);

	bool is_copied = mkdir(kept.text, 0700) == 0 && keep_log(folder, kept.text) &&
	                 copy_snapshots(folder, kept.text);
	for (size_t i = 0; is_copied && i < COUNT(names); i++)
		is_copied = copy_file(folder, kept.text, names[i]);
	if (!is_copied)
		return complain(complaint, ERR_IO, "the old state cannot be copied to %s: %s",
		                kept.text, strerror(errno));

	return directory_copy(folder, kept.text, complaint);
}

enum err old_states_retire(const char *folder, uint64_t era, struct complaint *complaint)
{
	struct path kept = old_states_locate(folder, era);
	struct path retired = path_join(folder, path_format("retired-%" PRIu64, era).text);
	if (path_is_absent(kept.text))
		return ERR_OK;

	if (file_rename(kept.text, retired.text) != ERR_OK)
		return complain(complaint, ERR_IO, "%s cannot be renamed to %s: %s", kept.text,
		                retired.text, strerror(errno));
	return ERR_OK;
}
