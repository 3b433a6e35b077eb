/* Locate (KMIP 1.4, 4.9). The directory's index narrows the search by name, identifier and type;
 * the other filters cost a request for each object. */
#include "common/base/array.h"
#include "tools/kmip/service/object.h"
#include "common/cryptoki/cryptoki3.h"
#include <stdlib.h>
#include <string.h>

#define STORAGE_ONLINE 1    /* a bit of the Storage Status Mask */
#define PEER_CHECK_STEP 256 /* objects, over all searches of a connection */
#define FILTER_FIELDS_MAX 16

struct filter {
	struct attribute wanted;
	enum attribute_kind kind;
	int64_t first_s, last_s; /* the range, if the value is a date */
};

struct locate_search {
	/* The encoded attributes of the request. Their hash identifies the search. */
	struct bytes given[REQUEST_ATTRIBUTES_MAX];
	size_t given_count;

	struct filter filters[REQUEST_ATTRIBUTES_MAX];
	size_t filter_count;
	CK_ATTRIBUTE template[3]; /* the filters that the index knows */
	size_t template_count;
	CK_OBJECT_CLASS class;
	bool is_unique; /* at most one object can match */
	bool needs_computed, needs_value;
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

static bool has_match(const struct kmip_object *object, const struct filter *filter)
{
	ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(&object->attributes))
		if (ttlv_is_equal(each.name, filter->wanted.name) &&
		    is_value_matching(each.value, filter))
			return true;
	return false;
}

static bool is_object_matching(const struct kmip_object *object, const struct locate_search *search)
{
	for (size_t i = 0; i < search->filter_count; i++)
		if (!has_match(object, &search->filters[i]))
			return false;
	return true;
}

/* ---- searching */

static void narrow_search(struct locate_search *search, CK_ATTRIBUTE_TYPE type, struct bytes value)
{
	for (size_t i = 0; i < search->template_count; i++)
		if (search->template[i].type == type)
			return;
	search->template[search->template_count++] = (CK_ATTRIBUTE){ type, (void *)value.data,
		                                                     value.size };
	search->is_unique |= type != CKA_CLASS;
}

