#include "store/sql/search.h"
#include "common/base/array.h"
#include "common/base/crypto/digest.h"
#include "common/base/path.h"
#include "common/cryptoki/key/key_period.h"
#include "common/cryptoki/key/kmip_head.h"
#include "common/cryptoki/key/resident_key.h"
#include "store/parts.h"

static const CK_ATTRIBUTE_TYPE searchable[] = {
	CKA_UNIQUE_ID, CKA_ID,       CKA_LABEL,
	CKA_MODULUS,   CKA_EC_POINT, CKA_SERIAL_NUMBER,
	CKA_SUBJECT,   CKA_VALUE,    CKA_HASH_OF_SUBJECT_PUBLIC_KEY,
	CKA_OBJECT_ID, CKA_ISSUER,   CKA_APPLICATION,
	CKA_KEY_TYPE,  CKA_CLASS,
};
_Static_assert(COUNT(searchable) + 3 <= SEARCH_KEYS_MAX,
               "room for these, CKA_CRATON_KMIP_ID, search_period_key and search_resident_key");

const struct search_key search_resident_key = { CKA_VENDOR_DEFINED, RESIDENT_SEAL_KIND };
const struct search_key search_period_key = { CKA_CRATON_HAS_PERIOD, CK_TRUE };

uint64_t search_hash(struct bytes value)
{
	uint8_t digest[SHA256_SIZE];
	sha256(&value, 1, digest);

	uint64_t hash = 0;
	for (size_t i = 0; i < 8; i++)
		hash = hash << 8 | digest[i];
	return hash;
}

static size_t fill_keys(const struct attribute_list *attributes, struct bytes kmip_id,
                        struct search_key keys[SEARCH_KEYS_MAX])
{
	size_t count = 0;
	if (kmip_id.size)
		keys[count++] = (struct search_key){ CKA_CRATON_KMIP_ID, search_hash(kmip_id) };

	for (size_t i = 0; i < COUNT(searchable); i++) {
		const Craton__Attribute *attribute = attribute_list_get(attributes, searchable[i]);
		if (!attribute || !attribute->value.len)
			continue;

		struct bytes value = { attribute->value.data, attribute->value.len };
		keys[count++] = (struct search_key){ searchable[i], search_hash(value) };
	}
	return count;
}

size_t search_keys(const struct attribute_list *attributes, struct search_key keys[SEARCH_KEYS_MAX])
{
	struct bytes kmip_id = attribute_list_bytes(attributes, CKA_CRATON_KMIP_ID);
	size_t count = fill_keys(attributes, kmip_id, keys);
	if (attribute_list_bool(attributes, CKA_CRATON_HAS_PERIOD, false))
		keys[count++] = search_period_key;
	return count;
}

/* Fills `keys` with the keys under which the search index lists `object`, and returns their number.
 * Only a KMIP object is listed under its CKA_CRATON_KMIP_ID. Earlier releases let a key of a
 * vendor's type store any attribute, including that one, and wrote no index row for it. The index
 * must stay the same for such keys. */
size_t search_object_keys(const Craton__Object *object, struct search_key keys[SEARCH_KEYS_MAX])
{
	struct attribute_list attributes = object_list(object);
	size_t count = fill_keys(&attributes, kmip_id_of_object(&attributes), keys);
	if (object_is_resident(object))
		keys[count++] = search_resident_key;
	if (key_period_is_running(&attributes))
		keys[count++] = search_period_key;
	return count;
}

/* ---- Indexing many objects at once, as in a restore. Their index rows come in random order, so
 * inserting them one by one would change a different page each time, and a million objects would
 * rewrite the whole table many times. So the rows are collected in a temporary file beside the
 * directory, and are inserted in sorted order at the end. */

/* Makes SQLite keep its temporary files beside the database file, where there is space for them. */
static enum err use_own_folder(const struct directory *directory)
{
	char *folder = sqlite3_mprintf("%s", path_parent(directory->path).text);
	if (!folder)
		return ERR_NO_MEMORY;

	sqlite3_free(sqlite3_temp_directory);
	sqlite3_temp_directory = folder;
	return ERR_OK;
}

static enum err run(struct directory *directory, const char *sql)
{
	if (!database_exec(&directory->writer, sql))
		return database_failure(&directory->writer, sql);
	return ERR_OK;
}

enum err table_search_defer(struct directory *directory)
{
	enum err err = use_own_folder(directory);
	if (err == ERR_OK)
		err = run(directory, "CREATE TEMP TABLE search_later(slot INTEGER, type INTEGER, "
		                     "value INTEGER, id BLOB)");
	directory->defers_search = err == ERR_OK;
	return err;
}

/* For sorting, SQLite allocates as much memory as the page cache may have, in addition to that
 * cache. So the cache is made smaller first. */
#define SORTING_CACHE "PRAGMA cache_size = -16000; PRAGMA shrink_memory"

enum err table_search_load(struct directory *directory)
{
	directory->defers_search = false;
	enum err err = run(directory, SORTING_CACHE);
	if (err == ERR_OK)
		err = run(directory, "INSERT INTO search SELECT slot, type, value, id FROM "
		                     "search_later ORDER BY slot, type, value, id");

	sqlite3_finalize(directory->writer.statements[SEARCH_DEFER]);
	directory->writer.statements[SEARCH_DEFER] = NULL;
	if (err != ERR_OK)
		return err;

	return run(directory, "DROP TABLE search_later");
}

struct search_key search_key_of_number(CK_ATTRIBUTE_TYPE type, CK_ULONG number)
{
	uint8_t value[CANONICAL_ULONG_SIZE];
	canonical_put(value, number);
	return (struct search_key){ type, search_hash((struct bytes){ value, sizeof value }) };
}
