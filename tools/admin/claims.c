#include "tools/admin/claims.h"
#include "common/wire/transport/call.h"
#include <string.h>

/* Returns true if `claim` cannot be true beside the claim of `rival`, which holds a lease. */
typedef bool contradiction(const struct member_claim *claim, const struct member_claim *rival);

enum err claim_check_release(const Craton__Reply *welcome, struct complaint *complaint)
{
	const Craton__NodeHealth *health = welcome->hello->health;
	if (!call_is_node_too_old(welcome))
		return ERR_OK;

	return complain(complaint, ERR_CLOSED,
	                "its cratond%s%.32s is too old for this craton, and must be upgraded. "
	                "Until then, use the craton of that release",
	                health ? " " : "", health ? health->version : "");
}

struct member_claim claim_read_welcome(const Craton__Reply *welcome)
{
	const Craton__NodeHealth *health = welcome->hello->health;
	struct member_claim claim = { .era = welcome->hello->era, .index = welcome->index };

	claim.is_in_contact = health->in_contact && !health->is_suspended &&
	                      health->voters_connected > health->voters / 2;
	claim.is_witness = health->is_witness;
	claim.voters = health->voters;
	claim.level_known = health->level_known;
	return claim;
}

bool claim_is_far_ahead(uint64_t index, uint64_t known)
{
	return index > known && index - known > CLAIM_LEAD_MAX;
}

/* If `contradicts` is NULL, every other member in contact counts. */
static bool is_outvoted(const struct claims *claims, size_t member, contradiction *contradicts)
{
	size_t rivals = 0;
	uint32_t voters = 0;

	for (size_t i = 0; i < claims->count; i++) {
		const struct member_claim *rival = &claims->list[i];
		if (i == member || !rival->is_in_contact)
			continue;
		if (contradicts && !contradicts(&claims->list[member], rival))
			continue;

		rivals++;
		if (rival->voters > voters)
			voters = rival->voters;
	}
	return rivals >= 2 && rivals > voters / 2;
}

bool claims_have_majority(const struct claims *claims, size_t member)
{
	return is_outvoted(claims, member, NULL);
}

/* ---- false claims */

static bool has_later_era(const struct member_claim *claim, const struct member_claim *rival)
{
	return claim->era > rival->era;
}

static bool has_far_index(const struct member_claim *claim, const struct member_claim *rival)
{
	return claim->era == rival->era && claim_is_far_ahead(claim->index, rival->index);
}

static bool are_statuses_current(const struct member_claim *claim, const struct member_claim *rival)
{
	return claim->era == rival->era && claim->status && claim->status->in_contact &&
	       rival->status && rival->status->in_contact;
}

static bool has_other_leader(const struct member_claim *claim, const struct member_claim *rival)
{
	if (!are_statuses_current(claim, rival))
		return false;

	const Craton__Status *status = claim->status;
	bool leads = strcmp(status->role, "leader") == 0;
	const char *leader = leads ? status->node : status->leader;
	return status->term != rival->status->term || strcmp(leader, rival->status->leader) != 0;
}

static bool has_other_level(const struct member_claim *claim, const struct member_claim *rival)
{
	return are_statuses_current(claim, rival) && claim->status->level != rival->status->level;
}

/* A majority alone cannot refute a later era, because the former members of a restored cluster may
 * still be a majority among themselves. But the log of a true era begins at the era's number. */
static bool may_be_restored(const struct claims *claims, size_t member)
{
	return claims->list[member].index >= claims->list[member].era;
}

const char *claims_find_false(const struct claims *claims, size_t member)
{
	if (is_outvoted(claims, member, has_later_era) && !may_be_restored(claims, member))
		return "a restore";
	if (is_outvoted(claims, member, has_far_index))
		return "a log index";
	if (is_outvoted(claims, member, has_other_leader))
		return "a leader or term";
	if (is_outvoted(claims, member, has_other_level))
		return "a level";
	return NULL;
}

/* ---- the index */

uint64_t claims_find_index(const struct claims *claims)
{
	if (!claims->count)
		return 0;

	size_t first = 0;
	for (size_t i = 1; i < claims->count; i++)
		if (claims->list[i].index > claims->list[first].index)
			first = i;

	uint64_t highest = claims->list[first].index;
	uint64_t second = 0;
	bool has_rival = false;
	for (size_t i = 0; i < claims->count; i++) {
		if (i == first)
			continue;
		has_rival |= claims->list[i].is_in_contact;
		if (claims->list[i].index > second)
			second = claims->list[i].index;
	}

	if (claims_have_majority(claims, first))
		return second;
	return has_rival && claim_is_far_ahead(highest, second) ? second : highest;
}
