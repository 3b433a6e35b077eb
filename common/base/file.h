/* Reads and writes small files in one piece. The functions that take a path sync what they write,
 * rename or unlink, so that the change survives a power failure. After ERR_IO, errno has the
 * reason. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include <sys/types.h>

/* Appends the whole file to `out`. Returns ERR_NOT_FOUND if the file does not exist, ERR_TOO_BIG if
 * `out` would grow beyond out->size_max, and ERR_IO or ERR_NO_MEMORY for other failures. */
enum err file_read(const char *path, struct buf *out);

/* Works like file_read on the rest of an open file. */
enum err file_read_all(int fd, struct buf *out);

/* Creates or replaces a file atomically, so a reader sees either the old or the new content. The
 * data is written to a temporary file in the same folder, synced, and renamed to `path`. Returns
 * ERR_IO or ERR_NO_MEMORY on failure. */
enum err file_write(const char *path, const void *data, size_t size, unsigned mode);

/* Works like file_write, and gives the file to `user` and `group`. As in chown(2), -1 leaves the
 * user or the group as this process would create it. */
enum err file_write_owned(const char *path, const void *data, size_t size, unsigned mode,
                          uid_t user, gid_t group);

/* Replaces an existing file as file_write does, so that the same users can read it afterwards. The
 * mode and the access control list are kept. The owner and the group are kept if this process is
 * root, or if read access depends on them. */
enum err file_replace(const char *path, const void *data, size_t size);

/* Calls write(2) until all `size` bytes are written. Returns false and sets errno on failure. */
bool file_write_all(int fd, const uint8_t *data, size_t size);

/* Sets the owner and the mode of the open file, writes `data` to it, and syncs it. This is the step
 * of file_write_owned before the rename, for a caller that creates its own temporary file. Returns
 * false and sets errno on failure. */
bool file_fill(int fd, const void *data, size_t size, unsigned mode, uid_t user, gid_t group);

/* Syncs the folder that contains `path`, which makes the file's creation, renaming or removal
 * durable. Returns false and sets errno on failure. */
bool file_sync_folder_of(const char *path);

/* Renames a file within one folder, and syncs that folder. Returns ERR_IO on failure. */
enum err file_rename(const char *from, const char *to);

/* Removes a file, and syncs its folder. A missing file is not an error. Returns ERR_IO on
 * failure. */
enum err file_unlink(const char *path);

/* Returns true only if the system says that there is no such file, and false after any other error.
 */
bool file_is_missing(const char *path);

/* Removes the temporary files that file_write leaves beside `path` if its process is killed. The
 * caller must ensure that no process is writing `path`. Does nothing if `path` contains no
 * slash. */
void file_sweep(const char *path);

/* Creates a folder and its missing parents, like `mkdir -p`. New folders get `mode`, and are synced
 * so that they survive a power failure. Returns ERR_IO or ERR_NO_MEMORY on failure. */
enum err file_make_folder(const char *path, unsigned mode);

/* Returns the path `folder`/`name`, or a copy of `name` if `name` is absolute. The caller frees the
 * result. Returns NULL if memory runs out. */
char *file_path(const char *folder, const char *name);
