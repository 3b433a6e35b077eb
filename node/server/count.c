#include "node/server/dispatch.h"
#include "backend/token/answer.h"
#include "node/request/source.h"
#include "node/usage/usage.h"
#include <stdio.h>
#include <string.h>

/* The audit record's `detail` text for a multi-part operation that was broken off, but may have
 * returned some output. */
#define UNFINISHED "unfinished"

static struct usage_call begin_call(const struct client *client, uint32_t slot)
{
	return (struct usage_call){ .client = client->name,
		                    .origin = client->origin,
		                    .program = client->program,
		                    .slot = slot };
}

/* Sets *failure to the name of the reply's failure, or to NULL for a success. Returns false if the
 * reply is a fault after which the client retries, and which is therefore not counted. */
static bool describe_failure(const Craton__Reply *reply, struct answer_text *name,
                             const char **failure)
{
	switch (reply->fault) {
	case CRATON__FAULT__FAULT_NONE:
		if (reply->rv != CKR_OK)
			*name = answer_name(reply->rv);
		*failure = reply->rv == CKR_OK ? NULL : name->text;
		return true;
	case CRATON__FAULT__FAULT_REFUSED:
		*failure = "refused";
		return true;
	case CRATON__FAULT__FAULT_MALFORMED:
		*failure = "malformed";
		return true;
	case CRATON__FAULT__FAULT_TICKET:
		*failure = "login ended";
		return true;
	default:
		return false;
	}
}

/* ---- Uses of keys */

/* Returns true if `call` has made data that is lost without its key. */
static bool has_protected_data(const struct usage_call *call)
{
	if (!call->object || !call->is_use || call->failure)
		return false;
	return strcmp(call->action, "encrypt") == 0 || strcmp(call->action, "wrap") == 0 ||
	       strcmp(call->action, "encapsulate") == 0;
}

static void count_object(struct node *node, struct usage_call call,
                         const struct usage_object *object)
{
	if (object && object->is_token)
		call.object = object;
	else if (object)
		call.detail = "session object";
	if (object && object->is_copy && !call.detail)
		call.detail = AUDIT_DETAIL_COPY;

	/* `craton key` of release 0.6.0 looks for audit records whose detail equals
	 * AUDIT_DETAIL_COPY. A KMIP client's name would be added to the detail and break that
	 * match, so it is left out. */
	if (object && object->is_copy)
		call.kmip_client = NULL;

	call.is_cut_off = has_protected_data(&call) && !consensus_in_contact(node->consensus);
	usage_count(node->usage, &call);
}

/* Counts one use of each object that the handler has found. A success without any object is not
 * counted, because the handler has then only repeated the reply to an earlier attempt. */
static void count_objects(struct node *node, const struct usage_notes *notes,
                          struct usage_call call, const char *action)
{
	call.action = action;
	call.is_use = true;

	if (!notes->count && call.failure)
		count_object(node, call, NULL);
	for (size_t i = 0; i < notes->count; i++)
		count_object(node, call, &notes->objects[i]);
}

static void count_open_operation(struct node *node, struct client *client, const char *failure,
                                 const char *detail)
{
	struct usage_notes *notes = &client->usage;
	struct usage_call call = begin_call(client, notes->open_slot);
	call.kmip_client = notes->open_kmip_client;
	call.failure = failure;
	call.detail = detail;

	if (notes->open_action)
		count_objects(node, notes, call, notes->open_action);
	notes->open_action = NULL;
}

/* Counts a Crypt request. A multi-part operation is counted once, when it ends. A TRY request
 * (C_SignInit and the like) does not use the key, so it is counted only if it is refused. */
