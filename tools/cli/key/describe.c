#include "tools/cli/key/describe.h"
#include "common/audit/record.h"
#include "common/base/array.h"
#include "tools/cli/audit/text.h"
#include "tools/cli/key/kind.h"
#include "tools/cli/key/period/period.h"
#include "tools/cli/key/public.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/cryptoki/key/openssl_key.h"
#include <ctype.h>
#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/objects.h>
#include <stdlib.h>
#include <string.h>

struct key_text key_describe_id(const struct key_object *object, bool wants_object)
{
	struct key_text out = { "" };
	struct bytes id = key_object_bytes(object, CKA_ID);
	if (wants_object || id.size == 0 || 2 * id.size >= sizeof out.text)
		id = (struct bytes){ object->id.bytes, ID_SIZE };
	hex_write(out.text, id.data, id.size);
	return out;
}

static struct key_text escape_name(struct bytes name)
{
	struct key_text out = { "-" };
	if (name.size)
		audit_escape_text(out.text, sizeof out.text, name.data, name.size);
	return out;
}

struct key_text key_describe_label(const struct key_object *object)
{
	return escape_name(key_object_name(object));
}

struct key_text key_describe_group(const struct key_object *object)
{
	return escape_name(key_object_group(object));
}

/* ---- types */

static const struct {
	CK_KEY_TYPE type;
	const char *name;
	bool has_size;
} type_names[] = {
	{ CKK_AES, "aes", true },
	{ CKK_AES_XTS, "aes-xts", true },
	{ CKK_GENERIC_SECRET, "generic", true },
	{ CKK_CAMELLIA, "camellia", true },
	{ CKK_ARIA, "aria", true },
	{ CKK_HKDF, "hkdf", true },
	{ CKK_RSA, "rsa", true },
	{ CKK_DSA, "dsa", false },
	{ CKK_DH, "dh", false },
	{ CKK_X9_42_DH, "dh-x9.42", false },
	{ CKK_EC, "ec", false },
	{ CKK_EC_EDWARDS, "edwards", false },
	{ CKK_EC_MONTGOMERY, "montgomery", false },
	{ CKK_DES, "des", false },
	{ CKK_DES2, "des2", false },
	{ CKK_DES3, "des3", false },
	{ CKK_CHACHA20, "chacha20", false },
	{ CKK_POLY1305, "poly1305", false },
	{ CKK_SHA_1_HMAC, "hmac-sha1", false },
	{ CKK_SHA224_HMAC, "hmac-sha224", false },
	{ CKK_SHA256_HMAC, "hmac-sha256", false },
	{ CKK_SHA384_HMAC, "hmac-sha384", false },
	{ CKK_SHA512_HMAC, "hmac-sha512", false },
	{ CKK_SEED, "seed", false },
	{ CKK_ML_DSA, "ml-dsa", false },
	{ CKK_ML_KEM, "ml-kem", false },
	{ CKK_SLH_DSA, "slh-dsa", false },
};

static bool name_curve(struct bytes curve, struct key_text *out)
{
	if (!curve.size)
		return false;

	int nid = openssl_key_find_curve(curve);
	ERR_clear_error();
	if (nid == NID_undef)
		return false;
	bool is_plain_name = nid == NID_ED25519 || nid == NID_ED448 || nid == NID_X25519 ||
	                     nid == NID_X448;
	const char *name = nid == NID_X9_62_prime256v1 ? "p256"
	                   : nid == NID_secp384r1      ? "p384"
	                   : nid == NID_secp521r1      ? "p521"
	                                               : OBJ_nid2sn(nid);
	snprintf(out->text, sizeof out->text, "%s%s", is_plain_name ? "" : "ec-", name);
	for (char *at = out->text; is_plain_name && *at; at++)
		*at = (char)tolower((unsigned char)*at);
	return true;
}

static bool name_parameter_set(const struct attribute_list *key, struct key_text *out)
{
	const struct parameter_set *set = parameter_set_of(key);
	if (!set)
		return false;
	snprintf(out->text, sizeof out->text, "%s", key_kind_from_set(set).name);
	return true;
}

static bool is_kmip_data(const struct key_object *object)
{
	return key_object_class(object) == CKO_DATA && key_object_is_kmip(object);
}

struct data_words {
	struct key_text type;
	const char *class;
};

/* A record of 0.4.0 has no Object Type, but that release stored only Secret Data. */
static struct data_words name_kmip_data(const struct key_object *object)
{
	switch (kmip_record_get_type(key_object_bytes(object, CKA_CRATON_KMIP))) {
	case KMIP_DATA_CERTIFICATE:
		return (struct data_words){ { "certificate" }, "certificate" };
	case KMIP_DATA_OPAQUE:
		return (struct data_words){ { "opaque" }, "opaque object" };
	default:
		return (struct data_words){ { "secret-data" }, "secret data" };
	}
}

