/*
 * Declarations shared by the files of `craton certificate renew` (renew.c) and `craton client
 * renew` (client_renew.c).
 */
#pragma once
#include "tools/cli/certificate/renew_files.h"
#include "common/base/path.h"
#include "tools/cli/certificate/changeover.h"
#include "tools/cli/certificate/trust_view.h"

/* The state of one run of `craton certificate renew`. */
struct renew_job {
	const struct options *options;

	/* The requested lifetime of new certificates in seconds, or 0 if no option gives it. */
	int64_t lifetime_s;

	struct trust_view view;

	/*
	 * The state of the authority's folder. It is opened only with --due or --sign-command, and
	 * is all zeros otherwise.
	 */
	struct changeover changeover;

	/* The authority that signs the new certificates. It is all zeros until renew_open_key. */
	struct authority authority;

	/*
	 * The error with which an authority's key failed to open, or ERR_OK. After a failure no key
	 * is opened again, so that a wrong PIN is tried only once.
	 */
	enum err key_err;

	/* The complaint that goes with `key_err`. */
	struct complaint key_failure;

	/* The number of renewals that wait for an administrator because of a contest. */
	size_t contested_count;

	/* The result of renew_check_authority_ready, at the end of a run with --due. */
	bool is_ready;
};

/* renew.c has the command itself, and renews the nodes' certificates. */

/*
 * Writes the signing request of `identity` to the folder that --output names, and prints its path.
 */
enum err renew_save_request(const struct renew_job *job, const struct identity *identity,
                            struct bytes request, struct complaint *complaint);

/*
 * Reads the new certificate of `identity` from the folder that --install names, and verifies it
 * against `authorities`. The caller frees `*chain`. Returns ERR_NOT_FOUND if the folder has no such
 * file.
 */
enum err renew_read_chain(const struct renew_job *job, const struct identity *identity,
                          const pki_certificates *authorities, pki_certificates **chain,
                          struct complaint *complaint);

/* Prints a line that says whose certificate was renewed, and until when `chain` is valid. */
void renew_print_line(const pki_certificates *chain);

/* Calls renew_print_line, and also adds the certificate to the result for --json. */
void renew_print_result(const pki_certificates *chain);

/*
 * Renews the certificate of the administrator who runs the command (renew_admin.c). If the
 * certificate and its key are not two files in the authority's folder, it only prints a note.
 */
enum err renew_admin(struct renew_job *job, struct complaint *complaint);

/* Returns true if the administrator's certificate and key are two files in the authority's folder.
 */
bool renew_admin_has_files(const struct trust_view *view);

/*
 * Signs the renewal requests that `craton client renew` has left in the cluster (renew_requests.c).
 * It reports each request that fails, continues with the others, and then returns ERR_REFUSED.
 * A contested request is left unsigned, with a warning.
 */
enum err renew_requests(struct renew_job *job, struct complaint *complaint);

/* renew_signer.c */

/*
 * Decides whether --due renews the certificate `chain`, and returns ERR_OK if so. Returns
 * ERR_NOT_YET, without a complaint, if the certificate is not due. Returns another error if the
 * folder's authorities do not accept the chain for `identity`, or if the renewal would cross a
 * change of authority that was not declared with --planned.
 */
enum err renew_check_due(const struct renew_job *job, pki_certificates *chain,
                         const struct identity *identity, struct complaint *complaint);

/*
 * Opens the key of job->authority, or that of job->changeover.signer if `is_previous` is true. A
 * key is opened only once. Returns ERR_CONFIG if this or an earlier attempt has failed.
 */
enum err renew_open_key(struct renew_job *job, bool is_previous, struct complaint *complaint);

/* The description of one certificate that renew_sign is to issue. */
struct renew_order {
	const struct identity *identity;

	/*
	 * The certificate to replace. With --due it must have passed renew_check_due, and it
	 * determines the default lifetime of the new certificate.
	 */
	const pki_certificates *present;

	/* The key to certify. */
	EVP_PKEY *key;

	/*
	 * The signing request for `key`, which is passed to --sign-command. It must come from
	 * pki_csr_create or pki_csr_rebuild.
	 */
	struct bytes request;
};

/*
 * Issues the certificate of `order`, with the authority's key or through --sign-command. The caller
 * frees `*chain`.
 */
enum err renew_sign(struct renew_job *job, const struct renew_order *order,
                    pki_certificates **chain, struct complaint *complaint);

/*
 * Checks the value of --sign-command without running it. Returns ERR_CONFIG if the shell cannot
 * parse it, or if it begins with the plain name of a program that this process cannot run.
 */
enum err renew_check_sign_command(const char *command, struct complaint *complaint);

/* renew_holder.c */

/* The paths of the TLS files of a client, an auditor or a backup host. */
struct holder_files {
	struct path authority, certificate, key;
};

/*
 * Takes the next step in renewing the certificate of a client, an auditor or a backup host. It
 * leaves a request in the cluster if the certificate is due, or installs the answer to an earlier
 * request. `admin` must use the certificate in `files`.
 */
enum err renew_holder(struct admin *admin, const struct options *options,
                      const struct holder_files *files, struct complaint *complaint);

/* renew_readiness.c */

/* Returns true if this process could install a holder's next certificate, and warns otherwise. */
bool renew_check_holder_ready(const struct holder_files *files);

/*
 * Returns true if this process could sign, and install the administrator's next certificate,
 * without a terminal. It warns otherwise.
 */
bool renew_check_authority_ready(const struct renew_job *job);

/* Returns ERR_CONFIG if --strict was given, and the result `is_ready` of such a check is false. */
enum err renew_require_ready(const struct options *options, bool is_ready,
                             struct complaint *complaint);
