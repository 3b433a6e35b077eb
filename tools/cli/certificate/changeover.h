/*
 * Manages the files in the certificate authority's folder while the cluster changes over to a new
 * authority. Beside authority.pem and authority.key, the folder can then hold:
 *
 * - next-authority.pem and .key: a new authority that not every node trusts yet. The user may put
 *   its key there.
 * - previous-authority.pem and .key: the old authorities and their key, from `craton authority add`
 *   until `craton authority remove`.
 * - planned-authority.pem: the new authorities, if the operator has declared that the old key is
 *   safe.
 *
 * During the change, authority.pem lists both old and new authorities. authority.key is the new
 * key, or is absent if the new authority is a company's PKI. Every step can be repeated after the
 * command was killed.
 */
#pragma once
#include "common/pki/authority.h"

struct changeover {
	/*
	 * The paths of the .pem and .key files of authority, next-authority, previous-authority and
	 * planned-authority, in this order.
	 */
	struct authority_files present, next, previous, planned;

	/* The certificates in authority.pem. */
	pki_certificates *trusted;

	/* The certificates in previous-authority.pem, or NULL if no change is under way. */
	pki_certificates *old;

	/*
	 * The authority that the nodes have trusted longest, with its key. It is all zeros until
	 * changeover_open_signer is called, and if the folder has no key.
	 */
	struct authority signer;

	const char *passphrase_file;
};

/*
 * Reads the present and the previous authorities from the folder of `files`. The caller calls
 * changeover_close also after an error.
 */
enum err changeover_open(const struct authority_files *files, const char *passphrase_file,
                         struct changeover *out, struct complaint *complaint);

/*
 * Opens the key of changeover->signer, and may ask for its passphrase or PIN. Does nothing if the
 * key is already open, or if the folder has none.
 */
enum err changeover_open_signer(struct changeover *changeover, struct complaint *complaint);

void changeover_close(struct changeover *changeover);

/*
 * Sets `*added` to the authorities that the nodes must be told to trust. The caller frees them.
 * They are read from `file`. If `file` is NULL, they are those of the change that is under way, or
 * else a newly created authority. Returns ERR_CONFIG if `file` is unusable or would begin a second
 * change.
 */
enum err changeover_prepare(struct changeover *changeover, const char *file,
                            pki_certificates **added, struct complaint *complaint);

/*
 * Makes `added` the folder's present authorities, and stops the old key from issuing certificates.
 * Call it once every node trusts `added`.
 */
enum err changeover_begin(struct changeover *changeover, const pki_certificates *added,
                          struct complaint *complaint);

/*
 * Allows automatic renewal to move certificates from the old authority to `added`, by writing
 * planned-authority.pem. If `added` is NULL, the permission is withdrawn.
 */
enum err changeover_plan(const struct changeover *changeover, const pki_certificates *added,
                         struct complaint *complaint);

/*
 * Says whether renewing a certificate would move it from the old authority to the new one. With
 * CHANGEOVER_NONE it would not. With CHANGEOVER_PLANNED it would, and changeover_plan has allowed
 * that. With CHANGEOVER_BARRED it would, but it must be renewed by hand.
 */
enum changeover_step { CHANGEOVER_NONE, CHANGEOVER_PLANNED, CHANGEOVER_BARRED };

/* Returns whether renewing `chain` crosses a change of authority, and whether that is allowed. */
enum changeover_step changeover_judge(const struct changeover *changeover, pki_certificates *chain);

/*
 * Removes the authorities `removed` from the folder. Call it once no node trusts them. If no old
 * authority is left, this completes the change. If no new authority is left, it undoes the change.
 */
enum err changeover_remove(struct changeover *changeover, const pki_certificates *removed,
                           struct complaint *complaint);
