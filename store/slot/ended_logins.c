#include "store/slot/ended_logins.h"
#include "store/parts.h"
#include <string.h>

/* The most numbers in a slot's record of ended logins. A login is valid only if its log index is at
 * least a minimum, which depends on the client's name. The record begins with the minimum for all
 * names that are not on the access list. Then follows a pair for each listed name: the hash of the
 * name (its "mark") and its minimum. A further pair can follow for LOGIN_MARK_ANY_USER. */
#define RECORD_NUMBERS_MAX (1 + (2 * (SLOT_ACCESS_MAX + 1)))

static bool is_client(const char *name)
{
	return strncmp(name, "client:", strlen("client:")) == 0;
}

uint64_t login_compute_mark(const char *entry)
{
	const char *name = is_client(entry) ? entry + strlen("client:") : entry;
	uint8_t digest[SHA256_SIZE];
	sha256(&(struct bytes){ name, access_entry_get_name_size(name) }, 1, digest);

	struct cursor cursor = cursor_over(digest, sizeof digest);
	return cursor_u64(&cursor);
}

/* ---- reading */

/* Returns the lowest log index that a login must have to be still valid, according to a slot's
 * `record` of ended logins. `mark` is the hash of the client's name. An empty record gives 0, so
 * that all logins are valid. */
static uint64_t find_index_min(const struct buf *record, uint64_t mark)
{
	size_t count = record->size / sizeof(uint64_t);
	if (!count)
		return 0;

	struct cursor cursor = cursor_over(record->data, record->size);
	uint64_t of_others = cursor_u64(&cursor);
	for (size_t i = 0; i < (count - 1) / 2; i++) {
		uint64_t listed = cursor_u64(&cursor);
		uint64_t index = cursor_u64(&cursor);
		if (listed == mark)
			return index;
	}
	return of_others;
}

enum err ended_logins_read(struct directory *directory, uint32_t slot, uint64_t mark,
                           uint64_t *index_min)
{
	*index_min = 0;
	if (mark == LOGIN_MARK_OWN)
		return ERR_OK;

	struct setting_name name = setting_name_member(SETTING_SLOT_LOGINS, slot);
	struct buf record;
	buf_init(&record, SETTING_SIZE_MAX);
	enum err err = directory_setting(directory, name.text, &record);

	*index_min = find_index_min(&record, mark);
	buf_finish(&record);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

bool ended_logins_may_follow(struct directory *directory, uint64_t index)
{
	return atomic_load(&directory->revoked) > index;
}

/* ---- access lists */

/* Returns true if the change may take access away from a local user: it removes one from the list,
 * or it gives a list to a slot that was open to all. */
static bool shuts_out_user(const struct access_change *change)
{
	for (size_t i = 0; i < change->before->count; i++) {
		const char *entry = change->before->allowed[i];
		if (!is_client(entry) &&
		    access_change_get_rights(change, change->after, entry) == RIGHTS_NONE)
			return true;
	}
	return !change->before->count;
}

/* Fills `numbers` with the slot's new record of ended logins, and returns their count. The record
 * gives for each name the lowest log index that a valid login can have. The names on the new access
 * list keep their value from the `earlier` record, so their logins stay valid. All other names get
 * `index`, which ends their earlier logins. */
static size_t compose_record(const struct buf *earlier, const struct access_change *change,
                             uint64_t index, uint64_t numbers[RECORD_NUMBERS_MAX])
{
	size_t count = 0;
	numbers[count++] = index;

	for (size_t i = 0; i < change->after->count; i++) {
		uint64_t mark = login_compute_mark(change->after->allowed[i]);
		numbers[count++] = mark;
		numbers[count++] = find_index_min(earlier, mark);
	}

	if (!shuts_out_user(change)) {
		numbers[count++] = LOGIN_MARK_ANY_USER;
		numbers[count++] = find_index_min(earlier, LOGIN_MARK_ANY_USER);
	}
	return count;
}

enum err ended_logins_note_list(struct directory *directory, uint32_t slot,
                                const struct access_change *change, uint64_t index)
{
	if (directory->level < ACCESS_LOSS_LEVEL ||
	    !slot_access_drops_name(change->before, change->after))
		return ERR_OK;

	struct setting_name name = setting_name_member(SETTING_SLOT_LOGINS, slot);
	struct buf earlier;
	buf_init(&earlier, SETTING_SIZE_MAX);
	enum err err = setting_read(&directory->writer, name.text, &earlier);

	if (err == ERR_OK || err == ERR_NOT_FOUND) {
		uint64_t numbers[RECORD_NUMBERS_MAX];
		size_t count = compose_record(&earlier, change, index, numbers);
		err = table_setting_write_numbers(directory, name.text, numbers, count);
	}

	buf_finish(&earlier);
	return err;
}

enum err ended_logins_forget_slot(struct directory *directory, uint32_t slot)
{
	if (directory->level < ACCESS_LOSS_LEVEL)
		return ERR_OK;
	return table_setting_remove(directory, setting_name_member(SETTING_SLOT_LOGINS, slot).text);
}
