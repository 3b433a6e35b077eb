/* Reads which destructions the members have confirmed. */
#include "store/object/partition.h"
#include "common/base/array.h"
#include "store/cluster/members.h"
#include "store/object/destroyed_private.h"
#include <stdlib.h>
#include <string.h>

enum err partition_read_member(struct database *database, uint64_t id, uint64_t *index)
{
	struct setting_name name = setting_name_member(SETTING_CONFIRMED, id);
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTING_READ, SQL_TEXT(name.text));
	enum err err = database_step(database, statement);

	struct bytes text = err == ERR_OK ? column_bytes(statement, 0) : (struct bytes){};
	if (!setting_parse_decimal(&text, index) || *index >= INT64_MAX)
		*index = 0;

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Reads the index up to which `member` cannot use destroyed keys unnoticed. */
static enum err read_mark(struct database *database, const Craton__Member *member, uint64_t *index)
{
	*index = UINT64_MAX;
	return member_has_token(member) ? partition_read_member(database, member->id, index)
	                                : ERR_OK;
}

enum err partition_read_confirmed(struct database *database, uint64_t *index)
{
	struct members members = {};
	uint32_t level;
	*index = UINT64_MAX;

	enum err err = level_read(database, &level);
	if (err == ERR_OK && level >= SAFE_GRACE_LEVEL)
		err = members_load(database, &members);

	for (size_t i = 0; err == ERR_OK && i < members.count; i++) {
		uint64_t mark;
		err = read_mark(database, members.list[i]->member, &mark);
		if (mark < *index)
			*index = mark;
	}

	members_finish(&members);
	return err;
}

bool destroyed_is_held(const Craton__Destroyed *destroyed)
{
	return destroyed->expires_ms >= DESTROYED_AWAITS_MEMBER;
}

bool destroyed_is_kept(const Craton__Destroyed *destroyed, const struct grace *grace,
                       uint64_t confirmed)
{
	if (destroyed->expires_ms == DESTROYED_PURGED)
		return false;
	return grace->now_ms < grace_get_end_ms(grace, destroyed->expires_ms) ||
	       destroyed->number > confirmed;
}

enum err partition_find_released(struct database *database, uint64_t *number)
{
	struct number_query first = { .statement = DESTROYED_FIRST_EXPIRING,
		                      .arguments = { DESTROYED_AWAITS_MEMBER } };
	uint64_t confirmed = 0;

	enum err err = destroyed_query(database, &first);
	if (err == ERR_OK)
		err = partition_read_confirmed(database, &confirmed);

	*number = first.results[0];
	return err == ERR_OK && *number > confirmed ? ERR_NOT_FOUND : err;
}

/* ---- The time of a member's next confirmation */

/* Reads the oldest destruction that the member `id` has not confirmed. The caller frees *out. */
static enum err read_unconfirmed(struct database *reader, uint64_t id, Craton__Destroyed **out)
{
	struct number_query next = { .statement = DESTROYED_BETWEEN,
		                     .arguments = { 0, INT64_MAX } };
	enum err err = partition_read_member(reader, id, &next.arguments[0]);
	next.arguments[0]++;

	if (err == ERR_OK)
		err = destroyed_query(reader, &next);
	return err == ERR_OK ? destroyed_read(reader, next.results[0], out) : err;
}

/* A short grace period shortens the delay, so that the confirmation does not prolong the period. */
static int64_t choose_wait(const Craton__Destroyed *unconfirmed, const struct grace *grace)
{
	int64_t delay_ms = CONFIRMATION_DELAY_MS;
	if (grace->setting_ms && grace->setting_ms < 2 * CONFIRMATION_DELAY_MS)
		delay_ms = (int64_t)grace->setting_ms / 2;
	if (!unconfirmed)
		return delay_ms;

	/* After a time in the future, the delay would last as long as the clock was wrong. */
	int64_t wall_ms = clock_wall_ms();
	if (unconfirmed->destroyed_ms <= wall_ms - delay_ms ||
	    unconfirmed->destroyed_ms > wall_ms + delay_ms)
		return 0;
	return unconfirmed->destroyed_ms + delay_ms - wall_ms;
}

enum err directory_confirmation_wait(struct directory *directory, uint64_t id, int64_t *wait_ms)
{
	struct database *reader = nullptr;
	Craton__Destroyed *unconfirmed = nullptr;
	struct grace grace = {};
	*wait_ms = CONFIRMATION_DELAY_MS;
	if (directory_level(directory) < SAFE_GRACE_LEVEL)
		return ERR_OK;

	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = grace_read(reader, 0, &grace);
	if (err == ERR_OK)
		err = read_unconfirmed(reader, id, &unconfirmed);
	readers_return(directory->readers, reader);

	*wait_ms = choose_wait(unconfirmed, &grace);
	craton__destroyed__free_unpacked(unconfirmed, nullptr);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* ---- The status */

static enum err add_name(Craton__GraceStatus *status, const char *name)
{
	char *copy = strdup(name);
	if (copy && ARRAY_APPEND(status->unconfirmed, status->n_unconfirmed, copy))
		return ERR_OK;

	free(copy);
	return ERR_NO_MEMORY;
}

static enum err name_members(struct database *reader, Craton__GraceStatus *status)
{
	struct number_query first = { .statement = DESTROYED_FIRST_EXPIRING,
		                      .arguments = { DESTROYED_AWAITS_MEMBER } };
	struct members members = {};

	enum err err = destroyed_query(reader, &first);
	if (err == ERR_OK)
		err = members_load(reader, &members);

	for (size_t i = 0; err == ERR_OK && i < members.count; i++) {
		uint64_t mark;
		err = read_mark(reader, members.list[i]->member, &mark);
		if (err == ERR_OK && mark < first.results[0])
			err = add_name(status, members.list[i]->member->name);
	}

	members_finish(&members);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err directory_name_unconfirmed(struct directory *directory, Craton__GraceStatus *status)
{
	struct database *reader = nullptr;
	if (!status->awaiting_members)
		return ERR_OK;

	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = name_members(reader, status);
	readers_return(directory->readers, reader);
	return err;
}
