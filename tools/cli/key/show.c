/* craton key show: the attributes and history of a key, or its public part. */
#include "common/base/array.h"
#include "tools/cli/key/describe.h"
#include "tools/cli/key/period/period.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct flag {
	CK_ATTRIBUTE_TYPE type;
	const char *word;
};

static const struct flag use_flags[] = {
	{ CKA_ENCRYPT, "encrypt" },
	{ CKA_DECRYPT, "decrypt" },
	{ CKA_WRAP, "wrap" },
	{ CKA_UNWRAP, "unwrap" },
	{ CKA_SIGN, "sign" },
	{ CKA_SIGN_RECOVER, "sign-recover" },
	{ CKA_VERIFY, "verify" },
	{ CKA_VERIFY_RECOVER, "verify-recover" },
	{ CKA_DERIVE, "derive" },
	{ CKA_ENCAPSULATE, "encapsulate" },
	{ CKA_DECAPSULATE, "decapsulate" },
};

static const struct flag other_flags[] = {
	{ CKA_PRIVATE, "private" },
	{ CKA_SENSITIVE, "sensitive" },
	{ CKA_ALWAYS_SENSITIVE, "always-sensitive" },
	{ CKA_EXTRACTABLE, "extractable" },
	{ CKA_NEVER_EXTRACTABLE, "never-extractable" },
	{ CKA_LOCAL, "local" },
	{ CKA_TRUSTED, "trusted" },
	{ CKA_WRAP_WITH_TRUSTED, "wrap-with-trusted" },
	{ CKA_ALWAYS_AUTHENTICATE, "always-authenticate" },
	{ CKA_MODIFIABLE, "modifiable" },
	{ CKA_COPYABLE, "copyable" },
	{ CKA_DESTROYABLE, "destroyable" },
};

static const struct {
	CK_ATTRIBUTE_TYPE type;
	const char *title, *field;
} dates[] = { { CKA_START_DATE, "start date:", "start_date" },
	      { CKA_END_DATE, "end date:", "end_date" } };

/* Of the versions of a master key the newest that encrypts, or else the last. */
static const struct found_key *choose_main_key(const struct found_keys *keys)
{
	for (size_t i = keys->count; i-- > 0;)
		if (keys->list[i].state == KEY_ACTIVE)
			return &keys->list[i];
	return &keys->list[keys->count - 1];
}

static char *format_uri(const struct catalog *catalog, const struct key_object *object)
{
	struct bytes label = key_object_bytes(object, CKA_LABEL),
		     id = key_object_bytes(object, CKA_ID);
	return uri_format(catalog_get_slot_label(catalog, object->slot), label.data, label.size,
	                  id.data, id.size, key_object_class(object));
}

/* Empty if the key has no such date. */
static struct key_text format_date(const struct key_object *object, CK_ATTRIBUTE_TYPE type)
{
	struct key_text out = { "" };
	struct bytes date = key_object_bytes(object, type);
	const char *digits = date.data;
	if (date.size == sizeof(CK_DATE))
		snprintf(out.text, sizeof out.text, "%.4s-%.2s-%.2s", digits, digits + 4,
		         digits + 6);
	return out;
}

/* `craton key create --escrow` makes the only keys with such an id that were generated in a token
 * and are no longer extractable. */
static bool is_escrowed(const struct key_object *object)
{
	return key_object_version(object) &&
	       attribute_list_bool(&object->attributes, CKA_LOCAL, false) &&
	       !attribute_list_bool(&object->attributes, CKA_EXTRACTABLE, false) &&
	       !attribute_list_bool(&object->attributes, CKA_NEVER_EXTRACTABLE, true);
}

/* ---- text */

static void print_title(const char *title)
{
	printf("%-12s", title);
}

static void print_flags(const char *title, const struct key_object *object,
                        const struct flag *flags, size_t count)
{
	const char *separator = "";
	print_title(title);
	for (size_t i = 0; i < count; i++) {
		if (attribute_list_bool(&object->attributes, flags[i].type, false)) {
			printf("%s%s", separator, flags[i].word);
			separator = " ";
		}
	}
	printf("%s\n", *separator ? "" : "none");
}

static void print_label(const char *title, struct bytes label)
{
	print_title(title);
	for (const char *at = label.data, *end = at + label.size; at < end;
	     at += strnlen(at, (size_t)(end - at)) + 1)
		printf("%.*s%s", (int)(end - at), at,
		       memchr(at, '\0', (size_t)(end - at)) ? "\\x00" : "");
	printf("\n");
}