static void count_crypt(const struct context *context, const struct usage_call *call, bool is_final)
{
	const Craton__Crypt *crypt = context->request->crypt;
	struct usage_notes *notes = &context->client->usage;
	bool goes_on = is_final && !call->failure && context->client->multipart;
	bool is_first = crypt->stage != CRATON__CRYPT_STAGE__PART &&
	                crypt->stage != CRATON__CRYPT_STAGE__LAST;

	if (goes_on && is_first) {
		notes->open_action = stats_kind_name(request_get_metric(context->request));
		notes->open_slot = call->slot;
		source_read_claim(context, notes->open_kmip_client);
	} else if (!goes_on && !is_first) {
		count_open_operation(context->node, context->client,
		                     is_final ? call->failure : NULL, is_final ? NULL : UNFINISHED);
	} else if (!goes_on && is_final &&
	           (call->failure || crypt->stage != CRATON__CRYPT_STAGE__TRY)) {
		count_objects(context->node, notes, *call,
		              stats_kind_name(request_get_metric(context->request)));
	}
}

/* Counts the key that was wrapped or unwrapped. The record's detail names the wrapping key. */
static void count_transported_key(const struct context *context, struct usage_call call,
                                  const struct usage_object *object)
{
	const struct usage_object *wrapping = &context->client->usage.objects[0];
	char id[ID_TEXT_SIZE], detail[ID_TEXT_SIZE + 16];
	id_text(&wrapping->id, id);
	snprintf(detail, sizeof detail, "under %s", wrapping->is_token ? id : "a session key");

	call.detail = detail;
	count_object(context->node, call, object);
}

static void count_wrap(const struct context *context, struct usage_call call)
{
	const struct usage_notes *notes = &context->client->usage;
	call.action = "wrap";
	call.is_use = true;
	count_object(context->node, call, notes->count ? &notes->objects[0] : NULL);

	call.action = "wrapped";
	if (notes->count > 1 || (notes->count && !call.failure)) /* a key may wrap itself */
		count_transported_key(context, call, &notes->objects[notes->count - 1]);
}

static void count_unwrap(const struct context *context, struct usage_call call)
{
	const Craton__Reply *reply = context->reply;
	struct usage_object object = { .is_token = false };
	count_objects(context->node, &context->client->usage, call, "unwrap");
	if (call.failure || !context->client->usage.count ||
	    reply->body_case != CRATON__REPLY__BODY_CREATED)
		return;

	const Craton__ObjectBrief *brief = reply->created->n_list ? reply->created->list[0] : NULL;
	if (brief)
		usage_object_init(
			&object, &brief->id,
			&(struct attribute_list){ brief->attributes, brief->n_attributes });

	call.action = "unwrapped";
	count_transported_key(context, call, &object);
}

static void count_read(const struct context *context, struct usage_call call)
{
	const struct usage_notes *notes = &context->client->usage;

	/* Reading a secret's digest is not counted as a use of the key. It still gets an audit
	 * record, because the secret may be a password, and its digest lets a client test
	 * guesses. */
	call.action = "digest";
	if (notes->has_read_digest && notes->count)
		count_object(context->node, call, &notes->objects[0]);

	if (!notes->has_read_secret && !notes->was_denied_secret)
		return;

	if (!notes->has_read_secret)
		call.failure = "CKR_ATTRIBUTE_SENSITIVE";
	count_objects(context->node, notes, call, "read");
}

/* ---- Logins and refusals */

static void count_login(const struct context *context, struct usage_call call, Craton__Role role)
{
	call.action = "login";
	call.detail = role == CRATON__ROLE__ROLE_SO ? "so" : "user";
	usage_count(context->node->usage, &call);
}

static bool names_token_object(struct attribute_list wanted)
{
	for (size_t i = 0; i < wanted.count; i++)
		if (wanted.items[i]->type == CKA_TOKEN && wanted.items[i]->value.len &&
		    wanted.items[i]->value.data[0])
			return true;
	return false;
}

static bool is_about_session_object(const Craton__Request *request)
{
	if (request_type(request)->creation)
		return !names_token_object(request_get_template(request, 0)) &&
		       !names_token_object(request_get_template(request, 1));
	return request->body_case == BODY(SET_ATTRIBUTES) && request->set_attributes->object &&
	       request->set_attributes->object->carried;
}

/* Returns the action under which the audit trail records the request as a change. For most requests
 * that is the name in the protocol, with dots in place of underscores. */
