#include "tools/kmip/service/operation/import.h"
#include "common/base/array.h"
#include "common/base/escape.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki3.h"
#include "tools/kmip/service/object/managed_type.h"
#include <stdlib.h>
#include <string.h>

/* The highest Attribute Index that is kept. It leaves numbers for later instances. */
#define KEPT_INDEX_MAX 1000000

/* The start of each Result Message about a stored object that is not the same. */
#define EXISTS "an object with this identifier exists, and "

/* The values of Key Wrap Type. They mean the same for a key that is not wrapped. */
enum import_wrap_type { IMPORT_NOT_WRAPPED = 1, IMPORT_AS_REGISTERED };

/* ---- the request */

enum reason import_take_attribute(struct batch_item *call, struct attribute attribute,
                                  struct buf *list)
{
	const struct kmip_attribute_rule *rule = NULL;
	enum reason reason = admission_check(call, attribute, &rule);
	if (reason)
		return reason;

	if (!(rule->flags & RULE_MULTIPLE) || attribute.index < 0 ||
	    attribute.index > KEPT_INDEX_MAX)
		attribute.index = 0;

	struct attribute present = attribute_find(list, attribute.name, attribute.index);
	if (ttlv_is_equal(present.value, attribute.value))
		return REASON_NONE;
	if (present.item.type)
		attribute.index = ATTRIBUTE_ANY_INDEX;

	return admission_add(call, list, &attribute, REASON_INVALID_FIELD);
}

/* Clients send the Object Type as a field, as an attribute, or as both. */
static int64_t find_object_type(struct ttlv payload)
{
	int64_t type = 0;
	ATTRIBUTE_FOR_EACH (each, payload)
		if (attribute_has_kind(each, ATTRIBUTE_OBJECT_TYPE))
			type = ttlv_get_number(each.value, 0);

	return ttlv_find_number(payload, TAG_OBJECT_TYPE, type);
}

/* A Digest is not stored, because a stolen disk would allow guessing a password with it. */
static enum reason take_all_attributes(struct batch_item *call, struct buf *list)
{
	attribute_remove_all(list, ATTRIBUTE_INITIAL_DATE);

	ATTRIBUTE_FOR_EACH (each, call->payload) {
		if (attribute_has_kind(each, ATTRIBUTE_DIGEST))
			continue;

		enum reason reason = import_take_attribute(call, each, list);
		if (reason)
			return reason;
	}

	if (!attribute_get_value(list, ATTRIBUTE_INITIAL_DATE).type)
		attribute_set_number(list, ATTRIBUTE_INITIAL_DATE, call->now_s);

	return REASON_NONE;
}

/* Without a State, the dates decide. A date that has passed since the export takes effect. */
static enum reason take_state(struct batch_item *call, struct kmip_object *object)
{
	const struct buf *list = &object->attributes;
	int64_t state = KMIP_PRE_ACTIVE;
	if (attribute_get_value(list, ATTRIBUTE_COMPROMISE_DATE).type)
		state = KMIP_COMPROMISED;

	state = attribute_get_number(list, ATTRIBUTE_STATE, state);
	if (state < KMIP_PRE_ACTIVE || state > KMIP_COMPROMISED)
		return call_fail(
			call, REASON_INVALID_FIELD,
			"the State must be Pre-Active, Active, Deactivated or Compromised");

	struct kmip_head *head = &object->head;
	head->state = (enum kmip_state)state;
	head->activation_s = attribute_get_number(list, ATTRIBUTE_ACTIVATION_DATE, KMIP_NO_DATE);
	head->deactivation_s = attribute_get_number(list, ATTRIBUTE_DEACTIVATION_DATE,
	                                            KMIP_NO_DATE);
	head->state = kmip_head_find_state(head, call->now_s);

	return REASON_NONE;
}

static enum reason take_given_id(struct batch_item *call, struct kmip_draft *draft)
{
	struct ttlv id = ttlv_find(call->payload, TAG_UNIQUE_IDENTIFIER);
	if (!object_parse_id(id.value, &draft->plan.id))
		return call_fail(
			call, REASON_INVALID_FIELD,
			"Import needs a Unique Identifier of 1 to 255 bytes, without a NUL");

	struct ttlv repeated = attribute_get_value(&draft->object->attributes,
	                                           ATTRIBUTE_UNIQUE_IDENTIFIER);
	if (repeated.type && !ttlv_is_equal(id, repeated))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "an attribute contradicts the Unique Identifier");

	return REASON_NONE;
}

/* Only the SHA-256 of a raw value can be checked. Other digests depend on an encoding. */
static enum reason check_digests(struct batch_item *call, const struct kmip_draft *draft)
{
	if (object_is_half(draft->object))
		return REASON_NONE;

	uint8_t digest[SHA256_SIZE];
	sha256(&draft->plan.value, 1, digest);

