/* The sponsor's side of an enrolment. An enrolment copies the domain keys into a further token. The
 * sponsor is the side whose token has the keys, and the applicant is the side whose token needs
 * them (message.h).
 *
 * A command wraps the keys in its own process. A running node uses a worker process for that,
 * because the SO's login would end the user's login in the node's process. */
#pragma once
#include "node/enrol/message.h"
#include "node/node.h"
#include "raft/peer/introduction.h"

/* Requires the operator's consent before the cluster's shared wrapping keys are copied to a token
 * that would protect them less well. That is the case if request->level, the protection level of
 * the receiving token, is lower than `own`, the level of the token that gives the keys. `accepted`
 * is the level that the operator has accepted on the command line. If it is NULL, the function asks
 * on the terminal (common/base/terminal/prompt.h). Returns ERR_REFUSED without consent, and
 * ERR_CONFIG if there is no terminal to ask on. */
enum err sponsor_confirm_level(const struct enrol_request *request, enum domain_level own,
                               const char *accepted, struct complaint *complaint);

/* Returns ERR_REFUSED if `revocation` says that the certificate of the node `name` is revoked. The
 * message in `complaint` then tells the operator what to do. Otherwise returns ERR_OK. */
enum err sponsor_refuse_revoked(const char *name, Craton__Revocation revocation,
                                struct complaint *complaint);

/* Answers another token's `request` for the domain keys (the cluster's shared wrapping keys). Opens
 * `token` in this process, wraps these keys under the RSA public key in the request, and appends
 * the text of the answer to `out`. The answer is signed with the key of `tls`, or is unsigned if
 * `tls` is NULL. If token->preferred_domain is set, no other domain is exported. */
enum err sponsor_answer(const struct token_config *token, const struct secret *so_pin,
                        struct tls *tls, const struct enrol_request *request, struct buf *out,
                        struct complaint *complaint);

/* The values that the administrator supplies when a node copies the domain keys (the cluster's
 * shared wrapping keys) to a new token. */
struct sponsor_terms {
	/* A PIN of the token from which the cluster's shared wrapping keys are copied. It is the SO
	 * PIN if the SO has created these keys there (protection level DOMAIN_TRUSTED), and
	 * otherwise the user PIN. */
	struct bytes pin;

	/* The administrator's consent that the new token protects the cluster's shared wrapping
	 * keys less well than this node's token does. It is the name of the accepted protection
	 * level, such as "user", or is empty if there is no such consent. */
	const char *accept_level;

	/* The time by which this node's token must have wrapped the cluster's shared keys for the
	 * new token. */
	deadline_ms deadline;
};

/* Answers another token's `request` for the cluster's shared wrapping keys, as sponsor_answer does,
 * but for a running node and in a worker process. If `request` is NULL, it only verifies the PIN. A
 * wrong PIN is tried only once. If the token allows only one process at a time, the node lends it
 * to the worker, and calls go to other nodes for that time. The node
 * tries no further PIN after a wrong one (node/config/so_pin_guard.h).
 *
 * Returns ERR_CONFIG or ERR_REFUSED if the PIN or the request was refused, and ERR_BUSY if the
 * token could not be used. Returns ERR_TIMEOUT if the worker misses the deadline, and ERR_IO if it
 * crashes. */
enum err sponsor_answer_by_worker(struct node *node, const struct enrol_request *request,
                                  const struct sponsor_terms *terms, struct buf *out,
                                  struct complaint *complaint);

/* Returns true if the arguments of main() show that sponsor_answer_by_worker has started this
 * process as its worker. main() must then call sponsor_worker_main. */
bool sponsor_is_worker(int argc, char *const argv[]);

/* Runs the worker process that exports the domain keys (the cluster's shared wrapping keys) for a
 * new token, and returns its exit status. */
int sponsor_worker_main(void);

/* ---- This node's connection to a joining host, whose token needs the wrapping keys that all
 * tokens of the cluster share (sponsor_call.c).
 *
 * The functions below return ERR_CLOSED, ERR_TIMEOUT or ERR_BUSY for a failure that may be
 * transient. Every other error is a refusal. */

/* One connection from this node to a member's host. The caller sets `node`, `member` and `code`,
 * and starts all other fields as zero. */
struct sponsor_call {
	struct node *node;
	const Craton__Member *member;

	/* The join code that the joining host has shown, and that the administrator has passed to
	 * the cluster. It is NULL if the host has a certificate and the cluster secret already. */
	const struct secret *code;

	/* The caller sets this if it only looks at a host that is to replace a member. The host
	 * then keeps no id. Its name may be revoked, because the replacement records its key. */
	bool is_trial;

	/* The parsed address of `member`. */
	struct address address;

	/* True if `introduction` holds an open connection. */
	bool is_open;
	struct introduction introduction;

	/* True if the member's node is already running at the address, instead of waiting there to
	 * receive the cluster's shared wrapping keys. */
	bool is_running;

	/* True if the host has said that it is a witness, a node without a token. */
	bool is_witness;

	/* The host's first reply. It is valid until sponsor_call_send, which overwrites it. */
	struct enrol_reply reply;

	/* The host's request for the cluster's shared wrapping keys. It is unset if the host needs
	 * none, that is, if `is_running` or reply.is_enrolled is true. */
	struct enrol_request request;

	/* The message that sponsor_call_prepare has built for sponsor_call_send. */
	struct buf message;
};

/* Connects to the member's host, and sets *needs_code if the host admits only a node that knows its
 * join code, which the administrator must then supply. */
enum err sponsor_probe_host(struct node *node, const Craton__Member *member, bool *needs_code,
                            struct complaint *complaint);

/* Connects to the member's host and receives its request for the domain keys (the cluster's shared
 * wrapping keys). The host is authenticated by its certificate or by the join code in call->code,
 * which is bound to the host's public keys. The caller calls sponsor_call_close afterwards, also
 * after a failure. */
enum err sponsor_call_open(struct sponsor_call *call, struct complaint *complaint);

/* Checks the PEM chain `certificate` for a host that joins with a join code, and appends the
 * complete chain to `out`. Returns ERR_REFUSED unless the certificate names the member, is for the
 * host's key, is trusted by this node and is not revoked. */
enum err sponsor_call_check_certificate(const struct sponsor_call *call,
                                        const struct bytes *certificate, struct buf *out,
                                        struct complaint *complaint);

/* Builds in call->message the message that carries the domain keys (the cluster's shared wrapping
 * keys), wrapped for the joining host's token, but sends nothing yet. If the host joins with a join
 * code, the message also holds the authorities' certificates, the cluster secret and `certificate`.
 * If `certificate` is empty, the host keeps its own. */
enum err sponsor_call_prepare(struct sponsor_call *call, const struct sponsor_terms *terms,
                              const struct bytes *certificate, struct complaint *complaint);

/* Sends the message that sponsor_call_prepare has built, and waits for the host's reply. Returns
 * ERR_OK when the host has stored the message's contents. */
enum err sponsor_call_send(struct sponsor_call *call, deadline_ms deadline,
                           struct complaint *complaint);

/* Closes the connection if it is open, and frees call->message. */
void sponsor_call_close(struct sponsor_call *call);
