/* A power failure for the files below one folder, the root.
 *
 * Each fsync or fdatasync below the root copies the file's contents, or the folder's entries, into
 * ROOT.synced. A power failure rebuilds the root from these copies. No write is intercepted, so
 * none can be missed, whether it came from stdio, a mapping or another process. Data that is made
 * durable in another way (O_SYNC, msync, syncfs) counts as lost, which fails the test.
 *
 * As in POSIX, the sync of a file does not save its name, and the sync of a folder does not save
 * its files' contents. A rename is atomic. Every error ends the process with a message, and so does
 * anything below the root that is neither a file nor a folder. `root` is a canonical path. */
#pragma once
#include <stdbool.h>

/* The unsynced changes that reach the disk all the same. */
enum power_survivors {
	POWER_NOTHING,
	POWER_NAMES,     /* all creations, renames and removals, but no contents */
	POWER_REMOVALS,  /* only the removals */
	POWER_ADDITIONS, /* creations and renames, but no removals */
	POWER_BLOCKS,    /* all names, and half of the changed blocks of 4 KiB, chosen by a seed */
	POWER_SURVIVORS_COUNT,
};
extern const char *const power_survivors_names[POWER_SURVIVORS_COUNT];

/* False if the file system keeps no birth times. They tell a file from an earlier one with the same
 * inode number. */
bool power_is_supported(const char *root);
/* Counts everything below the root as synced. */
void power_begin(const char *root);
/* Stands in for fsync. False, without effect, if the file is not below the root. */
bool power_sync(const char *root, int fd);
/* The nth sync from now, and every later one, kills its process before it has an effect. 0 cancels
 * that. ROOT.synced/cut holds the count that is left. */
void power_cut_at(const char *root, unsigned sync);
/* Takes back the unsynced changes and begins again. Files that remain keep their inodes. No process
 * may have a file open below the root. */
void power_fail(const char *root, enum power_survivors survivors, unsigned seed);
