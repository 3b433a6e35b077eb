/* craton key destroy: shows what will be lost, asks, and destroys a key with all its parts through
 * the module. */
#include "common/base/terminal/prompt.h"
#include "tools/cli/key/describe.h"
#include "tools/cli/key/period/by_label.h"
#include "tools/cli/slot/slots.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- checks */

static bool is_destroyable(const struct key_object *object)
{
	return attribute_list_bool(&object->attributes, CKA_DESTROYABLE, true);
}

static enum err check_key(const struct found_key *key, struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	if (key_object_is_resident(owner))
		return complain(complaint, ERR_REFUSED,
		                "the key %s is resident, and Craton never destroys a key in its "
		                "owner's tokens; an administrator takes it out of the slot with "
		                "`craton key detach %s --slot %" PRIu32 "`",
		                key_describe_label(owner).text, key_describe_id(owner, true).text,
		                owner->slot);
	if (!is_destroyable(owner))
		return complain(complaint, ERR_REFUSED,
		                "the %s %s (id %s) cannot be destroyed (CKA_DESTROYABLE is false); "
		                "nothing was done",
		                key_describe_class(owner), key_describe_label(owner).text,
		                key_describe_id(owner, false).text);
	return found_key_check_name(key, "destroy", complaint);
}

/* ---- the other versions of a master key */

struct version_survey {
	struct version_label name;  /* empty: it is no master key */
	uint32_t highest_destroyed; /* among the generated versions */
	bool has_others;
	/* the generated version that stays with the highest number; 0: none */
	struct key_version highest_other;
	/* the current version, if it is generated and stays; otherwise its number is 0 */
	struct key_version successor;
};

static bool has_handle(const struct found_keys *keys, CK_OBJECT_HANDLE handle)
{
	for (size_t i = 0; i < keys->count; i++)
		if (keys->list[i].parts[0].object.handle == handle)
			return true;
	return false;
}

static enum err survey_versions(const struct key_session *session, const struct found_keys *keys,
                                struct version_survey *out, struct complaint *complaint)
{
	const struct found_key *last = &keys->list[keys->count - 1];
	const struct key_object *owner = &last->parts[0].object;
	struct key_versions versions = { .list = NULL };
	*out = (struct version_survey){ .has_others = false };
	if (!key_object_is_master(owner) ||
	    (!key_object_version(owner) && !key_object_is_renamed(owner) && last->state != KEY_OLD))
		return ERR_OK;
	snprintf(out->name.text, sizeof out->name.text, "%.*s", (int)key_object_name(owner).size,
	         (const char *)key_object_name(owner).data);
	CK_RV rv = version_search(KEY_SLOT(session), out->name.text, VERSIONS_OF_MASTER, &versions);
	for (size_t i = 0; rv == CKR_OK && i < versions.count; i++) {
		const struct key_version *version = &versions.list[i];
		uint32_t number = version->is_generated && version->state != VERSION_PENDING
		                          ? version->number
		                          : 0;
		bool stays = !has_handle(keys, version->handle);
		out->has_others |= stays;
		if (stays && number > out->highest_other.number)
			out->highest_other = *version;
		if (!stays && number > out->highest_destroyed)
			out->highest_destroyed = number;
	}

	const struct key_version *current = rv == CKR_OK ? version_find_current(&versions) : NULL;
	if (current && current->is_generated && !has_handle(keys, current->handle))
		out->successor = *current;
	free(versions.list);
	return key_explain(rv, complaint, "the versions of %s cannot be read", out->name.text);
}

static enum err check_successor(const struct key_session *session,
                                const struct version_survey *survey, struct complaint *complaint)
{
	const struct key_version *successor = &survey->successor;
	CK_ULONG state = CK_CRATON_BACKUP_UNKNOWN;
	if (successor->number <= survey->highest_destroyed)
		return ERR_OK;

	key_slot_get_backup_state(KEY_SLOT(session), successor->handle, &state);
	if (state == CK_CRATON_BACKUP_HAS)
		return ERR_OK;

	return complain(
		complaint, ERR_REFUSED,
		"version %" PRIu32 ", which replaces it, %s in no backup, and a restore would "
		"lose the files under that version; nothing was destroyed. An administrator "
		"must save a backup first. If the key cannot wait, add --force",
		successor->number, state == CK_CRATON_BACKUP_LACKS ? "is" : "may be");
}

