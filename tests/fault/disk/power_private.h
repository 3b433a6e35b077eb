/* Shared by power_sync.c, which records syncs, and power_fail.c, which rebuilds the root. */
#pragma once
#include "tests/fault/disk/power.h"
#include <errno.h>
#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POWER_BLOCK_SIZE 4096

struct inode_id {
	uint64_t number;
	int64_t born_ns;
};

/* A name in a folder. The record of a synced folder is an array of these. */
struct folder_entry {
	struct inode_id folder, inode;
	int64_t synced_ns;
	uint32_t mode;
	uint32_t has_other_names;
	char name[NAME_MAX + 1];
};

struct folder_entries {
	struct folder_entry *at;
	size_t count;
};

/* Ends the process unless `is_done`. */
static inline void power_require(bool is_done, const char *action, const char *name)
{
	if (is_done)
		return;
	fprintf(stderr, "power failure model: cannot %s %s: %s\n", action, name, strerror(errno));
	abort();
}

__attribute__((format(printf, 2, 3))) void power_format_path(char path[PATH_MAX],
                                                             const char *format, ...);
void power_record_path(char path[PATH_MAX], const char *root, struct inode_id inode);
struct inode_id power_identify(int fd);
void power_append_entry(struct folder_entries *entries, const struct folder_entry *entry);
/* The present entries of an open folder; free(at). */
struct folder_entries power_list_folder(int fd);
/* Accepts a path that does not exist. */
void power_remove_tree(const char *path);