struct key_text key_describe_bare_type(uint64_t type, uint64_t bits, struct bytes curve)
{
	struct key_text out;
	if (name_curve(curve, &out))
		return out;

	snprintf(out.text, sizeof out.text, "0x%" PRIx64, type);
	for (size_t i = 0; i < COUNT(type_names); i++) {
		if (type_names[i].type == type && type_names[i].has_size && bits)
			snprintf(out.text, sizeof out.text, "%s-%" PRIu64, type_names[i].name,
			         bits);
		else if (type_names[i].type == type)
			snprintf(out.text, sizeof out.text, "%s", type_names[i].name);
	}
	return out;
}

struct key_text key_describe_type(const struct found_key *key)
{
	const struct attribute_list *attributes = &key->parts[0].object.attributes;
	uint64_t type = attribute_list_ulong(attributes, CKA_KEY_TYPE, 0);
	uint64_t size = type == CKK_RSA ? key_modulus_size(attributes)
	                                : attribute_list_ulong(attributes, CKA_VALUE_LEN, 0);
	struct key_text out = { "-" };
	if (is_kmip_data(&key->parts[0].object))
		return name_kmip_data(&key->parts[0].object).type;
	if (!key_object_is_key(&key->parts[0].object))
		return out;
	for (size_t i = 0; i < key->count; i++)
		if (name_curve(key_object_bytes(&key->parts[i].object, CKA_EC_PARAMS), &out))
			return out;
	if (name_parameter_set(attributes, &out))
		return out;
	/* an imported key may have any */
	bool has_hash_size = size == 32 || size == 48 || size == 64;
	/* from `craton key create --type hmac-…` */
	if (type == CKK_GENERIC_SECRET && key_object_version(&key->parts[0].object) &&
	    has_hash_size) {
		snprintf(out.text, sizeof out.text, "hmac-sha%" PRIu64, size * 8);
		return out;
	}
	return key_describe_bare_type(type, size * 8, (struct bytes){ "", 0 });
}

const char *key_describe_class(const struct key_object *object)
{
	static const char *const words[] = {
		[CKO_DATA] = "object",           [CKO_CERTIFICATE] = "certificate",
		[CKO_PUBLIC_KEY] = "public key", [CKO_PRIVATE_KEY] = "private key",
		[CKO_SECRET_KEY] = "secret key",
	};
	if (is_kmip_data(object))
		return name_kmip_data(object).class;
	return words[key_object_class(object) < COUNT(words) ? key_object_class(object) : CKO_DATA];
}

static const char *name_state(enum key_state state)
{
	static const char *const words[] = {
		[KEY_ACTIVE] = "active",       [KEY_OLD] = "old",
		[KEY_PENDING] = "pending",     [KEY_RETIRED] = "retired",
		[KEY_DESTROYED] = "destroyed",
	};
	return words[state];
}

struct key_text key_describe_state(const struct found_key *key)
{
	struct key_text out;
	enum kmip_state state = key->state == KEY_DESTROYED
	                                ? 0
	                                : key_object_find_kmip_state(&key->parts[0].object);
	snprintf(out.text, sizeof out.text, "%s%s%s", state ? "kmip:" : "",
	         state ? kmip_state_name(state) : name_state(key->state),
	         key->parts[0].object.is_used_since ? ":used" : "");
	return out;
}

const char *key_describe_backup(const struct key_object *object)
{
	static const char *const words[] = {
		[CK_CRATON_BACKUP_UNKNOWN] = "unknown",
		[CK_CRATON_BACKUP_LACKS] = "none",
		[CK_CRATON_BACKUP_OLDER] = "older",
		[CK_CRATON_BACKUP_HAS] = "saved",
	};
	bool is_saved = object->backup_state == CK_CRATON_BACKUP_HAS ||
	                object->backup_state == CK_CRATON_BACKUP_OLDER;
	if (is_saved && key_object_is_resident(object))
		return "record-only";

	return words[object->backup_state < COUNT(words) ? object->backup_state
	                                                 : CK_CRATON_BACKUP_UNKNOWN];
}

/* ---- the history */

struct date_text key_describe_time(int64_t wall_ms)
{
	return date_format(wall_ms, "%Y-%m-%dT%H:%MZ", "");
}

/* The latest use of any part; NULL if none is known. */
static const Craton__HistoryStep *key_find_last_use(const struct found_key *key)
{
	const Craton__HistoryStep *last = NULL;
	for (size_t i = 0; i < key->count; i++) {
		const Craton__ObjectHistory *history = key->parts[i].object.history;
		if (history && history->used && (!last || history->used->time_ms > last->time_ms))
			last = history->used;
	}
	return last;
}

/* Whether the history of every part reaches back to its creation, so that a key without a last use
 * was never used. */
