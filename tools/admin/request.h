/* Helpers for building a request, and for sending a single request to the node on this host. */
#pragma once
#include "common/base/id.h"
#include "common/wire/transport/call.h"

/* Builds a request with the given body, and yields a pointer to it: REQUEST_FOR(transfer, &body).
 * `field` is the body's field name in the message Request of common/messages/craton.proto. If
 * `body` is NULL, the body has only default values. The request is valid until the end of the
 * enclosing block. */
#define REQUEST_FOR(field, body) \
	request_complete( \
		&(Craton__Request){ .base = PROTOBUF_C_MESSAGE_INIT(&craton__request__descriptor), \
	                            .field = (body) }, \
		#field)

/* Builds a request for the cluster's member list, including the addresses of witnesses (nodes
 * without a token). */
#define REQUEST_FOR_MEMBERS \
	REQUEST_FOR(member_list, \
	            (&(Craton__MemberListRequest){ \
			    PROTOBUF_C_MESSAGE_INIT(&craton__member_list_request__descriptor), \
			    .with_witnesses = true }))

/* Implements REQUEST_FOR: sets the request's body_case from the name `field`, and supplies an empty
 * body if there is none. Returns `request`. */
Craton__Request *request_complete(Craton__Request *request, const char *field);

/* Returns true if `reply` has the kind of body that answers `request`. That body is the field of
 * Reply with the same name as the request's body, apart from the exceptions in
 * tools/admin/request.c. If Reply has no such field, any reply matches. */
bool request_matches_reply(const Craton__Request *request, const Craton__Reply *reply);

/* The arguments and results of one call to the node on this host, which the commands of cratond
 * make. The call uses the node's Unix socket, where root and the node's user have an
 * administrator's rights. */
struct local_call {
	const struct address *socket;

	/* The name of the calling program, for the node's log. */
	const char *program;

	/* The timeouts for connecting and for the reply, in milliseconds. */
	int64_t connect_ms, reply_ms;

	/* Set by the call: true if the socket has accepted the connection. */
	bool is_connected;

	/* Set by the call: the name of the node that has answered. */
	char node[IDENTITY_NAME_MAX + 1];

	/* Set by the call: the id of the node's cluster, or zero if the cluster has no id yet. */
	struct id cluster;
};

/* Connects to the local node and sends the request once, with a new request id. ERR_OK means only
 * that a reply has arrived, so the caller must check it for a fault. The caller frees *out with
 * reply_free. The errors are those of common/wire/transport/call.h. */
enum err local_call_run(struct local_call *local, const Craton__Request *request,
                        Craton__Reply **out);
