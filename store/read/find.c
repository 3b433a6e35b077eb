/* Searches for objects, and returns them in the order of their creation or of their ids. The search
 * index only narrows down the candidates. Each candidate is then compared with the whole template.
 */
#include "common/base/array.h"
#include "store/object/find.h"
#include "store/parts.h"
#include "store/sql/search.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include <stdlib.h>
#include <string.h>

/* A search looks up one attribute of its template in the index. If an attribute yields at most this
 * many candidate objects, it is good enough, and no further attribute is tried. */
#define FEW 8

/* When results are returned in the order of their ids, the candidate objects for each attribute of
 * the template are counted only up to this number. */
#define MANY 256

/* When results are returned in the order of creation, the candidate objects are sorted for each
 * page if they are few: fewer than SORTED_MIN, or fewer than one in SORTED_SHARE of all objects.
 * Otherwise the whole table is scanned in that order. */
#define SORTED_MIN 4096
#define SORTED_SHARE 16

/* The most bytes of results on a page, unless a single result is larger. That is enough for 4096
 * results of typical size. */
#define PAGE_SIZE_MAX (3u << 19)

struct find {
	struct database *reader;
	const struct find_query *query;
	struct match_cache cache;
	size_t size; /* the packed size of the results in out->list */
	Craton__FindReply *out;
};

/* Chooses the attribute of the template to look up in the search index. Sets *best to the index key
 * (attribute type and hash of the value) that lists the fewest objects, and *fewest to their
 * number, counted only up to `many`. *best is NULL if the template has no indexed attribute, so
 * that every object must be examined. */
static enum err choose(const struct find *find, struct search_key keys[SEARCH_KEYS_MAX],
                       uint64_t many, const struct search_key **best, uint64_t *fewest)
{
	size_t key_count;
	enum err err = search_find_keys(find->reader, find->query->slot, find->query->wanted, keys,
	                                &key_count);

	*fewest = UINT64_MAX;
	*best = NULL;
	for (size_t i = 0; err == ERR_OK && i < key_count && *fewest > FEW; i++) {
		uint64_t count = 0;
		err = search_count_rows(find->reader, find->query->slot, &keys[i],
		                        *fewest < many ? *fewest : many, &count);
		if (err == ERR_OK && count < *fewest) {
			*fewest = count;
			*best = &keys[i];
		}
	}
	return err;
}

static sqlite3_stmt *candidates(const struct find *find, const struct search_key *key)
{
	static const struct id start;
	if (key)
		return DATABASE_BIND(find->reader, SEARCH_FROM, SQL_INT(find->query->slot),
		                     SQL_INT(key->type), SQL_INT(key->value), SQL_ID(&start));
	return DATABASE_BIND(find->reader, OBJECTS_FROM, SQL_INT(find->query->slot),
	                     SQL_ID(&start));
}

static enum err add(struct find *find, const Craton__Object *object)
{
	Craton__FindReply *out = find->out;
	if (!ARRAY_RESERVE(out->list, out->n_list + 1))
		return ERR_NO_MEMORY;

	object_brief(object, &out->list[out->n_list]);
	if (!out->list[out->n_list])
		return ERR_NO_MEMORY;

	find->size += craton__object_brief__get_packed_size(out->list[out->n_list]);
	out->more = out->n_list && find->size > PAGE_SIZE_MAX;
	if (out->more)
		craton__object_brief__free_unpacked(out->list[out->n_list], NULL);
	else
		out->n_list++;
	return ERR_OK;
}

static bool match_object(struct find *find, const Craton__Object *object)
{
	const struct find_query *query = find->query;
	struct attribute_list attributes = { object->attributes, object->n_attributes };
	if (query->matcher)
		return query->matcher(query->context, &attributes, query->wanted, &find->cache);
	return attributes_match(&attributes, query->wanted, &find->cache);
}

/* Adds the object in the current row to the page, if it matches. If the page is full, sets
 * out->more instead. */
static enum err judge(struct find *find, sqlite3_stmt *statement)
{
	if (!find->query->with_private && column_u64(statement, 0))
		return ERR_OK;

	Craton__Object *object = column_unpack(statement, 1, &craton__object__descriptor);
	enum err err = object ? ERR_OK : ERR_NO_MEMORY;
	if (object && match_object(find, object)) {
		if (find->query->count_max && find->out->n_list == find->query->count_max)
			find->out->more = true;
		else
			err = add(find, object);
	}

	craton__object__free_unpacked(object, NULL);
	return err;
}

