/* The next contents of a state folder: built beside the present ones, then adopted as a whole. A
 * process that is killed at any moment leaves the old contents or the new ones.
 *
 * They are built in the folder `next`. Once all of it is on the disk it is renamed to `adopted`,
 * and from then on the new contents are the node's: its files take the places of the old ones, in
 * steps that can be repeated. A start that finds `adopted` finishes this first, and removes a
 * `next` that was never finished. The functions that change something need the state folder's
 * lock. */
#pragma once
#include "common/base/err.h"
#include "common/base/path.h"

/* Makes an empty folder for the next contents. *path: free(). ERR_IO, ERR_NO_MEMORY. */
enum err state_next_begin(const char *folder, char **path, struct complaint *complaint);
/* Removes what was built and is not adopted. */
void state_next_drop(const char *folder);
/* What was built is complete, and no file in it is open. ERR_IO: the complaint says whether it is
 * adopted all the same, so that the next start finishes it. */
enum err state_next_adopt(const char *folder, struct complaint *complaint);
/* For each start, before anything in the folder is used: finishes what was adopted, removes what
 * was not. */
enum err state_next_finish(const char *folder, struct complaint *complaint);

/* The path from which to read a file of the state folder. Without the lock, an adopted file may not
 * be in its place yet. */
struct path state_next_find_file(const char *folder, const char *name);
