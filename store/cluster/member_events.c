/* Writes member records (store/cluster/members.h). It builds and applies the event MemberChanged,
 * and has the rules that a change of a member must obey. */
#include "store/cluster/members.h"
#include "store/event.h"
#include "store/parts.h"
#include <string.h>

/* Deletes the list of resident keys (keys in its own tokens) that the removed member `id` has
 * published. From the format level LAYOUT_LEVEL on, a copy is kept under another name. It shows
 * which of those keys a node that replaces the member still lacks. */
static enum err retire_holdings(struct directory *directory, uint64_t id)
{
	struct setting_name name = setting_name_member(SETTING_HOLDINGS, id);
	if (directory->level < LAYOUT_LEVEL)
		return table_setting_remove(directory, name.text);

	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);
	enum err err = setting_read(&directory->writer, name.text, &value);
	if (err == ERR_OK && value.size)
		err = table_setting_write(directory,
		                          setting_name_member(SETTING_FORMER_HOLDINGS, id).text,
		                          &(struct bytes){ value.data, value.size });
	buf_finish(&value);

	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	return table_setting_remove(directory, name.text);
}

enum err table_member_write(struct directory *directory, const Craton__Member *member,
                            uint64_t index)
{
	/* Only the fields that belong to a stored record are copied from `member`. */
	Craton__Member kept = CRATON__MEMBER__INIT;
	Craton__MemberRecord record = CRATON__MEMBER_RECORD__INIT;
	kept.id = member->id;
	kept.name = member->name;
	kept.address = member->address;
	kept.client_address = member->client_address;
	kept.stage = member->stage;
	kept.learner = member->learner;
	kept.is_revoked = member->is_revoked;
	kept.is_witness = member->is_witness;
	kept.replacement = member_is_removed(member) ? NULL : member->replacement;

	record.member = &kept;
	record.version = index;

	enum err err = table_setting_write_message(
		directory, setting_name_member(SETTING_MEMBER, kept.id).text, &record.base);
	if (err == ERR_OK && member_is_removed(member) && directory->level >= RESIDENT_LEVEL)
		err = retire_holdings(directory, kept.id);

	directory->members = index;
	directory->news.has_setting = true;
	return err;
}

enum err table_member_mark(struct directory *directory, const char *name, enum member_mark mark,
                           uint64_t index)
{
	struct members members;
	enum err err = members_load(&directory->writer, &members);
	if (err != ERR_OK)
		return err;

	const Craton__MemberRecord *record = members_find_name(&members, name);
	if (record && (mark != MEMBER_MARK_RECORDED || record->member->is_revoked)) {
		if (mark != MEMBER_MARK_KEY_REVOKED)
			record->member->is_revoked = mark == MEMBER_MARK_REVOKED;
		err = table_member_write(directory, record->member, index);
	}

	members_finish(&members);
	return err;
}

/* Returns true if another member that is not removed has the same name or address. */
static bool is_taken(const struct members *members, const Craton__Member *member)
{
	for (size_t i = 0; i < members->count; i++) {
		const Craton__Member *other = members->list[i]->member;
		if (other->id != member->id && !member_is_removed(other) &&
		    (strcmp(other->name, member->name) == 0 ||
		     strcmp(other->address, member->address) == 0))
			return true;
	}
	return false;
}

static bool is_to_vote(const Craton__Member *member)
{
	return member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED && !member->learner;
}

/* Returns true if this change of a member would leave fewer than MEMBER_VOTERS_MIN voters. This is
 * checked when the event is applied, because several nodes may be asked to remove members at the
 * same time, and only the log puts those removals in order. */
static bool costs_too_many_voters(const struct members *members, const Craton__Member *before,
                                  const Craton__Member *after)
{
	size_t left = 0;
	for (size_t i = 0; i < members->count; i++)
		left += members->list[i]->member != before && is_to_vote(members->list[i]->member);
	return is_to_vote(before) && !is_to_vote(after) && left < MEMBER_VOTERS_MIN;
}

bool members_allow_successor(const struct members *members, const Craton__Member *old,
                             const Craton__Member *successor)
{
	return !is_taken(members, successor) && !costs_too_many_voters(members, old, successor) &&
	       !members_is_last_token(members, old);
}

/* Returns true if the member is a witness after this change. The flag is set when an invited member
 * is admitted, and never changes later. Below WITNESS_LEVEL it is ignored, because nodes of earlier
 * releases drop the field. */
