/* Finds damage in the directory's file, and replaces a damaged file while the directory is open.
 *
 * Each read is checked (store/sql/page_guard.h), and returns ERR_DAMAGED if it meets a damaged
 * page. From then on the directory counts as damaged. It applies no more entries and gives no
 * snapshot or backup, but its sound pages can still be read. */
#pragma once
#include "store/directory.h"

/* Returns true if the directory counts as damaged. `what` then gets the file and the damage. It may
 * be NULL, which makes the call cheap. Any thread may call this. */
bool directory_is_damaged(struct directory *directory, struct complaint *what);

/* Returns true if a read by the calling thread has met damage since the last call. All that the
 * thread has concluded from its reads in that time must then be discarded. */
bool directory_take_failed_read(void);

/* Lets a long check leave the processor to other work. The check calls `pause` many times in a
 * millisecond, and ends with ERR_CLOSED if that returns false. */
struct check_pace {
	bool (*pause)(void *context);
	void *context;
};

/* Checks all rows and indexes, as at a start, while entries are applied. After ERR_DAMAGED the
 * directory counts as damaged. Other errors mean that the check could not be finished. `pace` may
 * be NULL. Any thread may call this. */
enum err directory_check(struct directory *directory, const struct check_pace *pace,
                         struct complaint *complaint);

/* Checks the unpacked snapshot in the file `path` in the same way. It must be of the log index
 * `index`. Returns ERR_REFUSED if a newer program wrote it. */
enum err directory_check_copy(struct directory *directory, const char *path, uint64_t index,
                              const struct check_pace *pace, struct complaint *complaint);

/* Returns the applied index that the closed, damaged directory in `folder` names under a valid
 * HMAC, or 0. All entries up to it are committed, but later ones may have been applied too. */
uint64_t directory_salvage_applied(const char *folder, const struct secret *secret);

/* Moves the closed directory in the folder `from` to the folder `to`, in place of the closed one
 * there. A crash leaves the old directory, the new one, or none. */
enum err directory_move(const char *from, const char *to, struct complaint *complaint);

/* Replaces the file of an open, damaged directory by the closed one in the folder `from`. Readers
 * wait until the call returns. Only the raft thread may call this, while consensus is suspended.
 * After an error the directory still counts as damaged, and the repair can be repeated. */
enum err directory_replace(struct directory *directory, const char *from,
                           struct complaint *complaint);
