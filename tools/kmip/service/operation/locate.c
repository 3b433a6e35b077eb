/* Locate (KMIP 1.4, 4.9). The directory's index narrows the search by name, identifier and type;
 * the other filters cost a request for each object. */
#include "common/base/array.h"
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "tools/kmip/service/memory.h"
#include "tools/kmip/service/object/object.h"
#include <stdlib.h>
#include <string.h>

#define PEER_CHECK_STEP 256 /* objects, over all searches of a connection */
#define FILTER_FIELDS_MAX 16
#define ID_FIELD_SIZE 40 /* bytes in a reply, unless the identifier is imported */

/* A bit of the Storage Status Mask. Every object of this server is online. */
#define STORAGE_ONLINE 1

struct filter {
	struct attribute wanted;
	enum attribute_kind kind;
	int64_t first_s, last_s; /* the range, if the value is a date */
	bool is_range;
};

struct locate_search {
	/* The encoded attributes of the request, with space for the client's group. Their hash
	 * identifies the search. */
	struct bytes given[REQUEST_ATTRIBUTES_MAX + 1];
	size_t given_count;

	struct filter filters[REQUEST_ATTRIBUTES_MAX];
	size_t filter_count;

	/* The values of the filters that the index serves. Each is empty if it was not given. */
	struct ttlv id, type;
	struct bytes name;

	bool needs_computed, needs_digest;

	/* The owner of the last match, and the number of matches that are halves of key pairs. */
	char owner[KMIP_OWNER_SIZE_MAX + 1];
	size_t half_count;

	bool has_several_owners;
	struct kmip_id last_match;

	/* True if the search would have found an object of another group. */
	bool has_foreign_match;
};

/* ---- matching */

static bool is_field_matching(struct ttlv value, struct ttlv wanted)
{
	bool is_minimum = wanted.tag == TAG_USAGE_LIMITS_TOTAL ||
	                  wanted.tag == TAG_USAGE_LIMITS_COUNT;
	return ttlv_is_equal(value, wanted) ||
	       (is_minimum && ttlv_get_number(value, -1) >= ttlv_get_number(wanted, INT64_MAX));
}

/* A structure matches if it has all the given fields, and a mask if it has all the given bits. */
static bool is_value_matching(struct ttlv value, const struct filter *filter)
{
	struct ttlv wanted = filter->wanted.value;
	if (value.type != wanted.type)
		return false;
	if (wanted.type == TTLV_DATE)
		return ttlv_get_number(value, 0) >= filter->first_s &&
		       ttlv_get_number(value, 0) <= filter->last_s;
	if (filter->kind == ATTRIBUTE_USAGE_MASK)
		return (ttlv_get_number(wanted, 0) & ~ttlv_get_number(value, 0)) == 0;
	if (wanted.type != TTLV_STRUCTURE || ttlv_is_equal(value, wanted))
		return ttlv_is_equal(value, wanted);
	TTLV_FOR_EACH (field, wanted)
		if (!is_field_matching(ttlv_find(value, field.tag), field))
			return false;
	return true;
}

/* An Attribute Index selects one instance. The index 0 equals an absent one, which clients such as
 * PyKMIP also use for "any instance". */
static bool has_match(const struct kmip_object *object, const struct filter *filter)
{
	ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(&object->attributes)) {
		bool is_selected = !filter->wanted.index || filter->wanted.index == each.index;
		if (is_selected && ttlv_is_equal(each.name, filter->wanted.name) &&
		    is_value_matching(each.value, filter))
			return true;
	}

	return false;
}

static bool is_object_matching(const struct kmip_object *object, const struct locate_search *search)
{
	for (size_t i = 0; i < search->filter_count; i++)
		if (!has_match(object, &search->filters[i]))
			return false;
	return true;
}

/* ---- filters */

