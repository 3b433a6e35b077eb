/* A cluster that was restored from a backup, or recovered from one survivor, keeps its id and
 * begins a new *era*. An era is the Unix time in microseconds at which it began, and its log goes
 * on at that index: above any index that was ever given out, also by nodes and in eras of which
 * nothing is left, as long as no cluster changes its state more than a million times a second on
 * average. So an application that has seen more than what was restored is answered, members of an
 * older era are behind for every program, old ones included, and programs that know eras refuse
 * them. Where a backup is restored on several hosts at once, by mistake, applications use the
 * latest of them alone.
 *
 * Applications never go back to a lower era. So an era that a wrong clock has put into the future
 * stays, and the next one begins above it.
 *
 * Applications keep numbers from the lost history, so a new era does not give them out again. A
 * slot's next count of logins is above the era. Slot ids count from 100000000 + era mod 1999999973:
 * two eras with 10 new slots each overlap with a chance of 1 in 100 million. The id of a lost
 * member may be given again, because nodes refuse that member by its era, and the library knows
 * members only by name. */
#pragma once
#include "store/directory.h"

/* The last entry of a log, a directory or a backup. */
struct directory_place {
	uint64_t era, index;
	int64_t time_ms; /* when it was proposed, by its leader's clock */
};

struct refounding {
	uint64_t era;     /* and the index at which the log goes on */
	int64_t now_ms;   /* wall clock; no time in the directory stays later than this */
	uint32_t caller;  /* the user id for the audit trail */
	bool ends_logins; /* of all slots, and the tickets of release 0.1.0 (old_tickets.h) */
	/* a new id for the cluster, which is to be a copy; NULL: it keeps its id */
	const struct id *cluster;
	/* when the backup was taken that all this comes from; 0: it comes from none */
	int64_t backup_ms;
	/* the only member from now on: name, addresses, id (0: the next free one) */
	const Craton__Member *self;
	/* members, removed ones included, that the directory may have no records of; those it has
	 * are added */
	Craton__Member *const *others;
	size_t other_count;
};
/* The era that begins at `now_us`, a wall clock's time, or above the last era and index if the
 * clock is not past them. Entries' times do not count. */
void refounding_begin(struct refounding *out, const struct directory_place *last, int64_t now_us);
/* Gives the directory that place, level and era, and one member: all others are removed for good.
 * *id is that member's. One transaction; the directory is no running node's, and of no use after an
 * error. ERR_CONFIG, ERR_IO, ERR_NO_MEMORY, ERR_DAMAGED. */
enum err directory_refound(struct directory *directory, const struct refounding *refounding,
                           uint64_t *id, struct complaint *complaint);
/* Copies the directory of a node that is stopped from one folder to another that has none.
 * ERR_DAMAGED, ERR_IO, ERR_NO_MEMORY. */
enum err directory_copy(const char *from, const char *to, struct complaint *complaint);
/* Of a directory that no other thread writes. */
struct directory_place directory_last_place(const struct directory *directory);

/* The era as readers see it. Cheap: an atomic. */
uint64_t directory_era(struct directory *directory);
