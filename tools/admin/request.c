#include "tools/admin/request.h"
#include "common/wire/requests.h"
#include "common/wire/transport/census.h"
#include <stdio.h>

/* All bodies share one place in the request, and a message with only default values packs to
 * nothing, whatever its type. */
Craton__Request *request_complete(Craton__Request *request, const char *field)
{
	static Craton__StatusRequest defaults = CRATON__STATUS_REQUEST__INIT;
	request->body_case =
		(Craton__Request__BodyCase)protobuf_c_message_descriptor_get_field_by_name(
			&craton__request__descriptor, field)
			->id;
	if (!request->status)
		request->status = &defaults;
	return request;
}

/* The requests whose reply has a field of another name. */
static const char *const reply_fields[REQUEST_NUMBERS] = {
	[BODY(MEMBER_ADD)] = "member",
	[BODY(MEMBER_MOVE)] = "member",
	[BODY(MEMBER_PROMOTE)] = "member",
	[BODY(MEMBER_REMOVE)] = "member",
	[BODY(TLS_REQUEST)] = "tls_state",
	[BODY(TLS_SHOW)] = "tls_state",
	[BODY(AUDIT_READ)] = "audit_page",
	[BODY(APPROVAL_LIST)] = "approvals",
	[BODY(BACKUP_BEGIN)] = "backup_state",
	[BODY(BACKUP_READ)] = "backup_piece",
	[BODY(RENEWAL_REQUEST)] = "renewal_state",
};

bool request_matches_reply(const Craton__Request *request, const Craton__Reply *reply)
{
	const char *name = reply_fields[request_number(request)];
	if (!name)
		name = protobuf_c_message_descriptor_get_field(&craton__request__descriptor,
		                                               request->body_case)
		               ->name;
	const ProtobufCFieldDescriptor *field =
		protobuf_c_message_descriptor_get_field_by_name(&craton__reply__descriptor, name);
	return !field || field->id == reply->body_case;
}

enum err local_call_run(struct local_call *local, const Craton__Request *request,
                        Craton__Reply **out)
{
	struct id request_id = id_random();
	struct channel *channel = NULL;
	Craton__Reply *hello = *out = NULL;
	Craton__Request sent = *request;
	sent.request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	sent.timeout_ms = (uint32_t)local->reply_ms;
	enum err err = channel_connect(local->socket, NULL, NULL, deadline_in(local->connect_ms),
	                               &channel);
	local->is_connected = err == ERR_OK;
	if (err == ERR_OK)
		err = call_hello_for_reply(channel, local->program, deadline_in(local->connect_ms),
		                           &hello);
	if (err == ERR_OK && (err = call_judge_hello(hello)) == ERR_OK) {
		snprintf(local->node, sizeof local->node, "%s", hello->hello->node);
		local->cluster = census_read_vote(hello).cluster;
		err = call(channel, &sent, local->reply_ms, deadline_in(local->reply_ms), out);
	}
	reply_free(hello);
	channel_close(channel);
	return err;
}
