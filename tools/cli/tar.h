/*
 * Writes and reads tar archives of regular files in memory. The format is that of
 * pax(1), "ustar Interchange Format".
 */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"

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

/* A regular file that was read from an archive. */
struct tar_member {
	/* The file's name, which has no slash. */
	char name[101];

	/* The owner's name, or its number if the archive has no name. */
	char user[TAR_USER_SIZE_MAX + 2];

	/* The file's contents, which point into the archive. */
	struct bytes content;
};

/*
 * Reads the next file of an archive without folders. It skips the folder ".", a leading "./" and
 * the extended headers of pax. Returns ERR_NOT_FOUND at the archive's end. Returns ERR_MALFORMED
 * for a damaged archive, a path, a link or any other kind of member.
 */
enum err tar_read_member(struct cursor *archive, struct tar_member *out,
                         struct complaint *complaint);
