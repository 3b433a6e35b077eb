#include "cli/key/lookup.h"
#include "base/array.h"
#include "cli/key/describe.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define CANDIDATES_SHOWN_MAX 20
#define PUBLIC_MATCHES_MAX 64 /* each costs a search for its private key */

static enum err report_no_memory(struct complaint *complaint)
{
	return complain(complaint, ERR_NO_MEMORY, "out of memory");
}

static void finish_key(struct found_key *key)
{
	for (size_t i = 0; i < key->count; i++)
		key_object_finish(&key->parts[i].object);
	free(key->parts);
}

void found_keys_finish(struct found_keys *keys)
{
	for (size_t i = 0; i < keys->count; i++)
		finish_key(&keys->list[i]);
	free(keys->list);
	*keys = (struct found_keys){ .count = 0 };
}

bool found_key_is_producing(const struct found_key *key)
{
	for (size_t i = 0; i < key->count; i++)
		if (!key->parts[i].is_shared && key_is_producing(&key->parts[i].object.attributes))
			return true;
	return false;
}

static enum err add_part(struct found_key *key, struct key_object *object, struct complaint *complaint)
{
	if (key->count == KEY_PARTS_KEPT_MAX)
		return complain(complaint, ERR_TOO_BIG, "more than %d objects belong to this key; give them ids of their own", KEY_PARTS_KEPT_MAX);
	return ARRAY_APPEND(key->parts, key->count, (struct key_member){ .object = key_object_move(object) }) ? ERR_OK : report_no_memory(complaint);
}

/* Each object once. */
static enum err add_key(struct found_keys *keys, struct key_object *owner, struct complaint *complaint)
{
	for (size_t i = 0; i < keys->count; i++)
		if (id_equal(&keys->list[i].parts[0].object.id, &owner->id) && keys->list[i].parts[0].object.slot == owner->slot)
			return ERR_OK;
	struct found_key key = { .count = 0 };
	enum err err = ARRAY_RESERVE(keys->list, keys->count + 1) ? add_part(&key, owner, complaint) : report_no_memory(complaint);
	if (err == ERR_OK)
		keys->list[keys->count++] = key;
	return err;
}

/* ---- relatives and states */

enum err key_lookup_relatives(struct catalog *catalog, const struct key_object *object, size_t count_max, catalog_visitor *visit, void *context,
                              struct complaint *complaint)
{
	const Craton__Attribute *link = key_find_link(&object->attributes);
	if (!link && key_object_class(object) != CKO_SECRET_KEY)
		link = attribute_list_get(&object->attributes, key_object_bytes(object, CKA_MODULUS).size ? CKA_MODULUS : CKA_PUBLIC_KEY_INFO);
	if (object->is_alone || !link || link->value.len == 0)
		return ERR_OK;
	Craton__Attribute copy = *link, *items[] = { &copy };
	const struct catalog_query query = { object->slot, &(struct attribute_list){ items, 1 }, object->is_destroyed, count_max };
	return catalog_walk(catalog, &query, visit, context, complaint);
}

/* The newest version is the one that version_find_newest chooses. */
static enum err note_version(void *context, struct key_object *object, struct complaint *complaint)
{
	struct version_cache *cache = context;
	uint32_t version = key_object_version(object);
	(void)complaint;
	if (!key_object_shares_versions(&cache->sample, object) || !version || key_object_is_pending(object))
		return ERR_OK;
	cache->has_versions = true;
	bool is_newer = version > cache->newest.version || (version == cache->newest.version && object->place < cache->newest.place);
	if (is_newer && attribute_list_bool(&object->attributes, CKA_ENCRYPT, false)) {
		cache->newest.version = version;
		cache->newest.place = object->place;
		cache->newest.id = object->id;
	}
	return ERR_OK;
}

static enum err look_for_versions(struct catalog *catalog, const struct key_object *object, struct version_cache *cache, struct complaint *complaint)
{
	if (key_object_shares_versions(&cache->sample, object))
		return ERR_OK;
	key_object_finish(&cache->sample);
	*cache = (struct version_cache){ .sample = { .slot = object->slot } };
	if (attribute_list_copy(&cache->sample.attributes, object->attributes.items, object->attributes.count) != ERR_OK)
		return report_no_memory(complaint);
	return key_lookup_relatives(catalog, object, KEY_MATCHES_MAX, note_version, cache, complaint);
}

/* A key that was made only to decrypt, verify or derive is active. */
static enum key_state judge_state(const struct found_key *key)
{
	const struct key_object *owner = &key->parts[0].object;
	if (owner->is_destroyed)
		return KEY_DESTROYED;
	if (key_object_is_pending(owner))
		return KEY_PENDING;
	if (found_key_is_producing(key))
		return KEY_ACTIVE;
	if (key_object_has_ended(owner))
		return KEY_RETIRED;
	if (key_object_version(owner) && key_object_is_master(owner))
		return KEY_OLD;
	return owner->history && owner->history->retired ? KEY_RETIRED : KEY_ACTIVE;
}

