#include "tools/kmip/service/message/attribute.h"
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
	[ATTRIBUTE_LINK] = { "Link", TTLV_STRUCTURE, 0, FREE | RULE_MULTIPLE },
	[ATTRIBUTE_DOMAIN_PARAMETERS] = { "Cryptographic Domain Parameters", TTLV_STRUCTURE, 0,
	                                  RULE_INITIAL | RULE_BY_NAME },
	[ATTRIBUTE_CERTIFICATE_TYPE] = { "Certificate Type", TTLV_ENUMERATION, 0, 0 },
	[ATTRIBUTE_CERTIFICATE_LENGTH] = { "Certificate Length", TTLV_INTEGER, 1, 0 },
	[ATTRIBUTE_CERTIFICATE_IDENTIFIER] = { "Certificate Identifier", TTLV_STRUCTURE, 0,
	                                       RULE_BY_NAME },
	[ATTRIBUTE_CERTIFICATE_SUBJECT] = { "Certificate Subject", TTLV_STRUCTURE, 0,
	                                    RULE_BY_NAME },
	[ATTRIBUTE_CERTIFICATE_ISSUER] = { "Certificate Issuer", TTLV_STRUCTURE, 0, RULE_BY_NAME },
	[ATTRIBUTE_X509_IDENTIFIER] = { "X.509 Certificate Identifier", TTLV_STRUCTURE, 1,
	                                RULE_BY_NAME },
	[ATTRIBUTE_X509_SUBJECT] = { "X.509 Certificate Subject", TTLV_STRUCTURE, 1, RULE_BY_NAME },
	[ATTRIBUTE_X509_ISSUER] = { "X.509 Certificate Issuer", TTLV_STRUCTURE, 1, RULE_BY_NAME },
	[ATTRIBUTE_SIGNATURE_ALGORITHM] = { "Digital Signature Algorithm", TTLV_ENUMERATION, 1,
	                                    RULE_BY_NAME },
	{ "Alternative Name", TTLV_STRUCTURE, 2, FREE | RULE_MULTIPLE },
	{ "Application Specific Information", TTLV_STRUCTURE, 0, FREE | RULE_MULTIPLE },
	{ "Comment", TTLV_TEXT, 4, FREE },
	{ "Contact Information", TTLV_TEXT, 0, FREE },
	{ "Description", TTLV_TEXT, 4, FREE },
	{ "Key Value Location", TTLV_STRUCTURE, 2, FREE | RULE_MULTIPLE | RULE_BY_NAME },
	{ "PKCS#12 Friendly Name", TTLV_TEXT, 4, FREE | RULE_BY_NAME },
	{ "Object Group", TTLV_TEXT, 0, FREE | RULE_MULTIPLE },
	{ "Operation Policy Name", TTLV_TEXT, 0, RULE_INITIAL | RULE_CHANGES },

	/* Only an imported object can have these, but a search may name them. */
	{ "Archive Date", TTLV_DATE, 0, 0 },
	{ "Key Value Present", TTLV_BOOLEAN, 2, RULE_BY_NAME },
	{ "Destroy Date", TTLV_DATE, 0, 0 },
};

static const struct kmip_attribute_rule custom_rule = { "x-", TTLV_NONE, 0, FREE | RULE_MULTIPLE };

/* The custom attributes of the server from which an object was imported. */
static const struct kmip_attribute_rule server_rule = { "y-", TTLV_NONE, 0,
	                                                RULE_MULTIPLE | RULE_BY_NAME };

/* The names that PyKMIP gives to unnamed objects. For symmetric keys and Secret Data, only the
 * first two are exempt from uniqueness: stored objects have the others as their labels. */
static const char *const default_names[] = {
	"Symmetric Key", "Secret Data", "Public Key",        "Private Key",
	"Opaque Object", "Certificate", "X.509 Certificate",
};
#define ORIGINAL_DEFAULT_NAME_COUNT 2

static struct ttlv view_text(const char *text)
{
	return (struct ttlv){ 0, TTLV_TEXT, { text, strlen(text) } };
}

static bool has_prefix(struct ttlv name, const struct kmip_attribute_rule *rule)
{
	return name.type == TTLV_TEXT && name.value.size >= 2 &&
	       memcmp(name.value.data, rule->name, 2) == 0;
}

bool attribute_is_custom(struct ttlv name)
{
	return has_prefix(name, &custom_rule) || has_prefix(name, &server_rule);
}

const struct kmip_attribute_rule *attribute_find_rule(struct ttlv name)
{
	if (name.type != TTLV_TEXT)
		return NULL;
	if (has_prefix(name, &custom_rule))
		return &custom_rule;
	if (has_prefix(name, &server_rule))
		return &server_rule;

	for (size_t i = 0; i < COUNT(rules); i++)
		if (ttlv_is_equal(name, view_text(rules[i].name)))
			return &rules[i];

	return NULL;
}

