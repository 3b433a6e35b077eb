/* The context of one request, which holds all that its handler needs from reading the request to
 * writing the reply. The connection's thread owns it.
 *
 * A request can fail in two ways. A CK_RV is the operation's result, and goes to the application. A
 * fault says that this node cannot or will not serve the request. The library handles faults
 * itself, mostly by trying another member. */
#pragma once
#include "node/node.h"
#include "node/access.h"
#include "node/message.h"
#include "node/propose.h"
#include "node/request/binding.h"
#include "node/request/ticket.h"
#include "node/request/token_failure.h"
#include "node/rules/rights.h"
#include "node/rules/rules.h"
#include "node/trust.h"
#include "node/usage/notes.h"
#include "common/wire/requests.h"
#include "common/wire/transport/call.h"

/* The client at the other end of one connection. This state lasts as long as the connection. */
struct client {
	struct identity identity;

	/* The client's TLS certificate, or NULL on the Unix socket. */
	const struct peer_certificate *certificate;

	/* The state under which `certificate` was last accepted (node/trust.h). */
	struct trust_stamp trust;

	/* The client's identity as a text for the log. It is empty before the handshake. */
	char name[IDENTITY_TEXT_SIZE];

	/* The origin of the connection for the log: "HOST:PORT", or "pid:N" on the Unix socket. */
	char origin[80];

	/* The name of the client's program for the log, as the client states it in its Hello. */
	char program[65];

	/* The entry of this connection in node->outdated_libraries, or NULL. */
	struct outdated_library *outdated_library;

	/* The ids of the backups whose start and whose download were last logged on this
	 * connection. They keep repeated requests for one backup from being logged again. */
	char backup_begun[ID_TEXT_SIZE], backup_read[ID_TEXT_SIZE];

	/* True if the client has an administrator's certificate, or is root or the node's own user
	 * on the Unix socket. */
	bool may_administer;

	/* True if credentials_refused has logged a refusal on this connection. It logs only one. */
	bool was_told;

	/* True once a request on this connection has waited for the node to catch up with the
	 * cluster. Only the first request of a client that knows no log index yet does that. */
	bool was_awaited;

	/* The client's name in the slots' access lists. It is empty until it is first needed. */
	char called[ACCESS_NAME_SIZE];

	/* The slot to which the client was last found to have access, and the applied log index at
	 * that time. While both stay the same, the access list is not read again. */
	uint32_t slot;
	uint64_t slot_index;

	/* The client's rights in the slot of its latest request. */
	enum rights rights;

	/* True if `slot` and `slot_index` are valid. */
	bool has_slot;

	/* The login ticket that was last found valid, as it was sent and decoded, and the applied
	 * log index at that time. While the ticket and the index stay the same, the ticket is not
	 * checked again. */
	uint8_t ticket_bytes[TICKET_SIZE];
	struct ticket ticket;
	uint64_t ticket_index;

	/* True if `ticket_bytes`, `ticket` and `ticket_index` are valid. */
	bool has_ticket;

	/* The multi-part operation that is open on this connection, or NULL. */
	struct multipart *multipart;

	/* The client's entry in the node's client table, or NULL if it has none. */
	struct client_entry *entry;

	/* The node's record of this certificate on this host (node/sightings.h), or NULL. */
	struct sighting *sighting;

	/* The key and mechanism of the last signature, from which the node decides whether to call
	 * C_SignInit in advance. */
	struct preinit_last last_signature;

	/* The last request that was sent to other members because the token fails its self-test. */
	struct deferred_request diverted;

	/* The objects that the current operation has used, for the audit trail. */
	struct usage_notes usage;

	/* The connection's share of the memory for messages (budget.h). NULL means no limit. */
	struct budget_claim *claim;
};

struct context {
	struct node *node;
	struct client *client;
	const Craton__Request *request;

	/* The reply that the handler fills. Every part of it must be allocated on the heap, because
	 * craton__reply__free_unpacked frees it. */
	Craton__Reply *reply;

	/* The time of the request's arrival. */
	int64_t begun_ms;

	/* The time within which the client expects either the reply or a heartbeat. */
	int64_t patience_ms;

	/* The deadline for the handler's waits. At first it is `patience_ms` after the request's
	 * arrival. The time in queues and in tokens is added to it (share_set_deadline). */
	deadline_ms deadline;

	/* Two election timeouts after the request began to wait for the majority. 0 once such a
	 * wait has succeeded (contact_begin_wait). */
	deadline_ms majority_deadline;

	/* The applied log index when the handler began, before it looked for the result of an
	 * earlier attempt. It becomes Event.since. */
	uint64_t since;

	/* The digest to which the keys of a mutation are bound. */
	struct binding binding;

	/* The client's role from its login ticket, and whether it may change the slot. The
	 * attribute rules decide by these. The role is ROLE_NONE if the request has no ticket. */
	struct asker asker;

