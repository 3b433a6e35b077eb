/* Offered keys as words, as a table and as JSON. */
#include "common/audit/record.h"
#include "common/messages/bytes.h"
#include "tools/cli/resident/offered_keys.h"
#include <inttypes.h>
#include <string.h>

/* The number of characters of an identity in a table or a message. */
#define IDENTITY_SHOWN_SIZE 24

static struct key_text format_label(const Craton__OfferedKey *facts)
{
	struct key_text out = { "-" };
	if (facts->label.len)
		audit_escape_text(out.text, sizeof out.text, facts->label.data, facts->label.len);
	return out;
}

static struct hex_text format_id(const Craton__OfferedKey *facts)
{
	if (!facts->key_id.len)
		return (struct hex_text){ "-" };
	return hex_format(facts->key_id.data, facts->key_id.len);
}

struct key_text offered_format_name(const Craton__OfferedKey *facts)
{
	if (facts->label.len)
		return format_label(facts);

	struct key_text out;
	if (facts->key_id.len)
		snprintf(out.text, sizeof out.text, "%.64s", format_id(facts).text);
	else
		snprintf(out.text, sizeof out.text, "%.*s", IDENTITY_SHOWN_SIZE,
		         offered_format_identity(facts).text);
	return out;
}

static struct key_text format_type(const Craton__OfferedKey *facts)
{
	return key_describe_bare_type(facts->key_type, facts->bits, bytes_of_field(facts->curve));
}

static const char *name_state(const struct merged_key *key)
{
	if (key->is_attached)
		return "attached";

	for (size_t i = 0; i < key->count; i++)
		if (key->instances[i].facts->slot && !*key->instances[i].facts->refusal)
			return "offered";
	return "refused";
}

struct member_names merged_key_name_members(const struct merged_key *key, bool only_holders)
{
	struct member_names names = { .count = 0 };
	char *end = names.text;

	for (size_t i = 0; i < key->count; i++) {
		const char *name = key->instances[i].member->name;
		bool is_named = names.count && names.list[names.count - 1] == name;
		if (is_named || (only_holders && !key->instances[i].facts->object.len))
			continue;

		if (names.count)
			*end++ = ',';
		end = stpcpy(end, name);
		names.list[names.count++] = wire_text(name);
	}
	return names;
}

/* ---- Text */

static void add_row(struct table *table, const struct catalog *catalog,
                    const struct merged_key *key)
{
	const Craton__OfferedKey *facts = key->instances->facts;
	const char *slot = catalog_get_slot_label(catalog, facts->slot);

	if (*slot)
		table_add(table, "%s", slot);
	else if (facts->slot)
		table_add(table, "%" PRIu32, facts->slot);
	else
		table_add(table, "-");

	table_add(table, "%s", format_label(facts).text);
	table_add(table, "%s", format_id(facts).text);
	table_add(table, "%s", format_type(facts).text);
	table_add(table, "%.*s", IDENTITY_SHOWN_SIZE, offered_format_identity(facts).text);
	table_add(table, "%s", name_state(key));
	table_add(table, "%s", merged_key_name_members(key, false).text);
}

static void print_remarks(FILE *out, const struct key_instance *instance)
{
	const Craton__OfferedKey *facts = instance->facts;
	const Craton__OfferedKey *shown = instance->key->instances->facts;
	const char *member = instance->member->name;

	if (!bytes_equal(bytes_of_field(facts->label), bytes_of_field(shown->label)))
		fprintf(out, "%s: has key %s as %s\n", member, offered_format_name(shown).text,
		        offered_format_name(facts).text);

	if (*facts->refusal)
		fprintf(out, "%s: key %s is refused: %s\n", member, offered_format_name(facts).text,
		        facts->refusal);
	else if (instance->key->is_attached && !facts->object.len)
		fprintf(out, "%s: does not serve key %s\n", member,
		        offered_format_name(facts).text);
}

void merged_keys_print(FILE *out, const struct catalog *catalog, const struct merged_keys *keys)
{
	struct table table;
	table_init(&table, "SLOT LABEL ID TYPE IDENTITY STATE MEMBERS");
	for (size_t i = 0; i < keys->count; i++)
		add_row(&table, catalog, &keys->list[i]);
	table_print(&table, out);

	for (size_t i = 0; i < keys->instance_count; i++)
		print_remarks(out, keys->by_name[i]);
}

/* ---- JSON */

void offered_put_facts(json_t *object, const Craton__OfferedKey *facts)
{
	struct bytes label = { "", 0 };
	if (facts->label.len)
		label = bytes_of_field(facts->label);

	json_put_unsigned(object, "slot", facts->slot);
	json_put(object, "label", key_describe_label_json(label));
	json_put(object, "id", json_from_bytes(facts->key_id.data, facts->key_id.len));
	json_put_text(object, "type", format_type(facts).text);
}

static void put_key(json_t *object, const struct catalog *catalog, const struct merged_key *key)
{
	const Craton__OfferedKey *facts = key->instances->facts;
	offered_put_facts(object, facts);
	json_put_text(object, "slot_label", catalog_get_slot_label(catalog, facts->slot));
	json_put_text(object, "slot_serial", facts->slot_serial);
	json_put_text(object, "identity", offered_format_identity(facts).text);
	json_put_text(object, "state", name_state(key));

	struct member_names names = merged_key_name_members(key, false);
	json_put(object, "members", json_from_texts(names.list, names.count));
	names = merged_key_name_members(key, true);
	json_put(object, "holders", json_from_texts(names.list, names.count));

	json_t *refusals = json_put(object, "refusals", json_object());
	for (size_t i = 0; i < key->count; i++) {
		const struct key_instance *instance = &key->instances[i];
		if (*instance->facts->refusal)
			json_put_text(refusals, instance->member->name, instance->facts->refusal);
	}
}

json_t *merged_keys_to_json(const struct catalog *catalog, const struct merged_keys *keys)
{
	json_t *array = json_array();
	for (size_t i = 0; i < keys->count; i++)
		put_key(json_append(array, json_object()), catalog, &keys->list[i]);
	return array;
}
