#include "tools/kmip/service/upkeep.h"
#include "common/base/array.h"
#include "common/base/clock.h"
#include "tools/kmip/service/object/object.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_TYPE_TEXT 1 /* Uninterpreted Text String */

/* An operation that no KMIP client has sent. `call` comes first, so that an attempt can convert its
 * argument to this struct. */
struct upkeep_call {
	struct batch_item call;
	struct buf request, reply;
	struct kmip_id placeholder;

	/* The arguments of service_list_objects. */
	const char *wanted;
	struct kmip_summaries *summaries;

	/* The arguments of service_assign_object. */
	const struct kmip_summary *listed;
	const char *group;
};

static void begin_call(struct service_session *session, struct upkeep_call *upkeep)
{
	buf_init(&upkeep->request, SERVICE_REQUEST_SIZE_MAX);
	buf_init(&upkeep->reply, SERVICE_REPLY_SIZE_MAX);
	upkeep->call = (struct batch_item){ .session = session,
		                            .minor = VERSION_MINOR_MAX,
		                            .placeholder = &upkeep->placeholder,
		                            .reply = &upkeep->reply,
		                            .reply_size_max = SERVICE_REPLY_SIZE_MAX };
}

/* `failure` begins the complaint about a refusal. */
static enum err end_call(struct upkeep_call *upkeep, enum reason reason, const char *failure,
                         struct complaint *complaint)
{
	buf_finish(&upkeep->request);
	buf_finish(&upkeep->reply);
	if (!reason)
		return ERR_OK;

	const char *lasting_cause = service_session_get_refusal(upkeep->call.session);
	if (reason == REASON_RETRY && lasting_cause)
		return complain(complaint, ERR_CLOSED, "%s", lasting_cause);
	if (reason == REASON_RETRY)
		return complain(complaint, ERR_CLOSED,
		                "no majority of the cluster answered in time; see `craton doctor`, "
		                "then repeat the command");

	enum err err = reason == REASON_ITEM_NOT_FOUND ? ERR_NOT_FOUND : ERR_REFUSED;
	return complain(complaint, err, "%s: %s", failure, upkeep->call.message);
}

static enum reason find_by_text(struct batch_item *call, const char *id, struct kmip_object *out)
{
	return object_find_by_id(call, (struct bytes){ id, strlen(id) }, false, out);
}

/* ---- listing */

void kmip_summaries_finish(struct kmip_summaries *summaries)
{
	for (size_t i = 0; i < summaries->count; i++) {
		free(summaries->list[i].id);
		free(summaries->list[i].name);
		free(summaries->list[i].group);
	}

	free(summaries->list);
	*summaries = (struct kmip_summaries){ NULL, 0 };
}

static const char *name_type(int64_t type)
{
	static const char *const names[] = {
		[OBJECT_CERTIFICATE] = "certificate", [OBJECT_SYMMETRIC_KEY] = "symmetric-key",
		[OBJECT_PUBLIC_KEY] = "public-key",   [OBJECT_PRIVATE_KEY] = "private-key",
		[OBJECT_SECRET_DATA] = "secret-data", [OBJECT_OPAQUE] = "opaque-object",
	};

	return (uint64_t)type < COUNT(names) && names[type] ? names[type] : "unknown";
}

static enum reason add_summary(struct upkeep_call *upkeep, const struct kmip_object *object)
{
	struct kmip_summaries *out = upkeep->summaries;
	if (!ARRAY_RESERVE(out->list, out->count + 1))
		return call_fail(&upkeep->call, REASON_GENERAL_FAILURE, "out of memory");

	const struct buf *list = &object->attributes;
	struct bytes name = attribute_find_unique_name(ttlv_view_buffer(list));
	struct kmip_summary *summary = &out->list[out->count++];
	*summary = (struct kmip_summary){
		.id = strdup(object->id.text),
		.name = strndup(name.data, name.size),
		.group = strdup(object->owner),
		.type = name_type(object_get_type(object)),
		.state = object->head.state,
		.created_s = attribute_get_number(list, ATTRIBUTE_INITIAL_DATE, KMIP_NO_DATE),
		.changed_s = attribute_get_number(list, ATTRIBUTE_LAST_CHANGE_DATE, KMIP_NO_DATE),
		.activation_s = object->head.activation_s,
		.deactivation_s = object->head.deactivation_s,
		.compromise_s = attribute_get_number(list, ATTRIBUTE_COMPROMISE_DATE, KMIP_NO_DATE),
	};

