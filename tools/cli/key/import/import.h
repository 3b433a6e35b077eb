/*
 * `craton key import` stores the objects of one key in the slot: a private or secret key, a public
 * key, and certificates.
 *
 * All checks come first, and use the key as a session object. The public key is stored before the
 * private key, so that a repeated command can find every object that an interrupted one has left.
 * If two commands run at once, the one with the older object continues. The other removes its own
 * object and searches the slot again.
 */
#pragma once
#include "common/base/text/json_output.h"
#include "tools/cli/key/import/chain.h"
#include "tools/cli/key/import/neighbours.h"
#include "tools/cli/key/kind.h"

/* The size of the largest secret key that can be imported from a file, in bytes. */
#define IMPORT_SECRET_SIZE_MAX 1024

/* The most objects in a result. A key from another token may have several chains. */
#define IMPORT_STEPS_MAX 300

/* The result for one object of an import, as the command reports it. */
struct import_step {
	/*
	 * The kind of object: "private key", "secret key", "public key", "certificate" or
	 * "authority".
	 */
	const char *object;

	/* The outcome for the object: "created", "present" (it was there before) or "replaced". */
	const char *outcome;

	/*
	 * The certificate, if the object is a "certificate" or an "authority". import.chain owns
	 * it.
	 */
	X509 *certificate;
};

struct import {
	/* The name of the key's origin, such as its file, for use in complaints. */
	const char *source;

	/* The label and the CKA_ID that the objects should get. */
	struct placement_request name;

	bool is_extractable;

	/*
	 * True with --force. The certificate may then replace a newer one, and may replace a valid
	 * one although it is not currently valid itself.
	 */
	bool may_go_back;

	/*
	 * The template of the private or secret key, without the label, the id and the protection
	 * attributes such as CKA_SENSITIVE. It is empty if only a certificate is imported.
	 */
	struct attribute_list key;

	struct key_secrets secrets;

	/* The attributes of the public key. The list is empty if there is no known public key. */
	struct attribute_list public_key;

	/* The fingerprint by which the key is recognised among the slot's objects. */
	struct key_mark mark;

	struct certificate_chain chain;

	/*
	 * The storage for a label that import_place_version chooses. name.label may point into it.
	 */
	struct version_label version_label;

	/*
	 * The keys and the certificates that import_store has found in the slot with the same
	 * label, id or public key. import_store also sets all following fields.
	 */
	struct neighbours keys, certificates;

	/*
	 * The label and CKA_ID that the import uses. They point into `name`, `keys` or
	 * `certificates`.
	 */
	struct bytes label, id;

	/* True if the certificate's key is in the slot as a resident key. */
	bool has_resident_key;

	struct import_step steps[IMPORT_STEPS_MAX];
	size_t step_count;

	/* The handle of the public key if this command has created it, and otherwise 0. */
	CK_OBJECT_HANDLE own_public;

	/*
	 * Two JSON arrays of sentences for the user. `changes` reports certificates that were
	 * removed or moved, and `notes` has everything else.
	 */
	json_t *changes, *notes;
};

/* Creates the private or secret key as a session object, to test whether the slot accepts it. */
CK_RV import_try_key(const struct import *import, const struct key_session *session,
                     CK_OBJECT_HANDLE *out);

/*
 * Turns `rv`, the result of import_try_key, into an error and a complaint. Returns ERR_OK for
 * CKR_OK.
 */
enum err import_explain_key(const struct import *import, CK_RV rv, struct complaint *complaint);

/*
 * Creates those objects of the import that the slot does not have yet. import->changes reports the
 * certificates that were removed or moved, also after an error. Returns ERR_REFUSED if the slot
 * has the key with another protection than the import asks for.
 */
enum err import_store(struct import *import, const struct key_session *session,
                      struct complaint *complaint);

/* Returns ERR_REFUSED, and names the difference, if the key in the slot `is_extractable` against
 * the import's option. */
[[nodiscard]] enum err import_check_extractable(const struct import *import, bool is_extractable,
                                                struct complaint *complaint);

