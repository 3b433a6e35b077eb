/*
 * Writes regular files into a tar archive in memory. The format is that of pax(1),
 * "ustar Interchange Format".
 */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"

#define TAR_USER_SIZE_MAX 31
#define TAR_UID_MAX 07777777

struct tar_file {
	/* The folder of the file within the archive, or NULL for none. */
	const char *folder;

	/*
	 * The file's name. In the archive, control characters are escaped and it is cut to 99
	 * bytes.
	 */
	const char *name;

	unsigned mode;

	/*
	 * The name of the user who owns the file after root has unpacked it. If it is NULL, or
	 * unknown on that host, `uid` applies.
	 */
	const char *user;

	unsigned uid;
	struct bytes content;
};

void tar_add_file(struct buf *archive, const struct tar_file *file);

/* Appends the two empty blocks that end an archive. */
void tar_add_end(struct buf *archive);