static void print_names(const struct catalog *catalog, const struct key_object *owner)
{
	struct bytes label = key_object_bytes(owner, CKA_LABEL),
		     id = key_object_bytes(owner, CKA_ID);
	char *uri = format_uri(catalog, owner);
	print_label("label:", key_object_name(owner));
	if (key_object_is_renamed(owner))
		print_label("stored as:", label);
	print_title("id:");
	for (size_t i = 0; i < id.size; i++)
		printf("%02x", ((const uint8_t *)id.data)[i]);
	printf("%s\n", id.size ? "" : "none");
	printf("%-12s%" PRIu32 " %s\n", "slot:", owner->slot,
	       catalog_get_slot_label(catalog, owner->slot));
	if (key_object_group(owner).size)
		print_label("group:", key_object_group(owner));
	if (uri && (label.size || id.size))
		printf("%-12s%s\n", "uri:", uri);
	free(uri);
}

static void print_step(const char *title, const Craton__HistoryStep *step)
{
	print_title(title);
	if (step)
		key_describe_print_step(step);
	printf("%s\n", step ? "" : "unknown");
}

static void print_history(const struct found_key *key)
{
	const struct key_object *owner = &key->parts[0].object;
	print_step("created:", owner->history ? owner->history->created : NULL);
	print_title("last use:");
	key_describe_print_last_use(key);
	printf("\n");
	if (owner->history && owner->history->retired)
		print_step("turned off:", owner->history->retired);

	const char *end = owner->is_used_since ? "it is purged, because a member has used it since"
	                                       : "all members know of the destruction";
	if (owner->is_destroyed)
		printf("%-12s%s; `craton key undelete KEY` brings it back until %s\n",
		       "destroyed:", key_describe_time(owner->destroyed_ms).text,
		       owner->expires_ms ? key_describe_time(owner->expires_ms).text : end);
}

static void print_part(const struct key_object *object)
{
	printf("\n%s %s, object %s\n", key_describe_class(object), key_describe_label(object).text,
	       key_describe_id(object, true).text);
	if (key_object_is_kmip(object))
		print_label("  kmip id:", key_object_kmip_id(object));
	if (key_object_is_kmip(object) && key_object_is_half(object) && !object->is_destroyed)
		printf("%-12skmip:%s\n",
		       "  state:", kmip_state_name(key_object_find_kmip_state(object)));
	if (key_object_is_key(object))
		print_flags("  uses:", object, use_flags, COUNT(use_flags));
	print_flags("  flags:", object, other_flags, COUNT(other_flags));
}

static void print_resident_facts(const struct key_object *owner)
{
	struct bytes identity = key_object_identity(owner);
	struct bytes holders = key_object_holders(owner);

	printf("%-12s%s\n", "identity:", hex_format(identity.data, identity.size).text);
	if (holders.size)
		print_label("holders:", holders);
	else
		printf("%-12snone, so its calls fail; see `craton key offered`\n", "holders:");

	printf("%-12s%s; the key is resident in its holders' tokens, and a backup has its record "
	       "but not the key\n",
	       "backup:", key_describe_backup(owner));
}

static void print_key(const struct catalog *catalog, const struct found_key *key)
{
	const struct key_object *owner = &key->parts[0].object;
	print_names(catalog, owner);
	printf("%-12s%s%s\n", "type:", key_describe_type(key).text,
	       is_escrowed(owner) ? ", escrowed" : "");
	if (key_object_version(owner))
		printf("%-12s%" PRIu32 "\n", "version:", key_object_version(owner));
	printf("%-12s%s\n", "state:", key_describe_state(key).text);
	if (key_object_is_resident(owner))
		print_resident_facts(owner);
	else if (!owner->is_destroyed)
		printf("%-12s%s%s\n", "backup:", key_describe_backup(owner),
		       owner->backup_state == CK_CRATON_BACKUP_LACKS
		               ? "; the key is in no backup until `craton backup save` or `follow` "
		                 "makes one"
		       : owner->backup_state == CK_CRATON_BACKUP_OLDER
		               ? "; its last change, which may have given it its uses, is in no "
		                 "backup"
		               : "");
	for (size_t i = 0; i < COUNT(dates); i++)
		if (*format_date(owner, dates[i].type).text)
			printf("%-12s%s\n", dates[i].title, format_date(owner, dates[i].type).text);

	struct key_schedule schedule = key_schedule_get(&owner->attributes);
	if (schedule.period_s)
		printf("%-12s%s\n", "rotation:", period_describe(&schedule).text);
	if (key_object_refuses_rotation(owner))
		printf("%-12srefused\n", "rotation:");

	print_history(key);
	for (size_t i = 0; i < key->count; i++)
		print_part(&key->parts[i].object);
}

