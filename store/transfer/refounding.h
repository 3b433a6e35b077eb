/* Refounding restarts a cluster from a single node: `cratond restore` does it from a backup, and
 * `cratond recover` from one surviving node. The cluster keeps its id, but begins a new *era*.
 *
 * An era is a number: the Unix time in microseconds at which it began. The Raft log continues at
 * that index. This is above every index that was ever used, even by lost nodes and in lost eras,
 * provided that no cluster averages more than a million changes a second. That has these effects:
 *
 * - An application that has seen later changes than the restored ones is still answered.
 * - Members of an older era look out of date to every release. Releases that know eras also refuse
 *   them.
 * - If a backup is restored on several hosts by mistake, applications use only the latest restore.
 *
 * Applications never go back to a lower era. So an era that a wrong clock has put into the future
 * stays valid, and the next era begins above it.
 *
 * Applications may still hold numbers from the lost changes, so a new era avoids giving them out
 * again. A slot's next login counter is above the era. New slot ids count from
 * 100000000 + era mod 1999999973, so two eras with 10 new slots each overlap with a chance of 1 in
 * 100 million. The id of a lost member may be given out again, because nodes refuse that member by
 * its era, and the library knows members only by name. */
#pragma once
#include "store/directory.h"

struct conversion;

/* The position of the last log entry that a log, a directory or a backup contains. */
struct directory_place {
	/* The entry's era (which restore or recovery it follows), and its log index. */
	uint64_t era, index;

	/* The time at which the entry was proposed, by its leader's wall clock. */
	int64_t time_ms;
};

/* The parameters for restarting a cluster from one node. refounding_begin sets `era` and `now_ms`,
 * and the caller sets the other fields. */
struct refounding {
	/* The number of the new era, the period of the cluster's life that this restart begins. It
	 * is also the index at which the log continues. */
	uint64_t era;

	/* The current wall clock time. If the time of the directory's last log entry or `backup_ms`
	 * is in the future, the directory stores this time in its place. */
	int64_t now_ms;

	/* The Unix user id of the operator who runs the command, for the audit trail. */
	uint32_t caller;

	/* True to end all logins to all slots. */
	bool ends_logins;

	/* The conversion to a new domain (store/transfer/conversion.h), which also ends all logins.
	 * NULL if the cluster keeps its domain. */
	const struct conversion *conversion;

	/* A new id for the cluster, if it is to be a separate copy of the original. NULL if the
	 * cluster keeps its id. */
	const struct id *cluster;

	/* The wall clock time at which the restored backup was taken. 0 for a recovery, which uses
	 * no backup. */
	int64_t backup_ms;

	/* The name, addresses and id of this node, which becomes the only member. If its id is 0,
	 * it gets the next unused id. */
	const Craton__Member *self;

	/* This node's certificate, or NULL. It is recorded if the cluster has revoked the node's
	 * name, as it does when it replaces a member. Further nodes would refuse this one
	 * otherwise. A key that was revoked itself stays revoked. */
	const Craton__CertificateInfo *certificate;

	/* An array of `other_count` former members, including removed ones, for which the directory
	 * may have no record. They are recorded as removed, like the members that it has records
	 * of. */
	Craton__Member *const *others;
	size_t other_count;
};

/* Initialises `out`, and chooses the number of the new era, the period of the cluster's life that a
 * restore or recovery begins. `last` is the position at which the old log ends. Normally the number
 * is `now_us`, the wall clock time in microseconds. If the clock is not past last->era and
 * last->index, a number well above both is chosen. last->time_ms is not used. */
void refounding_begin(struct refounding *out, const struct directory_place *last, int64_t now_us);

/* Prepares `directory` for restarting the cluster from this node alone, after a restore or
 * recovery. All changes are made in one transaction. The applied index becomes refounding->era, and
 * the cluster's level (format version) becomes LEVEL_KNOWN. refounding->self becomes the only
 * member, and *id gets its id. All other members are removed for good.
 *
 * No running node may use the directory, and after an error the caller can only close it. Returns
 * ERR_CONFIG if refounding->self is invalid or refounding->era is not above the applied index. It
 * can also return ERR_IO, ERR_NO_MEMORY and ERR_DAMAGED. */
enum err directory_refound(struct directory *directory, const struct refounding *refounding,
                           uint64_t *id, struct complaint *complaint);

/* Copies the directory file of a stopped node from the state folder `from` to the folder `to`,
 * which must not have one. Returns ERR_DAMAGED if the source is missing or corrupt, or else ERR_IO
 * or ERR_NO_MEMORY on failure. */
enum err directory_copy(const char *from, const char *to, struct complaint *complaint);

/* Returns the index and time of the last log entry applied to `directory`, and its era (which
 * restore or recovery it follows). No other thread may write the directory during the call. */
struct directory_place directory_last_place(const struct directory *directory);

/* Returns the cluster's era, a number that grows with each restore or recovery. It is 0 until the
 * first of them. Any thread may call this. It only reads an atomic variable. */
uint64_t directory_era(struct directory *directory);
