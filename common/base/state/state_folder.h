/* A node's state folder. One process uses it, it belongs to one node of one cluster, and it is
 * never taken for a new one.
 *
 * Two files record the owner. `node` holds id and name, and is written once the directory of
 * objects has been created. `state` holds the id, the cluster and the folder's incarnation under an
 * HMAC; its phase is "making" until the log has been created, then "ready". A file that is missing
 * after its step is damage. An interrupted step is repeated: nothing was promised to another node
 * by then. */
#pragma once
#include "common/base/path.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/secret.h"
#include <stdbool.h>
#include <stdint.h>

struct state_owner {
	uint64_t id; /* of the node */
	const char *name;
	const struct secret *secret; /* the cluster's */
};

enum state_folder_step {
	/* the directory of objects has to be created, then state_folder_claim */
	STATE_FOLDER_EMPTY,
	STATE_FOLDER_CLAIMED, /* the log has to be created, then state_folder_complete */
	STATE_FOLDER_COMPLETE,
};

/* Read only for callers. */
struct state_folder {
	char *path;
	int lock;
	struct state_owner owner; /* these three: set by state_folder_identify */
	enum state_folder_step step;
	/* random; from STATE_FOLDER_CLAIMED on. Peers refuse a node that returns with another
	 * one */
	struct id incarnation;
};

/* Creates the folder (0700) if there is none, locks it, finishes what was adopted (state_next.h)
 * and removes what interrupted writes left. ERR_BUSY: in use by another process; ERR_CONFIG: other
 * users can reach it; ERR_IO. The complaint says what to do, here and below. */
enum err state_folder_lock(const char *path, struct state_folder **out,
                           struct complaint *complaint);
void state_folder_unlock(struct state_folder *folder); /* accepts NULL */

/* Checks the owner and finds out the next step; removes the files of an interrupted one. The
 * owner's pointers must outlast the folder. ERR_CONFIG: it belongs to another node or cluster;
 * ERR_DAMAGED; ERR_IO. */
enum err state_folder_identify(struct state_folder *folder, const struct state_owner *owner,
                               struct complaint *complaint);
/* Whether it is another node's or cluster's: ERR_CONFIG. Changes nothing. ERR_NOT_FOUND,
 * ERR_DAMAGED: its file `state` can't tell; ERR_IO. */
enum err state_folder_compare(const struct state_folder *folder, const struct state_owner *owner,
                              struct complaint *complaint);
/* The directory of objects has been created. ERR_IO. */
enum err state_folder_claim(struct state_folder *folder, struct complaint *complaint);
/* The log has been created and is durable. ERR_IO. */
enum err state_folder_complete(struct state_folder *folder, struct complaint *complaint);

/* For a folder in which a command has made both, directory and log: it is complete, and belongs to
 * this node, to which the cluster gave its id. ERR_IO, ERR_NO_MEMORY. */
enum err state_folder_own(const char *path, const struct state_owner *owner,
                          struct complaint *complaint);

/* These change nothing and need no lock. */
/* Whether a node has claimed the folder. */
bool state_folder_is_claimed(const char *path);
/* Whether a start would accept the folder for this node. ERR_NOT_FOUND: there is none yet;
 * ERR_CONFIG, ERR_IO. */
enum err state_folder_check(const char *path, uint64_t id, const char *name,
                            struct complaint *complaint);

/* The ids that the folder records for the node of this name; 0: none. */
struct state_ids {
	uint64_t given; /* by the cluster, to a node that joined */
	uint64_t owner; /* of the node that has claimed the folder */
};
/* ERR_IO, ERR_NO_MEMORY. */
enum err state_folder_ids(const char *path, const char *name, struct state_ids *out,
                          struct complaint *complaint);
/* The name of the node that has claimed the folder; empty if it is not known. */
struct path state_folder_name_owner(const char *path);
/* Records the id that the cluster gave to this node. Call it with the folder locked. ERR_IO,
 * ERR_NO_MEMORY. */
enum err state_folder_give_id(const char *path, uint64_t id, const char *name,
                              struct complaint *complaint);

/* An empty file that tells commands that the node has ended because it no longer belongs to its
 * cluster. */
#define STATE_FOLDER_REMOVED "removed"

/* ERR_DAMAGED: "FILE: what is wrong. What to do", for any file in a state folder. */
enum err complain_of_damage(struct complaint *complaint, const char *file, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
