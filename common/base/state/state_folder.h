/* A node's state folder holds its Raft log and its directory (the database of objects). This file
 * ensures that only one process uses the folder, that only the node and cluster that own it use it,
 * and that a used folder is never mistaken for a new one.
 *
 * Two files record the owner. The file `node` holds the node's id and name, and is written once the
 * directory has been created. The file `state` holds the id, the cluster and the folder's random
 * incarnation id, protected by an HMAC. Its phase is "making" until the log has been created, and
 * then "ready".
 *
 * If a file is missing although the setup step that creates it was completed, the folder is
 * damaged. An interrupted setup step is simply repeated, because the node has not yet promised
 * anything to another node.
 *
 * When a function fails, it writes an error message to `complaint` that tells the operator what to
 * do. */
#pragma once
#include "common/base/path.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/secret.h"
#include <stdbool.h>
#include <stdint.h>

/* Identifies the node and the cluster that a state folder belongs to. */
struct state_owner {
	/* The node's id. */
	uint64_t id;

	const char *name;

	/* The cluster secret, which all nodes of the cluster share. */
	const struct secret *secret;
};

/* Tells how far a state folder has been set up, and what the caller must do next. */
enum state_folder_step {
	/* The folder is new. The caller creates the database of objects, and then calls
	 * state_folder_claim. */
	STATE_FOLDER_EMPTY,

	/* The folder records which node owns it, but has no Raft log yet. The caller creates the
	 * Raft log, and then calls state_folder_complete. */
	STATE_FOLDER_CLAIMED,

	/* The database of objects and the Raft log have both been created. */
	STATE_FOLDER_COMPLETE,
};

/* A state folder that this process has locked. Callers may read the fields, but not change them. */
struct state_folder {
	char *path;

	/* The file descriptor of the lock file. */
	int lock;

	/* The node that the folder belongs to. state_folder_identify sets this field, `step` and
	 * `incarnation`. */
	struct state_owner owner;

	enum state_folder_step step;

	/* A random id that changes when the folder is wiped and set up again. Peers refuse a node
	 * that returns with a different incarnation. The field is valid once the folder records its
	 * owner (STATE_FOLDER_CLAIMED). */
	struct id incarnation;
};

/* Locks the state folder at `path`, and first creates it with mode 0700 if it is missing. Then
 * completes an interrupted replacement of its contents (common/base/state/state_next.h), and
 * removes the temporary files of interrupted writes.
 *
 * Returns ERR_BUSY if another process uses the folder, ERR_CONFIG if other users have access to it,
 * and ERR_IO or ERR_NO_MEMORY for other failures. */
enum err state_folder_lock(const char *path, struct state_folder **out,
                           struct complaint *complaint);

/* Releases the lock and frees `folder`, which may be NULL. */
void state_folder_unlock(struct state_folder *folder);

/* Checks that the folder belongs to `owner`, and sets folder->step to the next step of its setup.
 * If an earlier setup was interrupted, this call also removes the files of the unfinished step. The
 * name and the secret in `owner` are not copied, so they must outlive `folder`.
 *
 * Returns ERR_CONFIG if the folder belongs to another node or cluster, ERR_DAMAGED if a file is
 * missing or altered, and ERR_IO if a file cannot be read or written. */
enum err state_folder_identify(struct state_folder *folder, const struct state_owner *owner,
                               struct complaint *complaint);

/* Checks that the folder belongs to `owner`, and changes nothing. Returns ERR_CONFIG if it belongs
 * to another node or cluster. If the files that record the owner are missing, altered or
 * unreadable, returns ERR_NOT_FOUND, ERR_DAMAGED or ERR_IO respectively. */
enum err state_folder_compare(const struct state_folder *folder, const struct state_owner *owner,
                              struct complaint *complaint);

/* Records the folder's owner, and advances to STATE_FOLDER_CLAIMED. Call it after creating the
 * database of objects. Returns ERR_IO on failure. */
enum err state_folder_claim(struct state_folder *folder, struct complaint *complaint);

/* Records that the folder is fully set up, and advances to STATE_FOLDER_COMPLETE. Call it once the
 * new Raft log is on disk. Returns ERR_IO on failure. */
enum err state_folder_complete(struct state_folder *folder, struct complaint *complaint);

/* Marks the folder at `path` as fully set up and as belonging to `owner`, in one call. A command
 * uses this after it has built both the database of objects and the Raft log itself. This call also
 * records owner->id as the node id that the cluster has assigned, as state_folder_give_id does.
 * Returns ERR_IO or ERR_NO_MEMORY on failure. */
enum err state_folder_own(const char *path, const struct state_owner *owner,
                          struct complaint *complaint);

/* Returns true if a node has recorded itself as the folder's owner. It needs no lock. */
bool state_folder_is_claimed(const char *path);

/* Checks whether the node with this id and name could start with the folder at `path`. It changes
 * nothing and needs no lock. Returns ERR_NOT_FOUND if the folder does not exist yet, ERR_CONFIG if
 * it is another node's or other users have access, and ERR_IO if it cannot be read. */
enum err state_folder_check(const char *path, uint64_t id, const char *name,
                            struct complaint *complaint);

/* The node ids that a state folder records for one node name. An id is 0 if none is recorded. */
struct state_ids {
	/* The id that the cluster assigned to the node when it joined. */
	uint64_t given;

	/* The id under which the node has recorded itself as the folder's owner. */
	uint64_t owner;
};

/* Reads the ids that the folder records for the node called `name`. It needs no lock. Returns
 * ERR_IO or ERR_NO_MEMORY on failure. */
enum err state_folder_ids(const char *path, const char *name, struct state_ids *out,
                          struct complaint *complaint);

/* Returns the name of the node that owns the folder, or an empty text if the name is not known. It
 * needs no lock. */
struct path state_folder_name_owner(const char *path);

/* Records the id that the cluster has assigned to this node. The caller must hold the folder's
 * lock. Returns ERR_IO or ERR_NO_MEMORY on failure. */
enum err state_folder_give_id(const char *path, uint64_t id, const char *name,
                              struct complaint *complaint);

/* The name of an empty marker file in the state folder. It tells commands that the node has stopped
 * because it is not a member of its cluster any more. */
#define STATE_FOLDER_REMOVED "removed"

/* Writes the error message for a damaged file in a state folder, and returns ERR_DAMAGED. The
 * message has the form "FILE: what is wrong. What to do", and `format` gives what is wrong. */
enum err complain_of_damage(struct complaint *complaint, const char *file, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Removes the advice that complain_of_damage has added, for damage that has another remedy. */
void complaint_drop_folder_advice(struct complaint *complaint);

/* Returns the end of a complaint about a file of the folder that failed with the errno `error`. It
 * gives the remedy for a failing disk, and is empty for other errors. */
const char *state_folder_advise(int error);
