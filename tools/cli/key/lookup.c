#include "tools/cli/key/lookup.h"
#include "common/base/array.h"
#include "tools/cli/key/describe.h"
#include "common/messages/bytes.h"
#include "tools/cli/slot/slots.h"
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

enum err found_key_check_name(const struct found_key *key, const char *verb,
                              struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	if (!key->is_named_by_part)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "this is the name of a public key or certificate, but the command takes a "
	                "pair whole; to %s the private key %s too, give its id %s",
	                verb, key_describe_label(owner).text, key_describe_id(owner, true).text);
}

static enum err add_part(struct found_key *key, struct key_object *object,
                         struct complaint *complaint)
{
	return ARRAY_APPEND(key->parts, key->count,
	                    (struct key_member){ .object = key_object_move(object) })
	               ? ERR_OK
	               : report_no_memory(complaint);
}

/* Each object once. */
static enum err add_key(struct found_keys *keys, struct key_object *owner,
                        struct complaint *complaint)
{
	for (size_t i = 0; i < keys->count; i++)
		if (id_equal(&keys->list[i].parts[0].object.id, &owner->id) &&
		    keys->list[i].parts[0].object.slot == owner->slot)
			return ERR_OK;
	struct found_key key = { .count = 0 };
	enum err err = ARRAY_RESERVE(keys->list, keys->count + 1) ? add_part(&key, owner, complaint)
	                                                          : report_no_memory(complaint);
	if (err == ERR_OK)
		keys->list[keys->count++] = key;
	return err;
}

enum err key_lookup_relatives(struct catalog *catalog, const struct key_object *object,
                              size_t count_max, catalog_visitor *visit, void *context,
                              struct complaint *complaint)
{
	const Craton__Attribute *link = key_find_link(&object->attributes);
	if (!link && key_object_class(object) != CKO_SECRET_KEY)
		link = attribute_list_get(&object->attributes,
		                          key_object_bytes(object, CKA_MODULUS).size
		                                  ? CKA_MODULUS
		                                  : CKA_PUBLIC_KEY_INFO);
	if (object->is_alone || !link || link->value.len == 0)
		return ERR_OK;
	const CK_ATTRIBUTE match = { link->type, link->value.data, link->value.len };
	const struct catalog_query query = { object->slot, &match, 1, object->is_destroyed,
		                             count_max };
	return catalog_walk(catalog, &query, visit, context, complaint);
}

/* ---- the keys of a name */

struct lookup {
	struct catalog *catalog;
	const struct key_search *search;
	struct found_keys *keys;
	/* matches that may belong to another object: public keys, certificates, and destroyed
	 * objects that are no keys */
	struct found_keys others;
	const struct key_object *orphan; /* the one of these whose owners are searched */
	bool has_owner, is_cut;

	/* True once no key has turned out to have the name. Java keeps a key's alias only in the
	 * label of its certificate. */
	bool takes_certificates;
};

static enum err add_match(void *context, struct key_object *object, struct complaint *complaint)
{
	struct lookup *lookup = context;
	CK_OBJECT_CLASS class = key_object_class(object);
	bool is_owner = class == CKO_SECRET_KEY || class == CKO_PRIVATE_KEY ||
	                (class == CKO_DATA && key_object_is_kmip(object));
	bool is_wanted = key_object_is_key(object) || lookup->search->is_destroyed ||
	                 (lookup->takes_certificates && class == CKO_CERTIFICATE);
	if (!is_wanted || (lookup->search->version && key_object_is_kmip(object)))
		return ERR_OK;
	if (!is_owner)
		return lookup->others.count < PUBLIC_MATCHES_MAX
		               ? add_key(&lookup->others, object, complaint)
		               : ERR_OK;
	lookup->is_cut = lookup->keys->count == KEY_MATCHES_MAX;
	return lookup->is_cut ? ERR_TOO_BIG : add_key(lookup->keys, object, complaint);
}

