/* Chooses the keys under which the search index lists the objects that match a template. The index
 * has the hash of each value as it is stored. An integer or an EC point may be stored in another
 * encoding ("form") than the template uses. */
#include "store/parts.h"
#include "store/sql/search.h"
#include "common/cryptoki/attribute/attribute_match.h"

struct form_lookup {
	struct database *reader;
	uint32_t slot;
	struct search_key key; /* the key of a form that the index lists, if there is one */
	bool has_rows, has_several_forms;
	enum err err;
};

enum err search_count_rows(struct database *reader, uint32_t slot, const struct search_key *key,
                           uint64_t limit, uint64_t *count)
{
	sqlite3_stmt *statement = DATABASE_BIND(reader, SEARCH_COUNT, SQL_INT(slot),
	                                        SQL_INT(key->type), SQL_INT(key->value),
	                                        SQL_INT(limit));
	return database_read_number(reader, statement, count);
}

/* Checks whether the index lists any object under this encoding of the value, and notes the result
 * in the form_lookup `context`. */
static void look_up_form(void *context, struct bytes form)
{
	struct form_lookup *lookup = context;
	uint64_t hash = search_hash(form), count = 0;
	if (lookup->err != ERR_OK || (lookup->has_rows && hash == lookup->key.value))
		return;

	lookup->err = search_count_rows(lookup->reader, lookup->slot,
	                                &(struct search_key){ lookup->key.type, hash }, 1, &count);
	if (!count)
		return;

	lookup->has_several_forms = lookup->has_rows;
	lookup->has_rows = true;
	lookup->key.value = hash;
}

static bool has_forms(CK_ATTRIBUTE_TYPE type)
{
	return type == CKA_MODULUS || type == CKA_EC_POINT || type == CKA_VALUE;
}

enum err search_find_keys(struct database *reader, uint32_t slot,
                          const struct attribute_list *wanted,
                          struct search_key keys[SEARCH_KEYS_MAX], size_t *count)
{
	size_t all = search_keys(wanted, keys);
	*count = 0;
	for (size_t i = 0; i < all; i++) {
		struct form_lookup lookup = { .reader = reader, .slot = slot, .key = keys[i] };
		if (has_forms(keys[i].type))
			attribute_visit_forms(wanted, keys[i].type, look_up_form, &lookup);
		if (lookup.err != ERR_OK)
			return lookup.err;
		if (!lookup.has_several_forms)
			keys[(*count)++] = lookup.key;
	}
	return ERR_OK;
}