void import_finish(struct import *import);

/* Appends an entry to import->steps, with the outcome "created" or "present". */
void import_add_step(struct import *import, const char *object, bool is_created, X509 *certificate);

/* Formats a sentence for the user, and appends it to the JSON array `sentences`. */
void import_say(json_t *sentences, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Prints each sentence on a line that begins with `prefix`. */
void import_print_sentences(FILE *out, const char *prefix, const json_t *sentences);

/* An X.509 name as a string in the form of RFC 4514, cut to the length of a label. */
struct subject_text {
	char text[KEY_LABEL_SIZE_MAX + 1];
};
struct subject_text import_format_name(const X509_NAME *name);
struct subject_text import_format_subject(const X509 *certificate);

/*
 * Stores import->chain in the slot, and destroys the certificate that the new one renews
 * (certificates.c). `key_label` is the label of the key in the slot.
 *
 * Java takes the oldest certificate with an issuer's name. So older certificates with the name of
 * one of the chain's authorities are moved behind it, by copying and destroying them.
 */
enum err import_store_certificates(struct import *import, const struct key_session *session,
                                   struct bytes key_label, struct complaint *complaint);

/* Does the same for the chain's authorities alone, when the key's certificate is in the slot. */
enum err import_store_authorities(struct import *import, const struct key_session *session,
                                  struct complaint *complaint);

/*
 * Reads the file import->source as an AES or HMAC key, following --type, --format and --mechanisms
 * (secret_key.c). Returns ERR_CONFIG if the file or an option is unusable.
 */
enum err import_read_secret(struct import *import, const struct options *options,
                            struct complaint *complaint);

/*
 * Decodes `content` as a secret key of this `kind`, without any I/O. `*format` is "hex", "base64"
 * or "raw". If it is NULL, it is set to the first of these that fits.
 *
 * Returns ERR_CONFIG if the size is wrong, or if no format was given and another reading is as
 * likely. The caller destroys `*out`, also after an error.
 */
enum err import_parse_secret(const char *source, struct bytes content, const struct key_kind *kind,
                             const char **format, struct secret **out, struct complaint *complaint);

/*
 * Chooses the label of a secret key with regard to the master keys in the slot. Call it before
 * import_store.
 *
 * An AES key whose `id` has the form of a master key version's id comes from escrow. It may only
 * decrypt, and joins the other versions under a label of its own. Any other new key is refused
 * (ERR_REFUSED) if it has the name of a master key.
 */
enum err import_place_version(struct import *import, const struct key_session *session,
                              const struct key_id *id, struct complaint *complaint);

/*
 * objects.c builds the templates of an import's objects, and creates the objects. They get the
 * label import->label and the CKA_ID import->id.
 */

/*
 * Returns the key type under which the token of `session` stores keys of `type`. Tokens that follow
 * the drafts of PKCS#11 3.0, such as SoftHSM, give X25519 and X448 the type of Edwards' curves.
 */
CK_KEY_TYPE import_adapt_key_type(const struct key_session *session, CK_KEY_TYPE type);

/*
 * Creates the private or secret key as a token object. If an older key of the same class has the
 * label, for example from a concurrent import, it destroys the new key again and sets `*is_beaten`.
 */
CK_RV import_create_key(const struct import *import, const struct key_session *session,
                        bool *is_beaten);

/*
 * Creates the public key and sets `*created` to its handle, unless the slot has the key already. In
 * that case `*created`, which the caller initialises to 0, stays 0.
 */
CK_RV import_create_public_key(const struct import *import, const struct key_session *session,
                               CK_OBJECT_HANDLE *created);

/*
 * Creates an object for `certificate` unless the slot has it already, and sets `*is_created`
 * accordingly. `label` is NULL for an authority, which is labelled with its subject and gets no id.
 */
CK_RV import_create_certificate(const struct import *import, const struct key_session *session,
                                X509 *certificate, const struct bytes *label, bool *is_created);
