/* The applicant's side of an enrolment. An enrolment copies the domain keys into a further token.
 * The applicant is the host whose token needs the keys, and the sponsor is the side whose token has
 * them (message.h).
 *
 * The applicant's request and the sponsor's answer travel in one of two ways. An operator copies
 * them between terminals as texts, or a node of the cluster connects to the applicant at
 * [raft] listen, where the applicant's node will listen later.
 *
 * A host that has no certificate or cluster secret yet shows a join code, which the administrator
 * passes to the cluster. Such a host receives the missing files together with the keys, in a
 * message called the grant. */
#pragma once
#include "node/config/config.h"
#include "node/enrol/message.h"
#include "raft/peer/introduction.h"

/* A callback that durably stores the member `id` which the cluster has assigned to this host. It
 * runs before the cluster is told of success. If the host joins with a join code, the callback must
 * also store the files in the encoded message `grant`. Otherwise `grant` is NULL. */
typedef enum err applicant_keeper(void *context, uint64_t id, const struct bytes *grant,
                                  struct complaint *complaint);

/* The state of a host that waits for the domain keys. The caller sets the fields from `config` to
 * `context`, and starts all other fields as zero. */
struct applicant {
	const struct node_config *config;

	/* The borrowed TLS credentials that sign the request and verify the sponsor's answer. If
	 * this is NULL, no signature is made or checked. */
	struct tls *tls;

	/* The member id in the host's state folder, or 0 if the host has none. */
	uint64_t id;

	/* The callback that stores a new member's id, and its argument. If `keep` is NULL, the host
	 * cannot become a new member. */
	applicant_keeper *keep;
	void *context;

	/* True if the token holds the domain keys. For a witness, which has no token and needs no
	 * keys, the caller sets this field. */
	bool is_enrolled;

	/* The id of the domain whose keys applicant_inspect_token has found in the token. */
	uint8_t domain[DOMAIN_ID_SIZE];

	/* The open token with its temporary transport key, from applicant_begin. */
	struct enrolment *enrolment;

	/* The request for the domain keys, from applicant_begin. */
	struct enrol_request request;

	/* The name of the node that last connected to this host or answered its request. */
	char sponsor[IDENTITY_NAME_MAX + 1];

	/* True if the callback `keep` has failed. Waiting for another connection is then
	 * useless. */
	bool has_failed;

	struct enrol_listener *listener;

	/* The credentials with which the host and a connecting node authenticate each other. */
	struct introducer introducer;

	/* ---- The remaining fields are used only with a join code. */

	/* A TLS context with a self-signed certificate for the host's key. */
	struct tls *provisional_tls;

	/* The hash of the host's public TLS key, to which the join code is bound. */
	uint8_t tls_key_hash[SHA256_SIZE];

	/* The host's own certificate, if it has one, and a signing request for its key, in PEM. */
	struct buf certificate, csr;

	/* The join code, from applicant_create_code. */
	struct secret *code;
};

/* Opens the token and looks for domain keys in it. If it holds some, sets applicant->is_enrolled
 * and applicant->domain. A token without domain keys is not an error. */
enum err applicant_inspect_token(struct applicant *applicant, const struct token_config *settings,
                                 struct complaint *complaint);

/* Generates the transport key in the token, and fills applicant->request. The transport key is a
 * temporary RSA key under which the sponsor wraps the domain keys. `so_pin` is NULL if `level` is
 * DOMAIN_USER. The PINs and the texts in `token` must stay valid until applicant_end. */
enum err applicant_begin(struct applicant *applicant, const struct token_config *token,
                         const struct secret *so_pin, enum domain_level level,
                         struct complaint *complaint);

/* Checks the sponsor's answer in `text`, and imports the domain keys from it into the token. Unless
 * `tls` is NULL, the answer must be signed by a node that `tls` trusts. Sets applicant->is_enrolled
 * on success. */
enum err applicant_take_answer(struct applicant *applicant, struct tls *tls,
                               const struct bytes *text, struct complaint *complaint);

/* Stops listening, ends the enrolment in the token and frees all that `applicant` owns. */
void applicant_end(struct applicant *applicant);

/* Starts listening at [raft] listen for a sponsor that has a node's certificate and knows
 * `cluster_secret`. The applicant borrows `cluster_secret`. */
enum err applicant_listen(struct applicant *applicant, const struct secret *cluster_secret,
                          struct complaint *complaint);

/* Starts listening at [raft] listen for a sponsor that knows the join code. The host needs only its
 * private TLS key for this, and neither a certificate nor the cluster secret. */
enum err applicant_listen_with_code(struct applicant *applicant, struct complaint *complaint);

/* Creates the join code in applicant->code. The code is bound to the host's TLS key and to the
 * token's transport key. So call this after applicant_listen_with_code, and after applicant_begin
 * if the token needs the domain keys. Returns ERR_NO_MEMORY on failure. */
enum err applicant_create_code(struct applicant *applicant, struct complaint *complaint);

/* Waits for one connection from a sponsor, and carries out the enrolment on it. Returns ERR_OK when
 * the token holds the domain keys and the reply that says so has been sent. Returns ERR_NOT_YET
 * when the deadline has passed or `other_fd` is readable. `other_fd` may be -1. After any other
 * error, the complaint is a text for the host's operator, or is empty if there is nothing to
 * report. */
enum err applicant_answer_call(struct applicant *applicant, int other_fd, deadline_ms deadline,
                               struct complaint *complaint);

/* Prints a complaint from applicant_answer_call to stderr, and copies it to `shown`. Does nothing
 * if the complaint is empty or equals `shown`, so that a repeated failure is printed once. */
void applicant_show_complaint(const struct complaint *complaint, struct complaint *shown);

/* ---- The files that a host receives when it joins with a join code (host_files.c). */

/* Returns true if the host lacks its certificate, the authority's certificate or the cluster
 * secret. */
bool host_files_are_missing(const struct node_config *config);

/* Returns ERR_CONFIG if the host's certificate, the authority's certificate or the cluster secret
 * is missing, and this process may not create that file. */
enum err host_files_check_folders(const struct node_config *config, struct complaint *complaint);

/* Durably stores the files from `grant`. The host's certificate is stored if the grant has one. The
 * authority's certificate and the cluster secret are stored only if they are missing. The function
 * also adds [listen] advertise to the settings file if applications would otherwise have no address
 * for this node.
 *
 * host_files_are_missing stays true until the last missing file is durable. Returns ERR_IO if a
 * file cannot be written. */
enum err host_files_store(const struct node_config *config, const struct enrol_grant *grant,
                          struct complaint *complaint);

/* Puts the cluster secret and the address for applications from `grant` into the loaded `config`,
 * so that it agrees with what host_files_store has written. Returns ERR_NO_MEMORY on failure. */
enum err host_files_update_config(struct node_config *config, const struct enrol_grant *grant,
                                  struct complaint *complaint);