static void warn_of_marked_versions(const struct key_session *session,
                                    const struct found_keys *keys, FILE *out)
{
	for (size_t i = 0; i < keys->count; i++) {
		const struct key_object *owner = &keys->list[i].parts[0].object;
		bool is_marked = false;
		if (key_object_is_master(owner) && !key_object_is_renamed(owner))
			by_label_read_mark(session, owner->handle, &is_marked);
		if (is_marked)
			fprintf(out,
			        "The key with the id %s is marked as never to be rotated. Once it "
			        "is destroyed, programs that find it by its label can no longer "
			        "decrypt their data.\n",
			        key_describe_id(owner, false).text);
	}
}

/* Any client can fill the quota, which must not keep a key alive. */
static enum err record_number(const struct key_session *session, const char *name, uint32_t number,
                              struct complaint *complaint)
{
	CK_RV rv = version_write_last_number(KEY_SLOT(session), name, number);
	if (rv != CKR_DEVICE_MEMORY)
		return key_explain(rv, complaint, "the last version number of %s cannot be %s",
		                   name, number ? "recorded" : "removed");
	fprintf(stderr,
	        "craton: warning: the slot is full, so a rotation may use the number %" PRIu32
	        " again\n",
	        number);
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

/* An object's id is unique beyond its cluster, so the inventory of another cluster has no history
 * for it. */
static void read_histories(const struct options *options, struct found_keys *keys)
{
	struct complaint complaint = { "out of memory" };
	struct catalog inventory;
	enum err err = catalog_open(options, CATALOG_INVENTORY, NULL, &inventory, &complaint);
	for (size_t i = 0; i < keys->count; i++)
		for (size_t k = 0; err == ERR_OK && k < keys->list[i].count; k++)
			err = catalog_visit_object(&inventory, &keys->list[i].parts[k].object,
			                           take_history, &keys->list[i].parts[k].object,
			                           &complaint);
	if (err == ERR_OK)
		catalog_print_doubts(&inventory);
	else if (err != ERR_REFUSED)
		fprintf(stderr, "craton: the last use cannot be read: %s\n", complaint.text);
	catalog_close(&inventory);
}

/* ---- the question */

static enum err read_grace_period(struct key_session *session, int64_t *period_ms,
                                  struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	session->settings.client.needs_current = true;
	enum err err = slots_fetch(&session->settings.client, &reply, complaint);
	const Craton__SlotInfo *slot = err == ERR_OK ? slot_with_id(reply->slot_list, session->slot)
	                                             : NULL;
	*period_ms = slot ? (int64_t)slot->keep_destroyed_ms : 0;
	reply_free(reply);
	return err;
}

static void print_key(const struct found_key *key)
{
	const struct key_object *owner = &key->parts[0].object;
	bool is_data = key_object_class(owner) == CKO_DATA;
	struct key_text type = key_describe_type(key);
	printf("%s: %s %s, ", key_describe_label(owner).text, is_data ? "KMIP" : type.text,
	       key_describe_class(owner));
	if (key_object_group(owner).size)
		printf("group %s, ", key_describe_group(owner).text);
	if (key_object_version(owner))
		printf("version %" PRIu32 ", ", key_object_version(owner));
	printf("%s, id %s\n", key_describe_state(key).text, key_describe_id(owner, false).text);
	for (size_t i = 1; i < key->count; i++) {
		const struct key_member *part = &key->parts[i];
		const char *reason = part->is_shared ? ", which another key of this id also has"
		                     : is_destroyable(&part->object) ? ""
		                                                     : ", which forbids it";
		printf("  %s %s %s%s\n", *reason ? "without the" : "with its",
		       key_describe_class(&part->object), key_describe_label(&part->object).text,
		       reason);
	}
	if (key->left_out)
		printf("  without %zu more public keys and certificates of this id\n",
		       key->left_out);
	printf("  last use: ");
	key_describe_print_last_use(key);
	printf("\n");
}

static enum err confirm_destruction(const struct options *options,
                                    const struct key_session *session,
                                    const struct found_keys *keys, int64_t period_ms,
                                    struct complaint *complaint)
{
	char question[128], subject[48] = "this key";
	for (size_t i = 0; i < keys->count; i++)
		print_key(&keys->list[i]);
	warn_of_marked_versions(session, keys, stdout);
	if (period_ms)
		printf("An administrator can undo this with `craton key undelete KEY` until %s.\n",
		       key_describe_time(clock_wall_ms() + period_ms).text);
	else
		printf("This cannot be undone: the cluster's setting keep-destroyed is off.\n");
	fflush(stdout);
	if (keys->count > 1)
		snprintf(subject, sizeof subject, "all %zu versions", keys->count);
	snprintf(question, sizeof question, "Destroy %s in slot %lu? (yes/no)", subject,
	         session->slot);
	return options->yes ? ERR_OK : prompt_yes(question, complaint);
}

/* ---- destroying */

static CK_RV send_destruction(const struct key_session *session, const struct key_object *object)
{
	struct kmip_head head;
	if (kmip_head_of_object(&object->attributes, &head) &&
	    kmip_needs_revision_to_destroy(&object->attributes))
		return session->craton->destroy_kmip_object(session->handle, object->handle,
		                                            (CK_ULONG)head.revision);

	return session->p11->C_DestroyObject(session->handle, object->handle);
}

static enum err destroy_object(const struct key_session *session, const struct key_object *object,
                               struct complaint *complaint)
{
	CK_RV rv = send_destruction(session, object);
	if (rv == CKR_ATTRIBUTE_VALUE_INVALID)
		return complain(complaint, ERR_REFUSED,
		                "a KMIP client has just changed the key %s, so it is not "
		                "destroyed; run the command again",
		                key_describe_label(object).text);
	if (rv == CKR_OBJECT_HANDLE_INVALID) /* another run has destroyed it */
		return ERR_OK;
	return key_explain(rv, complaint, "the %s %s cannot be destroyed",
	                   key_describe_class(object), key_describe_label(object).text);
}

/* The same name must find the rest after an interruption, so the first part comes last. The halves
 * of a pair follow each other, by which `key list` knows them as one. */
static enum err destroy_key(const struct key_session *session, const struct found_key *key,
                            bool is_quiet, struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	enum err err = ERR_OK;
	for (size_t i = key->count; err == ERR_OK && i-- > 0;)
		if (!key->parts[i].is_shared && is_destroyable(&key->parts[i].object))
			err = destroy_object(session, &key->parts[i].object, complaint);
	if (err == ERR_OK && !is_quiet)
		printf("Key %s (id %s) is destroyed.\n", key_describe_label(owner).text,
		       key_describe_id(owner, false).text);
	return err;
}

/* Other versions may have come or gone while the question was open. */
static enum err destroy_confirmed(const struct options *options, const struct key_session *session,
                                  const struct found_keys *keys, struct version_survey *survey,
                                  struct complaint *complaint)
{
	enum err err = options->yes ? ERR_OK : key_session_require_current(session, complaint);
	if (err == ERR_OK && !options->yes)
		err = survey_versions(session, keys, survey, complaint);
	if (err == ERR_OK && survey->has_others &&
	    survey->highest_destroyed > survey->highest_other.number)
		err = record_number(session, survey->name.text, survey->highest_destroyed,
		                    complaint);
	for (size_t i = 0; err == ERR_OK && i < keys->count; i++)
		err = destroy_key(session, &keys->list[i], options->json, complaint);
	return err == ERR_OK && *survey->name.text && !survey->has_others
	               ? record_number(session, survey->name.text, 0, complaint)
	               : err;
}

static enum err destroy_keys(const struct options *options, struct catalog *catalog,
                             struct key_search *search, struct found_keys *keys,
                             struct complaint *complaint)
{
	struct key_session *session = &catalog->session;
	struct version_survey survey;
	int64_t period_ms = 0;
	search->counts_open_twins = true;

