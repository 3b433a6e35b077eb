/* The context of one request: all that its handler needs, from the frame read to the frame written.
 * Owned by the connection's thread. */
#pragma once
#include "node/node.h"
#include "node/access.h"
#include "node/message.h"
#include "node/propose.h"
#include "node/request/ticket.h"
#include "node/request/token_failure.h"
#include "node/rules/rights.h"
#include "node/rules/rules.h"
#include "node/trust.h"
#include "node/usage/notes.h"
#include "common/wire/requests.h"
#include "common/wire/transport/call.h"

/* The client at the other end of one connection. */
struct client {
	struct identity identity;
	const struct peer_certificate *certificate; /* NULL on the Unix socket */
	struct trust_stamp trust;
	/* for the log */
	char name[IDENTITY_TEXT_SIZE]; /* identity_text(); "" before the handshake */
	char origin[80];               /* "HOST:PORT", or "pid:N" on the Unix socket */
	char program[65];              /* as the client says in its Hello */
	char backup_begun[ID_TEXT_SIZE], backup_read[ID_TEXT_SIZE]; /* the backups last logged */

	bool may_administer;
	bool was_told;    /* in the log, of something it was refused */
	bool was_awaited; /* its first request was answered as of the moment it came */
	/* in slots' lists; "" until it is asked for the first time */
	char called[ACCESS_NAME_SIZE];
	/* the slot last found to be visible to it, and the index at which the slot's list was
	 * looked at */
	uint32_t slot;
	uint64_t slot_index;
	enum rights rights; /* in that slot */
	bool has_slot;
	/* the ticket last found good, and the index at which its slot was looked at: while neither
	 * changes nothing needs checking again */
	uint8_t ticket_bytes[TICKET_SIZE];
	struct ticket ticket;
	uint64_t ticket_index;
	bool has_ticket;
	/* the operation in parts that is open on this connection; NULL: none */
	struct multipart *multipart;
	struct client_entry *entry; /* in the node's client table; NULL: it has none */
	struct preinit_last last_signature;
	struct deferred_request deferred;
	struct usage_notes usage;
	/* the connection's part of the memory for messages; NULL: no limit */
	struct budget_claim *claim;
};

struct context {
	struct node *node;
	struct client *client;
	const Craton__Request *request;
	Craton__Reply *reply; /* every part of it allocated: craton__reply__free_unpacked */
	int64_t patience_ms;  /* time within which the client expects the reply or a heartbeat */
	deadline_ms deadline; /* end of the first such time */
	/* index applied when the handler began, before it looks for an earlier attempt's result */
	uint64_t since;
	struct asker asker;             /* role and login from the ticket; ROLE_NONE without one */
	struct ticket ticket;           /* valid unless asker.role is ROLE_NONE */
	struct mechanism_row mechanism; /* the request's; set by a handler that has one */
	struct token_failure failure;
	uint32_t waiting_act; /* not 0: the request waits for the approval of this act */
	bool has_proposed;    /* the audit trail's chain of changes has this request's outcome */
};

/* Makes the reply a fault of the node instead of a result. The first fault stays. Returns
 * CKR_FUNCTION_FAILED, so that a handler may end in `return context_fail(…)`; clients look at the
 * fault first. */
CK_RV context_fail(struct context *context, Craton__Fault fault, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* The same for an `enum err` of a lower module; CKR_OK for ERR_OK. */
CK_RV context_fail_err(struct context *context, enum err err, const char *doing);
/* Removes the fault again: a retry succeeded. */
void context_clear_fault(struct context *context);
/* Checks a return code of the token. One that may be about the token itself
 * (backend/token/answer.h) sets a fault, unless it has turned out to belong to the operation
 * (token_failure.h). All others are returned as they are. */
CK_RV context_check_rv(struct context *context, CK_RV rv);
/* The same of an attempt to open a sealed key, for which an application's mistake can't be the
 * reason: what the token can't do, or a seal that is damaged or of a later version, becomes
 * FAULT_UNABLE, and another member is asked. */
CK_RV context_check_opened(struct context *context, CK_RV rv);
/* The same of making and sealing a key or a value: only that this token does not take it
 * (CKR_FUNCTION_NOT_SUPPORTED) becomes FAULT_UNABLE. */
CK_RV context_check_sealed(struct context *context, CK_RV rv);
/* Before so many bytes of an object or a reply are kept in memory. FAULT_BUSY if the budget has no
 * room (budget.h). */
CK_RV context_claim_memory(struct context *context, size_t size);
bool context_has_role(const struct context *context, Craton__Role role);

/* So long from now, or the request's deadline if that is sooner. */
static inline deadline_ms context_deadline_in(const struct context *context, int64_t ms)
{
	deadline_ms until = deadline_in(ms);
	return until < context->deadline ? until : context->deadline;
}

/* Waits at most so long for all that the cluster has committed by now. Sets no fault. */
static inline enum err context_catch_up(const struct context *context, int64_t ms)
{
	uint64_t index;
	return consensus_barrier(context->node->consensus, context_deadline_in(context, ms),
	                         &index);
}

/* Handler of one kind of request: sets the body of the reply, or returns a CK_RV, or sets a
 * fault. */
typedef CK_RV request_handler(struct context *context);
/* Logs a request with its result (audit.h). */
struct audit;
typedef void auditor(struct audit *audit);
#define NOT_AUDITED audit_nothing

/* Declares both for each row. */
#define DECLARE_REQUEST(name, handler, needs, log_request, ...) \
	request_handler handler; \
	auditor log_request;
REQUEST_TABLE(DECLARE_REQUEST)

/* The end of a complaint about the version gate, after "this needs ". */
#define UPGRADE_ADVICE \
	"a cluster upgrade that is not finished: upgrade every node, then run `craton cluster " \
	"upgrade`"

/* Sets Reply.revoked_keys. False without memory, or if the directory cannot be read. */
bool reply_add_revoked_keys(struct node *node, Craton__Reply *reply);

/* Gives the reply an empty body. */
CK_RV context_set_done(struct context *context);