	if (!summary->id || !summary->name || !summary->group)
		return call_fail(&upkeep->call, REASON_GENERAL_FAILURE, "out of memory");
	return REASON_NONE;
}

/* Adds `object` if the read with the result `reason` has found it. */
static enum reason add_if_found(struct upkeep_call *upkeep, enum reason reason,
                                const struct kmip_object *object)
{
	if (reason == REASON_ITEM_NOT_FOUND)
		return REASON_NONE;

	return reason ? reason : add_summary(upkeep, object);
}

/* Adds the objects with the wanted name, or all objects, but not the object `skipped`. */
static enum reason add_by_name(struct upkeep_call *upkeep, CK_OBJECT_HANDLE skipped,
                               struct kmip_object *object)
{
	const char *name = upkeep->wanted ? upkeep->wanted : "";
	CK_ATTRIBUTE label = KEY_ATTRIBUTE_TEXT(CKA_LABEL, name);
	if (upkeep->wanted && (!*name || strlen(name) > NAME_SIZE_MAX))
		return REASON_NONE;

	struct key_handles found;
	enum reason reason = object_search(&upkeep->call, &label, upkeep->wanted ? 1 : 0, &found);
	for (size_t i = 0; !reason && i < found.count; i++) {
		if (found.list[i] == skipped)
			continue;
		reason = object_read(&upkeep->call, found.list[i], false, object);
		reason = add_if_found(upkeep, reason, object);
	}

	free(found.list);
	return reason;
}

static enum reason attempt_listing(struct batch_item *call, struct kmip_object *object)
{
	struct upkeep_call *upkeep = (struct upkeep_call *)call;
	kmip_summaries_finish(upkeep->summaries);

	enum reason reason = REASON_NONE;
	if (upkeep->wanted)
		reason = add_if_found(upkeep, find_by_text(call, upkeep->wanted, object), object);
	if (!reason)
		reason = add_by_name(upkeep, object->handle, object);

	return reason ? reason : slot_require_complete(call);
}

enum err service_list_objects(struct service_session *session, const char *wanted,
                              struct kmip_summaries *out, struct complaint *complaint)
{
	struct upkeep_call upkeep = { .wanted = wanted, .summaries = out };
	*out = (struct kmip_summaries){ NULL, 0 };
	begin_call(session, &upkeep);

	enum reason reason = operation_run_attempts(&upkeep.call, attempt_listing);
	if (reason)
		kmip_summaries_finish(out);
	return end_call(&upkeep, reason, "the objects cannot be listed", complaint);
}

/* ---- the requests that a client could send too */

static enum err send_request(struct upkeep_call *upkeep, enum operation_number number,
                             const char *failure, struct complaint *complaint)
{
	upkeep->call.payload = ttlv_view_buffer(&upkeep->request);

	return end_call(upkeep, operation_run(&upkeep->call, number), failure, complaint);
}

static void write_creation(struct buf *out, const char *name)
{
	struct buf fields, list;
	buf_init(&fields, SERVICE_REQUEST_SIZE_MAX);
	buf_init(&list, SERVICE_REQUEST_SIZE_MAX);
	ttlv_add_text(&fields, TAG_NAME_VALUE, name);
	ttlv_add_number(&fields, TAG_NAME_TYPE, TTLV_ENUMERATION, NAME_TYPE_TEXT);
	attribute_set_value(&list, ATTRIBUTE_NAME, ttlv_view_buffer(&fields).value);
	attribute_set_number(&list, ATTRIBUTE_ALGORITHM, ALGORITHM_AES);
	attribute_set_number(&list, ATTRIBUTE_LENGTH, 256);
	attribute_set_number(&list, ATTRIBUTE_ACTIVATION_DATE, clock_wall_ms() / 1000);
	ttlv_add_number(out, TAG_OBJECT_TYPE, TTLV_ENUMERATION, OBJECT_SYMMETRIC_KEY);
	ttlv_add_bytes(out, TAG_TEMPLATE_ATTRIBUTE, TTLV_STRUCTURE, ttlv_view_buffer(&list).value);
	buf_finish(&fields);
	buf_finish(&list);
}