static enum err show_text(struct catalog *catalog, const struct found_keys *keys,
                          struct complaint *complaint)
{
	print_key(catalog, choose_main_key(keys));
	if (keys->count > 1) {
		printf("\nVersions:\n");
		key_describe_print_table(stdout, catalog, keys->list, keys->count, false);
	}
	return show_records(catalog, keys, NULL, complaint);
}

/* ---- JSON */

static json_t *convert_flags(const struct key_object *object, const struct flag *flags,
                             size_t count)
{
	json_t *words = json_array();
	for (size_t i = 0; i < count; i++)
		if (attribute_list_bool(&object->attributes, flags[i].type, false))
			json_append(words, json_from_text(flags[i].word));
	return words;
}

static json_t *convert_part(const struct key_object *object)
{
	json_t *part = json_object();
	json_put_text(part, "class", key_describe_class(object));
	json_put(part, "label", key_describe_label_json(key_object_name(object)));
	json_put(part, "object", json_from_bytes(object->id.bytes, ID_SIZE));
	json_put(part, "uses", convert_flags(object, use_flags, COUNT(use_flags)));
	json_put(part, "flags", convert_flags(object, other_flags, COUNT(other_flags)));
	key_describe_put_kmip(part, object);
	return part;
}

static enum err show_json(struct catalog *catalog, const struct found_keys *keys,
                          struct complaint *complaint)
{
	const struct found_key *key = choose_main_key(keys);
	const struct key_object *owner = &key->parts[0].object;
	json_t *document = key_describe_json(catalog, key);
	char *uri = format_uri(catalog, owner);
	json_put(document, "uri", uri ? json_from_text(uri) : NULL);
	free(uri);
	json_put_bool(document, "escrowed", is_escrowed(owner));
	for (size_t i = 0; i < COUNT(dates); i++)
		if (*format_date(owner, dates[i].type).text)
			json_put_text(document, dates[i].field,
			              format_date(owner, dates[i].type).text);
	json_t *parts = json_put(document, "parts", json_array()),
	       *versions = json_put(document, "versions", json_array());
	for (size_t i = 0; i < key->count; i++)
		json_append(parts, convert_part(&key->parts[i].object));
	for (size_t i = 0; i < keys->count; i++)
		json_append(versions, key_describe_json(catalog, &keys->list[i]));
	enum err err = show_records(catalog, keys, document, complaint);
	if (err == ERR_OK)
		json_print(document);
	else
		json_decref(document);
	return err;
}

/* ---- the command */

static enum err find_destroyed(struct catalog *catalog, struct key_search *search,
                               struct found_keys *keys, struct complaint *complaint)
{
	const struct complaint missing = *complaint;
	found_keys_finish(keys);
	search->is_destroyed = true;
	enum err err = key_lookup(catalog, search, keys, complaint);
	if (err == ERR_NOT_FOUND)
		*complaint = missing;
	return err;
}

/* The public part of a destroyed key is not printed: a script would take it for one that works. */
static enum err show_keys(const struct options *options, struct catalog *catalog,
                          struct key_search *search, struct found_keys *keys,
                          struct complaint *complaint)
{
	search->takes_versions = true;
	enum err err = key_lookup(catalog, search, keys, complaint);
	if (options->public || options->ssh)
		return err == ERR_OK ? show_public(catalog, options, search->name,
		                                   choose_main_key(keys), complaint)
		                     : err;
	if (err == ERR_NOT_FOUND)
		err = find_destroyed(catalog, search, keys, complaint);
	if (err != ERR_OK)
		return err;
	err = (options->json ? show_json : show_text)(catalog, keys, complaint);
	fflush(stdout);
	catalog_print_doubts(catalog);
	if (!catalog->is_inventory)
		key_session_warn_if_limited(&catalog->session);
	return err;
}

COMMAND(key_show_run)(const struct options *options, struct complaint *complaint)
{
	return key_lookup_run(options, CATALOG_ANY, show_keys, complaint);
}
