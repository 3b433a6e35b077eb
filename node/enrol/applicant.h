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
#include "backend/domain/domain_list.h"
#include "node/config/config.h"
#include "node/enrol/message.h"
#include "raft/peer/introduction.h"

/* The advice for a token whose domain keys were made with its maker's tool. */
#define ADVICE_COPY_ADOPTED \
	"copy the cluster's new domain keys into it with its maker's tool (\"Adopting keys\" in " \
	"protection.md)"

/* A callback that durably stores the member `id` which the cluster has assigned to this host. It
 * runs before the host tells the cluster that it has joined. If the host joins with a join code,
 * `grant` is the encoded message in which the cluster sends certificates and the cluster secret,
 * and the callback must store these too. Otherwise `grant` is NULL. */
typedef enum err applicant_keeper(void *context, uint64_t id, const struct bytes *grant,
                                  struct complaint *complaint);

/* The state of a host that waits for its token to receive the domain keys, the keys that all the
 * cluster's tokens share to wrap applications' keys. The caller sets the fields from `config` to
 * `context`, and starts all other fields as zero. */
struct applicant {
	const struct node_config *config;

	/* The borrowed TLS credentials that sign this host's request for the cluster's shared
	 * wrapping keys, and verify the answer that brings these keys. If this is NULL, no
	 * signature is made or checked. */
	struct tls *tls;

	/* The member id in the host's state folder, or 0 if the host has none. */
	uint64_t id;

	/* True if the token may be enrolled beside the domains that it has. It then requests the
	 * keys as an empty token does, even if the cluster's domain is among them. */
	bool is_new_domain;

	/* True if the token reveals closed keys. Its request then says so. */
	bool reveals_keys;

	/* The callback that stores a new member's id, and its argument. If `keep` is NULL, the host
	 * cannot become a new member. */
	applicant_keeper *keep;
	void *context;

	/* True if the token holds the domain keys (the cluster's shared wrapping keys). The caller
	 * sets this field to true for a witness, a node that has no token and so needs no keys. */
	bool is_enrolled;

	/* The domains that applicant_inspect_token has found in the token. */
	struct domain_list domains;

	/* The open token, with the temporary RSA key under which it will receive the cluster's
	 * shared wrapping keys. applicant_begin sets this field. */
	struct enrolment *enrolment;

	/* This host's request for the domain keys (the cluster's shared wrapping keys).
	 * applicant_begin fills it. */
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

	/* The hash of the host's public TLS key, to which the join code is bound. That code is the
	 * text which the host shows, and which the administrator passes to the cluster to admit the
	 * host. */
	uint8_t tls_key_hash[SHA256_SIZE];

	/* The host's own certificate, if it has one, and a signing request for its key, in PEM. */
	struct buf certificate, csr;

	/* The join code, which the host shows and the administrator passes to the cluster to admit
	 * the host. applicant_create_code sets this field. */
	struct secret *code;
};

/* Opens the token and looks in it for domain keys, the wrapping keys that a cluster's tokens share.
 * Sets applicant->domains. If there is one, also sets applicant->is_enrolled, unless
 * applicant->is_new_domain is true. A token without domain keys is not an error. */
enum err applicant_inspect_token(struct applicant *applicant, const struct token_config *settings,
                                 struct complaint *complaint);

/* Returns the protection level of the newest domain that applicant_inspect_token has found, or
 * `fallback` if there is none. */
enum domain_level applicant_find_level(const struct applicant *applicant,
                                       enum domain_level fallback);

/* Prepares the token to receive the domain keys (the cluster's shared wrapping keys). Generates a
 * temporary RSA key in the token, under which another token will wrap these keys, and puts its
 * public key into applicant->request. `level` says how strongly this token is to protect the domain
 * keys. `so_pin` is NULL if `level` is DOMAIN_USER. The PINs and the texts in `token` must stay
 * valid until applicant_end. */
