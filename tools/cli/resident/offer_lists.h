/* Asks all members that have a token which keys they offer as resident keys (docs/resident.md). */
#pragma once
#include "tools/cli/command.h"

/* One member's list of the keys that it offers. */
struct member_offers {
	char name[IDENTITY_NAME_MAX + 1];

	/* The member in the command's settings, or NULL if they have no address for it. */
	const struct client_member *member;

	/* The reply with the list, or NULL if there is none. `complaint` then has the reason, and
	 * begins with the member's name. */
	Craton__Reply *reply;
	struct complaint complaint;

	/* True if the member runs a release that this command does not support. */
	bool is_too_old;
};

struct offer_lists {
	/* The members, sorted by name. */
	struct member_offers members[MEMBERS_MAX];
	size_t count;
};

struct offer_query {
	/* True makes every member search its token and prove its attached keys first. */
	bool is_fresh;

	/* The slot for which the members also list what differs from their tokens, or 0. */
	uint32_t compared_slot;
};

/* Collects the members' lists. If
 * admin->needs_current is set, the list of a member without contact to a majority is left out.
 * Fails if no member gives a list. The caller calls offer_lists_finish also after an error. */
enum err offer_lists_fetch(struct admin *admin, struct offer_query query, struct offer_lists *out,
                           struct complaint *complaint);

void offer_lists_finish(struct offer_lists *lists);

/* Warns on stderr of each member whose list is missing, or may be incomplete. */
void offer_lists_warn_of_gaps(const struct offer_lists *lists);

/* Returns a new JSON array with each member's offers, or the reason why they are not known. */
json_t *offer_lists_to_json(const struct offer_lists *lists);
