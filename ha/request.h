/* A request as the library passes it to group_call, and the two classifications on which failover
 * rests. The kind of a request says whether and when it may be sent to a second member. The rule
 * for a fault says what to do when a node replies that it cannot serve the request. */
#pragma once
#include "common/base/crypto/digest.h"
#include "ha/cache/objects.h"
#include "common/wire/requests.h"
#include "common/wire/transport/tls.h"
#include <stdbool.h>

struct member;
struct member_connection;

/* A multi-part operation whose state is in a member's token. All its requests go to that member, on
 * one connection that is reserved for the operation. */
struct multipart {
	/* The member that holds the operation. It is NULL before the operation has begun and after
	 * it has ended. */
	struct member *member;

	/* The connection that is reserved for the operation. */
	struct member_connection *connection;

	/* True if the caller can restart the operation on another member. A call then gives up on a
	 * silent member early, instead of waiting until its deadline. */
	bool is_repeatable;

	/* True if a request of the operation failed only because its member failed, so that a
	 * restart on another member may succeed. The caller of group_call sets this flag. */
	bool is_lost;
};

/* Returns true if a member currently holds the operation. */
static inline bool multipart_is_open(const struct multipart *multipart)
{
	return multipart->member != NULL;
}

/* Aborts the operation by closing its connection, which makes the node discard it. The function
 * does nothing if the operation is not open. */
void multipart_end(struct multipart *multipart);

/* A check for an operation that spans several requests, which different members may serve. It
 * prevents the application from getting a mixture of output from tokens that compute differently.
 *
 * Each request repeats some input whose output the application already has. A member that returns
 * different output for this input counts as unable to serve. If all members do so, the result is
 * CKR_DEVICE_ERROR. */
struct continuation {
	/* The output that the application already has, and that the reply must reproduce. Only the
	 * part that the reply covers is compared. If it is empty, nothing is checked. */
	struct bytes known;

	/* The byte offset in the reply's data at which the output in `known` is expected. */
	uint64_t offset;

	/* The bit of the member that produced the latest output. group_call sets it, and prefers
	 * that member for the next request. */
	uint32_t source;

	/* The members, as a bit mask, whose output differed from `known`. group_call sets it, and
	 * tries these members last. */
	uint32_t unlike;
};

/* A request for group_call. The caller initialises it with REQUEST_INIT. */
struct request {
	/* The message that is sent. The caller fills in the body and the ticket (the proof of the
	 * login). group_call fills in the other fields. */
	Craton__Request message;

	/* Points to the object reference inside the body of `message`, or is NULL if the request
	 * names no object. group_call attaches a session object here when a member needs it. */
	Craton__ObjectRef *object;

	/* The cached object that the request uses or changes, or NULL. The caller holds a reference
	 * to it during the call. */
	struct object *about;

	/* The holders of the resident key that a token has to use for the request (object.hint), or
	 * NULL if it uses no such key. The caller holds a reference to the key during the call. */
	struct holder_hint *hint;

	/* The application's object cache, or NULL. If it is set, the request also tells the member
	 * which session keys have been destroyed, so that the member can unload them. */
	struct objects *objects;

	/* The multi-part operation that the request begins or continues, or NULL. */
	struct multipart *multipart;

	/* Output that the application has already received from this operation, or NULL. The reply
	 * to a Crypt request must reproduce it, which shows that the member's token computes the
	 * same as the token that served before. */
	struct continuation *continuation;

	/* The id of a request that changes the cluster's state. If it is zero, group_call chooses a
	 * random id. Every retry carries the same id, so the cluster applies the change only
	 * once. */
	struct id request_id;

	/* The log index that the member must have applied before it serves the request. 0 stands
	 * for the highest index that any member has reported. */
	uint64_t index_min;

	/* The longest time that the call may take. If it is 0, only the group's settings limit the
	 * call. */
	int64_t most_ms;

	/* True if the call should fail as soon as all members are known to be unreachable. It then
	 * does not wait for a member to come back, even if the settings make other calls wait. */
	bool is_look;

	/* The name of the last member that replied with a fault or an error code. group_call sets
	 * it. */
	char failed_at[IDENTITY_NAME_MAX + 1];

	/* The bit of the member that created a session key for this request and kept it loaded in
	 * its token, or 0. group_call sets it. */
	uint32_t loaded_at;

	/* True if the request must not be repeated (REQUEST_ONCE), a member may have performed it,
	 * and no reply arrived. group_call sets it. */
	bool is_ambiguous;
};

#define REQUEST_INIT { .message = CRATON__REQUEST__INIT }

/* Returns the kind of `request`, which decides whether and when it is sent to a second member. The
 * function asserts that the library may send this type of request. */
enum request_kind request_kind(const Craton__Request *request);

/* Returns true if requests of this kind change the cluster's replicated state, and so carry a
 * request id. */
bool request_is_mutation(enum request_kind kind);

/* Returns true if `request` searches for objects, lists slots, or reads the state of a KMIP object
 * (its first attribute is CKA_CRATON_KMIP). Such a request looks for things that this process may
 * not know yet. So the highest log index that this process has seen cannot reveal that a member's
 * answer is out of date. */
bool request_is_search(const Craton__Request *request);

/* Returns true if `request` is a barrier: a SlotInfo request that a member may answer only if it is
 * in contact with the majority. If the caller has asked the call to fail fast (request.is_look),
 * the call tries each member once instead of retrying until its deadline. */
static inline bool request_is_barrier(const Craton__Request *request)
{
	return request->body_case == BODY(SLOT_INFO) && request->slot_info &&
	       request->slot_info->is_barrier;
}

/* Returns true if `request` generates an RSA key or domain parameters. The search for their primes
 * may take minutes in a healthy token. */
bool request_seeks_primes(const Craton__Request *request);

/* Returns true if a single-part or multi-part operation must never be repeated on another member
 * (REQUEST_ONCE). That applies to signing with the stateful mechanisms HSS, XMSS and XMSSMT, where
 * each signature uses up a part of the key. */
bool crypt_is_once(Craton__CryptKind kind, uint64_t mechanism);

/* The ways in which a call reacts to the fault in a member's reply. */
enum fault_action {
	/* The reply is the call's result, because every member would give the same answer. */
	FAULT_IS_REPLY,

	/* The call tries another member, which may be able to serve the request. */
	FAULT_RETRY,

	/* The member does not know the object. If it is a session object, the call sends the
	 * request again with the whole object. Otherwise the reply is the call's result. */
	FAULT_SHOW,
};

/* The library's handling of one fault that a node can report. */
struct fault_rule {
	/* The fault's name in log lines. */
	const char *name;

	enum fault_action action;

	/* How long calls prefer other members after a member has reported this fault. */
	int64_t rest_ms;

	/* True if this fault guarantees that the token has not performed the request. Even a
	 * request that must not be repeated (REQUEST_ONCE) may then go to another member. */
	bool is_before_token;
};

/* Returns the rule for `fault`, and never NULL. A fault that only a newer node knows gets a rule
 * that retries on another member. */
const struct fault_rule *fault_rule(Craton__Fault fault);
