#include "store/apply/holdings.h"
#include "common/messages/unpacking.h"
#include "store/approval/approval_private.h"
#include "store/cluster/members.h"
#include <stdlib.h>
#include <string.h>

/* A summary of the Holdings records of all members. In its Holdings, a member publishes its
 * resident keys (keys that stay in its own tokens), and the slots to which it offers them. */
struct holdings_summary {
	/* The serial number of the slot in question. `is_offered` becomes true if any member offers
	 * keys to that slot. */
	const char *serial;

	bool is_offered, has_second_token;
};

/* Returns true if the member offers resident keys to the slot with this `serial`. If a member's
 * list of such slots is too long to publish, it sets `has_offers` and leaves the list empty. It
 * then counts as offering keys to every slot. */
static bool has_offer(const Craton__Holdings *holdings, const char *serial)
{
	for (size_t i = 0; i < holdings->n_offered_slots; i++)
		if (strcmp(holdings->offered_slots[i], serial) == 0)
			return true;
	return holdings->has_offers && holdings->n_offered_slots == 0;
}

static enum err add_holdings(void *context, const char *name, const struct bytes *value)
{
	struct holdings_summary *summary = context;
	struct unpacking unpacking;
	(void)name;

	unpacking_begin(&unpacking, SIZE_MAX);
	Craton__Holdings *holdings = craton__holdings__unpack(&unpacking.allocator, value->size,
	                                                      value->data);
	if (!holdings)
		return unpacking.has_no_memory ? ERR_NO_MEMORY : ERR_OK;

	if (holdings->has_second_token)
		summary->has_second_token = true;
	if (has_offer(holdings, summary->serial))
		summary->is_offered = true;

	craton__holdings__free_unpacked(holdings, NULL);
	return ERR_OK;
}

static enum err read_summary(struct directory *directory, struct holdings_summary *summary)
{
	if (directory->level < RESIDENT_LEVEL)
		return ERR_OK;
	return settings_visit(&directory->writer, SETTING_HOLDINGS, add_holdings, summary);
}

enum err holdings_find_second_token(struct directory *directory, bool *has)
{
	struct holdings_summary summary = { .serial = "" };
	enum err err = read_summary(directory, &summary);
	*has = summary.has_second_token;
	return err;
}

enum err holdings_find_offer(struct directory *directory, const struct slot_record *slot,
                             bool *is_offered)
{
	struct holdings_summary summary = { .serial = slot->serial };
	enum err err = read_summary(directory, &summary);
	*is_offered = summary.is_offered;
	return err;
}

enum err holdings_judge_sender(struct directory *directory, const Craton__Event *event,
                               const struct slot_record *slot, bool *is_restricted)
{
	*is_restricted = false;
	if (event_is_from_root(event))
		return ERR_OK;
	return holdings_find_offer(directory, slot, is_restricted);
}

enum err holdings_judge_setting(struct directory *directory, const char *name, bool *is_late)
{
	struct members members;
	if (directory->level < RESIDENT_LEVEL || !setting_is_of_type(name, SETTING_HOLDINGS))
		return ERR_OK;

	enum err err = members_load(&directory->writer, &members);
	if (err != ERR_OK)
		return err;

	uint64_t id = strtoull(name + strlen(SETTING_HOLDINGS), NULL, 10);
	const Craton__MemberRecord *record = members_find_id(&members, id);
	*is_late = record && member_is_removed(record->member);
	members_finish(&members);
	return ERR_OK;
}