/* Returns the earlier filter with which the date `wanted` forms a range, or NULL. */
static struct filter *find_first_date(struct locate_search *search, struct attribute wanted)
{
	for (size_t i = 0; wanted.value.type == TTLV_DATE && i < search->filter_count; i++) {
		struct attribute other = search->filters[i].wanted;
		if (other.value.type == TTLV_DATE && other.index == wanted.index &&
		    ttlv_is_equal(other.name, wanted.name))
			return &search->filters[i];
	}

	return NULL;
}

static enum reason close_range(struct batch_item *call, struct filter *filter, int64_t date)
{
	if (filter->is_range && date != filter->first_s && date != filter->last_s)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "a Locate has one date for an attribute, or two for a range");

	filter->is_range = true;
	if (date < filter->first_s)
		filter->first_s = date;
	if (date > filter->last_s)
		filter->last_s = date;
	return REASON_NONE;
}

static enum reason add_filter(struct batch_item *call, struct locate_search *search,
                              struct attribute wanted, enum attribute_kind kind)
{
	int64_t date = ttlv_get_number(wanted.value, 0);
	struct filter *first = find_first_date(search, wanted);
	if (first)
		return close_range(call, first, date);

	search->filters[search->filter_count++] = (struct filter){ wanted, kind, date, date,
		                                                   false };
	if (kind == ATTRIBUTE_NAME && !search->name.size)
		search->name = attribute_get_unique_name(wanted.value);
	if (kind == ATTRIBUTE_UNIQUE_IDENTIFIER)
		search->id = wanted.value;
	if (kind == ATTRIBUTE_OBJECT_TYPE)
		search->type = wanted.value;
	return REASON_NONE;
}

static size_t count_fields(struct ttlv value)
{
	size_t count = 0;
	TTLV_FOR_EACH (field, value)
		count++;
	return count;
}

static enum reason add_filters(struct batch_item *call, struct ttlv parent,
                               struct locate_search *search)
{
	ATTRIBUTE_FOR_EACH (each, parent) {
		if (search->given_count == REQUEST_ATTRIBUTES_MAX)
			return call_fail(call, REASON_INVALID_FIELD, TOO_MANY_ATTRIBUTES);
		search->given[search->given_count++] = each.item.value;

		const struct kmip_attribute_rule *rule = NULL;
		enum reason reason = admission_check(call, each, &rule);
		if (reason)
			return reason;
		if (count_fields(each.value) > FILTER_FIELDS_MAX)
			return call_fail(call, REASON_INVALID_FIELD,
			                 "a structure in a Locate has at most 16 fields");
		enum attribute_kind kind = attribute_get_kind(rule);
		search->needs_digest |= kind == ATTRIBUTE_DIGEST;
		search->needs_computed |= (rule->flags & RULE_COMPUTED) != 0;

		reason = add_filter(call, search, each, kind);
		if (reason)
			return reason;
	}
	return REASON_NONE;
}

/* FortiGate puts its filters inside a Template-Attribute, which the standard does not provide. */
static enum reason plan_search(struct batch_item *call, struct locate_search *search)
{
	enum reason reason = add_filters(call, call->payload, search);
	if (reason)
		return reason;

	return add_filters(call, ttlv_find(call->payload, TAG_TEMPLATE_ATTRIBUTE), search);
}

/* ---- the kept result */

/* A packed identifier is a byte with its length, and its text. The usual 32 hex digits take half
 * the space: the length 0 and the bytes that they spell. */
static void pack_id(struct buf *out, const struct kmip_id *id)
{
	struct id parsed;
	uint8_t size = (uint8_t)strlen(id->text);
	if (strspn(id->text, "0123456789abcdef") == size && id_parse(&parsed, id->text)) {
		buf_add_u8(out, 0);
		buf_add(out, parsed.bytes, ID_SIZE);
	} else {
		buf_add_u8(out, size);
		buf_add(out, id->text, size);
	}
}

