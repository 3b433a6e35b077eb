#include "common/base/state/disk_budget.h"
#include "common/base/path.h"
#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define UNITS 32
#define UNIT_MIN (UINT64_C(256) << 10)
#define LOG_UNITS 8
#define LOGS_MAX (UINT64_C(512) << 20) /* on a large disk the logs have fixed limits */
/* Taking a snapshot needs two copies and a backup one. Installing a snapshot needs four: received,
 * unpacked, in the write-ahead log, in the file. */
#define TRANSIENT_COPIES 4
#define LASTING_COPIES 2 /* the directory and its newest snapshot */

/* Allocated bytes; 0 if the file is missing. */
static uint64_t measure_file(int folder_fd, const char *name)
{
	struct stat about;
	return fstatat(folder_fd, name, &about, 0) == 0 ? (uint64_t)about.st_blocks * 512 : 0;
}

static void measure_snapshots(const char *folder, struct disk_usage *usage)
{
	DIR *snapshots = opendir(path_format("%s/snapshots", folder).text);
	if (!snapshots)
		return;
	for (const struct dirent *entry; (entry = readdir(snapshots));) {
		if (strstr(entry->d_name, ".tmp"))
			usage->scratch += measure_file(dirfd(snapshots), entry->d_name);
		else if (strstr(entry->d_name, ".snapshot"))
			usage->snapshot += measure_file(dirfd(snapshots), entry->d_name);
	}
	closedir(snapshots);
}

bool disk_usage_measure(const char *folder, struct disk_usage *out)
{
	struct statvfs about;
	*out = (struct disk_usage){ .free = 0 };
	if (statvfs(folder, &about) != 0 || about.f_blocks == 0)
		return false;
	int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return false;
	out->free = (uint64_t)about.f_bavail * about.f_frsize;
	out->directory = measure_file(fd, "directory.db");
	out->logs = measure_file(fd, "log.db") + measure_file(fd, "log.db-wal") +
	            measure_file(fd, "directory.db-wal");
	measure_snapshots(folder, out);
	close(fd);
	return true;
}

static uint64_t sum_space(const struct disk_usage *usage)
{
	return usage->free + usage->directory + usage->snapshot + usage->scratch + usage->logs;
}

static uint64_t subtract_to_zero(uint64_t from, uint64_t bytes)
{
	return from > bytes ? from - bytes : 0;
}

uint64_t disk_budget_unit(const struct disk_usage *usage)
{
	uint64_t unit = sum_space(usage) / UNITS;
	return unit > UNIT_MIN ? unit : UNIT_MIN;
}

/* Files that are larger than planned, because the space has shrunk or an older release wrote them,
 * count with their real size. */
uint64_t disk_budget_directory(const struct disk_usage *usage)
{
	uint64_t planned = LOG_UNITS * disk_budget_unit(usage);
	if (planned > LOGS_MAX)
		planned = LOGS_MAX;
	uint64_t rest = subtract_to_zero(sum_space(usage),
	                                 usage->logs > planned ? usage->logs : planned);
	uint64_t by_plan = rest / (LASTING_COPIES + TRANSIENT_COPIES);
	uint64_t by_files = subtract_to_zero(rest, usage->directory + usage->snapshot) /
	                    TRANSIENT_COPIES;
	return by_plan < by_files ? by_plan : by_files;
}

uint64_t disk_budget_measure_unit(const char *folder)
{
	struct disk_usage usage;
	return disk_usage_measure(folder, &usage) ? disk_budget_unit(&usage) : DISK_UNIT_UNKNOWN;
}