static const char *name_request(const Craton__Request *request, char text[AUDIT_WORD_SIZE])
{
	if (request_type(request)->action)
		return request_type(request)->action;

	const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(
		&craton__request__descriptor, request->body_case);
	snprintf(text, AUDIT_WORD_SIZE, "%s", field->name);
	for (char *at = strchr(text, '_'); at; at = strchr(at, '_'))
		*at = '.';
	return text;
}

static void count_refusal(const struct context *context, struct usage_call call)
{
	const struct usage_notes *notes = &context->client->usage;
	char action[AUDIT_WORD_SIZE], reason[AUDIT_NAME_SIZE];
	bool is_about_copy = notes->count && notes->objects[0].is_copy;
	if (context->has_proposed || (is_about_session_object(context->request) && !is_about_copy))
		return;

	audit_escape_text(reason, sizeof reason, context->reply->complaint,
	                  strlen(context->reply->complaint));
	call.action = name_request(context->request, action);
	call.slot = request_get_slot(context->request);
	call.detail = reason;
	count_object(context->node, call, notes->count ? &notes->objects[0] : NULL);
}

/* Counts an operation that a KMIP server reports. Its action gets the prefix "kmip.", so that a
 * client's report cannot pass for an action that the node has seen itself. */
static void count_kmip_report(const struct context *context, struct usage_call call)
{
	const Craton__KmipReport *report = context->request->kmip_report;
	const struct usage_notes *notes = &context->client->usage;
	char action[AUDIT_WORD_SIZE], refusal[AUDIT_WORD_SIZE], detail[AUDIT_NAME_SIZE];
	if (call.failure)
		return;

	snprintf(action, sizeof action, "kmip.%s", report->operation);
	audit_escape_text(refusal, sizeof refusal, report->refusal, strlen(report->refusal));
	audit_escape_text(detail, sizeof detail, report->detail, strlen(report->detail));

	call.action = action;
	call.failure = refusal;
	call.detail = detail;
	call.is_reported = true;
	count_object(context->node, call, notes->count ? &notes->objects[0] : NULL);
}

/* ---- Requests */

void count_begin_request(struct client *client)
{
	struct usage_notes *notes = &client->usage;
	if (client->multipart)
		return;

	notes->count = 0;
	notes->has_read_secret = notes->was_denied_secret = notes->has_read_digest = false;
	notes->open_action = NULL;
}

/* Counts a finished request other than Crypt for the audit trail. Uses of keys, reads of secrets,
 * KMIP reports and logins are counted. Any other request is counted only if it was refused, and
 * only if it is a mutation or an administrator's request. */
static void count_result(const struct context *context, const struct usage_call *call)
{
	const Craton__Request *request = context->request;
	const struct request_type *type = request_type(request);
	if (type->use)
		count_objects(context->node, &context->client->usage, *call, type->use);
	else if (request->body_case == BODY(WRAP_KEY))
		count_wrap(context, *call);
	else if (request->body_case == BODY(UNWRAP_KEY))
		count_unwrap(context, *call);
	else if (request->body_case == BODY(GET_ATTRIBUTES))
		count_read(context, *call);
	else if (request->body_case == BODY(KMIP_REPORT))
		count_kmip_report(context, *call);
	else if (request->body_case == BODY(LOGIN))
		count_login(context, *call, request->login->role);
	else if (request->body_case == BODY(SLOT_PIN) && !request->slot_pin->new_pin.len)
		count_login(context, *call, request->slot_pin->shown_role);
	else if (call->failure && (type->needs & (NEEDS_REQUEST | NEEDS_ADMIN)))
		count_refusal(context, *call);
}

void count_end_request(const struct context *context)
{
	struct usage_call call = begin_call(context->client, context->request->slot);
	struct answer_text name;
	bool is_final = describe_failure(context->reply, &name, &call.failure);

	char kmip_client[AUDIT_CLAIM_NAME_MAX + 1];
	call.kmip_client = source_read_claim(context, kmip_client);

	if (context->request->body_case == BODY(CRYPT))
		count_crypt(context, &call, is_final);
	else if (is_final)
		count_result(context, &call);
}

void count_end_connection(struct node *node, struct client *client)
{
	count_open_operation(node, client, NULL, UNFINISHED);
}