static void unpack_id(struct cursor *cursor, struct kmip_id *out)
{
	struct id packed;
	size_t size = cursor_u8(cursor);
	if (size)
		object_parse_id((struct bytes){ cursor_bytes(cursor, size), size }, out);
	else if (id_from_bytes(&packed, cursor_bytes(cursor, ID_SIZE), ID_SIZE))
		id_text(&packed, out->text);
}

static void drop_result(struct located *located)
{
	buf_finish(&located->ids);
	buf_init(&located->ids, SIZE_MAX);
	located->count = located->next = 0;
}

/* ---- searching */

/* Until a ReKey is complete, both of its keys have the name, and only the older one counts. */
static bool is_early_successor(const struct locate_search *search, const struct kmip_object *object)
{
	if (!search->name.size || !*search->last_match.text || !object_is_key(object))
		return false;
	if (strcmp(search->owner, object->owner) != 0)
		return false;

	struct attribute link = attribute_find_link(&object->attributes, LINK_REPLACED);
	struct kmip_id old;
	return object_parse_id(ttlv_find(link.value, TAG_LINKED_OBJECT_IDENTIFIER).value, &old) &&
	       strcmp(old.text, search->last_match.text) == 0;
}

/* A ReKey can move a name between the search and the reading of its `candidates`. The function
 * returns REASON_RETRY if the same search now has another result. */
static enum reason confirm_candidates(struct batch_item *call, const CK_ATTRIBUTE *template,
                                      size_t count, struct key_handles candidates)
{
	struct key_handles again = { NULL, 0 };
	enum reason reason = object_search(call, template, count, &again);
	if (reason)
		return reason;

	bool is_same = again.count == candidates.count &&
	               memcmp(again.list, candidates.list, again.count * sizeof *again.list) == 0;
	free(again.list);
	return is_same ? REASON_NONE : REASON_RETRY;
}

/* Adds `object` to the result if it matches. */
static enum reason examine_object(struct batch_item *call, struct locate_search *search,
                                  struct kmip_object *object)
{
	struct located *located = &call->session->located;
	enum reason reason = REASON_NONE;
	if (search->needs_digest)
		reason = object_add_digest(call, object);
	if (!reason && search->needs_computed)
		reason = object_add_computed(call, object);
	if (reason || !is_object_matching(object, search))
		return reason;

	if (is_early_successor(search, object))
		return REASON_NONE;

	search->last_match = object->id;
	search->has_several_owners |= located->count && strcmp(search->owner, object->owner) != 0;
	search->half_count += object_is_half(object);
	memcpy(search->owner, object->owner, sizeof search->owner);

	located->count++;
	pack_id(&located->ids, &object->id);
	return slot_check_read(call, located->ids.failed ? CKR_HOST_MEMORY : CKR_OK);
}

/* The Digest of another group's object is not fetched, so a search by Digest never matches it. */
static enum reason examine_foreign(struct batch_item *call, struct locate_search *search,
                                   struct kmip_object *object)
{
	if (search->has_foreign_match || search->needs_digest)
		return REASON_NONE;

	enum reason reason = search->needs_computed ? object_add_computed(call, object)
	                                            : REASON_NONE;
	search->has_foreign_match = !reason && is_object_matching(object, search);
	return reason;
}

static enum reason examine_candidate(struct batch_item *call, struct locate_search *search,
                                     CK_OBJECT_HANDLE handle, struct kmip_object *object)
{
	struct service_session *session = call->session;
	bool is_check_due = ++session->located.examined % PEER_CHECK_STEP == 0;
	if (is_check_due && !session->peer.wait(session->peer.context, 0))
		return REASON_RETRY;

	bool is_foreign = false;
	enum reason reason = object_read_any(call, handle, object, &is_foreign);
	if (!reason && is_foreign)
		reason = examine_foreign(call, search, object);
	else if (!reason)
		reason = examine_object(call, search, object);
	return reason == REASON_ITEM_NOT_FOUND ? REASON_NONE : reason;
}

