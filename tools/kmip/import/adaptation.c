/* Adapts an original's attributes to this server's rules. An attribute that Import would refuse
 * must not keep a database from its key. So it is stored as a custom attribute, with "x-" before
 * its name. That includes further names, because PyKMIP cannot read an Alternative Name. */
#include "common/base/clock.h"
#include "tools/kmip/import/copy_private.h"
#include "tools/kmip/service/message/fields.h"
#include "tools/kmip/service/operation/import.h"

/* The rest of a record is for the fields and the attributes that the service adds. */
#define ADAPTED_SIZE_MAX (OBJECT_ATTRIBUTES_SIZE_MAX - OBJECT_RESERVE_SIZE - 256)

/* A date that has passed by less than this may still be ahead on the source's clock. */
#define CLOCK_TOLERANCE_S 300

/* The order in which attributes get the space in a record. */
enum adaptation_rank { RANK_NUMBER, RANK_NAME, RANK_STANDARD, RANK_CUSTOM, RANK_COUNT };

struct adaptation {
	struct kmip_copy *copy;
	struct buf *out;

	/* The original's Key Block, which may be absent, and its State or 0. */
	struct ttlv block;
	int64_t state;

	/* The text of the name that the copy is to have, and whether it can have it. */
	struct ttlv name;
	bool keeps_name;
};

bool kmip_adaptation_is_derived(struct ttlv name)
{
	const struct kmip_attribute_rule *rule = attribute_find_rule(name);
	enum attribute_kind kind = attribute_get_kind(rule);
	if (kind == ATTRIBUTE_DIGEST)
		return true;

	return rule && (rule->flags & RULE_COMPUTED) && kind != ATTRIBUTE_STATE;
}

/* ---- obstacles */

static bool is_well_formed(struct attribute attribute)
{
	struct batch_item call = { .session = NULL };
	const struct kmip_attribute_rule *rule = NULL;
	struct buf item = { .size_max = REMOTE_REQUEST_SIZE_MAX };

	size_t payload = ttlv_begin(&item, TAG_REQUEST_PAYLOAD);
	attribute_add(&item, attribute.name, 0, attribute.value);
	ttlv_end(&item, payload);

	bool is_valid = fields_check_item(ttlv_view_buffer(&item), &call.refusal) &&
	                !admission_check(&call, attribute, &rule);
	buf_finish(&item);

	return is_valid;
}

static bool has_valid_limits(struct ttlv limits)
{
	int64_t total = ttlv_find_number(limits, TAG_USAGE_LIMITS_TOTAL, -1);
	int64_t count = ttlv_find_number(limits, TAG_USAGE_LIMITS_COUNT, total);
	int64_t unit = ttlv_find_number(limits, TAG_USAGE_LIMITS_UNIT, 0);

	return count >= 0 && count <= total &&
	       (unit == LIMIT_UNIT_BYTE || unit == LIMIT_UNIT_OBJECT);
}

static bool contradicts_block(const struct adaptation *work, enum attribute_kind kind,
                              struct ttlv value)
{
	if (kind != ATTRIBUTE_ALGORITHM && kind != ATTRIBUTE_LENGTH)
		return false;

	struct ttlv field = ttlv_find(work->block,
	                              kind == ATTRIBUTE_LENGTH ? TAG_LENGTH : TAG_ALGORITHM);

	return field.type && !ttlv_is_equal(field, value);
}

/* The State wins over a date that the source does not enforce, because MongoDB stops when its key
 * is not active. */
static bool contradicts_state(const struct adaptation *work, enum attribute_kind kind,
                              struct ttlv value)
{
	bool ends_state = (kind == ATTRIBUTE_ACTIVATION_DATE && work->state == KMIP_PRE_ACTIVE) ||
	                  (kind == ATTRIBUTE_DEACTIVATION_DATE && work->state == KMIP_ACTIVE);

	return ends_state && ttlv_get_number(value, 0) < clock_wall_ms() / 1000 - CLOCK_TOLERANCE_S;
}

/* Returns the reason for which the copy cannot have `attribute` under its own name, or NULL. */
static const char *find_obstacle(const struct adaptation *work, struct attribute attribute)
{
	const struct kmip_attribute_rule *rule = attribute_find_rule(attribute.name);
	enum attribute_kind kind = attribute_get_kind(rule);

	if (!rule)
		return "it is unknown here";
	if (!is_well_formed(attribute) ||
	    (kind == ATTRIBUTE_USAGE_LIMITS && !has_valid_limits(attribute.value)))
		return "its value is not valid here";
	if (contradicts_block(work, kind, attribute.value))
		return "it contradicts the Key Block";
	if (contradicts_state(work, kind, attribute.value))
		return "it has passed, but has not changed the State at the source";

	return NULL;
}

/* ---- writing */

static bool add_to_copy(struct adaptation *work, struct attribute attribute)
{
	struct batch_item call = { .session = NULL };

	return !import_take_attribute(&call, attribute, work->out);
}

