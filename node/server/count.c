#include "node/server/count.h"
#include "backend/token/answer.h"
#include "node/server/audit_target.h"
#include "node/usage/usage.h"
#include "wire/request_groups.h"
#include <stdio.h>
#include <string.h>

#define UNFINISHED "unfinished" /* a multi-part operation that may have given output */

static struct usage_call begin_call(const struct client *client, uint32_t slot)
{
	return (struct usage_call){ .client = client->name, .origin = client->origin, .program = client->program, .slot = slot };
}

/* False for a fault after which the client tries again. */
static bool describe_failure(const Craton__Reply *reply, struct answer_text *name, const char **failure)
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

/* ---- uses of keys */

static void count_object(struct node *node, struct usage_call call, const struct usage_object *object)
{
	if (object && object->is_token)
		call.object = object;
	else if (object)
		call.detail = "session object";
	usage_count(node->usage, &call);
}

/* Once for each object that the handler has found. A success without one has repeated the reply to an earlier attempt. */
static void count_objects(struct node *node, const struct usage_notes *notes, struct usage_call call, const char *action)
{
	call.action = action;
	call.is_use = true;
	if (!notes->count && call.failure)
		count_object(node, call, NULL);
	for (size_t i = 0; i < notes->count; i++)
		count_object(node, call, &notes->objects[i]);
}

static void count_open_operation(struct node *node, struct client *client, const char *failure, const char *detail)
{
	struct usage_notes *notes = &client->usage;
	struct usage_call call = begin_call(client, notes->open_slot);
	call.failure = failure;
	call.detail = detail;
	if (notes->open_action)
		count_objects(node, notes, call, notes->open_action);
	notes->open_action = NULL;
}

static const char *name_crypt(Craton__CryptKind kind)
{
	switch (kind) {
	case CRATON__CRYPT_KIND__VERIFY:
	case CRATON__CRYPT_KIND__VERIFY_RECOVER:
		return "verify";
	case CRATON__CRYPT_KIND__ENCRYPT:
		return "encrypt";
	case CRATON__CRYPT_KIND__DECRYPT:
		return "decrypt";
	default:
		return "sign";
	}
}

/* A multi-part operation counts once, when it ends. C_*Init alone uses no key, so only its refusal counts. */
static void count_crypt(const struct context *context, const struct usage_call *call, bool is_final)
{
	const Craton__Crypt *crypt = context->request->crypt;
	struct usage_notes *notes = &context->client->usage;
	bool goes_on = is_final && !call->failure && context->client->multipart;
	bool is_first = crypt->stage != CRATON__CRYPT_STAGE__PART && crypt->stage != CRATON__CRYPT_STAGE__LAST;
	if (goes_on && is_first) {
		notes->open_action = name_crypt(crypt->kind);
		notes->open_slot = call->slot;
	} else if (!goes_on && !is_first) {
		count_open_operation(context->node, context->client, is_final ? call->failure : NULL, is_final ? NULL : UNFINISHED);
	} else if (!goes_on && is_final && (call->failure || crypt->stage != CRATON__CRYPT_STAGE__TRY)) {
		count_objects(context->node, notes, *call, name_crypt(crypt->kind));
	}
}

/* The key that left or entered the slot, with the id of the other one as its detail. */
static void count_transported_key(const struct context *context, struct usage_call call, const struct usage_object *object)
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
	if (call.failure || !context->client->usage.count || reply->body_case != CRATON__REPLY__BODY_CREATED)
		return;
	const Craton__ObjectBrief *brief = reply->created->n_list ? reply->created->list[0] : NULL;
	if (brief)
		usage_object_init(&object, &brief->id, &(struct attribute_list){ brief->attributes, brief->n_attributes });
	call.action = "unwrapped";
	count_transported_key(context, call, &object);
}

static void count_read(const struct context *context, struct usage_call call)
{
	const struct usage_notes *notes = &context->client->usage;
	if (!notes->has_read_secret && !notes->was_denied_secret)
		return;
	if (!notes->has_read_secret)
		call.failure = "CKR_ATTRIBUTE_SENSITIVE";
	count_objects(context->node, notes, call, "read");
}

/* ---- logins and refusals */

static void count_login(const struct context *context, struct usage_call call, Craton__Role role)
{
	call.action = "login";
	call.detail = role == CRATON__ROLE__ROLE_SO ? "so" : "user";
	usage_count(context->node->usage, &call);
}

static bool names_token_object(Craton__Attribute *const *attributes, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (attributes[i]->type == CKA_TOKEN && attributes[i]->value.len && attributes[i]->value.data[0])
			return true;
	return false;
}