static enum reason search_by_id(struct batch_item *call, struct locate_search *search,
                                struct kmip_object *object)
{
	enum reason reason = object_find_by_id(call, search->id.value, false, object);
	if (!reason)
		reason = examine_object(call, search, object);

	search->has_foreign_match = reason == REASON_ITEM_NOT_FOUND && call->is_object_foreign;
	return reason == REASON_ITEM_NOT_FOUND ? REASON_NONE : reason;
}

static enum reason search_by_index(struct batch_item *call, struct locate_search *search,
                                   struct kmip_object *object)
{
	CK_OBJECT_CLASS class = object_class_of_type(ttlv_get_number(search->type, 0));
	CK_ATTRIBUTE template[2];
	size_t count = 0;
	if (search->name.size)
		template[count++] = (CK_ATTRIBUTE){ CKA_LABEL, (void *)search->name.data,
			                            search->name.size };
	if (search->type.type)
		template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_CLASS, class);

	struct key_handles found = { NULL, 0 };
	enum reason reason = REASON_RETRY;
	if (search->name.size)
		reason = object_search(call, template, count, &found);
	else if (!slot_require_current(call))
		reason = memory_search_objects(call, template, count, &found);

	for (size_t i = 0; !reason && i < found.count; i++)
		reason = examine_candidate(call, search, found.list[i], object);
	if (!reason && search->name.size && found.count && !call->session->located.count)
		reason = confirm_candidates(call, template, count, found);

	free(found.list);
	return reason;
}

/* Returns true if the matches exclude any further one, so that the result needs no majority. A name
 * is unique within a group, except that the halves of a key pair may share it. The name of an
 * object without an owner is unique in the slot. */
static bool is_exhaustive(const struct batch_item *call, const struct locate_search *search)
{
	if (!call->session->located.count)
		return false;
	if (search->id.type)
		return true;

	bool may_miss_group = *search->owner && !*call->session->client.group;
	bool may_miss_half = search->half_count == 1 && !search->type.type;
	return search->name.size && !may_miss_group && !may_miss_half;
}

/* An empty result tells a client that there are no keys, and it may then create new ones. */
static void log_hidden_match(const struct batch_item *call, const struct locate_search *search)
{
	static struct seldom seldom;
	const struct service_client *client = &call->session->client;
	unsigned suppressed;

	if (search->has_foreign_match && !call->session->located.count &&
	    seldom_may_tell(&seldom, &suppressed))
		log_warn(
			"kmip",
			"search matches only other groups client=\"%s\" group=\"%s\" suppressed=%u",
			client->name, client->group, suppressed);
}

static enum reason run_search(struct batch_item *call, struct locate_search *search,
                              struct kmip_object *object)
{
	struct located *located = &call->session->located;
	drop_result(located);

	enum reason reason = search->id.type ? search_by_id(call, search, object)
	                                     : search_by_index(call, search, object);
	located->rest = cursor_over(located->ids.data, located->ids.size);
	if (reason || is_exhaustive(call, search))
		return reason;

	reason = slot_require_complete(call);
	if (!reason)
		log_hidden_match(call, search);
	return reason;
}

/* ---- pages */

/* Records the search as the connection's last one. Returns true if the kept result belongs to the
 * same filters and group, and continues at `offset`. */
static bool resume_search(struct batch_item *call, struct locate_search *search, size_t offset)
{
	struct located *located = &call->session->located;
	const char *group = call->session->client.group;
	uint8_t filter[SHA256_SIZE];
	search->given[search->given_count] = (struct bytes){ group, strlen(group) };
	sha256(search->given, search->given_count + 1, filter);

	bool is_same = memcmp(filter, located->filter, sizeof filter) == 0;
	memcpy(located->filter, filter, sizeof filter);
	return is_same && offset && offset == located->next;
}