static enum err walk_filters(struct lookup *lookup, size_t first, bool needs_pin,
                             struct complaint *complaint)
{
	const struct key_search *search = lookup->search;
	enum err err = ERR_OK;
	for (size_t i = first; err == ERR_OK && i < search->name->filter_count; i++) {
		struct key_template template;
		key_name_fill_template(search->name, i, &template);
		template.attributes[template.count] = (CK_ATTRIBUTE)KEY_ATTRIBUTE_BOOL(CKA_PRIVATE,
		                                                                       true);
		const struct catalog_query query = { search->slot, template.attributes,
			                             template.count + needs_pin,
			                             search->is_destroyed, 0 };
		err = catalog_walk(lookup->catalog, &query, add_match, lookup, complaint);
	}
	return err;
}

static bool has_name(const struct key_object *object, const struct key_name *name)
{
	return bytes_equal(key_object_name(object), (struct bytes){ name->filters[0].label.data,
	                                                            name->filters[0].label.size });
}

static enum err add_renamed(void *context, struct key_object *object, struct complaint *complaint)
{
	const struct lookup *lookup = context;
	return has_name(object, lookup->search->name) ? add_match(context, object, complaint)
	                                              : ERR_OK;
}

/* A node compares every AES key of the slot to find renamed versions. That is left out if the name
 * has led to a key that no rotation has made. */
static bool may_have_renamed(const struct lookup *lookup)
{
	const struct key_search *search = lookup->search;
	if (!search->name->filters[0].label.size ||
	    (search->name->class != KEY_CLASS_ANY && search->name->class != CKO_SECRET_KEY))
		return false;
	for (size_t i = 0; i < lookup->keys->count; i++) {
		const struct key_object *owner = &lookup->keys->list[i].parts[0].object;
		if (key_object_is_master(owner) && has_name(owner, search->name) &&
		    (key_object_version(owner) || search->version || search->is_destroyed))
			return true;
	}
	return lookup->keys->count == 0;
}

/* Unlike version_search, this also finds one that was switched on again, so that it can be
 * retired. */
static enum err walk_renamed(struct lookup *lookup, struct complaint *complaint)
{
	const struct key_filter *filter = &lookup->search->name->filters[0];
	struct version_label first = version_label_format(filter->label.data, 0, NULL);
	CK_ATTRIBUTE match[] = { KEY_ATTRIBUTE_TEXT(CKA_LABEL, first.text),
		                 CATALOG_MASTER_KEYS,
		                 { CKA_ID, (void *)filter->id.data, filter->id.size } };
	const struct catalog_query query = { lookup->search->slot, match,
		                             COUNT(match) - !filter->id.is_set,
		                             lookup->search->is_destroyed, 0 };
	enum err err = catalog_walk(lookup->catalog, &query, add_renamed, lookup, complaint);
	match[0] = (CK_ATTRIBUTE)KEY_ATTRIBUTE_BOOL(CKA_WRAP_WITH_TRUSTED, true);
	return err == ERR_OK ? catalog_walk(lookup->catalog, &query, add_renamed, lookup, complaint)
	                     : err;
}

static enum err walk_kmip_id(struct lookup *lookup, struct complaint *complaint)
{
	const struct key_search *search = lookup->search;
	const CK_ATTRIBUTE match = KEY_ATTRIBUTE_TEXT(CKA_CRATON_KMIP_ID, search->name->text);
	const struct catalog_query query = { search->slot, &match, 1, search->is_destroyed, 0 };

	return catalog_walk(lookup->catalog, &query, add_match, lookup, complaint);
}

static void keep_keys(struct found_keys *keys, bool (*is_kept)(const struct key_object *))
{
	size_t kept = 0;
	for (size_t i = 0; i < keys->count; i++) {
		if (is_kept(&keys->list[i].parts[0].object))
			keys->list[kept++] = keys->list[i];
		else
			finish_key(&keys->list[i]);
	}
	keys->count = kept;
}

static enum err add_open_twin(void *context, struct key_object *object, struct complaint *complaint)
{
	struct found_keys *twins = context;
	CK_OBJECT_CLASS class = key_object_class(object);
	if (class != CKO_SECRET_KEY && class != CKO_PRIVATE_KEY)
		return ERR_OK;
	return add_key(twins, object, complaint);
}

