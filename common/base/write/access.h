/* The owner, mode and access control list of a file that is written.
 *
 * A file that replaces another gets all three from it, and also its SELinux label and user
 * attributes, as far as this process may set them. There are three exceptions:
 *
 *   - A secret never inherits access for all users. If the old file gave such access, the new one
 *     is only for its owner, and for readers that were chosen: by an access control list, or as
 *     the group of a file of root's.
 *   - A secret is for its owner alone if it cannot keep its group, or cannot stay root's.
 *   - Under FILE_TRY_OWNER, another user's file passes nothing on to a secret. Otherwise that user
 *     could collect a new key by taking its name. In a folder like /tmp, this holds for all files.
 */
#pragma once
#include "common/base/write/place.h"

/* The rule for the owner and group of a replaced file. Only root can always keep them. */
enum file_owner_rule {
	/* They are kept as far as this process can, but a secret goes to no other user. */
	FILE_TRY_OWNER,

	/* They are kept as far as this process can. The caller knows that the old file's owner may
	 * have the content, for example because it is a copy of that user's file. */
	FILE_TRUST_OWNER,

	/* The write fails if they cannot be kept, and if that changes who can read the file. */
	FILE_KEEP_READERS,

	/* The write fails if they cannot be kept. */
	FILE_KEEP_OWNER,

	/* The file must belong to `user`. If the old file does not, it passes nothing on. */
	FILE_SET_OWNER,

	/* The old file passes nothing on. */
	FILE_RESET_ACCESS,
};

struct file_access {
	/* The mode of a new file, whatever the umask. Without S_IROTH, the content is a secret. */
	unsigned mode;

	/* The owner and group of a new file. As in chown(2), -1 leaves this process's. */
	uid_t user;
	gid_t group;

	enum file_owner_rule rule;
};

/* The access of a file that belongs to this process's user if it is new. */
#define FILE_ACCESS(mode, rule) ((struct file_access){ mode, (uid_t) - 1, (gid_t) - 1, rule })

/* Sets the access of the open file `fd`, which will replace `old`. `old` need not exist. Returns
 * false and sets errno on failure. */
bool file_access_apply(int fd, struct file_access access, const struct file_place *old);

/* Returns true if the same users can read a file with `mode` after a replacement, given whether
 * that keeps its owner and its group. */
bool file_access_keeps_readers(mode_t mode, bool keeps_user, bool keeps_group);
