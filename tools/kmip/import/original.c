/* Fetches an object from the source. A GetAttributes without names does not return everything on
 * every server. So the other attributes are requested by name: those that GetAttributeList names,
 * and those of the standard. */
#include "tools/kmip/import/copy_private.h"
#include "tools/kmip/service/object/managed_type.h"
#include <string.h>

/* The most names in one request, and the most that are taken from one object's list. More
 * attributes than that would not fit a record. */
#define NAMES_PER_REQUEST 48
#define LISTED_NAMES_MAX 1024

/* The first tag of the range that vendors use. */
#define VENDOR_TAG_FIRST 0x540000

struct attribute_fetch {
	struct kmip_remote *source;
	struct kmip_copy *copy;
	struct buf *attributes;

	/* A JSON object with the escaped name of each attribute. A value is the number of the reply
	 * that had the attribute, or 0 while it is only requested. */
	json_t *names;

	/* The number of successful replies to GetAttributes. */
	json_int_t reply_count;

	/* The error that has ended the work, or ERR_OK. */
	enum err err;
};

/* ---- attributes */

static json_t *find_mark(const struct attribute_fetch *fetch, struct ttlv name)
{
	return json_object_get(fetch->names, remote_escape_text(name.value).text);
}

static void set_mark(struct attribute_fetch *fetch, struct ttlv name, json_int_t reply_number)
{
	if (json_object_set_new_nocheck(fetch->names, remote_escape_text(name.value).text,
	                                json_integer(reply_number)) != 0)
		fetch->attributes->failed = true;
}

static bool call_source(struct attribute_fetch *fetch, enum operation_number operation,
                        const struct buf *names)
{
	if (fetch->err != ERR_OK)
		return false;

	enum err err = remote_call_on(fetch->source, operation, fetch->copy->id, names);
	if (remote_is_lost(err))
		fetch->err = err;

	return err == ERR_OK;
}

/* An attribute is taken from only one reply, because a server may ignore the `names`. */
static bool request_attributes(struct attribute_fetch *fetch, const struct buf *names)
{
	if (!call_source(fetch, OPERATION_GET_ATTRIBUTES, names))
		return false;

	fetch->reply_count++;
	ATTRIBUTE_FOR_EACH (each, fetch->source->payload) {
		json_int_t reply_number = json_integer_value(find_mark(fetch, each.name));
		bool is_known = reply_number && reply_number != fetch->reply_count;
		if (is_known || !each.value.type || fetch->attributes->failed)
			continue;

		set_mark(fetch, each.name, fetch->reply_count);
		attribute_add(fetch->attributes, each.name, each.index, each.value);
	}

	return true;
}

/* Requests the `names` in groups of `group_size`. Returns false if a request has failed. */
static bool request_in_groups(struct attribute_fetch *fetch, struct ttlv names, size_t group_size)
{
	struct buf group = { .size_max = REMOTE_REQUEST_SIZE_MAX };
	size_t count = 0;
	bool is_answered = true;

	TTLV_FOR_EACH (name, names) {
		ttlv_add_item(&group, name);
		if (++count % group_size && ttlv_find_next(names, &name).type)
			continue;

		is_answered &= request_attributes(fetch, &group);
		buf_finish(&group);
	}

	return is_answered;
}

static void add_if_missing(struct attribute_fetch *fetch, struct ttlv name, struct buf *names)
{
	if (names->failed || find_mark(fetch, name) || kmip_adaptation_is_derived(name))
		return;

	set_mark(fetch, name, 0);
	ttlv_add_bytes(names, TAG_ATTRIBUTE_NAME, TTLV_TEXT, name.value);
}

/* Returns false if the source gives no list. */
static bool fetch_listed(struct attribute_fetch *fetch)
{
	if (!call_source(fetch, OPERATION_GET_ATTRIBUTE_LIST, NULL))
		return false;

	struct buf missing = { .size_max = REMOTE_REQUEST_SIZE_MAX / 2 };
	size_t count = 0;
	TTLV_FOR_EACH (name, fetch->source->payload)
		if (name.tag == TAG_ATTRIBUTE_NAME && ++count <= LISTED_NAMES_MAX)
			add_if_missing(fetch, name, &missing);

	fetch->attributes->failed |= missing.failed;
	if (count > LISTED_NAMES_MAX)
		kmip_copy_add_note(fetch->copy, true, "only %d of its %zu attributes are examined",
		                   LISTED_NAMES_MAX, count);

	struct ttlv names = ttlv_view_buffer(&missing);
	if (!request_in_groups(fetch, names, NAMES_PER_REQUEST))
		request_in_groups(fetch, names, 1);

	TTLV_FOR_EACH (name, names)
		if (fetch->err == ERR_OK && !json_integer_value(find_mark(fetch, name)))
			kmip_copy_add_note(fetch->copy, true,
			                   "the attribute \"%s\" is missing: the source lists it, "
			                   "but does not return it",
			                   remote_escape_text(name.value).text);
	buf_finish(&missing);

	return true;
}