static enum err find_open_twins(const struct lookup *lookup, struct found_keys *twins,
                                struct complaint *complaint)
{
	const struct key_search *search = lookup->search;
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < search->name->filter_count; i++) {
		struct key_template template;
		key_name_fill_template(search->name, i, &template);
		template.attributes[template.count] = (CK_ATTRIBUTE)KEY_ATTRIBUTE_BOOL(CKA_PRIVATE,
		                                                                       false);

		const struct catalog_query query = { search->slot, template.attributes,
			                             template.count + 1, false,
			                             PUBLIC_MATCHES_MAX };
		err = catalog_walk(lookup->catalog, &query, add_open_twin, twins, complaint);
	}
	return err;
}

static enum err read_requires_login(struct key_session *session, bool *requires_login,
                                    struct complaint *complaint)
{
	Craton__Reply *reply = nullptr;
	enum err err = slots_fetch(&session->settings.client, &reply, complaint);
	if (err == ERR_OK) {
		const Craton__SlotInfo *slot = slot_with_id(reply->slot_list, session->slot);
		*requires_login = slot && slot->requires_login;
	}

	reply_free(reply);
	return err;
}

/* Adds the keys of the name that can be used without a login. In a slot where any client may store
 * such a key, it must not keep the real one from being retired or destroyed. */
static enum err add_open_twins(struct lookup *lookup, struct complaint *complaint)
{
	struct found_keys twins = {};
	bool requires_login = false;

	enum err err = find_open_twins(lookup, &twins, complaint);
	if (err == ERR_OK && twins.count)
		err = read_requires_login(&lookup->catalog->session, &requires_login, complaint);

	for (size_t i = 0; err == ERR_OK && requires_login && i < twins.count; i++)
		err = add_match(lookup, &twins.list[i].parts[0].object, complaint);

	found_keys_finish(&twins);
	return err;
}

static enum err find_matches(struct lookup *lookup, struct complaint *complaint)
{
	const struct key_name *name = lookup->search->name;
	size_t last = name->filter_count - 1;
	enum err err = id_is_zero(&name->filters[last].object)
	                       ? ERR_OK
	                       : walk_filters(lookup, last, false, complaint);
	if (err != ERR_OK || lookup->keys->count || lookup->others.count)
		return err;
	err = walk_filters(lookup, 0, true, complaint);
	if (err == ERR_OK && may_have_renamed(lookup))
		err = walk_renamed(lookup, complaint);
	if (err == ERR_OK && lookup->keys->count && lookup->search->counts_open_twins)
		err = add_open_twins(lookup, complaint);
	if (err == ERR_OK && !lookup->keys->count)
		err = walk_filters(lookup, 0, false, complaint);
	if (err == ERR_OK && !lookup->keys->count && !lookup->others.count) {
		lookup->takes_certificates = true;
		err = walk_filters(lookup, 0, false, complaint);
	}
	if (err == ERR_OK && !lookup->keys->count && !lookup->others.count) {
		lookup->takes_certificates = false;
		err = walk_kmip_id(lookup, complaint);
	}

	/* A KMIP public key stays a candidate, because it may belong to another group. */
	if (lookup->keys->count)
		keep_keys(&lookup->others, key_object_is_kmip);
	err = lookup->is_cut ? ERR_OK : err;
	lookup->is_cut |= lookup->others.count == PUBLIC_MATCHES_MAX;
	return err;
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

/* The name of a public key means its pair. `wants_keys` selects the public keys, which come first
 * since they may own certificates. */
static enum err adopt_others(struct lookup *lookup, bool wants_keys, struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < lookup->others.count; i++) {
		struct key_object *orphan = &lookup->others.list[i].parts[0].object;
		if (!orphan->slot || key_object_is_key(orphan) != wants_keys ||
		    is_owned(lookup->keys, orphan))
			continue;
		lookup->orphan = orphan;
		lookup->has_owner = false;
		err = key_lookup_relatives(lookup->catalog, orphan,
		                           lookup->is_cut ? PUBLIC_MATCHES_MAX : 0, add_owner,
		                           lookup, complaint);
		if (err == ERR_OK && !lookup->has_owner && !lookup->takes_certificates)
			err = add_key(lookup->keys, orphan, complaint);
	}
	return err;
}