static void write_page(struct batch_item *call, size_t offset, size_t count_max)
{
	struct located *located = &call->session->located;
	if (call->minor >= 3 && ttlv_find(call->payload, TAG_OFFSET_ITEMS).type)
		ttlv_add_number(call->reply, TAG_LOCATED_ITEMS, TTLV_INTEGER,
		                (int64_t)located->count);

	while (located->next < located->count && located->next < offset + count_max) {
		unpack_id(&located->rest, &located->last);
		if (located->next++ >= offset)
			object_write_id(call, &located->last);
	}

	if (located->next == offset + 1)
		*call->placeholder = located->last;
}

/* Makes a repeated search continue after the last page, which has ended at `offset`. Objects may
 * have been destroyed since, so the offset alone could skip others. If the page's last object is
 * gone too, the list begins again. */
static void skip_earlier_pages(struct located *located, size_t offset)
{
	struct cursor cursor = located->rest;
	for (size_t left = located->count; left > 0; left--) {
		struct kmip_id id = { "" };
		unpack_id(&cursor, &id);
		if (strcmp(id.text, located->last.text) == 0) {
			located->rest = cursor;
			located->count = left - 1;
			break;
		}
	}

	located->count += offset;
	located->next = offset;
}

/* Repeats the search if its result was freed for other requests (memory.h). */
static enum reason restore_result(struct batch_item *call, struct locate_search *search,
                                  size_t offset, struct kmip_object *object)
{
	struct located *located = &call->session->located;
	if (located->ids.size)
		return REASON_NONE;

	enum reason reason = run_search(call, search, object);
	if (reason)
		drop_result(located);

	/* After a failure, this keeps the place for the next attempt. */
	skip_earlier_pages(located, offset);
	return reason;
}

/* The pages of one list come from one search, so none skips an object. */
static enum reason answer_page(struct batch_item *call, struct locate_search *search, size_t offset,
                               size_t count_max, struct kmip_object *object)
{
	struct located *located = &call->session->located;
	size_t left = located->count - located->next;
	if (offset &&
	    memory_expect_reply(call, (left < count_max ? left : count_max) * ID_FIELD_SIZE))
		return REASON_RETRY;

	bool is_next_page = resume_search(call, search, offset);
	enum reason reason = is_next_page ? restore_result(call, search, offset, object)
	                                  : run_search(call, search, object);
	if (reason && is_next_page)
		return reason;

	bool is_ambiguous = search->name.size && search->has_several_owners &&
	                    !*call->session->client.group;
	if (!reason && is_ambiguous && count_max == 1)
		reason = call_fail(call, REASON_ILLEGAL_OPERATION,
		                   "several groups have an object with this name; set "
		                   "`groups = yes` on this server, or use the identifier");

	if (!reason)
		write_page(call, offset, count_max);
	if (reason || located->next == located->count)
		drop_result(located);
	return reason;
}

/* Offset Items belongs to 1.3, but Percona's MySQL sends it in 1.0. A Storage Status Mask of 0
 * counts as absent. */
enum reason operation_locate(struct batch_item *call, struct kmip_object *object)
{
	int64_t offset = ttlv_find_number(call->payload, TAG_OFFSET_ITEMS, 0);
	int64_t count_max = ttlv_find_number(call->payload, TAG_MAXIMUM_ITEMS, INT32_MAX);
	int64_t storage = ttlv_find_number(call->payload, TAG_STORAGE_STATUS_MASK, 0);
	*call->placeholder = (struct kmip_id){ "" };

	if (offset < 0 || count_max < 0)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "Offset Items and Maximum Items cannot be negative");
	if (ttlv_find(call->payload, TAG_OBJECT_GROUP_MEMBER).type)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server has no fresh or default members of a group");

	struct locate_search search = { .filter_count = 0 };
	enum reason reason = plan_search(call, &search);
	if (reason || (storage && !(storage & STORAGE_ONLINE)))
		return reason;

	return answer_page(call, &search, (size_t)offset, (size_t)count_max, object);
}