/* Two dates for one attribute are a range. */
static void add_filter(struct locate_search *search, struct attribute wanted,
                       enum attribute_kind kind)
{
	int64_t date = ttlv_get_number(wanted.value, 0);
	for (struct filter *other = search->filters;
	     wanted.value.type == TTLV_DATE && other < search->filters + search->filter_count;
	     other++) {
		if (other->wanted.value.type != TTLV_DATE ||
		    !ttlv_is_equal(other->wanted.name, wanted.name))
			continue;
		other->first_s = date < other->first_s ? date : other->first_s;
		other->last_s = date > other->last_s ? date : other->last_s;
		return;
	}
	search->filters[search->filter_count++] = (struct filter){ wanted, kind, date, date };
	if (kind == ATTRIBUTE_NAME && attribute_get_unique_name(wanted.value).size)
		narrow_search(search, CKA_LABEL, attribute_get_unique_name(wanted.value));
	if (kind == ATTRIBUTE_UNIQUE_IDENTIFIER && wanted.value.value.size < ID_TEXT_SIZE)
		narrow_search(search, CKA_UNIQUE_ID, wanted.value.value);
	if (kind == ATTRIBUTE_OBJECT_TYPE) {
		search->class = ttlv_get_number(wanted.value, 0) == OBJECT_SYMMETRIC_KEY
		                        ? CKO_SECRET_KEY
		                        : CKO_DATA;
		narrow_search(search, CKA_CLASS,
		              (struct bytes){ &search->class, sizeof search->class });
	}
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
		search->needs_value |= kind == ATTRIBUTE_DIGEST;
		search->needs_computed |= kind == ATTRIBUTE_DIGEST || (rule->flags & RULE_COMPUTED);
		add_filter(search, each, kind);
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

static enum reason examine_candidate(struct batch_item *call, const struct locate_search *search,
                                     CK_OBJECT_HANDLE handle, struct kmip_object *object)
{
	struct located *located = &call->session->located;
	enum reason reason = object_read(call, handle, search->needs_value, object);
	if (!reason && search->needs_computed)
		reason = object_add_computed(call, object);
	if (reason)
		return reason == REASON_ITEM_NOT_FOUND ? REASON_NONE : reason;
	bool is_out_of_memory = is_object_matching(object, search) &&
	                        !ARRAY_APPEND(located->ids, located->count, object->id);
	return slot_check_read(call, is_out_of_memory ? CKR_HOST_MEMORY : CKR_OK);
}

/* Without a majority, only the one object that has a name or an identifier is a complete result. */
static enum reason run_search(struct batch_item *call, const struct locate_search *search,
                              struct kmip_object *object)
{
	struct service_session *session = call->session;
	struct key_handles found = { NULL, 0 };
	session->located.count = session->located.next = 0;
	enum reason reason = search->is_unique ? REASON_NONE : slot_require_current(call);
	if (!reason)
		reason = object_search(call, search->template, search->template_count, &found);
	for (size_t i = 0; !reason && i < found.count; i++) {
		bool has_peer = ++session->located.examined % PEER_CHECK_STEP ||
		                session->peer.wait(session->peer.context, 0);
		reason = has_peer ? examine_candidate(call, search, found.list[i], object)
		                  : REASON_RETRY;
	}
	free(found.list);
	return reason || (search->is_unique && session->located.count)
	               ? reason
	               : slot_require_complete(call);
}

/* ---- pages */

static void write_page(struct batch_item *call, size_t offset, size_t count_max)
{
	struct located *located = &call->session->located;
	size_t left = offset < located->count ? located->count - offset : 0,
	       count = left < count_max ? left : count_max;
	if (call->minor >= 3 && ttlv_find(call->payload, TAG_OFFSET_ITEMS).type)
		ttlv_add_number(call->reply, TAG_LOCATED_ITEMS, TTLV_INTEGER,
		                (int64_t)located->count);
	for (size_t i = 0; i < count; i++)
		object_write_id(call, &located->ids[offset + i]);
	*call->placeholder = count == 1 ? located->ids[offset] : (struct id){ { 0 } };
	located->next = offset + count;
}

/* Offset Items belongs to 1.3, but Percona's MySQL sends it in 1.0. The pages of one list come from
 * one search, so none skips an object. */
enum reason operation_locate(struct batch_item *call, struct kmip_object *object)
{
	struct located *located = &call->session->located;
	struct locate_search search = { .filter_count = 0 };
	uint8_t filter[SHA256_SIZE];
	int64_t offset = ttlv_find_number(call->payload, TAG_OFFSET_ITEMS, 0),
		count_max = ttlv_find_number(call->payload, TAG_MAXIMUM_ITEMS, INT32_MAX);
	int64_t storage = ttlv_find_number(call->payload, TAG_STORAGE_STATUS_MASK, 0);
	*call->placeholder = (struct id){ { 0 } };
	if (offset < 0 || count_max < 0)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "Offset Items and Maximum Items cannot be negative");
	if (ttlv_find(call->payload, TAG_OBJECT_GROUP_MEMBER).type)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server has no fresh or default members of a group");
	enum reason reason = plan_search(call, &search);
	if (reason || (storage && !(storage & STORAGE_ONLINE)))
		return reason;
	sha256(search.given, search.given_count, filter);
	bool is_next_page = offset && (size_t)offset == located->next &&
	                    located->next < located->count &&
	                    memcmp(filter, located->filter, sizeof filter) == 0;
	memcpy(located->filter, filter, sizeof filter);
	reason = is_next_page ? REASON_NONE : run_search(call, &search, object);
	if (!reason)
		write_page(call, (size_t)offset, (size_t)count_max);
	return reason;
}
