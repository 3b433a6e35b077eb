/* The side of an enrolment whose token has the domain keys (message.h). A command wraps them in its
 * own process. A running node uses a worker process, because the SO's login would end the
 * user's. */
#pragma once
#include "node/enrol/message.h"
#include "node/node.h"
#include "raft/peer/introduction.h"

/* The operator's consent if the applicant protects the keys less than the sponsor does; errors and
 * `accepted` as in common/base/terminal/prompt.h. */
enum err sponsor_confirm_level(const struct enrol_request *request, enum domain_level own,
                               const char *accepted, struct complaint *complaint);
/* ERR_REFUSED with the remedy if the certificate of the node `name` is revoked. */
enum err sponsor_refuse_revoked(const char *name, Craton__Revocation revocation,
                                struct complaint *complaint);
/* Wraps the keys in this process, and appends the answer's text to `out`. `tls` signs it, and may
 * be NULL. */
enum err sponsor_answer(const struct token_config *token, const struct secret *so_pin,
                        struct tls *tls, const struct enrol_request *request, struct buf *out,
                        struct complaint *complaint);

/* The administrator's part of an admission. */
struct sponsor_terms {
	/* the PIN of the sponsor's token: the SO's, or the user's if its level is not trusted */
	struct bytes pin;
	const char *accept_level; /* the lower level that the applicant may have; empty: none */
	deadline_ms deadline;
};

/* The same as sponsor_answer in a running node. With `request` NULL it only verifies the PIN. A
 * wrong PIN is tried once. A token that allows only one process is lent to the worker, and calls go
 * to other nodes for that time.
 * ERR_CONFIG, ERR_REFUSED: the PIN or the request was refused. ERR_BUSY: the token could not be
 * used. ERR_TIMEOUT, ERR_IO. */
enum err sponsor_answer_by_worker(struct node *node, const struct enrol_request *request,
                                  const struct sponsor_terms *terms, struct buf *out,
                                  struct complaint *complaint);
/* For main(): whether this process is such a worker, and its work. */
bool sponsor_is_worker(int argc, char *const argv[]);
int sponsor_worker_main(void);

/* ---- sponsor_call.c: a node's call to the host of a member. ERR_CLOSED, ERR_TIMEOUT and ERR_BUSY
 * may pass; other errors are refusals. */

struct sponsor_call {
	/* Set by the caller; all other fields start as zero. */
	struct node *node;
	const Craton__Member *member;
	const struct secret *code; /* NULL: the host has a certificate and the cluster secret */

	struct address address; /* the member's */
	bool is_open;
	struct introduction introduction;
	bool is_running; /* the member's node runs at the address */
	bool is_witness;
	struct enrol_reply reply;     /* valid until sponsor_call_send */
	struct enrol_request request; /* unless is_running or reply.is_enrolled */
	struct buf message;           /* from sponsor_call_prepare */
};

/* Finds out whether the member's host waits with a join code. */
enum err sponsor_probe_host(struct node *node, const Craton__Member *member, bool *needs_code,
                            struct complaint *complaint);
/* Connects, and receives the host's request. The host is authenticated by its certificate, or by
 * the code's commitment. */
enum err sponsor_call_open(struct sponsor_call *call, struct complaint *complaint);
/* With a code: ERR_REFUSED unless the PEM chain is the member's, is for the host's key, and is
 * trusted by this node. Appends the complete chain to `out`. */
enum err sponsor_call_check_certificate(const struct sponsor_call *call,
                                        const struct bytes *certificate, struct buf *out,
                                        struct complaint *complaint);
/* Writes the message with the domain keys, and with a code the authorities, the cluster secret and
 * `certificate` (empty: the host keeps its own). Nothing leaves the node yet. */
enum err sponsor_call_prepare(struct sponsor_call *call, const struct sponsor_terms *terms,
                              const struct bytes *certificate, struct complaint *complaint);
/* Sends that message. ERR_OK when the host has stored its contents. */
enum err sponsor_call_send(struct sponsor_call *call, deadline_ms deadline,
                           struct complaint *complaint);
void sponsor_call_close(struct sponsor_call *call);
