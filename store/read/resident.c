/* The queries about resident keys. The search index lists these keys, so no other object is read.
 */
#include "common/base/array.h"
#include "store/object/resident_private.h"
#include "store/sql/search.h"
#include <endian.h>
#include <stdlib.h>
#include <string.h>

struct resident_listing {
	struct resident_entry *entries;
	size_t count;

	/* The slot of the previous row, kept so that a slot is not unpacked again for each of its
	 * keys. */
	struct slot_record slot;
};

/* Appends the resident key in the current row to `listing`, unless its slot was removed. The search
 * index still lists the keys of a removed slot for as long as the slot can be undeleted. */
static enum err add_row(struct resident_listing *listing, sqlite3_stmt *statement)
{
	struct resident_entry entry = { .slot = (uint32_t)column_u64(statement, 1) };
	if (entry.slot != listing->slot.slot && !slot_unpack_row(statement, &listing->slot, NULL))
		return ERR_NO_MEMORY;
	if (SLOT_IS_REMOVED(&listing->slot))
		return ERR_OK;

	if (!column_id(statement, 2, &entry.id))
		return ERR_DAMAGED;
	return ARRAY_APPEND(listing->entries, listing->count, entry) ? ERR_OK : ERR_NO_MEMORY;
}

static enum err list_rows(struct database *reader, struct resident_listing *listing)
{
	sqlite3_stmt *statement = DATABASE_BIND(reader, SEARCH_ALL_SLOTS,
	                                        SQL_INT(search_resident_key.type),
	                                        SQL_INT(search_resident_key.value));
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = database_step(reader, statement);
		if (err == ERR_OK)
			err = add_row(listing, statement);
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static int compare_entries(const void *first, const void *second)
{
	const struct resident_entry *left = first, *right = second;
	return memcmp(left->id.bytes, right->id.bytes, ID_SIZE);
}

enum err directory_resident_keys(struct directory *directory, struct resident_entry **out,
                                 size_t *count)
{
	struct resident_listing listing = { .count = 0 };
	struct database *reader = NULL;
	*out = NULL;
	*count = 0;

	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = list_rows(reader, &listing);
	readers_return(directory->readers, reader);
	if (err != ERR_OK) {
		free(listing.entries);
		return err;
	}

	if (listing.entries)
		qsort(listing.entries, listing.count, sizeof *listing.entries, compare_entries);
	*out = listing.entries;
	*count = listing.count;
	return ERR_OK;
}

static enum err count_class(struct database *reader, uint32_t slot, CK_OBJECT_CLASS class,
                            uint64_t limit, uint64_t *count)
{
	uint64_t canonical = htole64(class);
	struct search_key key = { .type = CKA_CLASS };
	key.value = search_hash((struct bytes){ &canonical, sizeof canonical });
	return search_count_rows(reader, slot, &key, limit, count);
}

enum err directory_has_sealed_keys(struct directory *directory, uint32_t slot, bool *has)
{
	struct database *reader = NULL;
	uint64_t resident = 0, private_keys = 0, secret_keys = 0;

	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = search_count_rows(reader, slot, &search_resident_key, INT32_MAX, &resident);
	if (err == ERR_OK)
		err = count_class(reader, slot, CKO_PRIVATE_KEY, resident + 1, &private_keys);
	if (err == ERR_OK)
		err = count_class(reader, slot, CKO_SECRET_KEY, resident + 1, &secret_keys);
	readers_return(directory->readers, reader);

	*has = private_keys + secret_keys > resident;
	return err;
}

enum err resident_find_key(struct directory *directory, uint32_t slot, const struct id *id,
                           bool *is_resident)
{
	uint64_t count = 0;
	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, SEARCH_HAS, SQL_INT(slot),
	                                        SQL_INT(search_resident_key.type),
	                                        SQL_INT(search_resident_key.value), SQL_ID(id));
	enum err err = database_read_number(&directory->writer, statement, &count);
	*is_resident = count > 0;
	return err;
}

enum err resident_note_slot(struct directory *directory, uint32_t slot)
{
	uint64_t count = 0;
	enum err err = search_count_rows(&directory->writer, slot, &search_resident_key, 1, &count);
	if (count)
		directory->news.has_setting = true;
	return err;
}
