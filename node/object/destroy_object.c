/* Handles the request that destroys an object (C_DestroyObject). */
#include "node/object/object.h"
#include "node/object/renewed_copy.h"
#include "node/object/session_copy.h"
#include "node/request/audit.h"
#include "common/cryptoki/key/kmip_head.h"

/* If the request names a KMIP revision, checks that the object has that revision, and makes `event`
 * apply only if the object has not changed by then. If the request names none, returns
 * CKR_ACTION_PROHIBITED for those KMIP objects whose destruction requires a revision. */
static CK_RV require_revision(struct context *context, const struct found_object *found,
                              Craton__Event *event)
{
	uint64_t revision = context->request->destroy_object->kmip_revision;
	struct attribute_list view = object_list(found->object);
	struct kmip_head head;

	if (!revision)
		return kmip_needs_revision_to_destroy(&view) ? CKR_ACTION_PROHIBITED : CKR_OK;

	event->object_destroyed->version = found->version;
	return kmip_head_of_object(&view, &head) && head.revision == revision
	               ? CKR_OK
	               : CKR_ATTRIBUTE_VALUE_INVALID;
}

static CK_RV destroy_found(struct context *context, const struct id *key,
                           struct request_record *record)
{
	ProtobufCBinaryData *id = &context->request->destroy_object->id;
	Craton__ObjectRef ref = CRATON__OBJECT_REF__INIT;
	Craton__ObjectDestroyed change = CRATON__OBJECT_DESTROYED__INIT;
	Craton__Event event = EVENT_OF(OBJECT_DESTROYED, object_destroyed, &change);
	struct found_object found;

	ref.id = *id;
	CK_RV rv = object_find(context, &ref, &found);
	if (rv != CKR_OK)
		return rv;

	struct attribute_list view = object_list(found.object);
	rv = rules_destroy(&context->asker, &view);
	if (rv == CKR_ACTION_PROHIBITED)
		rv = renewed_copy_check_destruction(context, found.object);
	if (rv == CKR_OK)
		rv = require_revision(context, &found, &event);
	object_destroy(found.object);
	if (rv != CKR_OK)
		return rv;

	change.slot = context->request->slot;
	change.id = *id;
	return change_commit(context, key, &event, context->deadline, record);
}

/* Handles C_DestroyObject. The reply waits until every node that holds a lease from the leader has
 * applied the destruction, so that none of these nodes uses the key after the call has returned. */
CK_RV answer_destroy_object(struct context *context)
{
	struct id key = change_key(context->request->slot, &context->request->request_id, 0);
	struct request_record record;
	CK_RV rv = change_is_known(context, &key, &record) ? CKR_OK
	                                                   : destroy_found(context, &key, &record);
	/* The object may be missing because another attempt of this request has destroyed it. */
	rv = change_after_all(context, &key, rv, &record);

	if (rv == CKR_OK)
		rv = record.outcome == OUTCOME_CONFLICT
		             ? CKR_ATTRIBUTE_VALUE_INVALID
		             : change_rv(&record, CKR_OBJECT_HANDLE_INVALID);
	if (rv == CKR_OK)
		rv = change_settle_object(context, &record);
	if (rv != CKR_OK)
		return rv;

	count_one(&context->node->counters, COUNTER_DESTROY);
	return session_copies_release(context);
}

void audit_destroy_object(struct audit *audit)
{
	const struct audit_target *target = audit->target;
	log_audit(audit, "destroy object slot=%u label=\"%s\" id=%s class=%s object=%s",
	          target->slot, target->label, target->id, target->class, target->object);
}
