#include "node/request/source.h"
#include "common/messages/bytes.h"
#include <stdio.h>

char *source_read_claim(const struct context *context, char out[AUDIT_CLAIM_NAME_MAX + 1])
{
	const Craton__KmipClaim *claim = context->request->kmip_claim;
	*out = '\0';
	if (claim && context_has_role(context, CRATON__ROLE__ROLE_USER))
		snprintf(out, AUDIT_CLAIM_NAME_MAX + 1, "%s", claim->client);
	return out;
}

static void describe_creation(const Craton__Request *request, struct request_source *out)
{
	const Craton__ObjectRef *parent = request_get_parent(request);
	out->message.action = wire_text(request_type(request)->action);
	if (parent && !parent->carried && parent->id.len == ID_SIZE)
		audit_detail_add_hex(&out->detail, "parent=", parent->id.data, ID_SIZE);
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
	source->node = wire_text(context->node->config->name);
	source->detail = out->detail.text;
	source->is_authenticated = client->may_administer ||
	                           !context_has_role(context, CRATON__ROLE__ROLE_NONE);
	source->is_local = client->identity.kind == IDENTITY_LOCAL_USER;
	source->kmip_client = source_read_claim(context, out->kmip_client);

	if (request_type(context->request)->creation)
		describe_creation(context->request, out);
	else if (context->request->body_case == BODY(KEY_ATTACH))
		source->action = wire_text(request_type(context->request)->action);
	return source;
}

Craton__EventSource *source_describe_choice(const struct context *context,
                                            struct request_source *out)
{
	const Craton__ClusterSetting *choice = context->request->cluster_set;
	source_describe(context, out);
	out->message.action = wire_text("cluster.choose");
	audit_detail_add(&out->detail, "member=%s choice=%s", choice->value, choice->name);
	return &out->message;
}
