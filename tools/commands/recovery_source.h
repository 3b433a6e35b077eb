/* Reads the state folder of a stopped node, from which `cratond recover` and `cratond domain
 * replace` refound the cluster (refound.h). */
#pragma once
#include "raft/refounding.h"
#include "store/cluster/members.h"
#include "tools/commands/refound.h"

struct recovery {
	struct refound refound;
	struct consensus_past past;

	/* The damage that was found. The text is empty if there is none. */
	struct complaint directory_damage, log_damage;

	/* The era in which the cluster went on without this node, or 0 if none is known. */
	uint64_t later_era;

	struct members records;

	/* The nodes of the Raft configuration that have no record, and their addresses. */
	Craton__Member configured[NODES_MAX];
	char addresses[NODES_MAX][ADDRESS_TEXT_SIZE];

	/* All members, from `records` and from `configured`. */
	Craton__Member **members;
	size_t member_count;

	/* The id of the node that wrote the folder. */
	uint64_t owner_id;

	/* This node. It points to `heir`, a new member, if the folder is a witness's. */
	const Craton__Member *self;
	Craton__Member heir;

	/* This node's address in the new era. The caller may change it before recovery_plan. */
	char address[ADDRESS_TEXT_SIZE];

	/* The copy of `self` with that address, which recovery_plan makes. */
	Craton__Member founder;
};

/* Copies the node's directory to refound.next, opens the copy, applies the whole log to it, and
 * lists the members. Call it after refound_begin. Damage to either the directory or the log is only
 * recorded. Returns ERR_REFUSED if the node was removed from its cluster. */
enum err recovery_read_folder(struct recovery *recovery);

/* Prepares `out`, which borrows from `recovery`, and returns the term for refound_finish. */
uint64_t recovery_plan(struct recovery *recovery, struct refounding *out);

/* Calls refound_end, frees the contents of `recovery`, and returns the exit status. */
int recovery_end(struct recovery *recovery, enum err err);
