/* C_SetAttributeValue. The node builds the whole changed object, which replaces the version that
 * the node has read. */
#include "common/base/log/log_text.h"
#include "node/object/creation.h"
#include "node/object/period.h"
#include "node/request/audit.h"
#include "node/request/derive_guard.h"
#include "store/object/resident.h"
#include <stdio.h>
#include <stdlib.h>

CK_RV object_seal_anew(struct context *context, const Craton__Object *before,
                       const struct attribute_list *secret, Craton__Object *after)
{
	struct domain *domain = context->node->domain;
	struct attribute_list view = object_list(after);
	if (!rules_is_sealed(&view))
		return CKR_OK;

	/* Only a data object can be given a new secret value. If the object is a key, `secret`
	 * holds at most a CKA_SEED that an earlier release stored unencrypted. That seed is
	 * dropped, and the key is sealed again with its old value. */
	if (secret->count && attribute_list_ulong(&view, CKA_CLASS, CKO_DATA) == CKO_DATA)
		return context_check_sealed(context, seal_import(domain, secret, after));

	CK_RV rv = reseal_key(domain, before, after);
	if (rv == CKR_ATTRIBUTE_READ_ONLY)
		return rv;

	/* This token refuses the key with its new attributes, but another member's may take it. */
	if (rv == CKR_ATTRIBUTE_VALUE_INVALID)
		return context_check_rv(context, rv);
	return context_check_opened(context, rv);
}

CK_RV object_check_key_info(const struct attribute_list *before,
                            const struct attribute_list *changes, struct attribute_list *after)
{
	struct bytes was = attribute_list_bytes(before, CKA_PUBLIC_KEY_INFO);
	struct bytes said = attribute_list_bytes(changes, CKA_PUBLIC_KEY_INFO);
	if (!said.size || bytes_equal(was, said))
		return CKR_OK;
	return was.size ? CKR_ATTRIBUTE_VALUE_INVALID : key_info_set(after);
}

/* Checks that a change gives a resident key (one that stays in its owner's token) only uses that
 * were recorded for it when it was attached. The attribute rules of PKCS#11 protect the key's other
 * restrictions, but would let any use, such as CKA_SIGN, be switched on. */
static CK_RV check_resident_uses(const Craton__Object *before, const struct attribute_list *after)
{
	Craton__ResidentRecord *record = resident_record_unpack(before);
	if (!record)
		return CKR_HOST_MEMORY;

	bool is_permitted = resident_attributes_fit(record, after);
	craton__resident_record__free_unpacked(record, NULL);
	return is_permitted ? CKR_OK : CKR_ATTRIBUTE_READ_ONLY;
}

/* Applies `changes` to the found object, and sets *out to the sealed result, which gets `id`. */
static CK_RV changed_object(struct context *context, const struct found_object *found,
                            const struct id *id, const struct attribute_list *changes,
                            Craton__Object **out)
{
	Craton__Object *complete = NULL;
	CK_RV rv = deferred_check_prepare_change(context, found->object, changes, &complete);
	bool is_deferred = !complete && check_value_is_deferred(found->object);
	struct attribute_list view = object_list(complete ? complete : found->object),
			      attributes = { NULL, 0 }, secret = { NULL, 0 };

	if (rv == CKR_OK)
		rv = rules_change(&context->asker, &view, changes, &attributes);
	if (rv == CKR_OK)
		rv = derive_guard_apply_change(context, found->object, &attributes);
	if (rv == CKR_OK)
		rv = period_inherit(context, found->object, changes, &attributes);
	if (rv == CKR_OK && object_is_resident(found->object))
		rv = check_resident_uses(found->object, &attributes);
	if (rv == CKR_OK)
		rv = object_check_key_info(&view, changes, &attributes);
	if (rv == CKR_OK)
		rv = rules_take_secret(&attributes, &secret);

	object_destroy(complete);
	if (rv != CKR_OK) {
		attribute_list_finish(&attributes);
		return rv;
	}

	*out = object_create(context->request->slot, id, &attributes);
	if (*out)
		(*out)->defers_check_value = is_deferred;
	rv = *out ? object_seal_anew(context, found->object, &secret, *out) : CKR_HOST_MEMORY;

	attribute_list_finish(&secret);
	return rv;
}

/* Reads the summary of the changed object for the reply. If another request has destroyed the
 * object since, the summary has only its id: the change is committed, so this request has still
 * succeeded. */
static CK_RV read_brief(struct context *context, Craton__ObjectBrief **out)
{
	const Craton__ObjectRef *ref = context->request->set_attributes->object;
	struct found_object found;
	struct id id;
	CK_RV rv = object_find(context, ref, &found);
	if (context->reply->fault == CRATON__FAULT__FAULT_UNKNOWN_OBJECT) {
		context_clear_fault(context);
		id_from_bytes(&id, ref->id.data, ref->id.len);
		return object_bare_brief(&id, out);
	}
	if (rv != CKR_OK)
		return rv;

	object_brief(found.object, out);
	object_destroy(found.object);
	return *out ? CKR_OK : CKR_HOST_MEMORY;
}

static CK_RV answer_brief(struct context *context)
{
	Craton__Created *body = REPLY_BODY(context->reply, CREATED, created);
	if (!body)
		return CKR_HOST_MEMORY;

	body->list = calloc(1, sizeof(Craton__ObjectBrief *));
	CK_RV rv = body->list ? read_brief(context, &body->list[0]) : CKR_HOST_MEMORY;
	body->n_list = rv == CKR_OK;
	return rv == CKR_OK ? object_name_holders(context->node, body->list, 1) : rv;
}

