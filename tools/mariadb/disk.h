/* SPDX-License-Identifier: GPL-2.0-only */
/* Reads and writes whole files for the MariaDB plugin, so that a crash never leaves a file half
 * written. All paths must be absolute. Each function returns 0 on success, or an errno value. */
#pragma once
#include <limits.h>
#include <stddef.h>

/* Reads the file at `path` into `data`, and sets *size to its length. Returns 0 or an errno value,
 * which is EFBIG if the file has `capacity` bytes or more. */
int disk_read(const char *path, char *data, size_t capacity, size_t *size);

/* Follows the links at the end of `path`, also to a missing file. Root follows another user's link
 * only to that user's file. Otherwise the result is EPERM, and `out` is a copy of `path`. */
int disk_resolve(const char *path, char out[PATH_MAX]);

/* Creates or replaces the file that disk_resolve finds, atomically, and syncs it and its folder. An
 * existing file keeps its mode and access control list, and its owner and group as far as this
 * process can set them. A new file gets the mode 0600. Only one process may write a file at a time.
 */
int disk_replace(const char *given, const char *data, size_t size);

/* Syncs the file at `path` and its folder to disk. Returns 0 or an errno value. */
int disk_sync_file(const char *path);

/* Locks the folder that contains `path`, with the same lock that `craton key rewrap` takes. The
 * lock lasts until the caller closes the descriptor *folder. Returns 0 or an errno value, which is
 * EWOULDBLOCK if another process holds the lock. */
int disk_lock_folder(const char *path, int *folder);
