/* Reads and writes small files in one piece. The functions that take a path sync what they write,
 * rename or unlink, so that the change survives a power failure. After ERR_IO, file_strerror(errno)
 * gives the reason. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include <sys/types.h>

/* Appends the whole file to `out`. Returns ERR_NOT_FOUND if the file does not exist, ERR_TOO_BIG if
 * `out` would grow beyond out->size_max, and ERR_IO or ERR_NO_MEMORY for other failures. */
enum err file_read(const char *path, struct buf *out);

/* Works like file_read on the rest of an open file. */
enum err file_read_all(int fd, struct buf *out);

/* Creates or replaces a file, with the promises in common/base/write/draft.h. `mode` is for a new
 * file. Returns ERR_IO on failure. */
enum err file_write(const char *path, const void *data, size_t size, unsigned mode);

/* Works like file_write with mode 0644, for a change to a file that another user's program reads,
 * such as settings. It fails if this process cannot give the new file the same readers. */
enum err file_replace(const char *path, const void *data, size_t size);

/* Works like strerror(3), but also explains why this thread's latest write was refused. */
const char *file_strerror(int number);

/* Calls write(2) until all `size` bytes are written. Returns false and sets errno on failure. */
bool file_write_all(int fd, const uint8_t *data, size_t size);

/* Syncs the folder that contains `path`, which makes the file's creation, renaming or removal
 * durable. Returns false and sets errno on failure. */
bool file_sync_folder_of(const char *path);

/* Gives a file or folder another name within its folder, and syncs that folder. It moves things
 * aside; new content goes through file_write. Returns ERR_IO on failure. */
enum err file_rename(const char *from, const char *to);

/* Makes a hard link, which the caller must sync. Returns ERR_IO on failure. */
enum err file_link(const char *from, const char *to);

/* Removes a file, and syncs its folder. A missing file is not an error. Returns ERR_IO on
 * failure. */
enum err file_unlink(const char *path);

/* Returns true only if the system says that there is no such file, and false after any other error.
 */
bool file_is_missing(const char *path);

/* Removes the drafts that killed writers have left in `folder`. */
void file_sweep(const char *folder);

/* Creates a folder and its missing parents, like `mkdir -p`, under the rule for links in
 * common/base/write/place.h. New folders get `mode`, and are synced so that they survive a power
 * failure. Returns ERR_IO on failure. */
enum err file_make_folder(const char *path, unsigned mode);

/* Returns the path `folder`/`name`, or a copy of `name` if `name` is absolute. The caller frees the
 * result. Returns NULL if memory runs out. */
char *file_path(const char *folder, const char *name);
