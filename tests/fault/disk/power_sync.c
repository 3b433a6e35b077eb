/* Records what each sync has made durable (power.h). Clocks and statx are called by number, because
 * libfaketime may be loaded too. */
#include "tests/fault/disk/power_private.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_SECOND 1000000000
#define COPY_SIZE ((size_t)16 * POWER_BLOCK_SIZE)

void power_format_path(char path[PATH_MAX], const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	int size = vsnprintf(path, PATH_MAX, format, arguments);
	va_end(arguments);
	power_require(size < PATH_MAX, "name", path);
}

void power_record_path(char path[PATH_MAX], const char *root, struct inode_id inode)
{
	power_format_path(path, "%s.synced/%" PRIu64 "-%" PRId64, root, inode.number,
	                  inode.born_ns);
}

/* ------------------------------------------------------------------ inodes */

static int64_t read_clock_ns(clockid_t clock)
{
	struct timespec now = { 0 };
	syscall(SYS_clock_gettime, clock, &now);
	return (int64_t)now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

static bool stat_inode(int folder, const char *name, struct statx *out)
{
	*out = (struct statx){ 0 };
	return syscall(SYS_statx, folder, name, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW,
	               STATX_BASIC_STATS | STATX_BTIME, out) == 0;
}

/* Waits for the clock tick after the birth, so that a later file with the same number has a later
 * birth time. */
static struct inode_id settle_id(const struct statx *status)
{
	struct inode_id id = { status->stx_ino, status->stx_btime.tv_sec * NS_PER_SECOND +
		                                        status->stx_btime.tv_nsec };
	for (int64_t ahead_ns;
	     (ahead_ns = id.born_ns - read_clock_ns(CLOCK_REALTIME_COARSE)) >= 0 &&
	     ahead_ns < NS_PER_SECOND;)
		usleep(1000);
	return id;
}

struct inode_id power_identify(int fd)
{
	struct statx status;
	power_require(stat_inode(fd, "", &status), "identify", "an open file");
	return settle_id(&status);
}

bool power_is_supported(const char *root)
{
	struct statx status;
	power_require(stat_inode(AT_FDCWD, root, &status), "identify", root);
	return status.stx_mask & STATX_BTIME;
}

/* ------------------------------------------------------------------ folders */

void power_append_entry(struct folder_entries *entries, const struct folder_entry *entry)
{
	struct folder_entry *grown = reallocarray(entries->at, entries->count + 1, sizeof *grown);
	power_require(grown, "list", entry->name);
	grown[entries->count++] = *entry;
	entries->at = grown;
}

struct folder_entries power_list_folder(int fd)
{
	struct folder_entries entries = { 0 };
	struct inode_id id = power_identify(fd);
	int own = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	power_require(own >= 0, "open", "a folder");
	DIR *folder = fdopendir(own);
	power_require(folder, "read", "a folder");
	for (struct dirent *found; (found = readdir(folder));) {
		struct statx status;
		if (strcmp(found->d_name, ".") == 0 || strcmp(found->d_name, "..") == 0 ||
		    !stat_inode(fd, found->d_name, &status))
			continue;
		power_require(S_ISREG(status.stx_mode) || S_ISDIR(status.stx_mode),
		              "model the file type of", found->d_name);
		struct folder_entry entry = { .folder = id,
			                      .inode = settle_id(&status),
			                      .mode = status.stx_mode };
		entry.has_other_names = S_ISREG(status.stx_mode) && status.stx_nlink > 1;
		snprintf(entry.name, sizeof entry.name, "%s", found->d_name);
		power_append_entry(&entries, &entry);
	}
	closedir(folder);
	return entries;
}

/* A listing can miss a file that another thread renames, so two listings in a row have to agree. */
static struct folder_entries list_stable(int fd)
{
	struct folder_entries entries = power_list_folder(fd);
	for (bool is_stable = false; !is_stable;) {
		struct folder_entries again = power_list_folder(fd);
		is_stable = again.count == entries.count &&
		            (!again.count ||
		             memcmp(again.at, entries.at, again.count * sizeof *again.at) == 0);
		free(entries.at);
		entries = again;
	}
	return entries;
}

/* Atomic, because the process may be killed at any moment. */
static void replace_file(const char *path, const void *data, size_t size)
{
	char draft[PATH_MAX];
	power_format_path(draft, "%s.new", path);
	int fd = open(draft, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	power_require(fd >= 0 && (!size || write(fd, data, size) == (ssize_t)size) &&
	                      close(fd) == 0 && rename(draft, path) == 0,
	              "write", path);
}

static void record_folder(int fd, const char *record)
{
	struct folder_entries entries = list_stable(fd);
	int64_t now_ns = read_clock_ns(CLOCK_MONOTONIC);
	for (size_t i = 0; i < entries.count; i++)
		entries.at[i].synced_ns = now_ns;
	replace_file(record, entries.at, entries.count * sizeof *entries.at);
	free(entries.at);
}

/* ------------------------------------------------------------------ files */

/* In place: a process that is killed here leaves some of the new blocks, as an interrupted fsync
 * does. */
static void copy_changes(int from, const char *record)
{
	char *present = malloc(2 * COPY_SIZE);
	if (!present)
		abort();
	int to = open(record, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	power_require(to >= 0, "open", record);
	char *recorded = present + COPY_SIZE;
	off_t offset = 0;
	ssize_t size;
	for (; (size = pread(from, present, COPY_SIZE, offset)) > 0; offset += size)
		if (pread(to, recorded, (size_t)size, offset) != size ||
		    memcmp(present, recorded, (size_t)size) != 0)
			power_require(pwrite(to, present, (size_t)size, offset) == size, "write",
			              record);
	power_require(size == 0 && ftruncate(to, offset) == 0 && close(to) == 0, "write", record);
	free(present);
}

/* Closing a second descriptor would release the process's record locks on the file. SQLite, which
 * has such locks, opens its files for reading too. */
static void record_file(int fd, const char *record)
{
	char link[PATH_MAX];
	power_format_path(link, "/proc/self/fd/%d", fd);
	int readable = (fcntl(fd, F_GETFL) & O_ACCMODE) == O_WRONLY
	                       ? open(link, O_RDONLY | O_CLOEXEC)
	                       : fd;
	power_require(readable >= 0, "read the file of", record);
	copy_changes(readable, record);
	if (readable != fd)
		close(readable);
}

static void record_inode(const char *root, int fd)
{
	char record[PATH_MAX];
	struct statx status;
	power_require(stat_inode(fd, "", &status), "identify", "an open file");
	power_record_path(record, root, settle_id(&status));
	if (S_ISDIR(status.stx_mode))
		record_folder(fd, record);
	else
		record_file(fd, record);
}

/* ------------------------------------------------------------------ cuts */

static void write_count(const char *path, unsigned long count)
{
	char text[32];
	replace_file(path, text, (size_t)snprintf(text, sizeof text, "%lu\n", count));
}

void power_cut_at(const char *root, unsigned sync)
{
	char path[PATH_MAX];
	power_format_path(path, "%s.synced/cut", root);
	if (sync)
		write_count(path, sync);
	else
		power_require(unlink(path) == 0 || errno == ENOENT, "remove", path);
}

/* True if this sync is the cut or comes after it. */
static bool count_sync_locked(const char *root)
{
	char path[PATH_MAX], text[32] = "";
	power_format_path(path, "%s.synced/cut", root);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	power_require(read(fd, text, sizeof text - 1) > 0 && close(fd) == 0, "read", path);
	unsigned long left = strtoul(text, NULL, 10);
	if (left)
		write_count(path, left - 1);
	return left <= 1;
}

static bool is_below(const char *root, int fd)
{
	char link[PATH_MAX], path[PATH_MAX] = "";
	size_t size = strlen(root);
	power_format_path(link, "/proc/self/fd/%d", fd);
	return readlink(link, path, sizeof path - 1) > 0 && strncmp(path, root, size) == 0 &&
	       (path[size] == '/' || path[size] == '\0');
}

bool power_sync(const char *root, int fd)
{
	char records[PATH_MAX];
	if (!is_below(root, fd))
		return false;
	power_format_path(records, "%s.synced", root);
	int lock = open(records, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	power_require(lock >= 0 && TEMP_FAILURE_RETRY(flock(lock, LOCK_EX)) == 0, "lock", records);
	if (count_sync_locked(root))
		kill(getpid(), SIGKILL);
	record_inode(root, fd);
	flock(lock, LOCK_UN); /* a child that was forked in between shares the descriptor */
	close(lock);
	return true;
}

/* ------------------------------------------------------------------ the beginning */

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *position)
{
	(void)status, (void)kind, (void)position;
	return remove(path);
}

void power_remove_tree(const char *path)
{
	power_require(nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS) == 0 || errno == ENOENT,
	              "remove", path);
}

static void record_tree(const char *root, int folder, const char *name, bool is_folder)
{
	int fd = openat(folder, name, O_RDONLY | O_CLOEXEC);
	power_require(fd >= 0, "open", name);
	record_inode(root, fd);
	struct folder_entries entries = is_folder ? power_list_folder(fd)
	                                          : (struct folder_entries){ 0 };
	for (size_t i = 0; i < entries.count; i++)
		record_tree(root, fd, entries.at[i].name, S_ISDIR(entries.at[i].mode));
	free(entries.at);
	close(fd);
}

void power_begin(const char *root)
{
	char records[PATH_MAX];
	power_format_path(records, "%s.synced", root);
	power_remove_tree(records);
	power_require(mkdir(records, 0700) == 0, "create", records);
	record_tree(root, AT_FDCWD, root, true);
}
