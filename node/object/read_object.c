/* Handles the requests that read one object: for its attributes, for its size, and for a KMIP
 * server's report about it. */
#include "common/cryptoki/key/resident_key.h"
#include "node/holders.h"
#include "node/object/object.h"
#include "node/object/period.h"
#include "node/object/secret_read.h"
#include "node/object/session_copy.h"
#include "store/object/history.h"
#include "common/cryptoki/key/kmip_head.h"
#include "tools/keys/interface.h"

/* Gives `answer` the value of CKA_CRATON_RESIDENT, which is computed and not stored. It consists of
 * the resident key's fingerprint, followed by the names of the nodes that hold the key. */
static CK_RV answer_residence(struct context *context, const Craton__Object *object,
                              Craton__AttributeAnswer *answer)
{
	struct id id;
	struct buf value;
	if (!object_is_resident(object) || !id_from_bytes(&id, object->id.data, object->id.len))
		return CKR_ATTRIBUTE_TYPE_INVALID;

	Craton__ResidentRecord *record = resident_record_unpack(object);
	Craton__KeyHolders *holders = holders_describe(context->node->holders, &id);
	bool is_set = false;
	buf_init(&value, ATTRIBUTE_SIZE_MAX);
	if (record && holders) {
		buf_add(&value, record->identity.data, record->identity.len);
		for (size_t i = 0; i < holders->n_nodes; i++)
			buf_add_format(&value, "%s%s", i ? "," : "", holders->nodes[i]);
		is_set = !value.failed && wire_set_bytes(&answer->value, value.data, value.size);
	}

	buf_finish(&value);
	craton__key_holders__free_unpacked(holders, NULL);
	craton__resident_record__free_unpacked(record, NULL);
	return is_set ? CKR_OK : CKR_HOST_MEMORY;
}

/* Returns true if the client is a KMIP server that reports this refused read of a secret to the
 * audit trail itself, so that the node need not record it. Such a server asks for a key's value in
 * the same request as for the flags that tell whether the value is readable. Only a client with all
 * rights is believed. Otherwise a client could pose as a KMIP server to hide a read that exceeds
 * its rights. */
static bool is_refusal_reported(const struct context *context, const struct attribute_list *object)
{
	const Craton__KmipClaim *claim = context->request->kmip_claim;

	return claim && *claim->client && context->client->rights == RIGHTS_ALL &&
	       kmip_head_of_object(object, NULL);
}

/* The states of an object in the latest backup, and in the one before it. */
struct backup_states {
	Craton__InBackup latest, second;
};

/* Reads whether `object` is in the backups, as its entry in the inventory says. */
static CK_RV read_backup_states(struct context *context, const Craton__Object *object,
                                struct backup_states *out)
{
	struct attribute_list view = object_list(object);
	/* The cast is safe, because the inventory only reads the attribute. */
	Craton__Attribute *unique_id =
		(Craton__Attribute *)(uintptr_t)attribute_list_get(&view, CKA_UNIQUE_ID);
	Craton__InventoryRequest request = { .slot = object->slot,
		                             .match = &unique_id,
		                             .n_match = 1 };

	Craton__InventoryPage *page = NULL;
	enum err err = unique_id ? directory_inventory(context->node->directory, &request, &page)
	                         : ERR_OK;
	*out = (struct backup_states){};
	if (page && page->n_entries == 1) {
		out->latest = page->entries[0]->in_backup;
		out->second = page->entries[0]->in_second_backup;
	}

	craton__inventory_page__free_unpacked(page, NULL);
	return context_fail_err(context, err, "reading an object");
}

static CK_RV read_second_backup(struct context *context, const Craton__Object *object,
                                struct buf *out)
{
	struct backup_states states;
	CK_RV rv = read_backup_states(context, object, &states);

	uint8_t state = (uint8_t)states.second;
	buf_add(out, &state, sizeof state);
	return rv;
}

static CK_RV read_attribute(struct context *context, const Craton__Object *object,
                            CK_ATTRIBUTE_TYPE type, struct buf *out)
{
	struct attribute_list view = object_list(object);
	if (type == CKA_CRATON_KMIP_DIGEST && kmip_head_of_object(&view, NULL))
		return secret_read_digest(context, object, out);
	if (type == CKA_CRATON_SCHEDULE && key_is_master(&view))
		return period_read_schedule(context, object, out);
	if (type == CKA_CRATON_SECOND_BACKUP && key_is_master(&view))
		return read_second_backup(context, object, out);

	const Craton__Attribute *found = NULL;
	CK_RV rv = rights_read(context->client->rights, &view, type, &found);
	if (rv == CKR_ATTRIBUTE_SENSITIVE && !is_refusal_reported(context, &view))
		context->client->usage.was_denied_secret = true;
	if (rv != CKR_OK)
		return rv;

	if (type == CKA_CHECK_VALUE && check_value_is_deferred(object))
		return deferred_check_read(context, object, out);
	if (!found)
		return secret_read_value(context, object, type, out);

	buf_add(out, found->value.data, found->value.len);
	return CKR_OK;
}

static CK_RV answer_value(struct context *context, const Craton__Object *object,
                          CK_ATTRIBUTE_TYPE type, Craton__AttributeAnswer *answer)
{
	if (type == CKA_CRATON_RESIDENT)
		return answer_residence(context, object, answer);

	struct buf value;
	buf_init(&value, ATTRIBUTE_SIZE_MAX);
	CK_RV rv = read_attribute(context, object, type, &value);
	if (rv == CKR_OK && value.failed)
		rv = CKR_HOST_MEMORY;
	if (rv == CKR_OK) {
		answer->value = (ProtobufCBinaryData){ value.size, value.data };
		buf_init(&value, 0);
	}
	buf_finish(&value);
	return rv;
}

