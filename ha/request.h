/* What is sent to the cluster, and the two tables that failover rests on: what kind of request it
 * is, and what a node's refusal means. */
#pragma once
#include "common/base/crypto/digest.h"
#include "ha/cache/objects.h"
#include "common/wire/requests.h"
#include "common/wire/transport/tls.h"
#include <stdbool.h>

struct member;
struct member_connection;

/* An operation in parts. One member has it from its first request to its last, on a connection that
 * serves nothing else. */
struct multipart {
	struct member *member; /* NULL: not begun, or ended */
	struct member_connection *connection;
	/* the caller can begin it again elsewhere, so its member is not waited for in silence */
	bool is_repeatable;
	bool is_lost; /* the caller's: a request failed with its member, and for no other reason */
};
static inline bool multipart_is_open(const struct multipart *multipart)
{
	return multipart->member != NULL;
}
/* Ends an open one: the node ends the operation with its connection. */
void multipart_end(struct multipart *multipart);

/* Keeps an operation of several requests from joining the output of tokens that differ. Each
 * request repeats input whose output the application has already. A member that gives other output
 * for it counts as unable, and if all do, the result is CKR_DEVICE_ERROR. */
struct continuation {
	/* the output that the reply must repeat, as far as the reply goes; empty: none */
	struct bytes known;
	uint64_t offset; /* of `known` in the reply's data */
	/* set by group_call: the bit of the member that gave the latest output, which is
	 * preferred */
	uint32_t source;
	/* set by group_call: members that have given other output, which are asked last */
	uint32_t unlike;
};

/* The caller fills in the body and the ticket; the rest of the message is group_call's. */
struct request {
	Craton__Request message;
	Craton__ObjectRef *object; /* within the body, if the request is about an object */
	struct object *about;      /* that object, held by the caller */
	struct objects *objects; /* the application's, whose released keys go along; may be NULL */
	/* the operation in parts that the request begins or goes on with */
	struct multipart *multipart;
	struct continuation *continuation; /* of a Crypt request; may be NULL */
	/* of a mutation: drawn when it is first sent, so that it is done once however often it is
	 * sent */
	struct id request_id;
	/* the member must have applied this log index; 0: the highest that any member has told */
	uint64_t index_min;
	int64_t most_ms; /* that the call may take; 0: as long as the group's settings allow */
	/* it ends once no member is there, however long others wait for one to recover */
	bool is_look;
	/* Set by group_call. */
	/* the last member that replied with a fault or an error */
	char failed_at[IDENTITY_NAME_MAX + 1];
	/* the bit of the member that has loaded the session key which it created; 0: none */
	uint32_t loaded_at;
	bool is_ambiguous; /* REQUEST_ONCE may have been done, and its reply is lost */
};
#define REQUEST_INIT { .message = CRATON__REQUEST__INIT }

/* Asserts that it is an application's request. */
enum request_kind request_kind(const Craton__Request *request);
bool request_is_mutation(enum request_kind kind);
/* It looks for objects, slots or a KMIP object's state that the process may not know yet, so
 * index_min cannot tell that a member lacks them. A read of attributes counts if the first is
 * CKA_CRATON_KMIP. */
bool request_is_search(const Craton__Request *request);
/* Only a member in contact with the majority may answer it. With `is_look` each member is tried
 * once. */
static inline bool request_is_barrier(const Craton__Request *request)
{
	return request->body_case == BODY(SLOT_INFO) && request->slot_info &&
	       request->slot_info->is_barrier;
}
/* Whether an operation with this mechanism is REQUEST_ONCE, in one request or in parts. */
bool crypt_is_once(Craton__CryptKind kind, uint64_t mechanism);

enum fault_action {
	FAULT_IS_REPLY, /* every member would say the same */
	FAULT_RETRY,    /* another member may be able to */
	FAULT_SHOW,     /* send it again with the whole object, if the library keeps that */
};
struct fault_rule {
	const char *name;
	enum fault_action action;
	int64_t rest_ms; /* for how long the member is better left alone */
	/* the token has not been used: even REQUEST_ONCE may be sent to another */
	bool is_before_token;
};
/* Never NULL: a fault that only a newer node knows is one to retry. */
const struct fault_rule *fault_rule(Craton__Fault fault);