	ATTRIBUTE_FOR_EACH (each, call->payload) {
		struct bytes given = ttlv_find(each.value, TAG_DIGEST_VALUE).value;
		if (attribute_has_kind(each, ATTRIBUTE_DIGEST) && given.size &&
		    ttlv_find_number(each.value, TAG_HASHING_ALGORITHM, 0) == HASHING_SHA256 &&
		    ttlv_find_number(each.value, TAG_KEY_FORMAT, KEY_FORMAT_RAW) ==
		            KEY_FORMAT_RAW &&
		    !secret_equal(given.data, given.size, digest, sizeof digest))
			return call_fail(call, REASON_INVALID_FIELD,
			                 "the Digest does not match the object's value");
	}

	return REASON_NONE;
}

static enum reason take_request(struct batch_item *call, struct kmip_object *object,
                                struct kmip_draft *draft)
{
	enum reason reason = creation_begin(call, find_object_type(call->payload), object, draft);
	if (reason)
		return reason;

	int64_t wrap_type = ttlv_find_number(call->payload, TAG_KEY_WRAP_TYPE, IMPORT_NOT_WRAPPED);
	if (wrap_type != IMPORT_NOT_WRAPPED && wrap_type != IMPORT_AS_REGISTERED)
		return call_fail(call, REASON_INVALID_FIELD, "the Key Wrap Type is unknown");

	draft->is_imported = true;
	reason = take_all_attributes(call, &object->attributes);
	if (!reason)
		reason = creation_take_object(call, call->payload, draft);
	if (!reason)
		reason = take_given_id(call, draft);
	if (!reason)
		reason = check_digests(call, draft);
	if (!reason)
		reason = take_state(call, object);

	return reason;
}

/* ---- the comparison with a stored object */

/* Two servers record an object's history separately. So the attributes that only a server sets are
 * not compared, nor is a date that has taken effect. */
static bool is_compared(struct attribute attribute, enum kmip_state state)
{
	const struct kmip_attribute_rule *rule = attribute_find_rule(attribute.name);
	enum attribute_kind kind = attribute_get_kind(rule);
	if (kind == ATTRIBUTE_ACTIVATION_DATE)
		return state == KMIP_PRE_ACTIVE;
	if (kind == ATTRIBUTE_DEACTIVATION_DATE)
		return state <= KMIP_ACTIVE;

	return rule && (rule->flags & RULE_INITIAL) && !(rule->flags & RULE_COMPUTED);
}

static bool has_instance(const struct kmip_object *object, struct attribute wanted)
{
	ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(&object->attributes))
		if (ttlv_is_equal(each.name, wanted.name) &&
		    ttlv_is_equal(each.value, wanted.value))
			return true;

	return false;
}

/* Refuses the request if `other` lacks one of the attributes of `object`. */
static enum reason require_attributes(struct batch_item *call, const struct kmip_object *object,
                                      const struct kmip_object *other)
{
	ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(&object->attributes)) {
		if (!is_compared(each, object->head.state) || has_instance(other, each))
			continue;

		char name[100];
		escape_prefix(name, sizeof name, each.name.value.data, each.name.value.size);
		complaint_set(&call->refusal, EXISTS "differs in the attribute \"%s\"", name);

		return call_fail(call, REASON_OBJECT_ALREADY_EXISTS, call->refusal.text);
	}

	return REASON_NONE;
}

static bool has_same_field(const struct kmip_object *a, const struct kmip_object *b, uint32_t tag)
{
	return ttlv_is_equal(ttlv_find(ttlv_view_buffer(&a->attributes), tag),
	                     ttlv_find(ttlv_view_buffer(&b->attributes), tag));
}

static enum reason compare_content(struct batch_item *call, const struct kmip_draft *draft,
                                   struct kmip_object *found)
{
	if (object_get_type(found) != object_get_type(draft->object) ||
	    !has_same_field(found, draft->object, TAG_SECRET_DATA_TYPE) ||
	    !has_same_field(found, draft->object, TAG_OPAQUE_DATA_TYPE))
		return call_fail(call, REASON_OBJECT_ALREADY_EXISTS, EXISTS "has another type");

	if (found->is_sensitive != draft->plan.is_closed)
		return call_fail(call, REASON_OBJECT_ALREADY_EXISTS,
		                 found->is_sensitive ? EXISTS "is closed" : EXISTS "is not closed");

	bool is_same = false;
	enum reason reason = creation_compare_value(call, draft, found, &is_same);
	if (!reason && !is_same)
		return call_fail(call, REASON_OBJECT_ALREADY_EXISTS,
		                 EXISTS "has another value or algorithm");

	return reason;
}

static enum reason compare_objects(struct batch_item *call, const struct kmip_draft *draft,
                                   struct kmip_object *found, struct import_job *job)
{
	enum reason reason = compare_content(call, draft, found);
	if (reason)
		return reason;

	if (found->head.state != draft->object->head.state) {
		job->stored_state = found->head.state;
		job->given_state = draft->object->head.state;
		complaint_set(&call->refusal, EXISTS "is %s", kmip_state_name(found->head.state));

		return call_fail(call, REASON_OBJECT_ALREADY_EXISTS, call->refusal.text);
	}

	reason = require_attributes(call, draft->object, found);

