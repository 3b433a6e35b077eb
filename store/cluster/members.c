/* Reads the member records, and answers questions about them. The event that changes a record is in
 * member_events.c. */
#include "store/cluster/members.h"
#include "common/base/array.h"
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

bool member_is_well_formed(const Craton__Member *member)
{
	return member->name[0] && strlen(member->name) <= IDENTITY_NAME_MAX && member->address[0] &&
	       strlen(member->address) <= MEMBER_ADDRESS_MAX &&
	       strlen(member->client_address) <= MEMBER_ADDRESS_MAX && member->id <= INT64_MAX &&
	       (unsigned)member->stage <= CRATON__MEMBER_STAGE__MEMBER_REMOVED;
}

uint64_t members_next_id(const struct members *members, uint64_t above)
{
	uint64_t last = above;
	for (size_t i = 0; i < members->count; i++)
		if (members->list[i]->member->id > last)
			last = members->list[i]->member->id;
	return last + 1;
}

bool members_is_last_token(const struct members *members, const Craton__Member *member)
{
	for (size_t i = 0; i < members->count; i++)
		if (members->list[i]->member->id != member->id &&
		    member_has_token(members->list[i]->member))
			return false;
	return member_has_token(member);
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

/* Fills the cache of the members that are witnesses (members without a token). After an error the
 * cache stays empty, which is harmless. The cache only lets a change skip the witnesses when it
 * waits until all nodes have applied it (the apply barrier). */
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
