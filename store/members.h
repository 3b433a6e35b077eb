/* The nodes of the cluster as it wants them: one record for each node that ever belonged to it. The
 * leader makes the Raft configuration follow the records (membership.h of the node), so a change is
 * complete once it is committed, whichever node it was asked of and whatever fails next.
 *
 * Ids count up and none is given twice. A record that says MEMBER_REMOVED stays, and never changes
 * again: it keeps the node out.
 *
 * Clusters have records from MEMBERS_LEVEL on (store/level.h). The founders' are made by the leader
 * when the gate opens. */
#pragma once
#include "store/directory.h"

#define MEMBER_ADDRESS_MAX 264 /* bytes of "[HOST]:PORT" */
/* members that are to vote: removing one is refused where fewer would be left */
#define MEMBER_VOTERS_MIN 2

struct members {
	Craton__MemberRecord **list; /* by id */
	size_t count;
	uint64_t version; /* index of the last change of any; 0: there are no records yet */
};

/* ERR_NO_MEMORY, ERR_IO. `out` is to be released after ERR_OK. */
enum err members_read(struct directory *directory, struct members *out);
void members_release(struct members *members);
/* NULL if there is none. By name: the one that was not removed. */
const Craton__MemberRecord *members_find_id(const struct members *members, uint64_t id);
const Craton__MemberRecord *members_find_name(const struct members *members, const char *name);
bool member_is_removed(const Craton__Member *member);
/* It is admitted and no witness, so its token was given the domain keys. */
bool member_has_token(const Craton__Member *member);
/* Its removal is refused: the members' last copy of the domain keys would go with it. */
bool members_is_last_token(const struct members *members, const Craton__Member *member);
/* Has the cluster removed the node of this id, as far as is applied here? */
bool directory_has_removed(struct directory *directory, uint64_t id);
/* Is the member of this id a witness, as far as is applied here? */
bool directory_has_witness(struct directory *directory, uint64_t id);
/* members.version, cheap: an atomic. */
uint64_t directory_members_version(struct directory *directory);

/* The event that makes or changes a record (MemberChanged in events.proto); valid as long as
 * `member` is. Outcomes: OUTCOME_CONFLICT where the record is of another version, the node was
 * removed, or another member has its name or address; OUTCOME_MALFORMED. A new member that is there
 * already, with the same name and address, keeps its id. */
struct member_event {
	Craton__MemberChanged change;
	Craton__Event event;
};
void member_event_init(struct member_event *out, const Craton__Member *member, uint64_t version,
                       uint64_t above);
