/* craton key list. Keys are printed as they come, so memory does not grow with their number. */
#include "tools/cli/key/describe.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK_ROWS 1000 /* rows that are aligned together */
/* objects of one id or label among which the other half of a pair is searched */
#define RELATIVES_MAX 32

struct listing {
	struct catalog *catalog;
	bool is_json;
	bool has_resident_keys;
	struct table table;
	FILE *entry; /* one key's JSON */
	char *entry_text;
	size_t entry_size, count;
	int write_errno; /* errno of the first failed write */
	/* the half of a pair that waits for the next object, and its other half */
	struct key_member parts[2];
	struct version_cache cache;
};

/* ---- output */

static enum err check_output(struct listing *listing, struct complaint *complaint)
{
	if (!ferror(stdout))
		return ERR_OK;
	if (!listing->write_errno)
		listing->write_errno = errno;
	return complain(complaint, ERR_IO, "the list cannot be written: %s",
	                strerror(listing->write_errno));
}

/* The document is written in pieces, with a line for each key. */
static enum err print_json_entry(struct listing *listing, const struct found_key *key,
                                 struct complaint *complaint)
{
	if (!listing->entry)
		listing->entry = open_memstream(&listing->entry_text, &listing->entry_size);
	if (!listing->entry || fseek(listing->entry, 0, SEEK_SET) != 0 ||
	    !json_write(listing->entry, key_describe_json(listing->catalog, key), 0) ||
	    fflush(listing->entry) != 0)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	fputs(listing->count ? ",\n" : "{\"keys\":[\n", stdout);
	fwrite(listing->entry_text, 1, listing->entry_size - 1, stdout);
	return ERR_OK;
}

static enum err print_key(struct listing *listing, struct key_member *parts, size_t count,
                          struct complaint *complaint)
{
	struct found_key key = { .parts = parts, .count = count };
	enum err err = key_lookup_state(listing->catalog, &key, &listing->cache, complaint);
	if (err == ERR_OK && listing->is_json)
		err = print_json_entry(listing, &key, complaint);
	else if (err == ERR_OK)
		key_describe_add_row(&listing->table, listing->catalog, &key, false);
	listing->has_resident_keys |= key_object_is_resident(&parts->object);
	if (++listing->count % BLOCK_ROWS == 0 && !listing->is_json)
		table_flush(&listing->table, stdout);
	return err == ERR_OK ? check_output(listing, complaint) : err;
}

/* ---- pairs */

static bool is_pair(const struct key_object *a, const struct key_object *b)
{
	return key_object_is_key(a) && key_object_is_key(b) &&
	       (key_object_owns(a, b) || key_object_owns(b, a));
}

static enum err take_other_half(void *context, struct key_object *object,
                                struct complaint *complaint)
{
	struct key_member *parts = context;
	(void)complaint;
	if (!parts[1].object.slot && is_pair(&parts[0].object, object))
		parts[1].object = key_object_move(object);
	return ERR_OK;
}

static void clear_parts(struct listing *listing)
{
	key_object_finish(&listing->parts[0].object);
	key_object_finish(&listing->parts[1].object);
}

/* The waiting half was not created or destroyed together with another one. A pair is then listed at
 * the place of its private key. Destroyed objects have no index, so a search for each would take
 * quadratic time. */
static enum err print_waiting_half(struct listing *listing, struct complaint *complaint)
{
	struct key_member *parts = listing->parts;
	const struct key_object *half = &parts[0].object;
	enum err err = ERR_OK;
	if (!half->slot)
		return ERR_OK;
	if (!half->is_destroyed && key_find_link(&half->attributes))
		err = key_lookup_relatives(listing->catalog, half, RELATIVES_MAX, take_other_half,
		                           parts, complaint);
	bool has_other_half = parts[1].object.slot;
	if (err == ERR_OK && (!has_other_half || key_object_class(half) == CKO_PRIVATE_KEY))
		err = print_key(listing, parts, has_other_half ? 2 : 1, complaint);
	clear_parts(listing);
	return err;
}

static enum err print_pair(struct listing *listing, struct key_object *second,
                           struct complaint *complaint)
{
	struct key_member *parts = listing->parts;
	bool is_private = key_object_class(second) == CKO_PRIVATE_KEY;
	if (is_private)
		parts[1].object = key_object_move(&parts[0].object);
	parts[is_private ? 0 : 1].object = key_object_move(second);
	enum err err = print_key(listing, parts, 2, complaint);
	clear_parts(listing);
	return err;
}

static enum err list_object(void *context, struct key_object *object, struct complaint *complaint)
{
	struct listing *listing = context;
	if (!key_object_is_key(object))
		return ERR_OK;
	if (is_pair(&listing->parts[0].object, object))
		return print_pair(listing, object, complaint);
	enum err err = print_waiting_half(listing, complaint);
	if (err == ERR_OK && !key_object_is_half(object))
		return print_key(listing, &(struct key_member){ .object = *object }, 1, complaint);
	listing->parts[0].object = key_object_move(object);
	return err;
}

/* ---- the command */

static enum err list_keys(struct listing *listing, uint32_t slot, bool is_destroyed,
                          struct complaint *complaint)
{
	enum err err =
		catalog_walk(listing->catalog,
	                     &(struct catalog_query){ .slot = slot, .is_destroyed = is_destroyed },
	                     list_object, listing, complaint);
	return err == ERR_OK ? print_waiting_half(listing, complaint) : err;
}

/* After an error the JSON document stays open, so that a part of the list is not taken for the
 * whole. */
static enum err print_list(struct listing *listing, uint32_t slot, struct complaint *complaint)
{
	key_describe_begin_table(&listing->table);
	enum err err = list_keys(listing, slot, false, complaint);
	if (err == ERR_OK)
		err = list_keys(listing, slot, true, complaint);
	if (listing->is_json)
		listing->table.rows = 0;
	table_print(&listing->table, stdout);
	if (err == ERR_OK && listing->is_json)
		fputs(listing->count ? "\n]}\n" : "{\"keys\":[]}\n", stdout);
	fflush(stdout);
	if (err == ERR_OK && listing->has_resident_keys && !listing->is_json)
		fprintf(stderr, "craton: a key with HOLDERS is resident: it is only in these "
		                "members' tokens, and a backup has its record but not the key\n");
	return err == ERR_OK ? check_output(listing, complaint) : err;
}

static void finish_listing(struct listing *listing)
{
	if (listing->entry)
		fclose(listing->entry);
	free(listing->entry_text);
	clear_parts(listing);
	key_object_finish(&listing->cache.sample);
}

COMMAND(key_list_run)(const struct options *options, struct complaint *complaint)
{
	struct catalog catalog;
	struct listing listing = { .catalog = &catalog,
		                   .is_json = options->json,
		                   .cache.is_listing = true };
	json_result_drop();
	uint32_t slot = 0;
	enum err err = catalog_open(options, CATALOG_ANY, NULL, &catalog, complaint);
	if (err == ERR_OK)
		err = catalog_choose_slot(&catalog, options, NULL, &slot, complaint);
	if (err == ERR_OK)
		err = print_list(&listing, slot, complaint);
	if (err == ERR_OK)
		catalog_print_doubts(&catalog);
	finish_listing(&listing);
	catalog_close(&catalog);
	return listing.write_errno == EPIPE ? ERR_OK : err;
}
