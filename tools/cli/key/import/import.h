/* The objects of one key on their way into the slot: a private or secret key, a public key, and
 * certificates.
 *
 * All checks come first, with the key as a session object. The public key is then stored before the
 * private one, so that the next run knows every object that an interrupted one has left. Of two
 * runs at once, the one whose object is older goes on, and the other removes its own and looks
 * again. */
#pragma once
#include "common/base/text/json_output.h"
#include "tools/cli/key/import/chain.h"
#include "tools/cli/key/import/neighbours.h"
#include "tools/cli/key/kind.h"

#define IMPORT_SECRET_SIZE_MAX 1024 /* bytes */
#define IMPORT_STEPS_MAX (2 + CHAIN_LENGTH_MAX)

/* A key that another token has wrapped. */
struct wrapped_key {
	struct buf bytes;
	CK_MECHANISM_TYPE mechanism;
	/* a session object of the slot; 0: the key comes from a file */
	CK_OBJECT_HANDLE transport_key;
};

struct import_step {
	/* "private key", "secret key", "public key", "certificate" or "authority" */
	const char *object;
	const char *outcome; /* "created", "present" or "replaced" */
	X509 *certificate;   /* set for the last two objects; the chain owns it */
};

struct import {
	const char *source; /* for complaints */
	struct placement_request name;
	bool is_extractable;
	/* the certificate may replace a newer one, or one that is valid now if it is not */
	bool may_go_back;

	/* the template of the private or secret key, without its name and protection; empty for a
	 * certificate alone */
	struct attribute_list key;
	struct key_secrets secrets;
	struct wrapped_key wrapped;
	struct attribute_list public_key; /* may be empty */
	struct key_mark mark;
	struct certificate_chain chain;
	struct version_label version_label; /* name.label may point into it */

	/* The result of import_store. */
	struct neighbours keys, certificates; /* the objects that the slot had under this name */
	struct bytes label, id;               /* they point into `name` or these objects */
	struct import_step steps[IMPORT_STEPS_MAX];
	size_t step_count;
	CK_OBJECT_HANDLE own_public; /* the public key, if this run has created it */
	/* sentences: on certificates that were removed or moved, and on all else that the user must
	 * know */
	json_t *changes, *notes;
};

/* Makes the private or secret key as a session object. */
CK_RV import_try_key(const struct import *import, const struct key_session *session,
                     CK_OBJECT_HANDLE *out);
/* The complaint for a failure of import_try_key. */
enum err import_explain_key(const struct import *import, CK_RV rv, struct complaint *complaint);
/* Creates the objects that the slot lacks. The result tells of removed and moved certificates after
 * an error, too. */
enum err import_store(struct import *import, const struct key_session *session,
                      struct complaint *complaint);
void import_finish(struct import *import);
void import_add_step(struct import *import, const char *object, bool is_created, X509 *certificate);
void import_say(json_t *sentences, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* A name as in RFC 4514, cut to fit. */
struct subject_text {
	char text[KEY_LABEL_SIZE_MAX + 1];
};
struct subject_text import_format_name(const X509_NAME *name);
struct subject_text import_format_subject(const X509 *certificate);

/* certificates.c: stores the chain, makes its authorities the first of their names, and destroys
 * the certificate that it renews. */
enum err import_store_certificates(struct import *import, const struct key_session *session,
                                   struct bytes key_label, struct complaint *complaint);

/* secret_key.c: reads import->source as an AES or HMAC key, by --type, --format and
 * --mechanisms. */
enum err import_read_secret(struct import *import, const struct options *options,
                            struct complaint *complaint);
/* Pure. *format is "hex", "base64" or "raw"; NULL becomes the first of these that fits. ERR_CONFIG
 * for a wrong size, and if another reading is as likely. The caller destroys *out, also after an
 * error. */
enum err import_parse_secret(const char *source, struct bytes content, const struct key_kind *kind,
                             const char **format, struct secret **out, struct complaint *complaint);
/* Call it before import_store for a secret key. An AES key whose given `id` is that of a version
 * comes from escrow: it only unwraps, and joins the other versions under a label of its own. No
 * other key may take a master key's name. */
enum err import_place_version(struct import *import, const struct key_session *session,
                              const struct key_id *id, struct complaint *complaint);

/* ---- objects.c: the templates of an import's objects, and their creation. The label and id are
 * those in import->label and import->id. */

/* If an older private key has the label, the new one is destroyed again, and *is_beaten is set. */
CK_RV import_create_key(const struct import *import, const struct key_session *session,
                        bool *is_beaten);
/* These create an object unless the slot has it, in which case *created is 0 or false. `label` is
 * NULL for an authority. */
CK_RV import_create_public_key(const struct import *import, const struct key_session *session,
                               CK_OBJECT_HANDLE *created);
CK_RV import_create_certificate(const struct import *import, const struct key_session *session,
                                X509 *certificate, const struct bytes *label, bool *is_created);
