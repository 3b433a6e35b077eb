#include "tools/kmip/service/attribute.h"
#include "common/base/array.h"
#include <string.h>

#define DATE (RULE_INITIAL | RULE_CHANGES)
#define FREE (RULE_INITIAL | RULE_CHANGES | RULE_DELETES)

static const struct kmip_attribute_rule rules[] = {
	[ATTRIBUTE_UNIQUE_IDENTIFIER] = { "Unique Identifier", TTLV_TEXT, 0, RULE_COMPUTED },
	[ATTRIBUTE_OBJECT_TYPE] = { "Object Type", TTLV_ENUMERATION, 0, RULE_INITIAL },
	[ATTRIBUTE_ALGORITHM] = { "Cryptographic Algorithm", TTLV_ENUMERATION, 0, RULE_INITIAL },
	[ATTRIBUTE_LENGTH] = { "Cryptographic Length", TTLV_INTEGER, 0, RULE_INITIAL },
	[ATTRIBUTE_ACTIVATION_DATE] = { "Activation Date", TTLV_DATE, 0, DATE },
	[ATTRIBUTE_ALWAYS_SENSITIVE] = { "Always Sensitive", TTLV_BOOLEAN, 4,
	                                 RULE_COMPUTED | RULE_BY_NAME },
	[ATTRIBUTE_COMPROMISE_DATE] = { "Compromise Date", TTLV_DATE, 0, 0 },
	[ATTRIBUTE_COMPROMISE_OCCURRENCE_DATE] = { "Compromise Occurrence Date", TTLV_DATE, 0, 0 },
	[ATTRIBUTE_PARAMETERS] = { "Cryptographic Parameters", TTLV_STRUCTURE, 0,
	                           FREE | RULE_MULTIPLE },
	[ATTRIBUTE_USAGE_MASK] = { "Cryptographic Usage Mask", TTLV_INTEGER, 0, RULE_INITIAL },
	[ATTRIBUTE_DEACTIVATION_DATE] = { "Deactivation Date", TTLV_DATE, 0, DATE },
	[ATTRIBUTE_DIGEST] = { "Digest", TTLV_STRUCTURE, 0, 0 },
	[ATTRIBUTE_EXTRACTABLE] = { "Extractable", TTLV_BOOLEAN, 4,
	                            RULE_INITIAL | RULE_COMPUTED | RULE_BY_NAME },
	[ATTRIBUTE_FRESH] = { "Fresh", TTLV_BOOLEAN, 1, RULE_INITIAL | RULE_COMPUTED },
	[ATTRIBUTE_INITIAL_DATE] = { "Initial Date", TTLV_DATE, 0, 0 },
	[ATTRIBUTE_LAST_CHANGE_DATE] = { "Last Change Date", TTLV_DATE, 0, 0 },
	[ATTRIBUTE_LEASE_TIME] = { "Lease Time", TTLV_INTERVAL, 0, RULE_COMPUTED },
	[ATTRIBUTE_NAME] = { "Name", TTLV_STRUCTURE, 0, FREE | RULE_MULTIPLE },
	[ATTRIBUTE_NEVER_EXTRACTABLE] = { "Never Extractable", TTLV_BOOLEAN, 4,
	                                  RULE_COMPUTED | RULE_BY_NAME },
	[ATTRIBUTE_ORIGINAL_CREATION_DATE] = { "Original Creation Date", TTLV_DATE, 2,
	                                       RULE_INITIAL | RULE_BY_NAME },
	[ATTRIBUTE_PROCESS_START_DATE] = { "Process Start Date", TTLV_DATE, 0, DATE },
	[ATTRIBUTE_PROTECT_STOP_DATE] = { "Protect Stop Date", TTLV_DATE, 0, DATE },
	[ATTRIBUTE_RANDOM_NUMBER_GENERATOR] = { "Random Number Generator", TTLV_STRUCTURE, 3,
	                                        RULE_INITIAL | RULE_BY_NAME },
	[ATTRIBUTE_REVOCATION_REASON] = { "Revocation Reason", TTLV_STRUCTURE, 0, RULE_BY_NAME },
	[ATTRIBUTE_SENSITIVE] = { "Sensitive", TTLV_BOOLEAN, 4, RULE_INITIAL | RULE_COMPUTED },
	[ATTRIBUTE_STATE] = { "State", TTLV_ENUMERATION, 0, RULE_COMPUTED },
	[ATTRIBUTE_USAGE_LIMITS] = { "Usage Limits", TTLV_STRUCTURE, 0, RULE_INITIAL },
	{ "Alternative Name", TTLV_STRUCTURE, 2, FREE | RULE_MULTIPLE },
	{ "Application Specific Information", TTLV_STRUCTURE, 0, FREE | RULE_MULTIPLE },
	{ "Comment", TTLV_TEXT, 4, FREE },
	{ "Contact Information", TTLV_TEXT, 0, FREE },
	{ "Description", TTLV_TEXT, 4, FREE },
	{ "Link", TTLV_STRUCTURE, 0, FREE | RULE_MULTIPLE },
	{ "Object Group", TTLV_TEXT, 0, FREE | RULE_MULTIPLE },
	{ "Operation Policy Name", TTLV_TEXT, 0, RULE_INITIAL | RULE_CHANGES },
	/* No object has these, but a search may name them. */
	{ "Archive Date", TTLV_DATE, 0, 0 },
	{ "Certificate Type", TTLV_ENUMERATION, 0, 0 },
	{ "Destroy Date", TTLV_DATE, 0, 0 },
};

static const struct kmip_attribute_rule custom_rule = { "x-", TTLV_NONE, 0, FREE | RULE_MULTIPLE };

static struct ttlv view_text(const char *text)
{
	return (struct ttlv){ 0, TTLV_TEXT, { text, strlen(text) } };
}

