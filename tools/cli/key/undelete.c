/* craton key undelete and craton key purge: a key in its grace period, with all its parts. */
#include "common/base/terminal/prompt.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/key/describe.h"
#include "tools/cli/slot/purge.h"
#include <inttypes.h>

#define NAMESAKES_MAX 20

static enum err find_destroyed(struct catalog *catalog, struct key_search *search,
                               struct found_keys *keys, struct complaint *complaint)
{
	search->is_destroyed = true;
	enum err err = key_lookup(catalog, search, keys, complaint);
	if (err == ERR_NOT_FOUND)
		complaint_set(
			complaint,
			"no destroyed key %s is kept. `craton status` shows the grace period. The "
			"keys of a slot that was removed or "
			"initialised come back with `craton slot undelete`; a restore loses those "
			"that are newer than its backup. A detached key comes back with `craton "
			"key attach`",
			search->name->text);
	return err;
}

static void print_result(const struct found_key *key, const char *result)
{
	const struct key_object *owner = &key->parts[0].object;
	printf("Key %s (id %s) in slot %" PRIu32 " is %s:", key_describe_label(owner).text,
	       key_describe_id(owner, false).text, owner->slot, result);
	for (size_t i = 0; i < key->count; i++)
		printf("%s %s", i ? "," : "", key_describe_class(&key->parts[i].object));
	printf(".\n");
}

/* ---- undelete */

struct namesakes {
	const struct key_object *owner;
	size_t count;
	bool has_version; /* two keys with the label are versions of a master key */
};

static enum err note_namesake(void *context, struct key_object *object, struct complaint *complaint)
{
	struct namesakes *namesakes = context;
	const struct key_object *owner = namesakes->owner;
	(void)complaint;
	if (id_equal(&object->id, &owner->id))
		return ERR_OK;

	/* The nodes let two KMIP objects share a name only if their groups differ. */
	if (key_object_is_kmip(object) && key_object_is_kmip(owner))
		return ERR_OK;

	bool is_version = key_object_shares_versions(owner, object) &&
	                  (key_object_version(object) || key_object_version(owner));
	namesakes->has_version |= is_version;
	namesakes->count++;
	fprintf(stderr,
	        "craton: the %s of id %s has the label %s too; an application that searches by "
	        "label may find either\n",
	        key_describe_class(object), key_describe_id(object, false).text,
	        key_describe_label(object).text);
	return ERR_OK;
}

/* The label was free while the key was destroyed. */
static enum err find_namesakes(struct catalog *catalog, struct namesakes *namesakes,
                               struct complaint *complaint)
{
	const struct key_object *owner = namesakes->owner;
	struct bytes label = key_object_bytes(owner, CKA_LABEL);
	if (!label.size)
		return ERR_OK;

	const CK_ATTRIBUTE match[] = { KEY_ATTRIBUTE_NUMBER(CKA_CLASS, key_object_class(owner)),
		                       { CKA_LABEL, (void *)label.data, label.size } };
	const struct catalog_query query = { owner->slot, KEY_TEMPLATE(match), false,
		                             NAMESAKES_MAX };
	return catalog_walk(catalog, &query, note_namesake, namesakes, complaint);
}

static void advise_conversion(const struct key_object *owner)
{
	char name[KEY_NAME_SIZE_MAX + 1];
	snprintf(name, sizeof name, "%.*s", (int)key_object_name(owner).size,
	         (const char *)key_object_name(owner).data);
	fprintf(stderr,
	        "craton: Java cannot open a slot in which several versions have one label; after "
	        "the undelete, a client with all rights and the slot's PIN renames all but the "
	        "newest with `craton -c FILE key convert %s`\n",
	        shell_word_quote(name).text);
}