static int compare_keys(const void *a, const void *b)
{
	const struct key_object *first = &((const struct found_key *)a)->parts[0].object,
				*second = &((const struct found_key *)b)->parts[0].object;
	const uint64_t left[] = { first->slot, key_object_version(first), first->place },
		       right[] = { second->slot, key_object_version(second), second->place };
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

/* A pair has only version 1. */
static enum err keep_version(struct found_keys *keys, const char *text, struct complaint *complaint)
{
	char *end = NULL;
	size_t kept = 0;
	errno = 0;
	unsigned long long version = strtoull(text, &end, 10);
	if (*text < '0' || *text > '9' || *end || errno)
		return complain(complaint, ERR_CONFIG,
		                "--version takes a number or `all`, not \"%s\"", text);
	for (size_t i = 0; i < keys->count; i++) {
		const struct key_object *owner = &keys->list[i].parts[0].object;
		uint32_t number = key_object_class(owner) == CKO_PRIVATE_KEY &&
		                                  !key_object_version(owner)
		                          ? 1
		                          : key_object_version(owner);
		if ((version || key_object_is_master(owner)) && number == version)
			keys->list[kept++] = keys->list[i];
		else
			finish_key(&keys->list[i]);
	}
	keys->count = kept;
	return ERR_OK;
}

/* A label that was created again after its key was destroyed. The keys are sorted. */
static bool has_repeated_version(const struct found_keys *keys)
{
	for (size_t i = 1; i < keys->count; i++) {
		const struct key_object *first = &keys->list[i - 1].parts[0].object,
					*second = &keys->list[i].parts[0].object;
		if (second->is_destroyed &&
		    key_object_version(first) == key_object_version(second) &&
		    !key_object_is_pending(first) && !key_object_is_pending(second))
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

/* Any client can add parts. Of too many, those stay that were created first, or destroyed last. */
static enum err add_owned_part(void *context, struct key_object *object,
                               struct complaint *complaint)
{
	struct found_key *key = context;
	if (!key_object_owns(&key->parts[0].object, object))
		return ERR_OK;
	if (key->count < KEY_PARTS_KEPT_MAX)
		return add_part(key, object, complaint);
	struct key_object *earliest =
		&key->parts[1 + key->left_out++ % (KEY_PARTS_KEPT_MAX - 1)].object;
	if (object->is_destroyed) {
		key_object_finish(earliest);
		*earliest = key_object_move(object);
	}
	return ERR_OK;
}

static enum err mark_shared_parts(void *context, struct key_object *object,
                                  struct complaint *complaint)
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
	const struct key_object *first = &((const struct key_member *)a)->object,
				*second = &((const struct key_member *)b)->object;
	if (key_object_is_key(first) != key_object_is_key(second))
		return key_object_is_key(first) ? -1 : 1;
	return (first->place > second->place) - (first->place < second->place);
}

static enum err complete_key(const struct lookup *lookup, struct found_key *key,
                             struct complaint *complaint)
{
	/* a view: the array of parts moves as it grows */
	const struct key_object owner = key->parts[0].object;
	enum err err = ERR_OK;
	if (key_object_is_half(&owner))
		err = key_lookup_relatives(lookup->catalog, &owner, 0, add_owned_part, key,
		                           complaint);
	qsort(key->parts + 1, key->count - 1, sizeof *key->parts, compare_parts);
	if (err == ERR_OK && key->count > 1)
		err = key_lookup_relatives(lookup->catalog, &owner, 0, mark_shared_parts, key,
		                           complaint);
	return err;
}

static enum err complete_keys(const struct lookup *lookup, size_t count,
                              struct complaint *complaint)
{
	struct version_cache cache = { .is_listing = false };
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
			if (strcmp(key_describe_id(&keys->list[i].parts[0].object, false).text,
			           key_describe_id(&keys->list[k].parts[0].object, false).text) ==
			    0)
				return true;
	return false;
}

static enum err refuse_candidates(const struct lookup *lookup, struct complaint *complaint)
{
	const struct found_keys *keys = lookup->keys;
	const char *text = lookup->search->name->text;
	size_t shown = keys->count < CANDIDATES_SHOWN_MAX ? keys->count : CANDIDATES_SHOWN_MAX;
	enum err err = complete_keys(lookup, shown, complaint);
	if (err != ERR_OK)
		return err;
	key_describe_print_table(stderr, lookup->catalog, keys->list, shown,
	                         has_equal_ids(keys, shown));
	if (!lookup->is_cut && !lookup->search->version && is_one_master_key(keys))
		return complain(complaint, ERR_CONFIG,
		                "%s has %zu versions; choose one with --version N or by its id, or "
		                "say --version all",
		                text, keys->count);
	return complain(complaint, ERR_CONFIG, "%s is the name of %s%zu keys; give the id of one%s",
	                text, lookup->is_cut ? "at least " : "", keys->count,
	                keys->list[0].parts[0].object.slot !=
	                                keys->list[keys->count - 1].parts[0].object.slot
	                        ? ", or --slot"
	                        : "");
}

static enum err report_missing(const struct lookup *lookup, struct complaint *complaint)
{
	const struct key_search *search = lookup->search;
	char where[64] = "";
	if (search->slot)
		snprintf(where, sizeof where, " in slot %u \"%s\"", search->slot,
		         catalog_get_slot_label(lookup->catalog, search->slot));
	return complain(complaint, ERR_NOT_FOUND,
	                "there is no %skey %s%s%s%s; `craton key list` shows all. After a restore, "
	                "the keys that are newer than its "
	                "backup are missing",
	                search->is_destroyed ? "destroyed " : "", search->name->text,
	                search->version ? " of version " : "",
	                search->version ? search->version : "", where);
}

static void prefer_resident_keys(struct found_keys *keys)
{
	bool has_resident = false;
	for (size_t i = 0; i < keys->count; i++)
		has_resident |= key_object_is_resident(&keys->list[i].parts[0].object);
	if (has_resident)
		keep_keys(keys, key_object_is_resident);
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
	if (err == ERR_OK && lookup->search->prefers_resident)
		prefer_resident_keys(lookup->keys);
	found_keys_finish(&lookup->others);
	return err;
}

enum err key_lookup(struct catalog *catalog, const struct key_search *search,
                    struct found_keys *out, struct complaint *complaint)
{
	struct lookup lookup = { .catalog = catalog, .search = search, .keys = out };
	*out = (struct found_keys){ .count = 0 };
	enum err err = find_keys(&lookup, complaint);
	if (err != ERR_OK)
		return err;
	if (lookup.keys->count == 0)
		return report_missing(&lookup, complaint);
	qsort(out->list, out->count, sizeof *out->list, compare_keys);
	if (lookup.is_cut ||
	    (out->count > 1 && !(wants_all_versions(search) && is_one_master_key(out))))
		return refuse_candidates(&lookup, complaint);
	return complete_keys(&lookup, out->count, complaint);
}

enum err key_lookup_run(const struct options *options, enum catalog_source source,
                        key_command *command, struct complaint *complaint)
{
	struct key_name name;
	struct catalog catalog;
	struct key_search search = { .name = &name, .version = options->version };
	struct found_keys keys = { .count = 0 };
	if (key_name_parse(options->operand, &name, complaint) != ERR_OK)
		return ERR_CONFIG;

	unsigned unused = source == CATALOG_CURRENT_INVENTORY ? URI_BIT(URI_PIN_SOURCE) : 0;
	if (slot_uri_check(&name.uri, options, unused, complaint) != ERR_OK)
		return ERR_CONFIG;

	enum err err = catalog_open(options, source, &name, &catalog, complaint);
	if (err == ERR_OK)
		err = catalog_choose_slot(&catalog, options, &name, &search.slot, complaint);
	if (err == ERR_OK)
		err = command(options, &catalog, &search, &keys, complaint);
	found_keys_finish(&keys);
	catalog_close(&catalog);
	return err;
}