static CK_RV store_change(struct context *context, const struct id *key, Craton__Object *object,
                          const struct found_object *before, struct request_record *record)
{
	Craton__ObjectUpdated change = CRATON__OBJECT_UPDATED__INIT;
	Craton__Event event = EVENT_OF(OBJECT_UPDATED, object_updated, &change);
	change.object = object;
	change.version = before->version;

	return growth_commit(
		context, key, &event,
		quota_subtract(quota_measure(&object, 1), quota_measure(&before->object, 1)),
		record);
}

/* Changes a session object. The result is a new object with a new id, so that a node which has the
 * old one in its key cache cannot use that in its place. */
static CK_RV change_session_object(struct context *context, const struct found_object *found,
                                   const struct attribute_list *changes)
{
	struct id id = id_random();
	struct attribute_list view = object_list(found->object);
	Craton__Object *after = NULL;

	/* Refuse if the client has limited rights and the object is a session copy of a stored key.
	 * The client could otherwise switch on further uses in the copy. */
	if (rights_protect(context->client->rights, &view))
		return CKR_ACTION_PROHIBITED;

	CK_RV rv = changed_object(context, found, &id, changes, &after);
	if (rv == CKR_OK)
		return creation_reply_changed(context, after);
	object_destroy(after);
	return rv;
}

static CK_RV change_found(struct context *context, const struct attribute_list *changes,
                          const struct id *key, struct request_record *record)
{
	struct found_object found;
	struct id id;
	Craton__Object *after = NULL;
	CK_RV rv = object_find(context, context->request->set_attributes->object, &found);
	if (rv != CKR_OK)
		return rv;

	id_from_bytes(&id, found.object->id.data, found.object->id.len);
	rv = changed_object(context, &found, &id, changes, &after);
	if (rv == CKR_OK)
		rv = store_change(context, key, after, &found, record);

	object_destroy(found.object);
	object_destroy(after);
	return rv;
}

/* Makes one attempt to change a token object. If this attempt has been applied already, because the
 * client has sent the request before, it only reads the result into `record`. Making the change
 * again could fail on an attribute that can be set only once. */
static CK_RV change_stored(struct context *context, const struct attribute_list *changes,
                           unsigned attempt, struct request_record *record)
{
	struct id key = change_key(context->request->slot, &context->request->request_id, attempt);
	if (change_is_known(context, &key, record))
		return CKR_OK;
	return change_after_all(context, &key, change_found(context, changes, &key, record),
	                        record);
}

/* Changes a token object, and starts over whenever another client has changed the object first.
 * Each such conflict means that another change has succeeded, so the number of attempts is limited
 * only by the request's deadline. */
static CK_RV change_until_it_fits(struct context *context, const struct attribute_list *changes)
{
	struct request_record record = { .outcome = OUTCOME_CONFLICT };
	CK_RV rv = CKR_OK;
	for (unsigned i = 0; rv == CKR_OK && record.outcome == OUTCOME_CONFLICT; i++) {
		if (i && deadline_passed(context->deadline))
			return context_fail(context, CRATON__FAULT__FAULT_BUSY,
			                    "other clients keep changing this object; try again");
		rv = change_stored(context, changes, i, &record);
	}

	if (rv == CKR_OK)
		rv = change_rv(&record, CKR_OBJECT_HANDLE_INVALID);
	/* Wait until the other nodes have applied the change: it may forbid a use of the key. */
	if (rv == CKR_OK)
		rv = change_settle_object(context, &record);
	return rv == CKR_OK ? answer_brief(context) : rv;
}

CK_RV answer_set_attributes(struct context *context)
{
	const Craton__SetAttributes *asked = context->request->set_attributes;
	struct attribute_list changes = { NULL, 0 };
	struct found_object found = { .object = NULL };

	CK_RV rv = object_template(&changes, asked->attributes, asked->n_attributes);
	if (rv == CKR_OK && asked->object && asked->object->carried) {
		rv = object_find(context, asked->object, &found);
		if (rv == CKR_OK)
			rv = change_session_object(context, &found, &changes);
		object_destroy(found.object);
	} else if (rv == CKR_OK) {
		rv = change_until_it_fits(context, &changes);
	}

	if (rv == CKR_OK)
		count_one(&context->node->counters, COUNTER_CHANGE);
	attribute_list_finish(&changes);
	return rv;
}

/* Logs changes of token objects only. It names the attributes' types, because a value may be
 * secret. */
void audit_set_attributes(struct audit *audit)
{
	const Craton__SetAttributes *body = audit->request->set_attributes;
	const struct audit_target *target = audit->target;
	char types[LOG_TEXT_SIZE] = "";
	if ((body->object && body->object->carried) ||
	    audit->reply->fault == CRATON__FAULT__FAULT_UNKNOWN_OBJECT)
		return;

	for (size_t i = 0, used = 0; i < body->n_attributes && used < sizeof types; i++)
		used += (size_t)snprintf(types + used, sizeof types - used, "%s0x%llx",
		                         i ? "," : "",
		                         (unsigned long long)body->attributes[i]->type);
	log_audit(audit,
	          "change object slot=%u label=\"%s\" id=%s class=%s object=%s attributes=%s",
	          target->slot, target->label, target->id, target->class, target->object, types);
}