static enum err walk_by_id(struct find *find)
{
	struct search_key keys[SEARCH_KEYS_MAX];
	const struct search_key *key;
	uint64_t ignored;
	enum err err = choose(find, keys, MANY, &key, &ignored);
	sqlite3_stmt *statement = err == ERR_OK ? candidates(find, key) : NULL;
	while (err == ERR_OK && !find->out->more &&
	       (err = database_step(find->reader, statement)) == ERR_OK)
		err = judge(find, statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* ---- in the order of creation */

/* Sets *out to a query for the rowids of the candidate objects, in the order of creation. If the
 * index lists few objects for an attribute of the template, or the whole slot has few, the query
 * sorts those. Otherwise it scans the table in rowid order, which fills a page faster than sorting
 * many candidates would. */
static enum err places(const struct find *find, sqlite3_stmt **out)
{
	struct search_key keys[SEARCH_KEYS_MAX];
	const struct search_key *key = NULL;
	struct state_row state;
	uint64_t count = 0;
	enum err err = state_read(find->reader, &state);
	if (err != ERR_OK)
		return err;

	uint64_t many = state.objects / SORTED_SHARE > SORTED_MIN ? state.objects / SORTED_SHARE
	                                                          : SORTED_MIN;
	err = choose(find, keys, many, &key, &count);
	bool has_key = key && count < many;

	if (err == ERR_OK && !has_key)
		err = database_read_number(find->reader,
		                           DATABASE_BIND(find->reader, OBJECTS_COUNT,
		                                         SQL_INT(find->query->slot), SQL_INT(many)),
		                           &count);
	if (err != ERR_OK)
		return err;

	if (has_key)
		*out = DATABASE_BIND(find->reader, SEARCH_PLACES, SQL_INT(find->query->slot),
		                     SQL_INT(key->type), SQL_INT(key->value),
		                     SQL_INT(find->query->place));
	else
		*out = DATABASE_BIND(find->reader, count < many ? PLACES_OF_SLOT : PLACES_ALL,
		                     SQL_INT(find->query->slot), SQL_INT(find->query->place));
	return ERR_OK;
}

static enum err judge_at(struct find *find, uint64_t place)
{
	size_t before = find->out->n_list;
	sqlite3_stmt *statement = DATABASE_BIND(find->reader, OBJECT_AT, SQL_INT(place));
	enum err err = database_step(find->reader, statement);
	if (err == ERR_OK)
		err = judge(find, statement);
	if (err == ERR_OK && find->out->n_list > before)
		find->out->place = place;
	return err;
}

static enum err walk_in_order(struct find *find)
{
	sqlite3_stmt *statement = NULL;
	enum err err = places(find, &statement);
	while (err == ERR_OK && !find->out->more &&
	       (err = database_step(find->reader, statement)) == ERR_OK)
		err = judge_at(find, column_u64(statement, 0));
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* ---- the public functions */

enum err directory_find_page(struct directory *directory, const struct find_query *query,
                             Craton__FindReply *out)
{
	struct find find = { .query = query, .out = out };
	craton__find_reply__init(out);

	/* One transaction lets the counting and the reading of candidates see the same state. */
	enum err err = readers_begin(directory->readers, &find.reader);
	if (err == ERR_OK)
		err = query->is_in_order ? walk_in_order(&find) : walk_by_id(&find);
	readers_return(directory->readers, find.reader);

	if (err != ERR_OK)
		directory_find_release(out);
	return err;
}

enum err directory_find(struct directory *directory, uint32_t slot,
                        const struct attribute_list *attributes, bool with_private,
                        uint32_t count_max, Craton__FindReply *out)
{
	struct find_query query = { slot, attributes, with_private, .count_max = count_max };
	return directory_find_page(directory, &query, out);
}

enum err directory_find_in_order(struct directory *directory, uint32_t slot,
                                 const struct attribute_list *attributes, bool with_private,
                                 uint64_t place, uint32_t count_max, Craton__FindReply *out)
{
	struct find_query query = { slot, attributes, with_private, .count_max = count_max };
	query.is_in_order = true;
	query.place = place;
	return directory_find_page(directory, &query, out);
}

void directory_find_release(Craton__FindReply *reply)
{
	for (size_t i = 0; i < reply->n_list; i++)
		craton__object_brief__free_unpacked(reply->list[i], NULL);
	free(reply->list);
	craton__find_reply__init(reply);
}

enum err directory_count_objects(struct directory *directory, uint32_t slot, struct search_key key,
                                 bool (*is_counted)(const Craton__Object *object), uint64_t *out)
{
	struct find find = { .query = &(struct find_query){ .slot = slot } };
	*out = 0;

	enum err err = readers_begin(directory->readers, &find.reader);
	sqlite3_stmt *statement = err == ERR_OK ? candidates(&find, &key) : NULL;
	while (err == ERR_OK && (err = database_step(find.reader, statement)) == ERR_OK) {
		Craton__Object *object = column_unpack(statement, 1, &craton__object__descriptor);
		if (object)
			*out += is_counted(object);
		else
			err = ERR_NO_MEMORY;
		craton__object__free_unpacked(object, NULL);
	}

	readers_return(directory->readers, find.reader);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}