	enum err err = key_lookup(catalog, search, keys, complaint);
	for (size_t i = 0; err == ERR_OK && i < keys->count; i++)
		err = check_key(&keys->list[i], complaint);
	if (err == ERR_OK)
		err = read_grace_period(session, &period_ms, complaint);
	if (err == ERR_OK)
		err = survey_versions(session, keys, &survey, complaint);
	if (err == ERR_OK && !options->force)
		err = check_successor(session, &survey, complaint);
	if (err != ERR_OK)
		return err;
	read_histories(options, keys);
	if (options->json)
		warn_of_marked_versions(session, keys, stderr);
	err = options->json ? ERR_OK
	                    : confirm_destruction(options, session, keys, period_ms, complaint);
	if (err == ERR_OK)
		err = destroy_confirmed(options, session, keys, &survey, complaint);
	if (err == ERR_OK && options->json)
		key_describe_print_json(catalog, keys, KEY_DESTROYED);
	return err;
}

COMMAND(key_destroy_run)(const struct options *options, struct complaint *complaint)
{
	if (options->json && !options->yes)
		return complain(complaint, ERR_USAGE,
		                "key destroy: --json asks no question, so it needs --yes");
	return key_lookup_run(options, CATALOG_CURRENT_MODULE, destroy_keys, complaint);
}