/* Only the other versions show that a key is version 0, or that one which still encrypts has been superseded. An interrupted rotation and an undelete
 * leave such a version. Other programs' keys that encrypt cost no search, since a slot may have millions. */
enum err key_lookup_state(struct catalog *catalog, struct found_key *key, struct version_cache *cache, struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	uint32_t version = key_object_version(owner);
	key->state = judge_state(key);
	if (owner->is_destroyed || !key_object_is_master(owner) || (version ? key->state != KEY_ACTIVE : found_key_is_producing(key) || key_object_has_ended(owner)))
		return ERR_OK;
	enum err err = look_for_versions(catalog, owner, cache, complaint);
	if (version ? cache->newest.version >= version && !id_equal(&cache->newest.id, &owner->id) : cache->has_versions)
		key->state = KEY_OLD;
	return err;
}

/* ---- the keys of a name */

struct lookup {
	struct catalog *catalog;
	const struct key_search *search;
	struct found_keys *keys;
	struct found_keys others;        /* matches that may belong to another object: public keys, and destroyed objects that are no keys */
	const struct key_object *orphan; /* the one of these whose owners are searched */
	bool has_owner, is_cut;
};

static enum err add_match(void *context, struct key_object *object, struct complaint *complaint)
{
	struct lookup *lookup = context;
	CK_OBJECT_CLASS class = key_object_class(object);
	bool is_owner = class == CKO_SECRET_KEY || class == CKO_PRIVATE_KEY;
	if (!key_object_is_key(object) && !lookup->search->is_destroyed)
		return ERR_OK;
	struct found_keys *keys = is_owner ? lookup->keys : &lookup->others;
	if (keys->count < (is_owner ? KEY_MATCHES_MAX : PUBLIC_MATCHES_MAX))
		return add_key(keys, object, complaint);
	lookup->is_cut = true;
	return ERR_TOO_BIG;
}

static enum err convert_filter(const struct key_name *name, size_t index, struct attribute_list *out, struct complaint *complaint)
{
	struct key_template template;
	key_name_fill_template(name, index, &template);
	return attributes_from_template(template.attributes, template.count, out) == CKR_OK ? ERR_OK : report_no_memory(complaint);
}

static enum err find_matches(struct lookup *lookup, struct complaint *complaint)
{
	const struct key_search *search = lookup->search;
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < search->name->filter_count; i++) {
		struct attribute_list match = { 0 };
		err = convert_filter(search->name, i, &match, complaint);
		if (err == ERR_OK)
			err = catalog_walk(lookup->catalog, &(struct catalog_query){ search->slot, &match, search->is_destroyed, 0 }, add_match, lookup, complaint);
		attribute_list_finish(&match);
	}
	return lookup->is_cut ? ERR_OK : err;
}

static enum err add_owner(void *context, struct key_object *object, struct complaint *complaint)
{
	struct lookup *lookup = context;
	if (key_object_class(object) != CKO_PRIVATE_KEY || !key_object_owns(object, lookup->orphan))
		return ERR_OK;
	lookup->has_owner = true;
	size_t count = lookup->keys->count;
	enum err err = count < KEY_MATCHES_MAX ? add_key(lookup->keys, object, complaint) : ERR_OK;
	if (lookup->keys->count > count)
		lookup->keys->list[count].is_named_by_part = true;
	return err;
}

static bool is_owned(const struct found_keys *keys, const struct key_object *part)
{
	for (size_t i = 0; i < keys->count; i++)
		if (key_object_owns(&keys->list[i].parts[0].object, part))
			return true;
	return false;
}

/* The name of a public key means its pair. `wants_keys` selects the public keys, which come first since they may own certificates. */
static enum err adopt_others(struct lookup *lookup, bool wants_keys, struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < lookup->others.count; i++) {
		struct key_object *orphan = &lookup->others.list[i].parts[0].object;
		if (!orphan->slot || key_object_is_key(orphan) != wants_keys || is_owned(lookup->keys, orphan))
			continue;
		lookup->orphan = orphan;
		lookup->has_owner = false;
		err = key_lookup_relatives(lookup->catalog, orphan, lookup->is_cut ? PUBLIC_MATCHES_MAX : 0, add_owner, lookup, complaint);
		if (err == ERR_OK && !lookup->has_owner)
			err = add_key(lookup->keys, orphan, complaint);
	}
	return err;
}