/* A program that finds its key by label would decrypt or sign with the other key. */
static enum err confirm_namesakes(const struct options *options, struct catalog *catalog,
                                  const struct found_keys *keys, struct complaint *complaint)
{
	struct namesakes namesakes = {};
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < keys->count; i++) {
		namesakes.owner = &keys->list[i].parts[0].object;
		err = find_namesakes(catalog, &namesakes, complaint);
	}

	if (namesakes.has_version)
		advise_conversion(namesakes.owner);
	if (err != ERR_OK || !namesakes.count || options->yes)
		return err;

	if (options->json)
		return complain(complaint, ERR_REFUSED,
		                "another key has the label, so nothing was undeleted; add --yes to "
		                "have both");
	return prompt_yes("Undelete it under the same label? (yes/no)", complaint);
}

struct certificate_search {
	const struct key_object *owner;
	bool is_found;
};

static enum err note_certificate(void *context, struct key_object *object,
                                 struct complaint *complaint)
{
	struct certificate_search *search = context;
	(void)complaint;
	search->is_found |= key_object_class(object) == CKO_CERTIFICATE &&
	                    key_object_owns(search->owner, object);
	return ERR_OK;
}

static int64_t get_creation_ms(const struct key_object *object)
{
	return object->history && object->history->created ? object->history->created->time_ms : 0;
}

/* Whether a certificate has outlasted `part` by more than the time for which both existed: `part`
 * was then renewed, or was another client's. */
static bool is_replaced(const struct found_key *key, const struct key_object *part)
{
	for (size_t i = 1; i < key->count; i++) {
		const struct key_object *later = &key->parts[i].object;
		int64_t together_since_ms = get_creation_ms(later) > get_creation_ms(part)
		                                    ? get_creation_ms(later)
		                                    : get_creation_ms(part);
		if (key_object_class(later) == CKO_CERTIFICATE && later->place > part->place &&
		    part->destroyed_ms - together_since_ms <
		            later->destroyed_ms - part->destroyed_ms)
			return true;
	}
	return false;
}

/* A certificate that a renewal has replaced stays destroyed: Java refuses a slot with two
 * certificates of one CKA_ID. out->parts are views. */
static enum err choose_parts(struct catalog *catalog, const struct found_key *key,
                             struct found_key *out, struct complaint *complaint)
{
	struct key_object live = key->parts[0].object;
	struct certificate_search search = { .owner = &live };
	live.is_destroyed = live.is_alone = false;
	enum err err = key->count > 1 ? key_lookup_relatives(catalog, &live, 0, note_certificate,
	                                                     &search, complaint)
	                              : ERR_OK;
	out->parts[0] = key->parts[0];
	out->count = 1;
	for (size_t i = 1; i < key->count; i++) {
		const struct key_object *part = &key->parts[i].object;
		if (key_object_class(part) != CKO_CERTIFICATE ||
		    !(search.is_found || is_replaced(key, part)))
			out->parts[out->count++] = key->parts[i];
	}
	return err;
}

static void put_undeleted(struct catalog *catalog, struct key_member owner)
{
	struct found_key key = { .parts = &owner, .count = 1 };
	struct version_cache cache = { .is_listing = false };
	owner.object.is_destroyed = false;
	/* The key is back, even if its state stays unknown. */
	(void)key_lookup_state(catalog, &key, &cache, &(struct complaint){ "" });
	json_append(json_result_list("keys"), key_describe_json(catalog, &key));
	key_object_finish(&cache.sample);
}

static enum err undelete_parts(struct catalog *catalog, const struct found_key *key,
                               struct complaint *complaint)
{
	Craton__Undelete body = CRATON__UNDELETE__INIT;
	uint64_t numbers[KEY_PARTS_KEPT_MAX];
	for (; body.n_numbers < key->count && body.n_numbers < KEY_PARTS_KEPT_MAX; body.n_numbers++)
		numbers[body.n_numbers] = key->parts[body.n_numbers].object.place;
	body.slot = key->parts[0].object.slot;
	body.numbers = numbers;
	enum err err = admin_mutate_retrying(&catalog->admin, REQUEST_FOR(undelete, &body), NULL,
	                                     complaint);
	if (err != ERR_OK)
		return err;
	print_result(key, "back");
	if (json_result_is_wanted())
		put_undeleted(catalog, key->parts[0]);
	return ERR_OK;
}

