/* Small files, whole. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include <sys/types.h>

/* ERR_NOT_FOUND, ERR_TOO_BIG (beyond buf->size_max), ERR_IO. */
enum err file_read(const char *path, struct buf *out);
/* Written beside, fsynced, renamed over: a reader sees the old or the new whole. */
enum err file_write(const char *path, const void *data, size_t size, unsigned mode);
/* The same for a file of this user and group; -1 leaves either to this process, as in chown(2). */
enum err file_write_owned(const char *path, const void *data, size_t size, unsigned mode,
                          uid_t user, gid_t group);
/* The same for a file that exists, and keeps its readers: owner, group, mode and access control
 * list. */
enum err file_replace(const char *path, const void *data, size_t size);
/* Repeats write(2) until all is written. False with errno. */
bool file_write_all(int fd, const uint8_t *data, size_t size);
/* The steps of file_write_owned before and after its rename, for a caller that names its drafts
 * itself. False with errno. */
bool file_fill(int fd, const void *data, size_t size, unsigned mode, uid_t user, gid_t group);
bool file_sync_folder_of(const char *path);
/* Renames within one folder, durably. ERR_IO. */
enum err file_rename(const char *from, const char *to);
/* Removes a file, durably. A missing one is no error. ERR_IO. */
enum err file_unlink(const char *path);
/* Removes what a file_write of this path left beside it when its process was killed; nobody writes
 * it at the moment. */
void file_sweep(const char *path);
/* mkdir -p with `mode` for what is made. The folder survives a power failure. */
enum err file_make_folder(const char *path, unsigned mode);
/* `folder`/`name`, or `name` if it is absolute; free(). NULL without memory. */
char *file_path(const char *folder, const char *name);