static bool is_about_session_object(const Craton__Request *request)
{
	switch (request->body_case) {
	case BODY(CREATE_OBJECT):
		return !names_token_object(request->create_object->attributes, request->create_object->n_attributes);
	case BODY(GENERATE_KEY):
		return !names_token_object(request->generate_key->attributes, request->generate_key->n_attributes);
	case BODY(GENERATE_KEY_PAIR):
		return !names_token_object(request->generate_key_pair->public_attributes, request->generate_key_pair->n_public_attributes) &&
		       !names_token_object(request->generate_key_pair->private_attributes, request->generate_key_pair->n_private_attributes);
	case BODY(SET_ATTRIBUTES):
		return request->set_attributes->object && request->set_attributes->object->carried;
	case BODY(UNWRAP_KEY):
	case BODY(DERIVE_KEY):
	case BODY(ENCAPSULATE_KEY):
	case BODY(DECAPSULATE_KEY):
	case BODY(COPY_OBJECT):
	case BODY(CRYPT):
	case BODY(WRAP_KEY):
	case BODY(GET_ATTRIBUTES):
	case BODY(FIND):
	case BODY(OBJECT_SIZE):
	case BODY(DESTROY_OBJECT):
	case TOKEN_REQUESTS:
	case SLOT_ADMIN_REQUESTS:
	case CLUSTER_ADMIN_REQUESTS:
	case UNDISPATCHED_REQUESTS:
		break;
	}
	return false;
}

/* The action that the chain of changes would have. For most requests that is the name in the protocol, with dots. */
static const char *name_request(Craton__Request__BodyCase body, char text[AUDIT_WORD_SIZE])
{
	static const struct {
		Craton__Request__BodyCase body;
		const char *action;
	} names[] = {
		{ BODY(CREATE_OBJECT), "object.import" },  { BODY(GENERATE_KEY), "object.generate" },  { BODY(GENERATE_KEY_PAIR), "object.generate" },
		{ BODY(SET_ATTRIBUTES), "object.change" }, { BODY(DESTROY_OBJECT), "object.destroy" }, { BODY(INIT_TOKEN), "slot.init" },
		{ BODY(INIT_PIN), "pin.init" },            { BODY(SET_PIN), "pin.set" },               { BODY(SLOT_PIN), "pin.set" },
		{ BODY(SLOT_ACCESS_EDIT), "slot.access" }, { BODY(SNAPSHOT), "node.snapshot" },        { BODY(TRANSFER), "leader.transfer" },
	};
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (names[i].body == body)
			return names[i].action;
	snprintf(text, AUDIT_WORD_SIZE, "%s", protobuf_c_message_descriptor_get_field(&craton__request__descriptor, body)->name);
	for (char *at = text; (at = strchr(at, '_'));)
		*at = '.';
	return text;
}

static void count_refusal(const struct context *context, struct usage_call call)
{
	const struct usage_notes *notes = &context->client->usage;
	char action[AUDIT_WORD_SIZE], reason[AUDIT_NAME_SIZE];
	if (context->has_proposed || is_about_session_object(context->request))
		return;
	audit_escape_text(reason, sizeof reason, context->reply->complaint, strlen(context->reply->complaint));
	call.action = name_request(context->request->body_case, action);
	call.slot = audit_find_slot(context->request);
	call.detail = reason;
	count_object(context->node, call, notes->count ? &notes->objects[0] : NULL);
}

/* ---- requests */

void count_begin_request(struct client *client)
{
	struct usage_notes *notes = &client->usage;
	if (client->multipart)
		return;
	notes->count = 0;
	notes->has_read_secret = notes->was_denied_secret = false;
	notes->open_action = NULL;
}

static void count_result(const struct context *context, const struct usage_call *call, bool is_guarded)
{
	const Craton__Request *request = context->request;
	switch (request->body_case) {
	case BODY(WRAP_KEY):
		count_wrap(context, *call);
		return;
	case BODY(UNWRAP_KEY):
		count_unwrap(context, *call);
		return;
	case BODY(DERIVE_KEY):
		count_objects(context->node, &context->client->usage, *call, "derive");
		return;
	case BODY(ENCAPSULATE_KEY):
		count_objects(context->node, &context->client->usage, *call, "encapsulate");
		return;
	case BODY(DECAPSULATE_KEY):
		count_objects(context->node, &context->client->usage, *call, "decapsulate");
		return;
	case BODY(COPY_OBJECT):
		count_objects(context->node, &context->client->usage, *call, "copy");
		return;
	case BODY(GET_ATTRIBUTES):
		count_read(context, *call);
		return;
	case BODY(CRYPT):
	case BODY(CREATE_OBJECT):
	case BODY(GENERATE_KEY):
	case BODY(GENERATE_KEY_PAIR):
	case BODY(FIND):
	case BODY(OBJECT_SIZE):
	case BODY(SET_ATTRIBUTES):
	case BODY(DESTROY_OBJECT):
	case TOKEN_REQUESTS:
	case SLOT_ADMIN_REQUESTS:
	case CLUSTER_ADMIN_REQUESTS:
	case UNDISPATCHED_REQUESTS:
		break;
	}
	if (request->body_case == BODY(LOGIN))
		count_login(context, *call, request->login->role);
	else if (request->body_case == BODY(SLOT_PIN) && !request->slot_pin->new_pin.len)
		count_login(context, *call, request->slot_pin->shown_role);
	else if (is_guarded && call->failure)
		count_refusal(context, *call);
}

void count_end_request(const struct context *context, bool is_guarded)
{
	struct usage_call call = begin_call(context->client, context->request->slot);
	struct answer_text name;
	bool is_final = describe_failure(context->reply, &name, &call.failure);
	if (context->request->body_case == BODY(CRYPT))
		count_crypt(context, &call, is_final);
	else if (is_final)
		count_result(context, &call, is_guarded);
}

void count_end_connection(struct node *node, struct client *client)
{
	count_open_operation(node, client, NULL, UNFINISHED);
}
