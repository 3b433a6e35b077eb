/* The parts of `craton certificate renew` (renew.c) and `craton client renew` (client_renew.c). */
#pragma once
#include "common/base/path.h"
#include "tools/cli/certificate/changeover.h"
#include "tools/cli/certificate/trust_view.h"

struct renew_job {
	const struct options *options;
	int64_t lifetime_s; /* 0: not given */
	struct trust_view view;
	struct changeover changeover; /* zeros with --output or --install */
	struct authority authority;   /* zeros until renew_open_key */
	enum err key_err; /* not ERR_OK: a key has failed to open, and no PIN is tried again */
	struct complaint key_failure;
};

/* renew.c: the command, and the nodes */

/* Writes the signing request to the folder of --output. */
enum err renew_save_request(const struct renew_job *job, const struct identity *identity,
                            struct bytes request, struct complaint *complaint);
/* Reads the certificate from the folder of --install, and verifies it under `authorities`.
 * ERR_NOT_FOUND: there is no such file. */
enum err renew_read_chain(const struct renew_job *job, const struct identity *identity,
                          const pki_certificates *authorities, pki_certificates **chain,
                          struct complaint *complaint);
void renew_print_line(const pki_certificates *chain);
/* The same, and the facts for --json. */
void renew_print_result(const pki_certificates *chain);

/* renew_admin.c: does nothing, but says so, unless the administrator's certificate and key are in
 * the authority's folder. */
enum err renew_admin(struct renew_job *job, struct complaint *complaint);
/* renew_requests.c: reports each request that fails, and goes on. */
enum err renew_requests(struct renew_job *job, struct complaint *complaint);

/* renew_signer.c */

/* For --due. ERR_NOT_YET, without a complaint: it is not due. Another error: the folder's
 * authorities do not accept the chain for this identity, or it would cross a change of authority
 * that is not planned. */
enum err renew_check_due(const struct renew_job *job, pki_certificates *chain,
                         const struct identity *identity, struct complaint *complaint);
/* Opens job->authority, or job->changeover.signer, the first time. */
enum err renew_open_key(struct renew_job *job, bool is_previous, struct complaint *complaint);
struct renew_order {
	const struct identity *identity;
	/* with --due, it has passed renew_check_due, and gives the lifetime */
	const pki_certificates *present;
	EVP_PKEY *key;
	/* the signing request of that key, for --sign-command; it asks for nothing but the
	 * identity */
	struct bytes request;
};
enum err renew_sign(struct renew_job *job, const struct renew_order *order,
                    pki_certificates **chain, struct complaint *complaint);

/* renew_holder.c */

struct holder_files {
	struct path authority, certificate, key;
};
/* `admin` has the holder's certificate, from these files. */
enum err renew_holder(struct admin *admin, const struct holder_files *files,
                      struct complaint *complaint);
/* Puts `chain` in the place of `present`. `key` is its key; NULL: that stays. */
enum err renew_replace_files(const char *certificate_file, const char *key_file,
                             const pki_certificates *present, const pki_certificates *chain,
                             const EVP_PKEY *key, struct complaint *complaint);
