/* Replaces the contents of a node's state folder atomically. If the process is killed at any
 * moment, the node has either the old contents or the new ones.
 *
 * The caller builds the new contents in the subfolder `next`. Once they are on disk, `next` is
 * renamed to `adopted`, and from that moment the new contents count. Their files are then moved
 * over the old ones, in steps that can be repeated. A node that starts and finds `adopted`
 * completes these moves first. It removes an unfinished `next`.
 *
 * The caller of a function that changes the folder must hold the state folder's lock. */
#pragma once
#include "common/base/err.h"
#include "common/base/path.h"

/* The file in which `cratond domain replace` notes the domain that it creates. The note is about
 * the old contents, so it is removed with them. */
#define STATE_NEXT_DOMAIN_NOTE "next-domain"

/* Creates an empty subfolder in which the caller builds the state folder's new contents. Stores its
 * path in *path, which the caller frees. Returns ERR_IO or ERR_NO_MEMORY on failure. */
enum err state_next_begin(const char *folder, char **path, struct complaint *complaint);

/* Discards the new contents that were built since state_next_begin, unless state_next_adopt has
 * already committed them. */
void state_next_drop(const char *folder);

/* Commits the files that the caller has built since state_next_begin as the state folder's new
 * contents, and moves them over the old files. The new contents must be complete, and none of their
 * files may be open.
 *
 * Returns ERR_IO on failure. The error message then says whether the new contents were committed
 * nevertheless. If so, the node's next start completes the move. */
enum err state_next_adopt(const char *folder, struct complaint *complaint);

/* Cleans up after an interrupted replacement of the state folder's contents. Committed contents are
 * moved into place, and uncommitted ones are removed. Call it at each start, before any file in the
 * folder is used. Returns ERR_IO on failure. */
enum err state_next_finish(const char *folder, struct complaint *complaint);

/* Returns the path from which to read the state folder's file `name`. If a replacement of the
 * folder's contents was interrupted, the current version of the file may still be in the subfolder
 * `adopted`, from which the new files are moved into place. Readers that do not hold the folder's
 * lock need this function. */
struct path state_next_find_file(const char *folder, const char *name);
