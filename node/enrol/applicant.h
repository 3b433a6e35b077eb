/* The side of an enrolment whose token needs the domain keys (message.h). A terminal carries its
 * request and the answer as texts; the cluster calls it at [raft] listen, where its node will
 * listen later. */
#pragma once
#include "node/config/config.h"
#include "node/enrol/message.h"
#include "raft/peer/introduction.h"

/* Makes the member's id durable, and with a join code the grant, before the cluster hears of
 * success. `grant` is the message, or NULL. */
typedef enum err applicant_keeper(void *context, uint64_t id, const struct bytes *grant,
                                  struct complaint *complaint);

struct applicant {
	/* Set by the caller; all other fields start as zero. */
	const struct node_config *config;
	/* borrowed; signs the request and checks the answer. NULL: neither is signed */
	struct tls *tls;
	uint64_t id;            /* the id in the host's state folder; 0: it has none */
	applicant_keeper *keep; /* NULL: the host cannot become a new member */
	void *context;

	/* the token holds the keys of `domain`; the caller sets it for a witness */
	bool is_enrolled;
	uint8_t domain[DOMAIN_ID_SIZE];
	struct enrolment *enrolment;
	struct enrol_request request;
	char sponsor[IDENTITY_NAME_MAX + 1]; /* the node that called or answered last */
	bool has_failed;                     /* `keep` has failed, so further calls are of no use */

	struct enrol_listener *listener;
	struct introducer introducer;
	struct tls *provisional_tls; /* this and the rest: with a join code only */
	uint8_t tls_key_hash[SHA256_SIZE];
	struct buf certificate, csr;
	struct secret *code;
};

/* Sets is_enrolled and domain if the token holds a domain's keys. */
enum err applicant_inspect_token(struct applicant *applicant, const struct token_config *settings,
                                 struct complaint *complaint);
/* Makes the transport key in the token, and so the request. `so_pin` is NULL at level user. PINs
 * and settings must last until applicant_end. */
enum err applicant_begin(struct applicant *applicant, const struct token_config *token,
                         const struct secret *so_pin, enum domain_level level,
                         struct complaint *complaint);
/* Checks the text of an answer, with `tls` as in enrol_answer_read, and imports the domain keys. */
enum err applicant_take_answer(struct applicant *applicant, struct tls *tls,
                               const struct bytes *text, struct complaint *complaint);
void applicant_end(struct applicant *applicant);

/* Listens for a caller that has a node's certificate and `cluster_secret`, which is borrowed. */
enum err applicant_listen(struct applicant *applicant, const struct secret *cluster_secret,
                          struct complaint *complaint);
/* Listens for a caller that knows the join code. The host needs only its TLS key. */
enum err applicant_listen_with_code(struct applicant *applicant, struct complaint *complaint);
/* Sets `code`, once the token has been inspected and has its transport key. */
enum err applicant_create_code(struct applicant *applicant, struct complaint *complaint);
/* Waits for one call and answers it. ERR_OK: the token holds the keys, and the sponsor was told.
 * ERR_NOT_YET: `other_fd` (-1: none) is readable, or the deadline has passed. After any other error
 * the complaint is for the host's operator, or is empty. */
enum err applicant_answer_call(struct applicant *applicant, int other_fd, deadline_ms deadline,
                               struct complaint *complaint);
/* Shows such a complaint on stderr, unless it is empty or repeats `shown`, the last one. */
void applicant_show_complaint(const struct complaint *complaint, struct complaint *shown);

/* ---- host_files.c: the files that a host gets for its join code */

/* Whether the certificate, the authority's file or the cluster secret does not exist. */
bool host_files_are_missing(const struct node_config *config);
/* ERR_CONFIG if this process could not store them. */
enum err host_files_check_folders(const struct node_config *config, struct complaint *complaint);
/* Stores those that are missing, a certificate that the grant has, and [listen] advertise if
 * applications have no address. The files count as missing until the last one is durable.
 * ERR_IO. */
enum err host_files_store(const struct node_config *config, const struct enrol_grant *grant,
                          struct complaint *complaint);
/* Gives the loaded settings the cluster secret and the address that host_files_store has written.
 * ERR_NO_MEMORY. */
enum err host_files_update_config(struct node_config *config, const struct enrol_grant *grant,
                                  struct complaint *complaint);