const struct kmip_attribute_rule *attribute_get_rule(size_t position)
{
	return position < COUNT(rules) ? &rules[position] : NULL;
}

enum attribute_kind attribute_get_kind(const struct kmip_attribute_rule *rule)
{
	if (!rule || rule == &custom_rule || rule == &server_rule ||
	    rule >= &rules[ATTRIBUTE_OTHER])
		return ATTRIBUTE_OTHER;

	return (enum attribute_kind)(rule - rules);
}

bool attribute_has_kind(struct attribute attribute, enum attribute_kind kind)
{
	return ttlv_is_equal(attribute.name, view_text(rules[kind].name));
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

struct attribute_frame attribute_begin(struct buf *list, enum attribute_kind kind)
{
	size_t start = begin_replacement(list, kind);

	return (struct attribute_frame){ start, ttlv_begin(list, TAG_ATTRIBUTE_VALUE) };
}

void attribute_end(struct buf *list, struct attribute_frame frame)
{
	ttlv_end(list, frame.value);
	ttlv_end(list, frame.attribute);
}

void attribute_remove_all(struct buf *list, enum attribute_kind kind)
{
	for (;;) {
		struct attribute old = attribute_find(list, view_text(rules[kind].name),
		                                      ATTRIBUTE_ANY_INDEX);
		if (!old.item.type)
			return;

		ttlv_remove(list, old.item);
	}
}

int64_t attribute_find_free_index(const struct buf *list, struct ttlv name)
{
	int64_t index = 0;

	ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(list))
		if (each.index >= index && ttlv_is_equal(each.name, name))
			index = each.index + 1;

	return index;
}

void attribute_set_limits(struct buf *list, int64_t total, int64_t count, int64_t unit)
{
	struct attribute_frame frame = attribute_begin(list, ATTRIBUTE_USAGE_LIMITS);
	ttlv_add_number(list, TAG_USAGE_LIMITS_TOTAL, TTLV_LONG_INTEGER, total);
	ttlv_add_number(list, TAG_USAGE_LIMITS_COUNT, TTLV_LONG_INTEGER, count);
	ttlv_add_number(list, TAG_USAGE_LIMITS_UNIT, TTLV_ENUMERATION, unit);
	attribute_end(list, frame);
}

/* ---- links */

void attribute_add_link(struct buf *list, enum link_type type, struct bytes target)
{
	struct ttlv name = view_text(rules[ATTRIBUTE_LINK].name);
	struct buf fields;

	buf_init(&fields, list->size_max);
	ttlv_add_number(&fields, TAG_LINK_TYPE, TTLV_ENUMERATION, type);
	ttlv_add_bytes(&fields, TAG_LINKED_OBJECT_IDENTIFIER, TTLV_TEXT, target);

	attribute_add(list, name, attribute_find_free_index(list, name), ttlv_view_buffer(&fields));
	list->failed |= fields.failed;
	buf_finish(&fields);
}

struct attribute attribute_find_link(const struct buf *list, enum link_type type)
{
	ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(list))
		if (attribute_has_kind(each, ATTRIBUTE_LINK) &&
		    ttlv_find_number(each.value, TAG_LINK_TYPE, 0) == type)
			return each;

	return (struct attribute){ .index = 0 };
}

/* ---- names */

/* Returns the text of a Name, or an empty text for one of the first `count` default names. */
static struct bytes get_name_unless_default(struct ttlv value, size_t count)
{
	struct ttlv text = ttlv_find(value, TAG_NAME_VALUE);
	bool is_exempt = !text.type;

	for (size_t i = 0; i < count; i++)
		is_exempt |= ttlv_is_equal(text, view_text(default_names[i]));

	return is_exempt ? (struct bytes){ "", 0 } : text.value;
}

struct bytes attribute_get_unique_name(struct ttlv value)
{
	return get_name_unless_default(value, COUNT(default_names));
}

static size_t count_default_names(struct ttlv list)
{
	ATTRIBUTE_FOR_EACH (each, list) {
		if (!attribute_has_kind(each, ATTRIBUTE_OBJECT_TYPE))
			continue;

		int64_t type = ttlv_get_number(each.value, 0);
		if (type == OBJECT_SYMMETRIC_KEY || type == OBJECT_SECRET_DATA)
			return ORIGINAL_DEFAULT_NAME_COUNT;
	}

	return COUNT(default_names);
}

bool attribute_is_unique_name(struct ttlv list, struct attribute attribute)
{
	return attribute_has_kind(attribute, ATTRIBUTE_NAME) &&
	       get_name_unless_default(attribute.value, count_default_names(list)).size;
}

struct bytes attribute_find_unique_name(struct ttlv list)
{
	size_t default_count = count_default_names(list);

	ATTRIBUTE_FOR_EACH (each, list) {
		if (!attribute_has_kind(each, ATTRIBUTE_NAME))
			continue;

		struct bytes name = get_name_unless_default(each.value, default_count);
		if (name.size)
			return name;
	}

	return (struct bytes){ "", 0 };
}