static enum err undelete_key(struct catalog *catalog, const struct found_key *key,
                             struct complaint *complaint)
{
	struct key_member parts[KEY_PARTS_KEPT_MAX];
	struct found_key chosen = { .parts = parts };
	enum err err = choose_parts(catalog, key, &chosen, complaint);
	if (err == ERR_OK)
		err = undelete_parts(catalog, &chosen, complaint);
	if (err != ERR_REFUSED || chosen.count < 2)
		return err;

	/* The public half of a KMIP pair has its own name and identifier, which may be taken. */
	if (key_object_is_kmip(&key->parts[0].object))
		return err;

	/* a request takes all or none, and another client's part may have expired meanwhile */
	chosen.count = 1;
	return undelete_parts(catalog, &chosen, complaint);
}

static enum err undelete_keys(const struct options *options, struct catalog *catalog,
                              struct key_search *search, struct found_keys *keys,
                              struct complaint *complaint)
{
	enum err err = find_destroyed(catalog, search, keys, complaint);
	if (err == ERR_OK)
		err = confirm_namesakes(options, catalog, keys, complaint);
	for (size_t i = 0; err == ERR_OK && i < keys->count; i++)
		err = undelete_key(catalog, &keys->list[i], complaint);
	return err;
}

COMMAND(key_undelete_run)(const struct options *options, struct complaint *complaint)
{
	return key_lookup_run(options, CATALOG_CURRENT_INVENTORY, undelete_keys, complaint);
}

/* ---- purge */

static enum err refuse_live_key(void *context, struct key_object *object,
                                struct complaint *complaint)
{
	(void)context;
	return complain(complaint, ERR_REFUSED,
	                "the key %s was undeleted meanwhile, so it is not purged",
	                key_describe_label(object).text);
}

/* A part that another destroyed key shares stays for that key. */
static enum err purge_key(struct catalog *catalog, const struct options *options,
                          const struct found_key *key, struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	Craton__Purge purge = CRATON__PURGE__INIT;
	char subject[256];
	snprintf(subject, sizeof subject, "The destroyed key %s (id %s)%s",
	         key_describe_label(owner).text, key_describe_id(owner, false).text,
	         owner->is_used_since ? ", and the data that it has encrypted since," : "");
	enum err err = found_key_check_name(key, "purge", complaint);
	if (err == ERR_OK)
		err = purge_confirm(&catalog->admin, options, subject, complaint);
	if (err == ERR_OK)
		err = catalog_visit_object(catalog, owner, refuse_live_key, NULL, complaint);
	purge.slot = owner->slot;
	for (size_t i = key->count; err == ERR_OK && i-- > 0;) {
		purge.first = purge.last = key->parts[i].object.place;
		if (!key->parts[i].is_shared)
			err = purge_send(&catalog->admin, &purge, complaint);
	}
	if (err != ERR_OK)
		return err;
	print_result(key, "purged");
	json_append(json_result_list("keys"), key_describe_json(catalog, key));
	return ERR_OK;
}

static enum err purge_keys(const struct options *options, struct catalog *catalog,
                           struct key_search *search, struct found_keys *keys,
                           struct complaint *complaint)
{
	enum err err = find_destroyed(catalog, search, keys, complaint);
	for (size_t i = 0; err == ERR_OK && i < keys->count; i++)
		err = purge_key(catalog, options, &keys->list[i], complaint);
	return err;
}

COMMAND(key_purge_run)(const struct options *options, struct complaint *complaint)
{
	return key_lookup_run(options, CATALOG_CURRENT_INVENTORY, purge_keys, complaint);
}