static int compare_keys(const void *a, const void *b)
{
	const struct key_object *first = &((const struct found_key *)a)->parts[0].object, *second = &((const struct found_key *)b)->parts[0].object;
	const uint64_t left[] = { first->slot, key_object_version(first), first->place }, right[] = { second->slot, key_object_version(second), second->place };
	for (size_t i = 0; i < sizeof left / sizeof *left; i++)
		if (left[i] != right[i])
			return left[i] < right[i] ? -1 : 1;
	return 0;
}

/* ---- versions */

static bool wants_all_versions(const struct key_search *search)
{
	return search->version ? strcmp(search->version, "all") == 0 : search->takes_versions;
}

static enum err keep_version(struct found_keys *keys, const char *text, struct complaint *complaint)
{
	char *end = NULL;
	size_t kept = 0;
	errno = 0;
	unsigned long long version = strtoull(text, &end, 10);
	if (*text < '0' || *text > '9' || *end || errno)
		return complain(complaint, ERR_CONFIG, "--version takes a number or `all`, not \"%s\"", text);
	for (size_t i = 0; i < keys->count; i++) {
		const struct key_object *owner = &keys->list[i].parts[0].object;
		if ((version || key_object_is_master(owner)) && key_object_version(owner) == version)
			keys->list[kept++] = keys->list[i];
		else
			finish_key(&keys->list[i]);
	}
	keys->count = kept;
	return ERR_OK;
}

/* A client without the PIN may give a public object the same label. */
static void drop_public_namesakes(struct found_keys *keys)
{
	size_t kept = 0;
	bool has_versions = false;
	for (size_t i = 0; i < keys->count; i++)
		has_versions |= key_object_is_master(&keys->list[i].parts[0].object) && key_object_version(&keys->list[i].parts[0].object);
	for (size_t i = 0; i < keys->count; i++) {
		if (!has_versions || attribute_list_bool(&keys->list[i].parts[0].object.attributes, CKA_PRIVATE, false))
			keys->list[kept++] = keys->list[i];
		else
			finish_key(&keys->list[i]);
	}
	keys->count = kept;
}

/* A label that was created again after its key was destroyed. The keys are sorted. */
static bool has_repeated_version(const struct found_keys *keys)
{
	for (size_t i = 1; i < keys->count; i++) {
		const struct key_object *first = &keys->list[i - 1].parts[0].object, *second = &keys->list[i].parts[0].object;
		if (second->is_destroyed && key_object_version(first) == key_object_version(second) && !key_object_is_pending(first) && !key_object_is_pending(second))
			return true;
	}
	return false;
}

static bool is_one_master_key(const struct found_keys *keys)
{
	const struct key_object *last = &keys->list[keys->count - 1].parts[0].object;
	for (size_t i = 0; i < keys->count; i++)
		if (!key_object_shares_versions(last, &keys->list[i].parts[0].object))
			return false;
	return key_object_version(last) > 0 && !has_repeated_version(keys);
}

/* ---- the parts of one key */

static enum err add_owned_part(void *context, struct key_object *object, struct complaint *complaint)
{
	struct found_key *key = context;
	return key_object_owns(&key->parts[0].object, object) ? add_part(key, object, complaint) : ERR_OK;
}

static enum err mark_shared_parts(void *context, struct key_object *object, struct complaint *complaint)
{
	struct found_key *key = context;
	(void)complaint;
	for (size_t i = 0; i < key->count; i++)
		if (id_equal(&key->parts[i].object.id, &object->id))
			return ERR_OK;
	for (size_t i = 1; i < key->count; i++)
		key->parts[i].is_shared |= key_object_owns(object, &key->parts[i].object);
	return ERR_OK;
}

static int compare_parts(const void *a, const void *b)
{
	const struct key_object *first = &((const struct key_member *)a)->object, *second = &((const struct key_member *)b)->object;
	if (key_object_is_key(first) != key_object_is_key(second))
		return key_object_is_key(first) ? -1 : 1;
	return (first->place > second->place) - (first->place < second->place);
}

static enum err complete_key(const struct lookup *lookup, struct found_key *key, struct complaint *complaint)
{
	const struct key_object owner = key->parts[0].object; /* a view: the array of parts moves as it grows */
	enum err err = ERR_OK;
	if (key_object_class(&owner) == CKO_PRIVATE_KEY || key_object_class(&owner) == CKO_PUBLIC_KEY)
		err = key_lookup_relatives(lookup->catalog, &owner, 0, add_owned_part, key, complaint);
	qsort(key->parts + 1, key->count - 1, sizeof *key->parts, compare_parts);
	if (err == ERR_OK && key->count > 1)
		err = key_lookup_relatives(lookup->catalog, &owner, 0, mark_shared_parts, key, complaint);
	return err;
}