static bool is_witness_after(const struct directory *directory, const Craton__Member *before,
                             const Craton__Member *after)
{
	if (before->stage != CRATON__MEMBER_STAGE__MEMBER_INVITED ||
	    after->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
		return before->is_witness;
	return after->is_witness && directory->level >= WITNESS_LEVEL;
}

static enum err add_member(struct directory *directory, uint64_t index,
                           const Craton__MemberChanged *event, const struct members *members,
                           struct request_record *record)
{
	Craton__Member member = *event->member;
	const Craton__MemberRecord *present = members_find_name(members, member.name);
	bool is_same = present && strcmp(present->member->address, member.address) == 0;
	bool is_invited = is_same && present->member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED;
	if (event->above >= INT64_MAX || member.stage != CRATON__MEMBER_STAGE__MEMBER_INVITED)
		return ERR_OK;

	member.is_witness = false;
	member.replacement = is_same ? present->member->replacement : NULL;
	member.is_revoked = is_same && present->member->is_revoked;
	member.id = is_same ? present->member->id : members_next_id(members, event->above);

	record->outcome = is_taken(members, &member) ? OUTCOME_CONFLICT : OUTCOME_DONE;
	if (record->outcome == OUTCOME_CONFLICT ||
	    (is_same && !(is_invited && present->member->learner != member.learner)))
		return ERR_OK;
	return table_member_write(directory, &member, index);
}

static enum err change_member(struct directory *directory, uint64_t index,
                              const Craton__MemberChanged *event, const struct members *members,
                              struct request_record *record)
{
	const Craton__Member *member = event->member;
	const Craton__MemberRecord *present = members_find_id(members, member->id);
	if (present && (strcmp(present->member->name, member->name) != 0 ||
	                member->stage < present->member->stage))
		return ERR_OK;

	bool is_current = event->version == (present ? present->version : 0) &&
	                  !(present && member_is_removed(present->member));
	bool is_conflict =
		!is_current || (!member_is_removed(member) && is_taken(members, member)) ||
		(present && costs_too_many_voters(members, present->member, member)) ||
		(present && member_is_removed(member) && directory->level >= WITNESS_LEVEL &&
	         members_is_last_token(members, present->member));
	record->outcome = is_conflict ? OUTCOME_CONFLICT : OUTCOME_DONE;

	Craton__Member changed = *member;
	changed.replacement = present ? present->member->replacement : NULL;
	changed.is_revoked = present && present->member->is_revoked;
	changed.is_witness = present && is_witness_after(directory, present->member, member);
	return is_conflict ? ERR_OK : table_member_write(directory, &changed, index);
}

static enum err apply_member_changed(struct directory *directory, const Craton__Event *event,
                                     struct request_record *record)
{
	const Craton__MemberChanged *change = event->member_changed;
	struct members members;
	if (directory->level < MEMBERS_LEVEL || !change->member ||
	    !member_is_well_formed(change->member))
		return ERR_OK;

	enum err err = members_load(&directory->writer, &members);
	if (err != ERR_OK)
		return err;

	if (change->member->id)
		err = change_member(directory, record->index, change, &members, record);
	else
		err = add_member(directory, record->index, change, &members, record);

	members_finish(&members);
	return err;
}

static enum err read_before_change(struct event_record *record, const Craton__Event *event)
{
	return event->member_changed->member
	               ? audit_read_member(record, event->member_changed->member->id)
	               : ERR_OK;
}

/* Returns the audit trail's action for this change of a member's record, or NULL if there is none.
 * That is so in two cases: a node has written the first record for a member that founded the
 * cluster, or has announced its own address for clients. */
static const char *name_member_change(const Craton__Member *before, const Craton__Member *after)
{
	if (member_is_removed(after))
		return "member.remove";
	if (!before)
		return after->id ? NULL : "member.add";
	if (after->stage != before->stage)
		return "member.admit";
	if (after->learner != before->learner)
		return after->learner ? "member.set" : "member.promote";
	return strcmp(after->address, before->address) != 0 ? "member.move" : NULL;
}

static enum err record_change(struct event_record *record, const Craton__Event *event)
{
	const Craton__Member *member = event->member_changed->member;
	const char *action = name_member_change(record->before.member, member);
	if (!action && !record->directory->source)
		return ERR_OK;

	audit_detail_add(&record->detail, "address=%s learner=%s", member->address,
	                 member->learner ? "yes" : "no");
	if (record->before.member &&
	    is_witness_after(record->directory, record->before.member, member))
		audit_detail_add(&record->detail, " witness=yes");
	return audit_record_named(record, action ? action : "member.set", member->name);
}

const struct event_kind event_member_changed = { apply_member_changed, read_before_change,
	                                         record_change, EVENT_MAY_REVOKE };

void member_event_init(struct member_event *out, const Craton__Member *member, uint64_t version,
                       uint64_t above)
{
	craton__member_changed__init(&out->change);
	craton__event__init(&out->event);
	out->change.member = (Craton__Member *)(uintptr_t)member; /* packing only reads it */
	out->change.version = version;
	out->change.above = above;
	out->event.change_case = CRATON__EVENT__CHANGE_MEMBER_CHANGED;
	out->event.member_changed = &out->change;
}
