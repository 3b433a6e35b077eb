#include "ha/cache/brief.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "ha/cache/iv_counters.h"
#include <stdlib.h>
#include <string.h>

/* The most briefs that are shared. When the table is full, it is emptied and fills again. */
#define SHARED_MAX 1024

static void read_facts(struct brief *brief)
{
	const struct attribute_list *attributes = &brief->attributes;
	const Craton__Attribute *allowed = attribute_list_get(attributes, CKA_ALLOWED_MECHANISMS);
	brief->class = (CK_OBJECT_CLASS)attribute_list_ulong(attributes, CKA_CLASS, CKO_DATA);
	brief->key_type = (CK_KEY_TYPE)attribute_list_ulong(attributes, CKA_KEY_TYPE,
	                                                    KEY_TYPE_NONE);
	brief->modulus_size = key_modulus_size(attributes);
	brief->secret_size = (size_t)attribute_list_ulong(attributes, CKA_VALUE_LEN, 0);
	brief->allowed = allowed && allowed->value.len ? &allowed->value : NULL;
	brief->is_private = attribute_list_bool(attributes, CKA_PRIVATE, false);
	brief->needs_pin = attribute_list_bool(attributes, CKA_ALWAYS_AUTHENTICATE, false);
}

struct brief *brief_create(Craton__Attribute *const *items, size_t count)
{
	struct brief *brief = malloc(sizeof *brief);
	if (!brief)
		return NULL;
	if (attribute_list_copy(&brief->attributes, items, count) != ERR_OK) {
		free(brief);
		return NULL;
	}

	atomic_init(&brief->references, 1);
	brief->iv_counters = NULL;
	read_facts(brief);
	return brief;
}

void brief_release(struct brief *brief)
{
	if (!brief)
		return;
	if (atomic_fetch_sub(&brief->references, 1) > 1)
		return;

	iv_counters_release(brief->iv_counters);
	attribute_list_finish(&brief->attributes);
	free(brief);
}

void briefs_finish(struct briefs *briefs)
{
	struct brief *brief;
	for (size_t place = 0; (brief = table_next(&briefs->by_hash, &place));)
		brief_release(brief);
	table_finish(&briefs->by_hash);
}

static uint64_t hash_word(uint64_t hash, uint64_t word)
{
	hash = (hash ^ word) * 0x9e3779b97f4a7c15u;
	return hash ^ hash >> 32;
}

static uint64_t hash_value(uint64_t hash, const ProtobufCBinaryData *value)
{
	uint64_t word;
	size_t at = 0;
	for (; at + sizeof word <= value->len; at += sizeof word) {
		memcpy(&word, value->data + at, sizeof word);
		hash = hash_word(hash, word);
	}

	word = value->len;
	for (; at < value->len; at++)
		word = word << 8 | value->data[at];
	return hash_word(hash, word);
}

uint64_t brief_hash(Craton__Attribute *const *items, size_t count)
{
	uint64_t hash = count;
	for (size_t i = 0; i < count; i++)
		hash = hash_value(hash_word(hash, items[i]->type), &items[i]->value);
	return hash ? hash : 1;
}

static bool is_equal(const struct brief *brief, Craton__Attribute *const *items, size_t count)
{
	if (brief->attributes.count != count)
		return false;

	for (size_t i = 0; i < count; i++) {
		const Craton__Attribute *one = brief->attributes.items[i];
		const Craton__Attribute *other = items[i];
		if (one->type != other->type || one->value.len != other->value.len)
			return false;
		if (one->value.len &&
		    memcmp(one->value.data, other->value.data, one->value.len) != 0)
			return false;
	}
	return true;
}

static void add_shared(struct briefs *briefs, uint64_t hash, struct brief *brief)
{
	if (briefs->by_hash.count >= SHARED_MAX)
		briefs_finish(briefs);

	/* A different brief may have the same hash. The new brief replaces it. */
	struct brief *before = table_get(&briefs->by_hash, hash);
	if (!table_put(&briefs->by_hash, hash, brief))
		return; /* the brief stays unshared */

	atomic_fetch_add(&brief->references, 1);
	brief_release(before);
}

struct brief *briefs_share(struct briefs *briefs, uint64_t hash, Craton__Attribute *const *items,
                           size_t count)
{
	struct brief *brief = table_get(&briefs->by_hash, hash);
	if (brief && is_equal(brief, items, count)) {
		atomic_fetch_add(&brief->references, 1);
		return brief;
	}

	brief = brief_create(items, count);
	if (brief)
		add_shared(briefs, hash, brief);
	return brief;
}
