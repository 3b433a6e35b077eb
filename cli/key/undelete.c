/* craton key undelete and craton key purge: a key in its grace period, with all its parts. */
#include "cli/key/describe.h"
#include "cli/purge.h"
#include <inttypes.h>

#define NAMESAKES_MAX 20

typedef enum err destroyed_action(struct catalog *catalog, const struct options *options, const struct found_key *key, struct complaint *complaint);

static enum err act_on_keys(struct catalog *catalog, const struct options *options, const struct key_name *name, destroyed_action *act,
                            struct complaint *complaint)
{
	struct key_search search = { .name = name, .version = options->version, .is_destroyed = true };
	struct found_keys keys = { .count = 0 };
	enum err err = catalog_choose_slot(catalog, options, name, &search.slot, complaint);
	if (err == ERR_OK && (err = key_lookup(catalog, &search, &keys, complaint)) == ERR_NOT_FOUND)
		complain(complaint, err, "no destroyed key %s is kept. `craton status` shows the grace period. The keys of a slot that was removed or "
		         "initialised come back with `craton slot undelete`", options->operand);
	for (size_t i = 0; err == ERR_OK && i < keys.count; i++)
		err = act(catalog, options, &keys.list[i], complaint);
	found_keys_finish(&keys);
	return err;
}

static enum err run_action(const struct options *options, destroyed_action *act, struct complaint *complaint)
{
	struct key_name name;
	struct catalog catalog;
	enum err err = key_name_parse(options->operand, &name, complaint);
	if (err != ERR_OK)
		return err;
	err = catalog_open_inventory(options, &catalog, complaint);
	if (err == ERR_OK)
		err = act_on_keys(&catalog, options, &name, act, complaint);
	catalog_close(&catalog);
	return err;
}

static void print_result(const struct found_key *key, const char *result)
{
	const struct key_object *owner = &key->parts[0].object;
	printf("Key %s (id %s) in slot %" PRIu32 " is %s:", key_describe_label(owner).text, key_describe_id(owner, false).text, owner->slot, result);
	for (size_t i = 0; i < key->count; i++)
		printf("%s %s", i ? "," : "", key_describe_class(&key->parts[i].object));
	printf(".\n");
}

/* ---- undelete */

static enum err warn_of_namesake(void *context, struct key_object *object, struct complaint *complaint)
{
	const struct key_object *owner = context;
	(void)complaint;
	bool is_other_version = key_object_shares_versions(owner, object) && key_object_version(object) != key_object_version(owner);
	if (!id_equal(&object->id, &owner->id) && key_object_class(object) == key_object_class(owner) && !is_other_version)
		fprintf(stderr, "craton: the %s of id %s has the label %s too; an application that searches by label may find either\n", key_describe_class(object),
		        key_describe_id(object, false).text, key_describe_label(object).text);
	return ERR_OK;
}

/* The label was free while the key was destroyed. */
static void warn_of_namesakes(struct catalog *catalog, const struct key_object *owner)
{
	const Craton__Attribute *label = attribute_list_get(&owner->attributes, CKA_LABEL);
	if (!label || !label->value.len)
		return;
	struct key_object view = *owner;
	Craton__Attribute copy = *label, *items[] = { &copy };
	const struct catalog_query query = { .slot = owner->slot, .match = &(struct attribute_list){ items, 1 }, .count_max = NAMESAKES_MAX };
	catalog_walk(catalog, &query, warn_of_namesake, &view, &(struct complaint){ "" });
}

static enum err undelete_key(struct catalog *catalog, const struct options *options, const struct found_key *key, struct complaint *complaint)
{
	Craton__Undelete body = CRATON__UNDELETE__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	uint64_t numbers[KEY_PARTS_KEPT_MAX];
	(void)options;
	for (; body.n_numbers < key->count && body.n_numbers < KEY_PARTS_KEPT_MAX; body.n_numbers++)
		numbers[body.n_numbers] = key->parts[body.n_numbers].object.place;
	body.slot = key->parts[0].object.slot;
	body.numbers = numbers;
	request.body_case = CRATON__REQUEST__BODY_UNDELETE;
	request.undelete = &body;
	enum err err = ask_until_answered(&catalog->cursor, &request, &reply, complaint);
	reply_free(reply);
	if (err != ERR_OK)
		return err;
	print_result(key, "back");
	warn_of_namesakes(catalog, &key->parts[0].object);
	return ERR_OK;
}

int key_undelete_run(const struct options *options)
{
	struct complaint complaint = { "" };
	return run_action(options, undelete_key, &complaint) == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}

/* ---- purge */

/* A part that another destroyed key shares stays for that key. */
static enum err purge_key(struct catalog *catalog, const struct options *options, const struct found_key *key, struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	Craton__Purge purge = CRATON__PURGE__INIT;
	char subject[256];
	snprintf(subject, sizeof subject, "The destroyed key %s (id %s)", key_describe_label(owner).text, key_describe_id(owner, false).text);
	enum err err = purge_confirm(&catalog->admin, options, subject, complaint);
	purge.slot = owner->slot;
	for (size_t i = key->count; err == ERR_OK && i-- > 0;) {
		purge.first = purge.last = key->parts[i].object.place;
		if (!key->parts[i].is_shared)
			err = purge_send(&catalog->admin, &purge, complaint);
	}
	if (err == ERR_OK)
		print_result(key, "purged");
	return err;
}

static enum err purge_named(const struct options *options, struct complaint *complaint)
{
	return run_action(options, purge_key, complaint);
}

int key_purge_run(const struct options *options)
{
	return purge_run(options, purge_named);
}
