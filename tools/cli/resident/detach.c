/* craton key detach: removes the records of resident keys from a slot. No token is changed. */
#include "common/base/array.h"
#include "common/base/terminal/prompt.h"
#include "common/cryptoki/key/resident_key.h"
#include "tools/cli/key/describe.h"
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

static enum err confirm_detaching(const struct options *options, const struct catalog *catalog,
                                  const struct found_keys *keys, struct complaint *complaint)
{
	if (options->yes)
		return ERR_OK;
	if (!isatty(STDIN_FILENO))
		return complain(
			complaint, ERR_REFUSED,
			"applications lose a detached key at once, so nothing was detached; "
			"confirm on a terminal, or add --yes");

	key_describe_print_table(stdout, catalog, keys->list, keys->count, false);
	printf("Applications lose %s at once, with the public keys and certificates that were "
	       "attached too. The tokens are not changed.\n",
	       keys->count == 1 ? "this key" : "these keys");
	fflush(stdout);
	return prompt_yes("Detach? (yes/no)", complaint);
}

static void report_key(const struct catalog *catalog, const struct found_key *key)
{
	const struct key_object *owner = &key->parts[0].object;
	printf("Key %s (id %s) is detached from slot %" PRIu32 ". It stays in its tokens.\n",
	       key_describe_label(owner).text, key_describe_id(owner, false).text, owner->slot);

	json_t *object = json_append(json_result_list("keys"), key_describe_json(catalog, key));
	json_put_text(object, "state", "detached");
}

static enum err send_batch(struct catalog *catalog, const struct found_key *keys, size_t count,
                           struct complaint *complaint)
{
	ProtobufCBinaryData ids[ATTACH_KEYS_MAX];
	for (size_t i = 0; i < count; i++)
		ids[i] = (ProtobufCBinaryData){ ID_SIZE, keys[i].parts[0].object.id.bytes };

	Craton__KeyDetach body = CRATON__KEY_DETACH__INIT;
	body.slot = keys->parts[0].object.slot;
	body.objects = ids;
	body.n_objects = count;
	enum err err = admin_mutate_retrying(&catalog->admin, REQUEST_FOR(key_detach, &body), NULL,
	                                     complaint);

	for (size_t i = 0; err == ERR_OK && i < count; i++)
		report_key(catalog, &keys[i]);
	return err;
}

/* A batch that waits for approval does not hold up the others, so one run asks for all acts. */
static enum err detach_keys(const struct options *options, struct catalog *catalog,
                            const struct found_keys *keys, struct complaint *complaint)
{
	bool is_waiting = false;
	enum err err = confirm_detaching(options, catalog, keys, complaint);

	for (size_t first = 0; err == ERR_OK && first < keys->count; first += ATTACH_KEYS_MAX) {
		size_t count = keys->count - first;
		if (count > ATTACH_KEYS_MAX)
			count = ATTACH_KEYS_MAX;

		err = send_batch(catalog, keys->list + first, count, complaint);
		if (err == ERR_REFUSED && catalog->admin.codes.waiting_act) {
			command_failed(complaint);
			is_waiting = true;
			err = ERR_OK;
		}
	}

	if (err == ERR_OK && is_waiting)
		return complain(complaint, ERR_REFUSED, "a key stays attached while its act waits");
	return err;
}

static enum err detach_named_key(const struct options *options, struct catalog *catalog,
                                 struct key_search *search, struct found_keys *keys,
                                 struct complaint *complaint)
{
	search->prefers_resident = true;
	enum err err = key_lookup(catalog, search, keys, complaint);
	if (err != ERR_OK)
		return err;

	const struct key_object *owner = &keys->list->parts[0].object;
	if (!key_object_is_resident(owner))
		return complain(
			complaint, ERR_REFUSED,
			"the %s %s is not a resident key, so it cannot be detached; `craton "
			"key destroy` destroys it",
			key_describe_class(owner), key_describe_label(owner).text);

	err = found_key_check_name(keys->list, "detach", complaint);
	if (err == ERR_OK)
		err = detach_keys(options, catalog, keys, complaint);
	return err;
}

static enum err collect_resident_key(void *context, struct key_object *object,
                                     struct complaint *complaint)
{
	struct found_keys *keys = context;
	if (!key_object_is_resident(object))
		return ERR_OK;

	struct found_key key = { .parts = calloc(1, sizeof *key.parts), .count = 1 };
	if (!key.parts || !ARRAY_APPEND(keys->list, keys->count, key)) {
		free(key.parts);
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}

	key.parts->object = key_object_move(object);
	return ERR_OK;
}

static enum err detach_all_keys(const struct options *options, struct complaint *complaint)
{
	const CK_ATTRIBUTE match[] = { CATALOG_RESIDENT_KEYS };
	struct catalog_query query = { 0, KEY_TEMPLATE(match), false, 0 };
	struct found_keys keys = { .count = 0 };
	struct catalog catalog;

	enum err err = catalog_open(options, CATALOG_CURRENT_INVENTORY, NULL, &catalog, complaint);
	if (err == ERR_OK)
		err = catalog_choose_slot(&catalog, options, NULL, &query.slot, complaint);
	if (err == ERR_OK)
		err = catalog_walk(&catalog, &query, collect_resident_key, &keys, complaint);

	json_result_list("keys");
	if (err == ERR_OK && keys.count)
		err = detach_keys(options, &catalog, &keys, complaint);
	else if (err == ERR_OK)
		printf("Slot %" PRIu32 " has no resident keys.\n", query.slot);

	found_keys_finish(&keys);
	catalog_close(&catalog);
	return err;
}

COMMAND(key_detach_run)(const struct options *options, struct complaint *complaint)
{
	if (options->operand && !options->all)
		return key_lookup_run(options, CATALOG_CURRENT_INVENTORY, detach_named_key,
		                      complaint);
	if (!options->operand && options->all && options->slot)
		return detach_all_keys(options, complaint);

	return complain(complaint, ERR_USAGE,
	                "key detach: either name a key, or say --all with --slot");
}