	return reason ? reason : require_attributes(call, found, draft->object);
}

/* Returns REASON_ITEM_NOT_FOUND if the client sees no object with the draft's identifier. */
static enum reason match_stored(struct batch_item *call, const struct kmip_draft *draft,
                                struct import_job *job)
{
	struct bytes id = { draft->plan.id.text, strlen(draft->plan.id.text) };
	struct kmip_object found;
	object_init(&found);

	enum reason reason = object_find_by_id(call, id, false, &found);
	job->was_present = !reason && !object_has_change(call, &found);
	if (job->was_present)
		reason = compare_objects(call, draft, &found, job);

	object_finish(&found);

	return reason;
}

/* ---- trials and storing */

static bool may_share_name(const struct kmip_object *a, const struct kmip_object *b)
{
	return object_is_half(a) && object_is_half(b) && object_get_type(a) != object_get_type(b);
}

/* Sets `out` to the object that keeps the draft from having its name, if there is one. */
static enum reason find_name_holder(struct batch_item *call, const struct kmip_draft *draft,
                                    struct kmip_id *out)
{
	struct bytes name =
		attribute_find_unique_name(ttlv_view_buffer(&draft->object->attributes));
	struct key_handles found = { NULL, 0 };
	*out = (struct kmip_id){ "" };
	if (name.size &&
	    object_search(call, &(CK_ATTRIBUTE){ CKA_LABEL, (void *)name.data, name.size }, 1,
	                  &found))
		return REASON_RETRY;

	struct kmip_object other;
	enum reason reason = REASON_NONE;
	object_init(&other);
	for (size_t i = 0; reason != REASON_RETRY && i < found.count; i++) {
		reason = object_read(call, found.list[i], false, &other);
		if (!reason && strcmp(other.id.text, draft->plan.id.text) != 0 &&
		    !may_share_name(&other, draft->object))
			*out = other.id;
	}

	object_finish(&other);
	free(found.list);

	return reason == REASON_RETRY ? reason : REASON_NONE;
}

/* Predicts the nodes' refusal of an identifier that belongs to another group. */
static enum reason check_id_is_free(struct batch_item *call, const struct kmip_id *id)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_CRATON_KMIP_ID, CKA_UNIQUE_ID };

	for (size_t i = 0; i < COUNT(types); i++) {
		CK_ATTRIBUTE filter = { types[i], (void *)id->text, strlen(id->text) };
		struct key_handles found;
		if (object_search(call, &filter, 1, &found))
			return REASON_RETRY;

		free(found.list);
		if (found.count)
			return call_fail(call, REASON_OBJECT_ALREADY_EXISTS,
			                 "another object has this identifier");
	}

	return REASON_NONE;
}

static enum reason store_draft(struct batch_item *call, struct kmip_draft *draft,
                               struct import_job *job)
{
	if (job->is_trial)
		return check_id_is_free(call, &draft->plan.id);

	enum reason refusal = kmip_object_create(call, draft->object, &draft->plan);
	if (refusal != REASON_OBJECT_ALREADY_EXISTS && refusal != REASON_ILLEGAL_OPERATION)
		return refusal;

	/* Another request may just have imported the same object. */
	const char *message = call->message;
	enum reason reason = slot_synchronize(call);
	if (!reason)
		reason = match_stored(call, draft, job);
	if (reason != REASON_ITEM_NOT_FOUND)
		return reason;

	/* A name that is taken gets the same reason as in Register. */
	if (refusal == REASON_ILLEGAL_OPERATION)
		refusal = REASON_INVALID_FIELD;

	return call_fail(call, refusal, message);
}

static bool is_inert_key(const struct kmip_draft *draft)
{
	int64_t algorithm = attribute_get_number(&draft->object->attributes, ATTRIBUTE_ALGORITHM,
	                                         0);

	return object_is_key(draft->object) && draft->plan.key_type == CKK_GENERIC_SECRET &&
	       !algorithm_is_hmac(algorithm);
}

enum reason operation_import(struct batch_item *call, struct kmip_object *object)
{
	struct import_job of_client = { .is_trial = false };
	struct import_job *job = call->session->import_job ? call->session->import_job : &of_client;
	struct kmip_draft draft;

	enum reason reason = take_request(call, object, &draft);
	if (reason)
		return reason;

	job->is_closed = draft.plan.is_closed;
	job->is_inert = is_inert_key(&draft);

	/* Nothing is stored if the identifier does not fit the reply. */
	ttlv_truncate(call->reply, call->reply_start);
	object_write_id(call, &draft.plan.id);
	if (call->reply->failed || call->reply->size > call->reply_size_max)
		return call_fail(call, REASON_RESPONSE_TOO_LARGE, REPLY_TOO_LARGE);

	if (job->is_trial)
		reason = find_name_holder(call, &draft, &job->namesake);
	if (!reason)
		reason = match_stored(call, &draft, job);
	if (reason == REASON_ITEM_NOT_FOUND)
		reason = store_draft(call, &draft, job);
	if (!reason)
		*call->placeholder = draft.plan.id;

	return reason;
}
