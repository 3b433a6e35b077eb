/*
 * An escrow file is a copy of a secret key, wrapped with RSA-OAEP for a recipient whose private key
 * is kept outside the cluster. The file holds only the ciphertext, so `openssl pkeyutl -decrypt`
 * can open it. A spare file beside it has a second encryption, in case the token has got the first
 * wrong. Files of releases up to 0.6.0 have no spare.
 *
 * A version remembers its recipient, whose hash is the CKA_ID in its CKA_UNWRAP_TEMPLATE. That
 * template cannot be changed, and has no effect on a key that does not unwrap. Versions of releases
 * up to 0.6.0 lack it, so only the name of their escrow file tells their recipient.
 */
#pragma once
#include "common/base/text/json_result.h"
#include "tools/cli/key/recipient.h"
#include "tools/keys/version.h"
#include <limits.h>

struct escrow {
	struct key_recipient recipient;

	/* The absolute path of the folder for the escrow files. */
	char folder[PATH_MAX];
};

/*
 * Reads the recipient from `recipient_file`, and creates `folder` if it is missing. If `folder` is
 * NULL, the current folder is used. Returns ERR_CONFIG if the recipient is unusable or the folder
 * is not writable.
 */
enum err escrow_open(const char *recipient_file, const char *folder, struct escrow *out,
                     struct complaint *complaint);

struct escrow_file {
	/* The file's path, which has the form FOLDER/LABEL-ID-RECIPIENT.HASH.escrow. */
	char path[PATH_MAX + 128];

	/* The spare's path. escrow_find_file sets `has_spare` if that file exists. */
	char spare_path[PATH_MAX + 128 + sizeof RECIPIENT_SPARE_ENDING];
	bool has_spare;

	/* The hash function that OAEP has used, by its name in OpenSSL. */
	const char *hash;
};

/*
 * Returns true, and fills `out`, if the folder has an escrow file for this recipient and for the
 * key version with this label and id.
 */
bool escrow_find_file(const struct escrow *escrow, const char *label, const struct key_id *id,
                      struct escrow_file *out);

enum escrow_match { ESCROW_UNKNOWN_RECIPIENT, ESCROW_SAME_RECIPIENT, ESCROW_OTHER_RECIPIENT };

/* Tells whether `version` of the key `label` is in escrow for the recipient of `escrow`. */
CK_RV escrow_compare_recipient(const struct escrow *escrow, const struct key_session *session,
                               const char *label, const struct key_version *version,
                               enum escrow_match *out);

/* Returns the spare's path for --json, or null if there is no spare. `file` may be NULL. */
json_t *escrow_format_spare(const struct escrow_file *file);

/*
 * Wraps `key`, which must be extractable, for the recipient, and writes the escrow file and its
 * spare. When it returns ERR_OK, both have been synced to the disk.
 */
enum err escrow_write_file(const struct escrow *escrow, const struct key_session *session,
                           CK_OBJECT_HANDLE key, const char *label, const struct key_id *id,
                           struct complaint *complaint);

/*
 * Deletes the escrow file of a key version and its spare, if they exist. Use it only for a version
 * that was never stored in the slot, or never activated.
 */
void escrow_remove_file(const struct escrow *escrow, const char *label, const struct key_id *id);
