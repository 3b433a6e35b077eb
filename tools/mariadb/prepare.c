/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/prepare.h"
#include "tools/mariadb/disk.h"
#include "tools/mariadb/server.h"
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* of /proc/PID/stat, whose second field ends with the last parenthesis */
#define STAT_START_FIELD 22
#define FILE_CLOCK_LAG_NS 10000000

static int64_t count_ns(struct timespec time)
{
	return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}

/* By the clock of files. Without /proc it is the time of the boot. */
static int64_t find_process_start_ns(void)
{
	char text[1024] = "";
	size_t size;
	struct timespec now, uptime;
	disk_read("/proc/self/stat", text, sizeof text - 1, &size);
	const char *field = strrchr(text, ')');
	for (int number = 2; field && number < STAT_START_FIELD; number++)
		field = strchr(field + 1, ' ');
	int64_t ticks = field ? strtoll(field, NULL, 10) : 0;
	clock_gettime(CLOCK_REALTIME, &now);
	clock_gettime(CLOCK_BOOTTIME, &uptime);
	return count_ns(now) - count_ns(uptime) + ticks * (1000000000 / sysconf(_SC_CLK_TCK)) -
	       FILE_CLOCK_LAG_NS;
}

/* A file without a delta was either moved or belongs to a dropped table. A move changes the folder
 * that it leaves, and only the ctime of the file. */
static bool was_moved(const char *table, const char *increment, int64_t since_ns, bool has_merged)
{
	char delta[PATH_MAX], database[PATH_MAX];
	struct stat file, folder;
	snprintf(delta, sizeof delta, "%s/%s.delta", increment, table);
	snprintf(database, sizeof database, "%s/%.*s", increment, (int)strcspn(table, "/"), table);
	if (access(delta, F_OK) == 0 || stat(table, &file) != 0 || stat(database, &folder) != 0)
		return false;
	return count_ns(folder.st_mtim) >= since_ns && count_ns(file.st_ctim) >= since_ns &&
	       (has_merged || count_ns(file.st_ctim) != count_ns(file.st_mtim));
}

/* An increment has a table that was created during its backup as TABLE.new. mariadb-backup moves
 * that into the full backup before it loads the plugin, and notes it only in memory: a second run
 * would delete it as a dropped table. */
static void return_new_tables(const char *increment, bool has_merged)
{
	glob_t tables;
	int64_t since_ns = find_process_start_ns();
	if (glob("*/*.ibd", 0, NULL, &tables) != 0)
		return;
	for (char **table = tables.gl_pathv; *table; table++) {
		char origin[PATH_MAX];
		snprintf(origin, sizeof origin, "%s/%.*s.new", increment,
		         (int)(strlen(*table) - strlen(".ibd")), *table);
		if (was_moved(*table, increment, since_ns, has_merged) &&
		    rename(*table, origin) != 0)
			server_log(SERVER_ERROR,
			           "cannot move %s back to %s: %s; do that before the next try",
			           *table, origin, strerror(errno));
	}
	globfree(&tables);
}

void prepare_abandon(const char *increment, bool has_merged)
{
	static pthread_mutex_t first_thread = PTHREAD_MUTEX_INITIALIZER;
	pthread_mutex_lock(&first_thread);
	if (increment)
		return_new_tables(increment, has_merged);
	server_log(SERVER_ERROR,
	           "the backup is not prepared, because %s; correct that, and repeat this command",
	           has_merged ? "the key file is older than its data"
	                      : "the plugin has no keys for it");
	_exit(EXIT_FAILURE);
}
