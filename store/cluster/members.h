/* The cluster's list of members. The directory has one record for each node that has ever belonged
 * to the cluster. The records state the intended membership, and the leader adjusts the Raft
 * configuration to match them (node/reconcile/membership.h). So a change of membership cannot be
 * lost once its record is committed, whichever node received the request and whatever fails next.
 *
 * Ids count upwards and are never reused. The record of a removed member (MEMBER_REMOVED) stays and
 * never changes again. It keeps that node from coming back.
 *
 * The records exist once the cluster's level (the version of its formats) has reached MEMBERS_LEVEL
 * (store/level.h). At that point the leader writes the records of the nodes that founded the
 * cluster. */
#pragma once
#include "store/directory.h"

/* The maximum length in bytes of a member's address, "[HOST]:PORT". */
#define MEMBER_ADDRESS_MAX 264

/* A voter cannot be removed, or made a learner, if fewer voters than this would be left. */
#define MEMBER_VOTERS_MIN 2

/* A copy of all member records, including those of invited and removed members. */
struct members {
	/* An array of `count` records, sorted by member id. */
	Craton__MemberRecord **list;
	size_t count;

	/* The log index of the last change to any record. 0 if there are no records yet. */
	uint64_t version;
};

/* Reads all member records into `out`. After ERR_OK the caller frees them with members_finish. Any
 * thread may call this. Returns ERR_NO_MEMORY or ERR_IO on failure. */
enum err members_read(struct directory *directory, struct members *out);

/* Frees the records in `members`, and leaves the struct empty. */
void members_finish(struct members *members);

/* Returns the record of the member with this `id`, even if it was removed. Returns NULL if there is
 * none. */
const Craton__MemberRecord *members_find_id(const struct members *members, uint64_t id);

/* Returns the record of the member called `name`, or NULL if there is none. Removed members are
 * skipped. */
const Craton__MemberRecord *members_find_name(const struct members *members, const char *name);

/* Returns the record of the member called `name`, or else that of the removed member that had this
 * name last. Returns NULL if there is neither. */
const Craton__MemberRecord *members_find_latest(const struct members *members, const char *name);

/* Returns the id for a new member, which is greater than `above` and than all recorded ids. */
uint64_t members_next_id(const struct members *members, uint64_t above);

/* Returns true if the cluster can do without `old`, which must point into `members`, and if no
 * other member has the name or the address of `successor`. `successor` is the record of an
 * invitation, with the id of `old` as a placeholder. */
bool members_allow_successor(const struct members *members, const Craton__Member *old,
                             const Craton__Member *successor);

/* Returns true if `member` was removed from the cluster (MEMBER_REMOVED). */
bool member_is_removed(const Craton__Member *member);

/* Returns true if `member` is admitted to the cluster and is not a witness (a voter without a
 * token). Such a member has a token that holds the domain keys, under which the cluster wraps all
 * other keys. */
bool member_has_token(const Craton__Member *member);

/* Returns true if `member` is the only member whose token holds the domain keys, under which the
 * cluster wraps all other keys. The cluster refuses to remove such a member, because no member
 * could unwrap those keys afterwards. */
bool members_is_last_token(const struct members *members, const Craton__Member *member);

/* Returns true if the member `id` was removed from the cluster, according to the log entries that
 * this node has applied. Returns false if the records cannot be read. */
bool directory_has_removed(struct directory *directory, uint64_t id);

/* Returns true if the member `id` is a witness (a voter without a token), according to the log
 * entries that this node has applied. Returns false if the records cannot be read. */
bool directory_has_witness(struct directory *directory, uint64_t id);

/* Returns the log index of the last change to any member record (members.version), without reading
 * the records. The call only reads an atomic variable. */
uint64_t directory_members_version(struct directory *directory);

/* An event that adds or changes a member record (MemberChanged in store/events.proto). `event` is
 * the message to propose. It points to `change`, so the struct must not be copied. */
struct member_event {
	Craton__MemberChanged change;
	Craton__Event event;
};

/* Fills `out` with an event that stores `member` as a member record. The event borrows `member`.
 * `version` is the version of the record on which a change is based.
 *
 * If member->id is 0, the event adds a new member, whose id will be greater than `above` and than
 * all recorded ids. If a member with the same name and address exists already, it keeps its id.
 *
 * The event ends with OUTCOME_MALFORMED if the record is invalid. It ends with OUTCOME_CONFLICT in
 * these cases:
 *
 * - The stored record has another version, or its member was removed.
 * - Another member has the same name or address.
 * - Fewer than MEMBER_VOTERS_MIN voters would be left.
 * - The last member with a token would be removed (from the format version WITNESS_LEVEL on). */
void member_event_init(struct member_event *out, const Craton__Member *member, uint64_t version,
                       uint64_t above);