static bool key_has_whole_history(const struct found_key *key)
{
	for (size_t i = 0; i < key->count; i++)
		if (key_object_is_key(&key->parts[i].object) &&
		    !(key->parts[i].object.history && key->parts[i].object.history->created))
			return false;
	return true;
}

void key_describe_print_step(const Craton__HistoryStep *step)
{
	printf("%s", key_describe_time(step->time_ms).text);
	if (*step->client)
		printf(" by %s", audit_shorten_client(step->client));
	if (*step->action)
		printf(" (%s)", step->action);
}

void key_describe_print_last_use(const struct found_key *key)
{
	const Craton__HistoryStep *last = key_find_last_use(key);
	if (last)
		key_describe_print_step(last);
	else if (!key->parts[0].object.history)
		printf("unknown; only an administrator or auditor can read it");
	else if (key_has_whole_history(key))
		printf("never");
	else
		printf("unknown; none was recorded, but the key is older than the records");
}

/* ---- tables and JSON */

static const Craton__HistoryStep *find_creation(const struct found_key *key)
{
	return key->parts[0].object.history ? key->parts[0].object.history->created : NULL;
}

void key_describe_begin_table(struct table *table)
{
	table_init(table, "SLOT LABEL ID TYPE VERSION STATE CREATED BY LAST-USE BACKUP");
}

static void add_holders_cell(struct table *table, struct bytes holders)
{
	char text[TABLE_CELL_SIZE] = "none";
	if (holders.size)
		snprintf(text, sizeof text, "%.*s", (int)holders.size, (const char *)holders.data);
	if (holders.size >= sizeof text)
		memcpy(text + sizeof text - sizeof "...", "...", sizeof "...");
	table_add_rare(table, "HOLDERS", text);
}

/* The attributes of a key that the command has just retired or destroyed still have a schedule. */
static struct key_schedule find_schedule(const struct found_key *key)
{
	if (key->state != KEY_ACTIVE)
		return (struct key_schedule){ .period_s = 0 };
	return key_schedule_get(&key->parts[0].object.attributes);
}

static void add_period_cells(struct table *table, const struct found_key *key)
{
	if (key_object_refuses_rotation(&key->parts[0].object))
		table_add_rare(table, "ROTATION", "refused");

	struct key_schedule schedule = find_schedule(key);
	if (!schedule.period_s)
		return;

	table_add_rare(table, "PERIOD", period_format(schedule.period_s).text);
	table_add_rare(table, "ROTATION",
	               schedule.is_due ? "due" : key_describe_time(schedule.due_ms).text);
}

void key_describe_add_row(struct table *table, const struct catalog *catalog,
                          const struct found_key *key, bool wants_object)
{
	const struct key_object *owner = &key->parts[0].object;
	const Craton__HistoryStep *created = find_creation(key), *used = key_find_last_use(key);
	const char *slot = catalog_get_slot_label(catalog, owner->slot);
	if (*slot)
		table_add(table, "%s", slot);
	else
		table_add(table, "%" PRIu32, owner->slot);
	table_add(table, "%s", key_describe_label(owner).text);
	table_add(table, "%s", key_describe_id(owner, wants_object).text);
	table_add(table, "%s%s", key_describe_type(key).text,
	          key_object_class(owner) == CKO_PUBLIC_KEY ? "/public" : "");
	if (key_object_version(owner) || key->state == KEY_OLD)
		table_add(table, "%" PRIu32, key_object_version(owner));
	else
		table_add(table, "-");
	table_add(table, "%s", key_describe_state(key).text);
	table_add(table, "%s", created ? key_describe_time(created->time_ms).text : "unknown");
	table_add(table, "%s",
	          created && *created->client ? audit_shorten_client(created->client) : "unknown");
	table_add(table, "%s",
	          used                         ? key_describe_time(used->time_ms).text
	          : key_has_whole_history(key) ? "never"
	                                       : "unknown");
	table_add(table, "%s", owner->is_destroyed ? "-" : key_describe_backup(owner));
	if (key_object_is_resident(owner))
		add_holders_cell(table, key_object_holders(owner));
	if (key_object_group(owner).size)
		table_add_rare(table, "GROUP", key_describe_group(owner).text);
	add_period_cells(table, key);
}

void key_describe_print_table(FILE *out, const struct catalog *catalog,
                              const struct found_key *keys, size_t count, bool wants_objects)
{
	struct table table;
	key_describe_begin_table(&table);
	for (size_t i = 0; i < count; i++)
		key_describe_add_row(&table, catalog, &keys[i], wants_objects);
	table_print(&table, out);
}

