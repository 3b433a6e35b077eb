/* Compares the members' claims about the cluster, so that one captured or broken member cannot
 * block a command. A claim is false if two or more other members contradict it, each of them holds
 * a lease, and together they are a majority of the voters.
 *
 * These functions do no I/O and read no clock. */
#pragma once
#include "common/base/err.h"
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>

/* A member with a lease is never this many log entries behind another member of its era. */
#define CLAIM_LEAD_MAX 1000000

/* The claims of one member. All fields are zero for a member that has not replied, or whose claims
 * do not count. */
struct member_claim {
	uint64_t era, index;
	bool is_in_contact, is_witness;

	/* The number of voters, and the highest level of the member's release. */
	uint32_t voters, level_known;

	/* The member's status, or NULL if it was not fetched. The caller owns it. */
	const Craton__Status *status;
};

/* The claims of all members of one cluster. */
struct claims {
	const struct member_claim *list;
	size_t count;
};

/* Returns ERR_CLOSED if the node is older than the previous release. Its replies lack fields, which
 * a command would read as facts. `welcome` is the node's reply to a Hello that asks for its health,
 * and must pass this check before any other use. */
enum err claim_check_release(const Craton__Reply *welcome, struct complaint *complaint);

/* Returns the claims in `welcome`, which must be a reply that accepts a Hello. */
struct member_claim claim_read_welcome(const Craton__Reply *welcome);

/* Returns the subject of a false claim of `member`, such as "a log index", or NULL if there is
 * none. Statuses also differ for a moment after an election, so the caller looks twice. */
const char *claims_find_false(const struct claims *claims, size_t member);

/* Returns true if the members in contact are a majority without `member`. To count all members,
 * the caller passes claims->count. */
bool claims_have_majority(const struct claims *claims, size_t member);

/* Returns the log index that a current reply must have. The highest claim is left out if the others
 * have every acknowledged change without it, or if it is impossibly far ahead of them. */
uint64_t claims_find_index(const struct claims *claims);

/* Returns true if `index` is more than CLAIM_LEAD_MAX above `known`. */
bool claim_is_far_ahead(uint64_t index, uint64_t known);

/* The format of the message about a false claim. Its arguments are the result of claims_find_false
 * and the member's name. */
#define CLAIM_IS_FALSE \
	"it reports %s that a majority contradicts, and is left out; if its host may be " \
	"captured, run `craton certificate revoke node:%s`"