enum err applicant_begin(struct applicant *applicant, const struct token_config *token,
                         const struct secret *so_pin, enum domain_level level,
                         struct complaint *complaint);

/* Checks `text`, the answer to this host's request for the domain keys (the cluster's shared
 * wrapping keys), and imports these keys from it into the token. Unless `tls` is NULL, the answer
 * must be signed by a node that `tls` trusts. Sets applicant->is_enrolled on success. */
enum err applicant_take_answer(struct applicant *applicant, struct tls *tls,
                               const struct bytes *text, struct complaint *complaint);

/* Stops listening, closes the token that applicant_begin has opened, and frees all that `applicant`
 * owns. */
void applicant_end(struct applicant *applicant);

/* Starts listening at [raft] listen for the cluster node that will admit this host and bring it the
 * cluster's shared wrapping keys. That node must have a node's certificate and know
 * `cluster_secret`. The applicant borrows `cluster_secret`. */
enum err applicant_listen(struct applicant *applicant, const struct secret *cluster_secret,
                          struct complaint *complaint);

/* Starts listening at [raft] listen for the cluster node that will admit this host. That node must
 * know the join code, which this host shows and the administrator passes to the cluster. The host
 * needs only its private TLS key for this, and neither a certificate nor the cluster secret. */
enum err applicant_listen_with_code(struct applicant *applicant, struct complaint *complaint);

/* Creates the join code in applicant->code. The administrator passes this code to the cluster to
 * admit the host. The code is bound to the host's TLS key, so call applicant_listen_with_code
 * first. If the token does not hold the cluster's shared wrapping keys yet, also call
 * applicant_begin first. The code is then also bound to the temporary RSA key under which the token
 * will receive those keys. Returns ERR_NO_MEMORY on failure. */
enum err applicant_create_code(struct applicant *applicant, struct complaint *complaint);

/* Waits for one connection from a node of the cluster, and receives the domain keys (the cluster's
 * shared wrapping keys) on it if the token lacks them. Returns ERR_OK when the token holds these
 * keys and the reply that says so has been sent. Returns ERR_NOT_YET when the deadline has passed
 * or `other_fd` is readable. `other_fd` may be -1. After any other error, `complaint` holds a text
 * for the host's operator, or is empty if there is nothing to report. */
enum err applicant_answer_call(struct applicant *applicant, int other_fd, deadline_ms deadline,
                               struct complaint *complaint);

/* Prints the error message from applicant_answer_call to stderr, and copies it to `shown`. Does
 * nothing if the message is empty or equals `shown`, so that a repeated failure is printed once. */
void applicant_show_complaint(const struct complaint *complaint, struct complaint *shown);

/* ---- The files that a host receives when it joins with a join code (host_files.c). */

/* Returns true if the host lacks its certificate, the authority's certificate or the cluster
 * secret. */
bool host_files_are_missing(const struct node_config *config);

/* Returns ERR_CONFIG if the host's certificate, the authority's certificate or the cluster secret
 * is missing, and this process may not create that file. */
enum err host_files_check_folders(const struct node_config *config, struct complaint *complaint);

/* Durably stores the files in `grant`, the message that the cluster sends to a joining host. The
 * host's certificate is stored if the grant has one. The authority's certificate and the cluster
 * secret are stored only if they are missing. The function also adds [listen] advertise to the
 * settings file if applications would otherwise have no address for this node.
 *
 * host_files_are_missing stays true until the last missing file is durable. Returns ERR_IO if a
 * file cannot be written. */
enum err host_files_store(const struct node_config *config, const struct enrol_grant *grant,
                          struct complaint *complaint);

/* Puts the cluster secret and the address for applications from `grant`, the cluster's message to a
 * joining host, into the loaded `config`. The settings in memory then agree with the files that
 * host_files_store has written. Returns ERR_NO_MEMORY on failure. */
enum err host_files_update_config(struct node_config *config, const struct enrol_grant *grant,
                                  struct complaint *complaint);