json_t *key_describe_label_json(struct bytes label)
{
	char *text = malloc(4 * label.size + 1), *end = text;
	if (!text)
		return NULL;
	for (const char *at = label.data; at < (const char *)label.data + label.size; at++)
		end = *at ? mempcpy(end, at, 1) : stpcpy(end, "\\x00");
	*end = '\0';
	json_t *value = json_from_text(text);
	free(text);
	return value;
}

static json_t *convert_step(const Craton__HistoryStep *step)
{
	if (!step)
		return json_null();
	json_t *object = json_object();
	json_put_signed(object, "time_ms", step->time_ms);
	json_put_text(object, "client", step->client);
	json_put_text(object, "action", step->action);
	return object;
}

/* A backup from before the last change of the active version may have it as pending, when it opened
 * nothing. */
static bool is_in_backup(const struct found_key *key)
{
	const struct key_object *owner = &key->parts[0].object;
	return owner->backup_state == CK_CRATON_BACKUP_HAS ||
	       (owner->backup_state == CK_CRATON_BACKUP_OLDER &&
	        !(key_object_version(owner) && key->state == KEY_ACTIVE));
}

/* No backup has a resident key itself, so a script that trusts "in_backup" must read false. */
static void put_resident_facts(json_t *object, const struct key_object *owner)
{
	struct bytes identity = key_object_identity(owner);
	json_put_bool(object, "resident", true);
	json_put(object, "identity", json_from_bytes(identity.data, identity.size));
	json_put_bool(object, "record_in_backup",
	              json_is_true(json_object_get(object, "in_backup")));
	json_put_bool(object, "in_backup", false);

	json_t *holders = json_put(object, "holders", json_array());
	struct bytes names = key_object_holders(owner);
	const char *text = names.data;
	for (size_t start = 0, end = 0; start < names.size; start = ++end) {
		while (end < names.size && text[end] != ',')
			end++;
		json_append(holders,
		            key_describe_label_json((struct bytes){ text + start, end - start }));
	}
}

void key_describe_put_kmip(json_t *out, const struct key_object *object)
{
	if (!key_object_is_kmip(object))
		return;

	struct bytes group = key_object_group(object);
	json_put_text(out, "kmip_state", kmip_state_name(key_object_find_kmip_state(object)));
	json_put(out, "kmip_id", key_describe_label_json(key_object_kmip_id(object)));
	if (group.size)
		json_put(out, "kmip_group", key_describe_label_json(group));
}

json_t *key_describe_json(const struct catalog *catalog, const struct found_key *key)
{
	const struct key_object *owner = &key->parts[0].object;
	struct bytes id = key_object_bytes(owner, CKA_ID);
	json_t *object = json_object();
	json_put_unsigned(object, "slot", owner->slot);
	json_put_text(object, "slot_label", catalog_get_slot_label(catalog, owner->slot));
	json_put(object, "label", key_describe_label_json(key_object_name(owner)));
	if (key_object_is_renamed(owner))
		json_put(object, "stored_label",
		         key_describe_label_json(key_object_bytes(owner, CKA_LABEL)));
	json_put(object, "id", json_from_bytes(id.data, id.size));
	json_put(object, "object", json_from_bytes(owner->id.bytes, ID_SIZE));
	json_put_text(object, "class", key_describe_class(owner));
	json_put_text(object, "type", key_describe_type(key).text);
	json_put_unsigned(object, "version", key_object_version(owner));
	json_put_text(object, "state", name_state(key->state));
	key_describe_put_kmip(object, owner);
	json_put(object, "created", convert_step(find_creation(key)));
	json_put(object, "last_use", convert_step(key_find_last_use(key)));
	json_put(object, "retired", convert_step(owner->history ? owner->history->retired : NULL));
	if (owner->is_destroyed) {
		json_put_signed(object, "destroyed_ms", owner->destroyed_ms);
		json_put(object, "expires_ms",
		         owner->expires_ms ? json_integer(owner->expires_ms) : json_null());
		json_put_bool(object, "used_since", owner->is_used_since);
	} else {
		json_put(object, "in_backup",
		         owner->backup_state ? json_boolean(is_in_backup(key)) : json_null());
	}
	if (key_object_is_resident(owner))
		put_resident_facts(object, owner);
	json_put_bool(object, "extractable",
	              attribute_list_bool(&owner->attributes, CKA_EXTRACTABLE, false));

	struct key_schedule schedule = find_schedule(key);
	period_put_json(object, &schedule);
	json_put_bool(object, "rotation_refused", key_object_refuses_rotation(owner));
	return object;
}

void key_describe_print_json(const struct catalog *catalog, const struct found_keys *keys,
                             enum key_state state)
{
	json_t *document = json_object(), *list = json_put(document, "keys", json_array());
	for (size_t i = 0; i < keys->count; i++)
		json_append(list, key_describe_json(catalog, &(struct found_key){
								     .parts = keys->list[i].parts,
								     .count = keys->list[i].count,
								     .state = state }));
	json_print(document);
}
