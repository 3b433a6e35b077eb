#include "backend/second/tpm_store.h"
#include "common/base/clock.h"
#include <dirent.h>
#include <string.h>
#include <unistd.h>

#define STORE_NAME "tpm2_pkcs11.sqlite3"

/* A file's timestamp can lag behind the wall clock by one tick of the kernel's timer. */
#define TICK_MS 10

static bool find_open_store(char path[PATH_MAX])
{
	DIR *folder = opendir("/proc/self/fd");
	if (!folder)
		return false;

	bool is_found = false;
	for (struct dirent *entry; !is_found && (entry = readdir(folder));) {
		ssize_t size = readlinkat(dirfd(folder), entry->d_name, path, PATH_MAX - 1);
		if (size <= 0)
			continue;

		path[size] = '\0';
		is_found = strcmp(basename(path), STORE_NAME) == 0;
	}

	closedir(folder);
	return is_found;
}

void tpm_store_find(int64_t begun_ms, struct tpm_store *out)
{
	if (!find_open_store(out->path)) {
		*out->path = '\0';
		return;
	}

	out->stamp = file_stamp_take(out->path);

	/* The module may have missed a change that was made while it read the store. In that case,
	 * give the stamp an impossible size, so that the next check reports a change. */
	int64_t changed_ms = ((int64_t)out->stamp.changed.tv_sec * 1000) +
	                     (out->stamp.changed.tv_nsec / 1000000);
	if (changed_ms >= begun_ms - TICK_MS && changed_ms <= clock_wall_ms())
		out->stamp.size = -1;
}

bool tpm_store_has_changed(const struct tpm_store *store)
{
	if (!*store->path)
		return false;

	struct file_stamp now = file_stamp_take(store->path);
	return !file_stamp_equal(&store->stamp, &now);
}