enum err service_create_key(struct service_session *session, const char *name,
                            char id[ID_TEXT_SIZE], struct complaint *complaint)
{
	struct upkeep_call upkeep = { .wanted = NULL };
	begin_call(session, &upkeep);
	write_creation(&upkeep.request, name);

	enum err err = send_request(&upkeep, OPERATION_CREATE, "the key cannot be created",
	                            complaint);
	memcpy(id, upkeep.placeholder.text, ID_TEXT_SIZE);
	return err;
}

enum err service_revoke_object(struct service_session *session, const char *id, bool is_compromised,
                               struct complaint *complaint)
{
	struct upkeep_call upkeep = { .wanted = NULL };
	begin_call(session, &upkeep);

	ttlv_add_text(&upkeep.request, TAG_UNIQUE_IDENTIFIER, id);
	size_t start = ttlv_begin(&upkeep.request, TAG_REVOCATION_REASON);
	ttlv_add_number(&upkeep.request, TAG_REVOCATION_REASON_CODE, TTLV_ENUMERATION,
	                is_compromised ? REVOCATION_KEY_COMPROMISE : REVOCATION_UNSPECIFIED);
	ttlv_end(&upkeep.request, start);

	return send_request(&upkeep, OPERATION_REVOKE, "the object cannot be revoked", complaint);
}

enum err service_destroy_object(struct service_session *session, const char *id,
                                struct complaint *complaint)
{
	struct upkeep_call upkeep = { .wanted = NULL };
	begin_call(session, &upkeep);
	ttlv_add_text(&upkeep.request, TAG_UNIQUE_IDENTIFIER, id);

	return send_request(&upkeep, OPERATION_DESTROY, "the object cannot be destroyed",
	                    complaint);
}

/* ---- assigning */

/* Returns the number of bytes that the owner takes in a record. */
static size_t measure_owner(const char *group)
{
	return *group ? TTLV_HEAD_SIZE + (strlen(group) + 7) / 8 * 8 : 0;
}

/* The padding is meant for a later Revoke, so it is used only if the record cannot grow. */
static enum reason save_owner(struct batch_item *call, struct kmip_object *object,
                              const char *group)
{
	struct kmip_head head = object->head;
	size_t old_size = object->attributes.size + measure_owner(object->owner);
	snprintf(object->owner, sizeof object->owner, "%s", group);

	enum reason reason = object_save(call, object);
	if (reason != REASON_GENERAL_FAILURE)
		return reason;

	object->head = head;
	object_draw_on_reserve(object, old_size - measure_owner(group));
	return object_save(call, object);
}

static enum reason attempt_assignment(struct batch_item *call, struct kmip_object *object)
{
	const struct upkeep_call *upkeep = (const struct upkeep_call *)call;
	enum reason reason = find_by_text(call, upkeep->listed->id, object);
	if (reason || strcmp(object->owner, upkeep->group) == 0)
		return reason;
	if (strcmp(object->owner, upkeep->listed->group) != 0)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "another command has just changed its group");

	reason = save_owner(call, object, upkeep->group);
	if (reason == REASON_ILLEGAL_OPERATION)
		return call_fail(call, reason,
		                 "the group has another object with this name; rename one of them "
		                 "with its KMIP client, or destroy it");
	return reason;
}

enum err service_assign_object(struct service_session *session, const struct kmip_summary *listed,
                               const char *group, struct complaint *complaint)
{
	struct upkeep_call upkeep = { .listed = listed, .group = group };
	begin_call(session, &upkeep);

	enum reason reason = operation_run_attempts(&upkeep.call, attempt_assignment);
	return end_call(&upkeep, reason, "the object cannot be assigned", complaint);
}