static enum err complete_keys(const struct lookup *lookup, size_t count, struct complaint *complaint)
{
	struct version_cache cache = { .has_versions = false };
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count; i++) {
		struct found_key *key = &lookup->keys->list[i];
		err = lookup->is_cut ? ERR_OK : complete_key(lookup, key, complaint);
		if (err == ERR_OK)
			err = key_lookup_state(lookup->catalog, key, &cache, complaint);
	}
	key_object_finish(&cache.sample);
	return err;
}

/* ---- the choice */

/* Where the ids do not tell the candidates apart, only the objects' own ids do. */
static bool has_equal_ids(const struct found_keys *keys, size_t count)
{
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < i; k++)
			if (strcmp(key_describe_id(&keys->list[i].parts[0].object, false).text, key_describe_id(&keys->list[k].parts[0].object, false).text) == 0)
				return true;
	return false;
}

static enum err refuse_candidates(const struct lookup *lookup, struct complaint *complaint)
{
	const struct found_keys *keys = lookup->keys;
	const char *text = lookup->search->name->text;
	size_t shown = keys->count < CANDIDATES_SHOWN_MAX ? keys->count : CANDIDATES_SHOWN_MAX;
	struct table table;
	enum err err = complete_keys(lookup, shown, complaint);
	if (err != ERR_OK)
		return err;
	bool shows_objects = has_equal_ids(keys, shown);
	key_describe_begin_table(&table);
	for (size_t i = 0; i < shown; i++)
		key_describe_add_row(&table, lookup->catalog, &keys->list[i], shows_objects);
	table_print(&table, stderr);
	if (!lookup->is_cut && !lookup->search->version && is_one_master_key(keys))
		return complain(complaint, ERR_CONFIG, "%s has %zu versions; choose one with --version N or by its id, or say --version all", text, keys->count);
	return complain(complaint, ERR_CONFIG, "%s is the name of %s%zu keys; give the id of one%s", text, lookup->is_cut ? "at least " : "", keys->count,
	                keys->list[0].parts[0].object.slot != keys->list[keys->count - 1].parts[0].object.slot ? ", or --slot" : "");
}

static enum err report_missing(const struct lookup *lookup, struct complaint *complaint)
{
	const struct key_search *search = lookup->search;
	char where[64] = "";
	if (search->slot)
		snprintf(where, sizeof where, " in slot %u \"%s\"", search->slot, catalog_get_slot_label(lookup->catalog, search->slot));
	return complain(complaint, ERR_NOT_FOUND, "there is no %skey %s%s%s%s; `craton key list` shows all", search->is_destroyed ? "destroyed " : "",
	                search->name->text, search->version ? " of version " : "", search->version ? search->version : "", where);
}

static enum err find_keys(struct lookup *lookup, struct complaint *complaint)
{
	const char *version = lookup->search->version;
	enum err err = find_matches(lookup, complaint);
	if (err == ERR_OK)
		err = adopt_others(lookup, true, complaint);
	if (err == ERR_OK)
		err = adopt_others(lookup, false, complaint);
	if (err == ERR_OK && version && !wants_all_versions(lookup->search))
		err = keep_version(lookup->keys, version, complaint);
	else if (err == ERR_OK && wants_all_versions(lookup->search))
		drop_public_namesakes(lookup->keys);
	return err;
}

enum err key_lookup(struct catalog *catalog, const struct key_search *search, struct found_keys *out, struct complaint *complaint)
{
	struct lookup lookup = { .catalog = catalog, .search = search, .keys = out };
	*out = (struct found_keys){ .count = 0 };
	enum err err = find_keys(&lookup, complaint);
	found_keys_finish(&lookup.others);
	if (err != ERR_OK)
		return err;
	if (lookup.keys->count == 0)
		return report_missing(&lookup, complaint);
	qsort(out->list, out->count, sizeof *out->list, compare_keys);
	if (lookup.is_cut || (out->count > 1 && !(wants_all_versions(search) && is_one_master_key(out))))
		return refuse_candidates(&lookup, complaint);
	return complete_keys(&lookup, out->count, complaint);
}

int key_lookup_change(const struct options *options, bool takes_versions, key_change *change)
{
	struct complaint complaint = { "" };
	struct key_name name;
	struct catalog catalog;
	struct found_keys keys = { .count = 0 };
	if (key_name_parse(options->operand, &name, &complaint) != ERR_OK)
		return command_failed(&complaint);
	enum err err = catalog_open_module(options, &name, &catalog, &complaint);
	const struct key_search search = { .name = &name, .slot = (uint32_t)catalog.session.slot, .version = options->version,
	                                   .takes_versions = takes_versions };
	if (err == ERR_OK)
		err = key_lookup(&catalog, &search, &keys, &complaint);
	if (err == ERR_OK)
		err = change(options, &catalog, &keys, &complaint);
	found_keys_finish(&keys);
	catalog_close(&catalog);
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}
