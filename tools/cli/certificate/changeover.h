/* The authority's folder during a change of authority. Beside authority.pem and authority.key it
 * then has:
 *
 *   next-authority.pem, .key       a new authority that not every node trusts yet; the user may put
 *                                  its key there
 *   previous-authority.pem, .key   the old authorities and their key, from `authority add` until
 *                                  `authority remove`
 *   planned-authority.pem          the new authorities, if the operator has said that the old key
 *                                  is safe
 *
 * authority.pem lists old and new, and authority.key is the new key, or is absent for a company's
 * PKI. Every step can be repeated after a kill. */
#pragma once
#include "common/pki/authority.h"

struct changeover {
	struct authority_files present, next, previous, planned;
	pki_certificates *trusted; /* authority.pem */
	pki_certificates *old;     /* previous-authority.pem; NULL: no change is under way */
	/* the key that the nodes have known longest; zeros until changeover_open_signer, or if the
	 * folder has none */
	struct authority signer;
	const char *passphrase_file;
};

/* Close `out` in any case. */
enum err changeover_open(const struct authority_files *files, const char *passphrase_file,
                         struct changeover *out, struct complaint *complaint);
/* Asks for a passphrase or PIN, the first time. */
enum err changeover_open_signer(struct changeover *changeover, struct complaint *complaint);
void changeover_close(struct changeover *changeover);

/* The authorities to add: those of `file`, or if that is NULL a new one of our own, or those of the
 * change that is under way. ERR_CONFIG if `file` would begin a second change. */
enum err changeover_prepare(struct changeover *changeover, const char *file,
                            pki_certificates **added, struct complaint *complaint);
/* Every node trusts `added`. From now on the folder does too, and the old key issues no more. */
enum err changeover_begin(struct changeover *changeover, const pki_certificates *added,
                          struct complaint *complaint);
/* Lets automatic renewal go on to `added`; NULL: to none. */
enum err changeover_plan(const struct changeover *changeover, const pki_certificates *added,
                         struct complaint *complaint);
/* The step from a certificate to its successor: within the present authority, or from the old one
 * to the new. */
enum changeover_step { CHANGEOVER_NONE, CHANGEOVER_PLANNED, CHANGEOVER_BARRED };
enum changeover_step changeover_judge(const struct changeover *changeover, pki_certificates *chain);
/* No node trusts `removed` any more. That completes the change if no old authority is left, and
 * undoes it if no new one is. */
enum err changeover_remove(struct changeover *changeover, const pki_certificates *removed,
                           struct complaint *complaint);