static void add_as_custom(struct adaptation *work, struct attribute attribute)
{
	struct buf name = { .size_max = REMOTE_REQUEST_SIZE_MAX };
	buf_add(&name, "x-", 2);
	buf_add(&name, attribute.name.value.data, attribute.name.value.size);

	attribute.name = (struct ttlv){ 0, TTLV_TEXT, { name.data, name.size } };
	attribute.index = 0;
	if (name.failed || !add_to_copy(work, attribute))
		work->out->failed = true;

	buf_finish(&name);
}

static void adapt_name(struct adaptation *work, struct attribute attribute)
{
	struct ttlv text = ttlv_find(attribute.value, TAG_NAME_VALUE);
	bool is_first = ttlv_is_equal(text, work->name);
	if (is_first && work->keeps_name) {
		/* This fails only for a repetition of the name. */
		add_to_copy(work, attribute);
		return;
	}

	attribute.value = text;
	add_as_custom(work, attribute);

	if (!is_first)
		kmip_copy_add_note(work->copy, true,
		                   "its further name \"%s\" is kept only as x-Name: a search for "
		                   "that name does not find it",
		                   remote_escape_text(text.value).text);
}

/* The source has handed the key out, so its clients may depend on fetching it. */
static void note_protection(struct adaptation *work, struct attribute attribute)
{
	if ((attribute_has_kind(attribute, ATTRIBUTE_SENSITIVE) &&
	     ttlv_get_number(attribute.value, false)) ||
	    (attribute_has_kind(attribute, ATTRIBUTE_EXTRACTABLE) &&
	     !ttlv_get_number(attribute.value, true)))
		kmip_copy_add_note(work->copy, false,
		                   "the attribute \"%s\" follows this server's setting `keys`: the "
		                   "source does not enforce it",
		                   remote_escape_text(attribute.name.value).text);
}

static void adapt_attribute(struct adaptation *work, struct attribute attribute)
{
	struct remote_text name = remote_escape_text(attribute.name.value);
	if (work->out->size + attribute.item.value.size > ADAPTED_SIZE_MAX) {
		kmip_copy_add_note(work->copy, true,
		                   "the attribute \"%s\" is missing: " ATTRIBUTES_TOO_LARGE,
		                   name.text);
		return;
	}

	const char *obstacle = find_obstacle(work, attribute);
	if (!obstacle && attribute_is_unique_name(ttlv_view_buffer(work->out), attribute)) {
		adapt_name(work, attribute);
		return;
	}

	if (!obstacle && add_to_copy(work, attribute))
		return;

	add_as_custom(work, attribute);
	kmip_copy_add_note(work->copy, false, "the attribute \"%s\" is kept as \"x-%s\": %s",
	                   name.text, name.text, obstacle ? obstacle : "it is a further instance");
}

static enum adaptation_rank rank_attribute(struct attribute attribute)
{
	if (!attribute_find_rule(attribute.name) || attribute_is_custom(attribute.name))
		return RANK_CUSTOM;
	if (attribute_has_kind(attribute, ATTRIBUTE_NAME))
		return RANK_NAME;

	return attribute.value.value.size <= sizeof(int64_t) ? RANK_NUMBER : RANK_STANDARD;
}

struct bytes kmip_adaptation_find_name(const struct kmip_original *original)
{
	struct buf type = { .size_max = REMOTE_REQUEST_SIZE_MAX };
	struct bytes name = { "", 0 };
	attribute_set_number(&type, ATTRIBUTE_OBJECT_TYPE, original->type);

	ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(&original->attributes))
		if (!name.size && attribute_is_unique_name(ttlv_view_buffer(&type), each) &&
		    is_well_formed(each))
			name = ttlv_find(each.value, TAG_NAME_VALUE).value;
	buf_finish(&type);

	return name;
}

void kmip_adaptation_write(const struct kmip_original *original, bool keeps_name,
                           struct kmip_copy *copy, struct buf *out)
{
	struct ttlv object = ttlv_find_next(ttlv_view_buffer(&original->object), NULL);
	struct adaptation work = {
		.copy = copy,
		.out = out,
		.block = ttlv_find(object, TAG_KEY_BLOCK),
		.state = attribute_get_number(&original->attributes, ATTRIBUTE_STATE, 0),
		.name = { 0, TTLV_TEXT, kmip_adaptation_find_name(original) },
		.keeps_name = keeps_name,
	};
	attribute_set_number(out, ATTRIBUTE_OBJECT_TYPE, original->type);

	for (enum adaptation_rank rank = RANK_NUMBER; rank < RANK_COUNT; rank++)
		ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(&original->attributes)) {
			if (rank_attribute(each) != rank || !each.value.type)
				continue;

			if (kmip_adaptation_is_derived(each.name))
				note_protection(&work, each);
			else
				adapt_attribute(&work, each);
		}
}
