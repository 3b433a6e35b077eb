/* Regular files in a tar archive: pax(1), "ustar Interchange Format". */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"

#define TAR_USER_SIZE_MAX 31
#define TAR_UID_MAX 07777777

struct tar_file {
	const char *folder; /* NULL: none */
	const char *name;   /* control characters are escaped, and the result is cut to 99 bytes */
	unsigned mode;
	/* the owner after root has unpacked it; NULL, or unknown on that host: `uid` */
	const char *user;
	unsigned uid;
	struct bytes content;
};

void tar_add_file(struct buf *archive, const struct tar_file *file);
void tar_add_end(struct buf *archive);
