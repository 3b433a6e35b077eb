/* Building a request, and a single call to the node on this host. */
#pragma once
#include "common/base/id.h"
#include "common/wire/transport/call.h"

/* A pointer to a request that lasts until the end of the block: REQUEST_FOR(transfer, &body).
 * `field` is that of the body in craton.proto. A `body` of NULL has only default values. */
#define REQUEST_FOR(field, body) \
	request_complete( \
		&(Craton__Request){ .base = PROTOBUF_C_MESSAGE_INIT(&craton__request__descriptor), \
	                            .field = (body) }, \
		#field)
/* The list of members, with the addresses of witnesses. */
#define REQUEST_FOR_MEMBERS \
	REQUEST_FOR(member_list, \
	            (&(Craton__MemberListRequest){ \
			    PROTOBUF_C_MESSAGE_INIT(&craton__member_list_request__descriptor), \
			    .with_witnesses = true }))
Craton__Request *request_complete(Craton__Request *request, const char *field);
/* Whether the reply has the body that the request calls for: the field of the same name, if Reply
 * has one. request.c lists the exceptions. */
bool request_matches_reply(const Craton__Request *request, const Craton__Reply *reply);

/* For the commands of cratond. A node's Unix socket gives root and the node's user an
 * administrator's rights. */
struct local_call {
	const struct address *socket;
	const char *program; /* for the node's log */
	int64_t connect_ms, reply_ms;
	bool is_connected;                /* result: the socket accepted the connection */
	char node[IDENTITY_NAME_MAX + 1]; /* result: the node's name */
	struct id cluster;                /* result: its cluster; zero: it has no id yet */
};
/* Sends the request once, with a new request id. The reply may be a fault, and is the caller's:
 * reply_free. Errors are those of common/wire/transport/call.h. */
enum err local_call_run(struct local_call *local, const Craton__Request *request,
                        Craton__Reply **out);
