#include "store/cluster/members.h"
#include "common/base/array.h"
#include "store/event.h"
#include "store/parts.h"
#include <stdlib.h>
#include <string.h>

bool member_is_removed(const Craton__Member *member)
{
	return member->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED;
}

bool member_has_token(const Craton__Member *member)
{
	return member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED && !member->is_witness;
}

const Craton__MemberRecord *members_find_id(const struct members *members, uint64_t id)
{
	for (size_t i = 0; i < members->count; i++)
		if (members->list[i]->member->id == id)
			return members->list[i];
	return NULL;
}

const Craton__MemberRecord *members_find_name(const struct members *members, const char *name)
{
	for (size_t i = 0; i < members->count; i++)
		if (!member_is_removed(members->list[i]->member) &&
		    strcmp(members->list[i]->member->name, name) == 0)
			return members->list[i];
	return NULL;
}

const Craton__MemberRecord *members_find_latest(const struct members *members, const char *name)
{
	const Craton__MemberRecord *found = members_find_name(members, name);
	for (size_t i = members->count; !found && i-- > 0;)
		if (strcmp(members->list[i]->member->name, name) == 0)
			found = members->list[i];
	return found;
}

void members_finish(struct members *members)
{
	for (size_t i = 0; i < members->count; i++)
		craton__member_record__free_unpacked(members->list[i], NULL);
	free(members->list);
	*members = (struct members){ .count = 0 };
}

/* ------------------------------------------------------------------ reading */

/* Appends the member record in the current row to `members`. Records are checked before they are
 * stored, so unpacking can fail only for lack of memory. */
static enum err add_record(sqlite3_stmt *statement, struct members *members)
{
	Craton__MemberRecord *record = column_unpack(statement, 0,
	                                             &craton__member_record__descriptor);
	if (!record || !record->member || !ARRAY_APPEND(members->list, members->count, record)) {
		craton__member_record__free_unpacked(record, NULL);
		return ERR_NO_MEMORY;
	}

	if (record->version > members->version)
		members->version = record->version;
	return ERR_OK;
}

enum err members_load(struct database *database, struct members *out)
{
	sqlite3_stmt *statement = database_statement(database, MEMBERS_ALL);
	enum err err = ERR_OK;
	*out = (struct members){ .count = 0 };

	while (err == ERR_OK && (err = database_step(database, statement)) == ERR_OK)
		err = add_record(statement, out);
	sqlite3_reset(statement);
	if (err == ERR_NOT_FOUND)
		return ERR_OK;

	members_finish(out);
	return err;
}

enum err members_read(struct directory *directory, struct members *out)
{
	struct database *reader = NULL;
	*out = (struct members){ .count = 0 };
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = members_load(reader, out);
	readers_return(directory->readers, reader);
	return err;
}

static bool test_member(struct directory *directory, uint64_t id,
                        bool (*test)(const Craton__Member *member))
{
	struct members members;
	if (members_read(directory, &members) != ERR_OK)
		return false;

	const Craton__MemberRecord *record = members_find_id(&members, id);
	bool is = record && test(record->member);
	members_finish(&members);
	return is;
}

static bool is_witness(const Craton__Member *member)
{
	return member->is_witness;
}

bool directory_has_removed(struct directory *directory, uint64_t id)
{
	return test_member(directory, id, member_is_removed);
}

bool directory_has_witness(struct directory *directory, uint64_t id)
{
	return test_member(directory, id, is_witness);
}

uint64_t directory_members_version(struct directory *directory)
{
	return atomic_load(&directory->open_members);
}

enum err directory_take_members(struct directory *directory)
{
	struct members members;
	enum err err = members_load(&directory->writer, &members);
	if (err != ERR_OK)
		return err;

	directory->members = members.version;
	atomic_store(&directory->open_members, members.version);
	members_finish(&members);
	return ERR_OK;
}

/* Fills the cache of the members that are witnesses. After an error the cache stays empty. That is
 * harmless: the apply barrier then waits for the witnesses too. */
static void load_witnesses(struct directory *directory)
{
	struct witnesses *witnesses = &directory->witnesses;
	struct members members;
	witnesses->count = 0;
	if (members_load(&directory->writer, &members) != ERR_OK)
		return;

	for (size_t i = 0; i < members.count; i++) {
		const Craton__Member *member = members.list[i]->member;
		if (member->is_witness && !member_is_removed(member) &&
		    witnesses->count < WITNESSES_MAX)
			witnesses->ids[witnesses->count++] = member->id;
	}

	witnesses->version = directory->members;
	members_finish(&members);
}

bool directory_is_witness(void *machine, uint64_t id)
{
	struct directory *directory = machine;
	if (directory->witnesses.version != directory->members)
		load_witnesses(directory);

	for (size_t i = 0; i < directory->witnesses.count; i++)
		if (directory->witnesses.ids[i] == id)
			return true;
	return false;
}

/* ------------------------------------------------------------------ applying */

/* Deletes the list of resident keys that a removed member held. From LAYOUT_LEVEL on, a copy is
 * kept, to tell which keys the member's successor lacks. */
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

bool member_is_well_formed(const Craton__Member *member)
{
	return member->name[0] && strlen(member->name) <= IDENTITY_NAME_MAX && member->address[0] &&
	       strlen(member->address) <= MEMBER_ADDRESS_MAX &&
	       strlen(member->client_address) <= MEMBER_ADDRESS_MAX && member->id <= INT64_MAX &&
	       (unsigned)member->stage <= CRATON__MEMBER_STAGE__MEMBER_REMOVED;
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

uint64_t members_next_id(const struct members *members, uint64_t above)
{
	uint64_t last = above;
	for (size_t i = 0; i < members->count; i++)
		if (members->list[i]->member->id > last)
			last = members->list[i]->member->id;
	return last + 1;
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

bool members_is_last_token(const struct members *members, const Craton__Member *member)
{
	for (size_t i = 0; i < members->count; i++)
		if (members->list[i]->member->id != member->id &&
		    member_has_token(members->list[i]->member))
			return false;
	return member_has_token(member);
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

/* Returns the audit trail's action for this change of a member. Returns NULL for the changes that
 * have none: a node has written the record of a founder, or has announced its own address for
 * clients. */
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
	out->event.level = member->is_witness ? WITNESS_LEVEL : MEMBERS_LEVEL;
	out->event.change_case = CRATON__EVENT__CHANGE_MEMBER_CHANGED;
	out->event.member_changed = &out->change;
}
