/* SPDX-License-Identifier: GPL-2.0-only */
/* Whole files that survive a crash. Paths are absolute. Each function returns 0 or an errno. */
#pragma once
#include <stddef.h>

/* EFBIG: the file has `capacity` bytes or more. */
int disk_read(const char *path, char *data, size_t capacity, size_t *size);
/* Replaces or creates the file atomically, by way of PATH.new, and syncs it and its folder. It
 * keeps its mode. */
int disk_replace(const char *path, const char *data, size_t size);
/* Syncs a file and its folder. */
int disk_sync_file(const char *path);
/* Locks the file's folder, as `craton key rewrap` does, until *folder is closed. EWOULDBLOCK:
 * another process has the lock. */
int disk_lock_folder(const char *path, int *folder);