/* Some servers refuse the whole request if the object lacks one of the attributes. The names are
 * then requested singly, unless the list and the State are known. */
static void fetch_standard(struct attribute_fetch *fetch, bool has_list)
{
	struct buf missing = { .size_max = REMOTE_REQUEST_SIZE_MAX };
	for (size_t i = 0; attribute_get_rule(i); i++) {
		const struct kmip_attribute_rule *rule = attribute_get_rule(i);
		struct ttlv name = { 0, TTLV_TEXT, { rule->name, strlen(rule->name) } };
		if (rule->since_minor <= fetch->source->minor)
			add_if_missing(fetch, name, &missing);
	}

	fetch->attributes->failed |= missing.failed;
	bool is_described = has_list &&
	                    attribute_get_value(fetch->attributes, ATTRIBUTE_STATE).type;
	if (!request_in_groups(fetch, ttlv_view_buffer(&missing), NAMES_PER_REQUEST) &&
	    !is_described)
		request_in_groups(fetch, ttlv_view_buffer(&missing), 1);

	buf_finish(&missing);
}

static void fetch_by_all_means(struct attribute_fetch *fetch)
{
	bool has_all = request_attributes(fetch, NULL);
	int64_t reason = fetch->source->reason;
	if (reason == REASON_ITEM_NOT_FOUND || reason == REASON_PERMISSION_DENIED)
		return;

	bool has_list = fetch_listed(fetch);
	fetch_standard(fetch, has_list);

	if (!has_all && !has_list && fetch->reply_count)
		kmip_copy_add_note(
			fetch->copy, true,
			"custom attributes may be missing: the source does not list them");
}

enum err kmip_original_fetch_attributes(struct kmip_remote *source, struct kmip_copy *copy,
                                        struct kmip_original *original)
{
	struct attribute_fetch fetch = { source, copy, &original->attributes,
		                         .names = json_object() };
	fetch_by_all_means(&fetch);
	json_decref(fetch.names);

	if (fetch.err != ERR_OK)
		return fetch.err;
	if (original->attributes.failed)
		return complain(&source->failure, ERR_MALFORMED, "they are far too large");

	return fetch.reply_count ? ERR_OK : ERR_REFUSED;
}

/* ---- the managed object */

struct ttlv kmip_original_find_object(struct ttlv payload)
{
	const struct managed_type *type =
		managed_type_find(ttlv_find_number(payload, TAG_OBJECT_TYPE, 0));
	if (!type)
		return (struct ttlv){ .type = TTLV_NONE };

	return ttlv_find(payload, type->tag);
}

/* Attributes inside a Key Value join the others. The recursion ends at TTLV_DEPTH_MAX. */
static void take_structure(struct ttlv structure, struct kmip_copy *copy,
                           struct kmip_original *original)
{
	size_t start = ttlv_begin(&original->object, structure.tag);

	TTLV_FOR_EACH (field, structure) {
		if (field.tag == TAG_ATTRIBUTE)
			ttlv_add_item(&original->attributes, field);
		else if (field.tag >= VENDOR_TAG_FIRST)
			kmip_copy_add_note(
				copy, true,
				"the vendor's field 0x%06X is missing: this server cannot store it",
				(unsigned)field.tag);
		else if (field.type == TTLV_STRUCTURE)
			take_structure(field, copy, original);
		else
			ttlv_add_item(&original->object, field);
	}

	ttlv_end(&original->object, start);
}

enum err kmip_original_fetch_object(struct kmip_remote *source, struct kmip_copy *copy,
                                    struct kmip_original *original)
{
	enum err err = remote_call_on(source, OPERATION_GET, copy->id, NULL);
	if (err != ERR_OK)
		return err;

	int64_t type = ttlv_find_number(source->payload, TAG_OBJECT_TYPE, 0);
	struct ttlv object = kmip_original_find_object(source->payload);
	if (type && !managed_type_find(type))
		return complain(&source->failure, ERR_MALFORMED,
		                "this server does not store the Object Type %u", (unsigned)type);
	if (!object.type)
		return complain(&source->failure, ERR_MALFORMED, "the reply has no object");

	take_structure(object, copy, original);
	original->type = type;
	remote_finish(source);

	if (original->object.failed || original->attributes.failed)
		return complain(&source->failure, ERR_MALFORMED, "it is far too large");

	return ERR_OK;
}