	/* The request's verified login ticket. It is valid unless asker.role is ROLE_NONE. */
	struct ticket ticket;

	/* The row of the request's mechanism in the table of mechanisms. The handler sets it if the
	 * request names a mechanism. */
	struct mechanism_row mechanism;

	/* The resident key that the handler has borrowed, or NULL (node/crypt/resident_use.h). Once
	 * the key is given back, this only tells that there was one. */
	const struct loaded_key *resident_key;

	/* The state of the retries after a token error in this request (token_failure.h). */
	struct token_failure failure;

	/* The number of the administrative act for whose approval the request waits, or 0. */
	uint32_t waiting_act;

	/* True if applying the request's event has recorded its outcome in the audit trail. The
	 * server then does not count the request a second time. */
	bool has_proposed;
};

/* Sets `fault` in the reply, with the formatted text as its complaint. A fault means that the node
 * did not serve the request, and clients look at it before the CK_RV. If the reply has a fault
 * already, that one stays. Always returns CKR_FUNCTION_FAILED, so that a handler can end with
 * `return context_fail(…)`. */
CK_RV context_fail(struct context *context, Craton__Fault fault, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Turns the `err` of a lower module into the request's result. Returns CKR_OK for ERR_OK,
 * CKR_HOST_MEMORY for ERR_NO_MEMORY, and CKR_DEVICE_MEMORY for ERR_TOO_BIG. Every other error sets
 * a fault, as context_fail does. Its complaint begins with `doing`, for example "reading a key". */
CK_RV context_fail_err(struct context *context, enum err err, const char *doing);

/* Removes the fault and its complaint from the reply, for example after a retry has succeeded. */
void context_clear_fault(struct context *context);

/* Checks a return code of the token, and returns the code for the reply. A code that clearly
 * concerns the call is returned unchanged. A code that may mean a failure of the token itself
 * (backend/token/answer.h) causes a health check and sets a fault. If a healthy token repeats such
 * a code, it becomes the operation's result instead (token_failure.h). */
CK_RV context_check_rv(struct context *context, CK_RV rv);

/* Works like context_check_rv, for the result of unsealing a key (unwrapping it into the token).
 * The application cannot be the cause of a failure here. So a lasting error sets FAULT_UNABLE, and
 * the library tries another member. This happens if the token does not support the key, or if the
 * sealed key is damaged or has a newer format. */
CK_RV context_check_opened(struct context *context, CK_RV rv);

/* Works like context_check_rv, for the result of creating a key or value and sealing it (wrapping
 * it under a domain key). In addition, CKR_FUNCTION_NOT_SUPPORTED means that this token does not
 * take such a key or value. It sets FAULT_UNABLE, so that the library tries another member. */
CK_RV context_check_sealed(struct context *context, CK_RV rv);

/* Reserves memory before the handler holds an object or a reply of `size` bytes. Sets FAULT_BUSY if
 * the node's memory for messages has no room (budget.h). */
CK_RV context_claim_memory(struct context *context, size_t size);

/* Returns true if the client is logged in as `role`. ROLE_NONE matches a client without a login. */
bool context_has_role(const struct context *context, Craton__Role role);

/* Returns the deadline `ms` milliseconds from now, or the request's deadline if that is sooner. */
static inline deadline_ms context_deadline_in(const struct context *context, int64_t ms)
{
	deadline_ms until = deadline_in(ms);
	return until < context->deadline ? until : context->deadline;
}

/* Waits until this node has applied all that the cluster has committed by now. Waits for at most
 * `ms` milliseconds, and no longer than contact_begin_wait allows. Returns the result of
 * consensus_barrier, and sets no fault. */
enum err context_catch_up(struct context *context, int64_t ms);

/* A function that handles one kind of request. It sets the reply's body and returns CKR_OK, or
 * returns the error for the application, or sets a fault with context_fail. */
typedef CK_RV request_handler(struct context *context);

struct audit;

/* A function that logs one kind of request together with its result (audit.h). */
typedef void auditor(struct audit *audit);

/* The `auditor` that the request table names for a request that is not logged. */
#define NOT_AUDITED audit_nothing

/* Declares the handler and the logging function of one row of the request table. */
#define DECLARE_REQUEST(name, handler, needs, log_request, ...) \
	request_handler handler; \
	auditor log_request;
REQUEST_TABLE(DECLARE_REQUEST)

/* Sets reply->revoked_keys to the hashes of the node keys that the cluster has revoked, if there
 * are any. Returns false if memory runs out or the directory cannot be read. */
bool reply_add_revoked_keys(struct node *node, Craton__Reply *reply);

/* Gives the reply the empty body that reports success. Returns CKR_HOST_MEMORY on failure. */
CK_RV context_set_done(struct context *context);