/* Returns true if `rv` is the result for a single attribute. Any other code fails the whole
 * request. */
static bool is_attributes_own(CK_RV rv)
{
	return rv == CKR_OK || rv == CKR_ATTRIBUTE_SENSITIVE || rv == CKR_ATTRIBUTE_TYPE_INVALID;
}

/* Returns this request's earlier answer for the attribute `type`, or NULL. Reusing it keeps a
 * sealed value from going through the token more than once. */
static const Craton__AttributeAnswer *answered_before(const Craton__GetAttributesReply *body,
                                                      uint64_t type)
{
	for (size_t i = 0; i < body->n_list; i++) {
		const Craton__AttributeAnswer *answer = body->list[i];
		if (answer && answer->type == type)
			return answer;
	}
	return NULL;
}

static CK_RV copy_answer(const Craton__AttributeAnswer *from, Craton__AttributeAnswer *to)
{
	to->rv = from->rv;
	return !from->value.len || wire_set_bytes(&to->value, from->value.data, from->value.len)
	               ? CKR_OK
	               : CKR_HOST_MEMORY;
}

static CK_RV read_answer(struct context *context, const Craton__Object *object,
                         Craton__AttributeAnswer *answer)
{
	answer->rv = answer_value(context, object, answer->type, answer);
	return is_attributes_own(answer->rv) ? CKR_OK : context_check_opened(context, answer->rv);
}

static CK_RV answer_values(struct context *context, const Craton__Object *object,
                           Craton__GetAttributesReply *body)
{
	const Craton__GetAttributes *asked = context->request->get_attributes;
	/* The size of all values so far. It is limited, because a request may name one large value
	 * many times. */
	size_t total = 0;
	for (size_t i = 0; i < asked->n_types; i++) {
		const Craton__AttributeAnswer *before = answered_before(body, asked->types[i]);
		Craton__AttributeAnswer *answer = MESSAGE_APPEND(body, list);
		if (!answer)
			return CKR_HOST_MEMORY;

		answer->type = asked->types[i];
		CK_RV rv = before ? copy_answer(before, answer)
		                  : read_answer(context, object, answer);
		if (rv != CKR_OK)
			return rv;

		if ((total += answer->value.len) > FRAME_SIZE_MAX)
			return CKR_DEVICE_MEMORY;
		rv = context_claim_memory(context, total);
		if (rv != CKR_OK)
			return rv;
	}
	return CKR_OK;
}

/* The stored flags of a session copy stay as they are, because its source may be put back into
 * use. */
static void show_retirement(Craton__GetAttributesReply *body)
{
	for (size_t i = 0; i < body->n_list; i++) {
		Craton__AttributeAnswer *answer = body->list[i];
		if (retirement_clears(answer->type) && answer->value.len)
			answer->value.data[0] = CK_FALSE;
	}
}

CK_RV answer_get_attributes(struct context *context)
{
	const Craton__GetAttributes *asked = context->request->get_attributes;
	struct found_object found;
	if (asked->n_types > ATTRIBUTES_MAX)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "the request has more than %d attributes", ATTRIBUTES_MAX);

	CK_RV rv = object_find(context, asked->object, &found);
	if (rv != CKR_OK)
		return rv;

	Craton__GetAttributesReply *body = REPLY_BODY(context->reply, ATTRIBUTES, attributes);
	rv = body ? answer_values(context, found.object, body) : CKR_HOST_MEMORY;
	if (rv == CKR_OK && found.is_source_retired)
		show_retirement(body);
	if (rv == CKR_OK && asked->wants_in_backup && !found.is_carried) {
		struct backup_states states;
		rv = read_backup_states(context, found.object, &states);
		body->in_backup = states.latest;
	}

	object_destroy(found.object);
	return rv;
}

/* Handles C_GetObjectSize. PKCS#11, 5.7: "The size is given in bytes and is a measure of how much
 * token memory the object takes up." A slot keeps its objects in the replicated database in packed
 * form, so the size is that of the packed object. */
CK_RV answer_object_size(struct context *context)
{
	struct found_object found;
	CK_RV rv = object_find(context, context->request->object_size->object, &found);
	if (rv != CKR_OK)
		return rv;

	Craton__ObjectSizeReply *body = REPLY_BODY(context->reply, OBJECT_SIZE, object_size);
	if (body)
		body->size = craton__object__get_packed_size(found.object);
	object_destroy(found.object);
	return body ? CKR_OK : CKR_HOST_MEMORY;
}

/* Handles a request in which a KMIP server reports an operation for the audit trail. This handler
 * only notes which object the report names. The report itself is counted afterwards in
 * node/server/count.c, even if that object has been destroyed by now. */
CK_RV answer_kmip_report(struct context *context)
{
	const ProtobufCBinaryData *named = &context->request->kmip_report->object;
	if (!context_has_role(context, CRATON__ROLE__ROLE_USER))
		return CKR_USER_NOT_LOGGED_IN;

	Craton__Object *object = NULL;
	uint64_t version;
	struct id id;
	if (id_from_bytes(&id, named->data, named->len) &&
	    directory_object(context->node->directory, context->request->slot, &id, &object,
	                     &version) == ERR_OK) {
		usage_note_object(&context->client->usage, object);
		object_destroy(object);
	}

	return context_set_done(context);
}
