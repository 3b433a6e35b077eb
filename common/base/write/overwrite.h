/* Writes that succeed on a full disk, because they reuse a file's block. A draft (draft.h) needs a
 * new block, and so does a file that was emptied: other users' files may have used up the space
 * that the emptying has freed. A file system that copies on write, such as btrfs, always needs
 * one. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stddef.h>

/* A kill or a power failure leaves a write within a file's first so many bytes whole or undone. */
#define FILE_SECTOR_SIZE 512

/* Overwrites the beginning of an open file, without a sync, and without moving its offset. Returns
 * false and sets errno on failure. */
bool file_overwrite(int fd, const void *data, size_t size);

/* Works like file_write, for at most FILE_SECTOR_SIZE bytes. On a full disk it overwrites and syncs
 * the present file. A power failure may then leave the new content with the old size. */
enum err file_write_sector(const char *path, const void *data, size_t size, unsigned mode);

/* Makes this process's id the content of an open lock file. If the disk is full and the file has no
 * block, it stays empty. Returns false and sets errno on any other failure. */
bool file_write_pid(int fd);
