/* craton key destroy: shows what will be lost, asks, and destroys a key with all its parts through the module. */
#include "base/terminal/prompt.h"
#include "cli/key/copies.h"
#include "cli/key/describe.h"
#include "cli/slot/slots.h"
#include <inttypes.h>
#include <string.h>

/* ---- checks */

/* A public key needs no PIN to be made, with any label and id. So its name must not lead to the loss of a private key. */
static enum err check_key(const struct found_key *key, struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	if (key->is_named_by_part)
		return complain(complaint, ERR_REFUSED, "this is the name of a public key, but a pair is destroyed whole; to destroy the private key %s too, give its id %s",
		                key_describe_label(owner).text, key_describe_id(owner, true).text);
	for (size_t i = 0; i < key->count; i++) {
		const struct key_object *object = &key->parts[i].object;
		if (!key->parts[i].is_shared && !attribute_list_bool(&object->attributes, CKA_DESTROYABLE, true))
			return complain(complaint, ERR_REFUSED, "the %s %s (id %s) cannot be destroyed (CKA_DESTROYABLE is false); nothing was done",
			                key_describe_class(object), key_describe_label(object).text, key_describe_id(object, false).text);
	}
	return ERR_OK;
}

/* ---- the last use */

static enum err take_history(void *context, struct key_object *object, struct complaint *complaint)
{
	struct key_object *wanted = context;
	(void)complaint;
	if (!wanted->history) {
		wanted->history = object->history;
		object->history = NULL;
	}
	return ERR_OK;
}

/* An object's id is unique beyond its cluster, so the inventory of another cluster has no history for it. */
static enum err read_history(struct catalog *inventory, struct key_object *object, struct complaint *complaint)
{
	char text[ID_TEXT_SIZE];
	struct attribute_list match = { 0 };
	id_text(&object->id, text);
	enum err err = attribute_list_set(&match, CKA_UNIQUE_ID, text, strlen(text));
	if (err == ERR_OK)
		err = catalog_walk(inventory, &(struct catalog_query){ .slot = object->slot, .match = &match }, take_history, object, complaint);
	attribute_list_finish(&match);
	return err;
}

static void read_histories(const struct options *options, struct found_keys *keys)
{
	struct complaint complaint = { "out of memory" };
	struct catalog inventory;
	enum err err = catalog_open_inventory(options, &inventory, &complaint);
	for (size_t i = 0; i < keys->count; i++)
		for (size_t k = 0; err == ERR_OK && k < keys->list[i].count; k++)
			err = read_history(&inventory, &keys->list[i].parts[k].object, &complaint);
	if (err == ERR_OK)
		catalog_print_doubts(&inventory);
	else if (err != ERR_REFUSED)
		fprintf(stderr, "craton: the last use cannot be read: %s\n", complaint.text);
	catalog_close(&inventory);
}

/* ---- the question */

static enum err read_grace_period(struct key_session *session, int64_t *period_ms, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = slots_fetch(&session->settings.client, &reply, complaint);
	for (size_t i = 0; err == ERR_OK && i < reply->slot_list->n_list; i++)
		if (reply->slot_list->list[i]->slot == session->slot)
			*period_ms = (int64_t)reply->slot_list->list[i]->keep_destroyed_ms;
	reply_free(reply);
	return err;
}

static void print_key(const struct found_key *key)
{
	const struct key_object *owner = &key->parts[0].object;
	printf("%s: %s %s, ", key_describe_label(owner).text, key_describe_type(key).text, key_describe_class(owner));
	if (key_object_version(owner))
		printf("version %" PRIu32 ", ", key_object_version(owner));
	printf("%s, id %s\n", key_describe_state(key->state), key_describe_id(owner, false).text);
	for (size_t i = 1; i < key->count; i++) {
		const struct key_member *part = &key->parts[i];
		printf("  %s %s %s%s\n", part->is_shared ? "without the" : "with its", key_describe_class(&part->object), key_describe_label(&part->object).text,
		       part->is_shared ? ", which another key of this id also has" : "");
	}
	printf("  last use: ");
	key_describe_print_last_use(key);
	printf("\n");
}

static enum err confirm_destruction(const struct options *options, const struct key_session *session, const struct found_keys *keys, int64_t period_ms,
                                    struct complaint *complaint)
{
	char question[128], subject[48] = "this key";
	for (size_t i = 0; i < keys->count; i++)
		print_key(&keys->list[i]);
	if (period_ms)
		printf("An administrator can undo this with `craton key undelete` until %s.\n", key_describe_time(clock_wall_ms() + period_ms).text);
	else
		printf("This cannot be undone: the cluster's setting keep-destroyed is off.\n");
	fflush(stdout);
	if (keys->count > 1)
		snprintf(subject, sizeof subject, "all %zu versions", keys->count);
	snprintf(question, sizeof question, "Destroy %s in slot %lu? (yes/no)", subject, session->slot);
	return options->yes ? ERR_OK : prompt_yes(question, complaint);
}

/* ---- destroying */

static enum err destroy_object(const struct key_session *session, const struct key_object *object, struct complaint *complaint)
{
	CK_RV rv = session->p11->C_DestroyObject(session->handle, object->handle);
	if (rv == CKR_OBJECT_HANDLE_INVALID) /* another run has destroyed it */
		return ERR_OK;
	return key_explain(rv, complaint, "the %s %s cannot be destroyed", key_describe_class(object), key_describe_label(object).text);
}

/* The same name must find the rest after an interruption, so the first part comes last. The halves of a pair follow each other, by which `key list`
 * knows them as one. */
static enum err destroy_key(const struct key_session *session, const struct found_key *key, bool is_quiet, struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	enum err err = ERR_OK;
	for (size_t i = key->count; err == ERR_OK && i-- > 0;)
		if (!key->parts[i].is_shared)
			err = destroy_object(session, &key->parts[i].object, complaint);
	if (err == ERR_OK && !is_quiet)
		printf("Key %s (id %s) is destroyed.\n", key_describe_label(owner).text, key_describe_id(owner, false).text);
	return err;
}

static enum err destroy_keys(const struct options *options, struct catalog *catalog, struct found_keys *keys, struct complaint *complaint)
{
	struct key_session *session = &catalog->session;
	int64_t period_ms = 0;
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < keys->count; i++)
		err = check_key(&keys->list[i], complaint);
	if (err == ERR_OK)
		err = read_grace_period(session, &period_ms, complaint);
	if (err != ERR_OK)
		return err;
	read_histories(options, keys);
	err = options->json ? ERR_OK : confirm_destruction(options, session, keys, period_ms, complaint);
	for (size_t i = 0; err == ERR_OK && i < keys->count; i++)
		err = destroy_key(session, &keys->list[i], options->json, complaint);
	if (err == ERR_OK && options->json)
		key_describe_print_json(catalog, keys, KEY_DESTROYED);
	if (err == ERR_OK)
		key_copies_report(options, keys);
	return err;
}

COMMAND(key_destroy_run)(const struct options *options)
{
	if (options->json && !options->yes) {
		fprintf(stderr, "craton: key destroy: --json asks no question, so it needs --yes\n");
		return COMMAND_USAGE;
	}
	return key_lookup_change(options, false, destroy_keys);
}
