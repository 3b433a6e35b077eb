#include "node/request/source.h"
#include "wire/request_groups.h"

/* protobuf-c's strings are not const; packing only reads them. */
static char *as_field(const char *text)
{
	return (char *)(uintptr_t)text;
}

/* `from` is the key or the object that the new one comes from, or NULL. */
static void set_action(struct request_source *out, const char *action, const Craton__ObjectRef *from)
{
	out->message.action = as_field(action);
	if (from && !from->carried && from->id.len == ID_SIZE)
		audit_detail_add_hex(&out->detail, "parent=", from->id.data, ID_SIZE);
}

static void describe_creation(const Craton__Request *request, struct request_source *out)
{
	switch (request->body_case) {
	case CRATON__REQUEST__BODY_GENERATE_KEY:
	case CRATON__REQUEST__BODY_GENERATE_KEY_PAIR:
		set_action(out, "object.generate", NULL);
		break;
	case CRATON__REQUEST__BODY_CREATE_OBJECT:
		set_action(out, "object.import", NULL);
		break;
	case CRATON__REQUEST__BODY_UNWRAP_KEY:
		set_action(out, "object.unwrap", request->unwrap_key->unwrapping_key);
		break;
	case CRATON__REQUEST__BODY_DERIVE_KEY:
		set_action(out, "object.derive", request->derive_key->base_key);
		break;
	case CRATON__REQUEST__BODY_ENCAPSULATE_KEY:
		set_action(out, "object.encapsulate", request->encapsulate_key->public_key);
		break;
	case CRATON__REQUEST__BODY_DECAPSULATE_KEY:
		set_action(out, "object.decapsulate", request->decapsulate_key->private_key);
		break;
	case CRATON__REQUEST__BODY_COPY_OBJECT:
		set_action(out, "object.copy", request->copy_object->object);
		break;
	case OBJECT_REQUESTS:
	case TOKEN_REQUESTS:
	case SLOT_ADMIN_REQUESTS:
	case CLUSTER_ADMIN_REQUESTS:
	case UNDISPATCHED_REQUESTS:
		break;
	}
}

Craton__EventSource *source_describe(const struct context *context, struct request_source *out)
{
	struct client *client = context->client;
	Craton__EventSource *source = &out->message;
	craton__event_source__init(source);
	audit_detail_begin(&out->detail);
	source->client = client->name;
	source->origin = client->origin;
	source->program = client->program;
	source->node = as_field(context->node->config->name);
	source->detail = out->detail.text;
	source->is_authenticated = client->may_administer || !context_has_role(context, CRATON__ROLE__ROLE_NONE);
	source->is_local = client->identity.kind == IDENTITY_LOCAL_USER;
	describe_creation(context->request, out);
	return source;
}

Craton__EventSource *source_describe_choice(const struct context *context, struct request_source *out)
{
	const Craton__ClusterSetting *choice = context->request->cluster_set;
	source_describe(context, out);
	set_action(out, "cluster.choose", NULL);
	audit_detail_add(&out->detail, "member=%s choice=%s", choice->value, choice->name);
	return &out->message;
}
