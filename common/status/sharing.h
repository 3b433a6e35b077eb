/* Finds the members that fail together, because they run on one host or use one device.
 *
 * Two members share a host if they report the same machine or the same kernel, and a device if
 * their tokens report the same model and serial number. Neither is a proof, so the owner's names in
 * cratond.conf decide where both members have one (common/status/marks.h).
 *
 * Only running members count, because the others have failed already. The functions are pure. */
#pragma once
#include "common/status/render.h"

/* A set of members. Bit i stands for the member i of the view. */
typedef uint64_t member_set;

/* The number of bits in a member_set, which is more than a cluster has members. */
#define MEMBER_SET_MAX 64

/* A host or a device on which two or more members depend. */
struct shared_part {
	/* The members that run on the host, or whose own token is the device. */
	member_set members;

	/* The members whose second token is the device. */
	member_set second_users;

	bool is_host;

	/* True if the owner has named the part for each of these members. */
	bool is_declared;
};

struct sharing {
	/* Each member uses at most three parts (a host and two tokens), and a shared part has at
	 * least two uses. */
	struct shared_part parts[3 * MEMBER_SET_MAX / 2];
	size_t count;

	/* The running members, and those of them that do not tell their host or second token. */
	member_set running, unknown;

	/* The number of hosts that the running members have, as far as they tell. */
	size_t hosts;

	/* As in the view, but tokens on one device count once. */
	size_t tokens, tokens_working;
};

/* `out` is empty unless an administrator's status has answered. */
void sharing_find(const struct cluster_view *view, struct sharing *out);

/* Returns true if the failure of `part` leaves no majority, although that of one voter would. */
bool sharing_stops_changes(const struct cluster_view *view, const struct shared_part *part);

/* Returns true if `part` has all members that serve, and these are more than one. */
bool sharing_stops_keys(const struct cluster_view *view, const struct shared_part *part);

/* Returns true if `part` has all working holders of `group`, and these are more than one. */
bool sharing_stops_holders(const struct cluster_view *view, const struct shared_part *part,
                           const Craton__HolderGroup *group);

/* Returns the names of `members`, such as "a, b and c". */
struct status_words sharing_name_members(const struct cluster_view *view, member_set members);
