/* Writes the audit record for a key that a client is about to export. The node itself determines
 * the client and the key. Only the recipient is taken on the client's word.
 *
 * The record is written to the spool (node/usage/spool.h) before it is proposed to Raft. So it
 * is durable without a majority, and every release that has an audit trail can apply it. */
#include "backend/key/physical.h"
#include "common/base/array.h"
#include "common/messages/bytes.h"
#include "node/object/object.h"
#include "node/usage/usage.h"
#include "tools/keys/interface.h"
#include <string.h>

#define COMMIT_MS 3000

struct export_record {
	Craton__AuditRecord message;
	struct usage_object key;
	struct audit_detail detail;
	char label[AUDIT_NAME_SIZE], recipient[CK_CRATON_RECIPIENT_MAX + 1];
};

/* Checks that the client could really export `key`, by reading or wrapping it. The client must also
 * have the right to make changes. The audit trail has a limited size, so the record of an export
 * pushes older records out, just as the record of a change does. */
static CK_RV check_key(const struct context *context, const Craton__Object *key)
{
	const struct attribute_list attributes = object_list(key), any_wrapper = { NULL, 0 };
	if (context->asker.read_only)
		return CKR_SESSION_READ_ONLY;
	if (object_class(key) != CKO_PRIVATE_KEY && object_class(key) != CKO_SECRET_KEY)
		return CKR_KEY_NOT_WRAPPABLE;

	bool is_readable = attribute_list_bool(&attributes, CKA_EXTRACTABLE, false) &&
	                   !attribute_list_bool(&attributes, CKA_SENSITIVE, true);
	return is_readable ? CKR_OK : rules_wrap(&context->asker, &any_wrapper, &attributes);
}

/* The client's text comes last in the detail, and its double quotes are replaced, so that it cannot
 * forge another field. */
static void describe_recipient(const char *claim, struct export_record *out)
{
	audit_escape_text(out->recipient, sizeof out->recipient, claim, strlen(claim));
	for (char *at = strchr(out->recipient, '"'); at; at = strchr(at, '"'))
		*at = '\'';

	audit_detail_begin(&out->detail);
	if (out->key.is_copy)
		audit_detail_add(&out->detail, "source=session-copy ");
	else if (!out->key.is_token)
		audit_detail_add(&out->detail, "source=session-key ");
	audit_detail_add(&out->detail, "recipient=\"%s\"", out->recipient);
}

/* Fills in the key's label and CKA_ID. A session key gets them too: a key that is exported for
 * escrow is still a session key, but already has the label and id with which it will be stored. */
static void describe_key(const Craton__Object *key, struct export_record *out)
{
	const struct attribute_list attributes = object_list(key);
	struct bytes label = attribute_list_bytes(&attributes, CKA_LABEL);
	struct bytes id = attribute_list_bytes(&attributes, CKA_ID);

	usage_object_init(&out->key, &key->id, &attributes);
	if (out->key.is_token)
		label = (struct bytes){ out->key.label, out->key.label_size };
	else if (id.size)
		out->key.key_id_size = audit_bound_key_id(out->key.key_id, id.data, id.size);
	if (label.size)
		audit_escape_text(out->label, sizeof out->label, label.data, label.size);
}

static void describe_export(const struct context *context, const Craton__Object *key,
                            struct export_record *out)
{
	Craton__AuditRecord *message = &out->message;
	*out = (struct export_record){ .message = CRATON__AUDIT_RECORD__INIT };
	describe_key(key, out);
	describe_recipient(context->request->key_export->recipient, out);

	message->client = context->client->name;
	message->origin = context->client->origin;
	message->program = context->client->program;
	message->action = wire_text(request_type(context->request)->action);
	message->slot = context->request->slot;
	message->object = (ProtobufCBinaryData){ ID_SIZE, out->key.id.bytes };
	message->label = out->label;
	message->key_id = (ProtobufCBinaryData){ out->key.key_id_size, out->key.key_id };
	message->detail = out->detail.text;
}

/* Returns the unbound key under which the audit record is proposed. Only the first proposal with a
 * given key takes effect. It is a hash of the request id, the exported key and the recipient. Below
 * BOUND_KEY_LEVEL the request id alone would not do: the client chooses it, and could reuse it to
 * suppress the record of another export. */
static struct id identify_record(const struct context *context, const struct export_record *record)
{
	struct id request = change_key(context->request->slot, &context->request->request_id, 0);
	const struct bytes parts[] = {
		{ request.bytes, ID_SIZE },
		{ record->key.id.bytes, ID_SIZE },
		{ record->detail.text, record->detail.size },
	};
	uint8_t digest[SHA256_SIZE];

	sha256(parts, COUNT(parts), digest);
	memcpy(request.bytes, digest, ID_SIZE);
	return request;
}

/* Counts the export in memory, like a use of the key, if its record could not be written to disk.
 */
static void count_unwritten(const struct context *context, const struct export_record *record)
{
	const Craton__AuditRecord *message = &record->message;
	const struct usage_call call = {
		.client = message->client,
		.origin = message->origin,
		.program = message->program,
		.action = message->action,
		.detail = message->detail,
		.slot = message->slot,
		.object = &record->key,
		.is_reported = true,
	};
	usage_count(context->node->usage, &call);
}

static CK_RV commit_record(struct context *context, const struct export_record *record)
{
	struct id key = identify_record(context, record);
	struct request_record earlier;
	context->has_proposed = true;
	if (change_is_known(context, &key, &earlier))
		return context_set_done(context);

	struct id request = binding_apply(context, &key);
	deadline_ms deadline = deadline_in(COMMIT_MS);
	if (deadline > context->deadline)
		deadline = context->deadline;

	enum err err = usage_commit_change(context->node->usage, &record->message, &request,
	                                   deadline);
	if (err == ERR_OK)
		return context_set_done(context);

	/* Let the library try another member, which may have a majority, or a disk that works. */
	context->reply->may_differ = true;
	if (err == ERR_TIMEOUT)
		return CKR_CRATON_RECORD_PENDING;

	count_unwritten(context, record);
	return CKR_CRATON_NOT_RECORDED;
}

CK_RV answer_key_export(struct context *context)
{
	const Craton__KeyExport *body = context->request->key_export;
	if (!context_has_role(context, CRATON__ROLE__ROLE_USER))
		return CKR_USER_NOT_LOGGED_IN;
	if (!*body->recipient || strlen(body->recipient) > CK_CRATON_RECIPIENT_MAX)
		return CKR_ARGUMENTS_BAD;

	struct found_object found;
	CK_RV rv = object_find(context, body->key, &found);
	if (rv == CKR_OK)
		rv = check_key(context, found.object);
	if (rv == CKR_OK) {
		struct export_record record;
		describe_export(context, found.object, &record);
		rv = commit_record(context, &record);
	}

	object_destroy(found.object);
	return rv;
}
