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

/* Sets *out to NULL if `value` is malformed. That is no error, because every node gets that same
 * result. */
static enum err unpack_holdings(const struct bytes *value, Craton__Holdings **out)
{
	struct unpacking unpacking;
	unpacking_begin(&unpacking, SIZE_MAX);

	*out = craton__holdings__unpack(&unpacking.allocator, value->size, value->data);
	return !*out && unpacking.has_no_memory ? ERR_NO_MEMORY : ERR_OK;
}

static enum err add_holdings(void *context, const char *name, const struct bytes *value)
{
	struct holdings_summary *summary = context;
	Craton__Holdings *holdings;
	(void)name;

	enum err err = unpack_holdings(value, &holdings);
	if (!holdings)
		return err;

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

/* ---- The keys of removed members */

/* Removes the ids in `taken` from `keys`. Both lists are in ascending order. */
static void subtract_keys(ProtobufCBinaryData *keys, const ProtobufCBinaryData *taken)
{
	size_t kept = 0, other = 0;
	for (size_t at = 0; at + ID_SIZE <= keys->len; at += ID_SIZE) {
		const uint8_t *key = keys->data + at;
		while (other + ID_SIZE <= taken->len &&
		       memcmp(taken->data + other, key, ID_SIZE) < 0)
			other += ID_SIZE;
		if (other + ID_SIZE <= taken->len && memcmp(taken->data + other, key, ID_SIZE) == 0)
			continue;

		memmove(keys->data + kept, key, ID_SIZE);
		kept += ID_SIZE;
	}
	keys->len = kept;
}

/* Takes the keys of `successor` off the list of the removed member `id`, and deletes a list that
 * has no key left. */
static enum err trim_former(struct directory *directory, uint64_t id,
                            const Craton__Holdings *successor)
{
	struct setting_name name = setting_name_member(SETTING_FORMER_HOLDINGS, id);
	Craton__Holdings *former = NULL;
	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);

	enum err err = setting_read(&directory->writer, name.text, &value);
	if (err == ERR_OK)
		err = unpack_holdings(&(struct bytes){ value.data, value.size }, &former);
	buf_finish(&value);
	if (!former)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	subtract_keys(&former->keys, &successor->keys);
	if (former->keys.len)
		err = table_setting_write_message(directory, name.text, &former->base);
	else
		err = table_setting_remove(directory, name.text);

	craton__holdings__free_unpacked(former, NULL);
	return err;
}

static enum err trim_predecessors(struct directory *directory, uint64_t id,
                                  const Craton__Holdings *holdings)
{
	struct members members;
	enum err err = members_load(&directory->writer, &members);
	if (err != ERR_OK)
		return err;

	const Craton__MemberRecord *successor = members_find_id(&members, id);
	for (size_t i = 0; successor && err == ERR_OK && i < members.count; i++) {
		const Craton__Member *member = members.list[i]->member;
		if (member_is_removed(member) && strcmp(member->name, successor->member->name) == 0)
			err = trim_former(directory, member->id, holdings);
	}

	members_finish(&members);
	return err;
}

enum err holdings_note_setting(struct directory *directory, const char *name,
                               const struct bytes *value)
{
	if (directory->level < LAYOUT_LEVEL || !setting_is_of_type(name, SETTING_HOLDINGS))
		return ERR_OK;

	Craton__Holdings *holdings;
	enum err err = unpack_holdings(value, &holdings);
	if (!holdings)
		return err;

	uint64_t id = strtoull(name + strlen(SETTING_HOLDINGS), NULL, 10);
	if (holdings->keys.len >= ID_SIZE)
		err = trim_predecessors(directory, id, holdings);

	craton__holdings__free_unpacked(holdings, NULL);
	return err;
}