bool attribute_is_custom(struct ttlv name)
{
	return name.type == TTLV_TEXT && name.value.size >= 2 &&
	       memcmp(name.value.data, "x-", 2) == 0;
}

const struct kmip_attribute_rule *attribute_find_rule(struct ttlv name)
{
	if (attribute_is_custom(name))
		return &custom_rule;
	for (size_t i = 0; i < COUNT(rules); i++)
		if (ttlv_is_equal(name, view_text(rules[i].name)))
			return &rules[i];
	return NULL;
}

enum attribute_kind attribute_get_kind(const struct kmip_attribute_rule *rule)
{
	return rule && rule != &custom_rule && rule < &rules[ATTRIBUTE_OTHER]
	               ? (enum attribute_kind)(rule - rules)
	               : ATTRIBUTE_OTHER;
}

struct attribute attribute_find_next(struct ttlv parent, const struct attribute *previous)
{
	struct ttlv item = ttlv_find_next(parent, previous ? &previous->item : NULL);
	while (item.type && item.tag != TAG_ATTRIBUTE)
		item = ttlv_find_next(parent, &item);
	return (struct attribute){ item, ttlv_find(item, TAG_ATTRIBUTE_NAME),
		                   ttlv_find(item, TAG_ATTRIBUTE_VALUE),
		                   ttlv_find_number(item, TAG_ATTRIBUTE_INDEX, 0) };
}

struct attribute attribute_find(const struct buf *list, struct ttlv name, int64_t index)
{
	struct attribute found = { .index = 0 };
	TTLV_FOR_EACH (item, ttlv_view_buffer(list)) {
		if (item.tag != TAG_ATTRIBUTE ||
		    !ttlv_is_equal(ttlv_find(item, TAG_ATTRIBUTE_NAME), name))
			continue;
		int64_t own_index = ttlv_find_number(item, TAG_ATTRIBUTE_INDEX, 0);
		if (index == ATTRIBUTE_ANY_INDEX ? !found.item.type || own_index < found.index
		                                 : index == own_index)
			found = (struct attribute){ item, name,
				                    ttlv_find(item, TAG_ATTRIBUTE_VALUE),
				                    own_index };
	}
	return found;
}

struct ttlv attribute_get_value(const struct buf *list, enum attribute_kind kind)
{
	return attribute_find(list, view_text(rules[kind].name), ATTRIBUTE_ANY_INDEX).value;
}

int64_t attribute_get_number(const struct buf *list, enum attribute_kind kind, int64_t fallback)
{
	return ttlv_get_number(attribute_get_value(list, kind), fallback);
}

void attribute_add(struct buf *out, struct ttlv name, int64_t index, struct ttlv value)
{
	size_t start = ttlv_begin(out, TAG_ATTRIBUTE);
	ttlv_add_bytes(out, TAG_ATTRIBUTE_NAME, TTLV_TEXT, name.value);
	if (index)
		ttlv_add_number(out, TAG_ATTRIBUTE_INDEX, TTLV_INTEGER, index);
	ttlv_add_bytes(out, TAG_ATTRIBUTE_VALUE, value.type, value.value);
	ttlv_end(out, start);
}

/* Removes the first instance, and begins the next. */
static size_t begin_replacement(struct buf *list, enum attribute_kind kind)
{
	struct attribute old = attribute_find(list, view_text(rules[kind].name),
	                                      ATTRIBUTE_ANY_INDEX);
	if (old.item.type)
		ttlv_remove(list, old.item);
	size_t start = ttlv_begin(list, TAG_ATTRIBUTE);
	ttlv_add_text(list, TAG_ATTRIBUTE_NAME, rules[kind].name);
	return start;
}

void attribute_set_value(struct buf *list, enum attribute_kind kind, struct bytes value)
{
	size_t start = begin_replacement(list, kind);
	ttlv_add_bytes(list, TAG_ATTRIBUTE_VALUE, rules[kind].type, value);
	ttlv_end(list, start);
}

void attribute_set_number(struct buf *list, enum attribute_kind kind, int64_t number)
{
	size_t start = begin_replacement(list, kind);
	ttlv_add_number(list, TAG_ATTRIBUTE_VALUE, rules[kind].type, number);
	ttlv_end(list, start);
}

void attribute_set_limits(struct buf *list, int64_t total, int64_t count, int64_t unit)
{
	size_t start = begin_replacement(list, ATTRIBUTE_USAGE_LIMITS),
	       value = ttlv_begin(list, TAG_ATTRIBUTE_VALUE);
	ttlv_add_number(list, TAG_USAGE_LIMITS_TOTAL, TTLV_LONG_INTEGER, total);
	ttlv_add_number(list, TAG_USAGE_LIMITS_COUNT, TTLV_LONG_INTEGER, count);
	ttlv_add_number(list, TAG_USAGE_LIMITS_UNIT, TTLV_ENUMERATION, unit);
	ttlv_end(list, value);
	ttlv_end(list, start);
}

struct bytes attribute_get_unique_name(struct ttlv value)
{
	struct ttlv text = ttlv_find(value, TAG_NAME_VALUE);
	bool is_default = ttlv_is_equal(text, view_text("Symmetric Key")) ||
	                  ttlv_is_equal(text, view_text("Secret Data"));
	return is_default || !text.type ? (struct bytes){ "", 0 } : text.value;
}

struct bytes attribute_find_unique_name(struct ttlv list)
{
	ATTRIBUTE_FOR_EACH (each, list)
		if (ttlv_is_equal(each.name, view_text(rules[ATTRIBUTE_NAME].name)) &&
		    attribute_get_unique_name(each.value).size)
			return attribute_get_unique_name(each.value);
	return (struct bytes){ "", 0 };
}
