/* The objects of one key on their way into the slot: a private or secret key, a public key, and certificates.
 *
 * All checks come first, with the key as a session object. The public key is then stored before the private one, so that the next run knows every
 * object that an interrupted one has left. Of two runs at once, the one whose object is older goes on, and the other removes its own and looks again. */
#pragma once
#include "cli/key/import/chain.h"
#include "cli/key/import/key_parts.h"
#include "cli/key/import/neighbours.h"

#define IMPORT_ID_SIZE_MAX 128 /* bytes */
#define IMPORT_STEPS_MAX (2 + CHAIN_LENGTH_MAX)

/* A key that another token has wrapped. */
struct wrapped_key {
	struct buf bytes;
	CK_MECHANISM_TYPE mechanism;
	CK_OBJECT_HANDLE transport_key; /* a session object of the slot; 0: the key comes from a file */
};

struct import_step {
	const char *object;  /* "private key", "secret key", "public key", "certificate" or "authority" */
	const char *outcome; /* "created", "present" or "replaced" */
	X509 *certificate;   /* set for the last two objects; the chain owns it */
};

struct import {
	const char *source; /* for complaints */
	struct placement_request name;
	bool is_extractable;
	bool may_go_back; /* the certificate may replace a newer one */

	struct attribute_list key; /* the template of the private or secret key, without its name and protection; empty for a certificate alone */
	struct key_secrets secrets;
	struct wrapped_key wrapped;
	struct attribute_list public_key; /* may be empty */
	struct key_mark mark;
	struct chain chain;

	/* The result of import_store. */
	struct buf label, id;
	struct import_step steps[IMPORT_STEPS_MAX];
	size_t step_count;
	bool has_other_protection; /* the key was present, and its CKA_EXTRACTABLE is not the one asked for */
};

/* Makes the private or secret key as a session object. */
CK_RV import_try_key(const struct import *import, const struct key_session *session, CK_OBJECT_HANDLE *out);
/* The complaint for a failure of import_try_key. */
enum err import_explain_key(const struct import *import, CK_RV rv, struct complaint *complaint);
/* Creates the objects that the slot lacks. An earlier certificate of the key is destroyed, since Java takes only one for each CKA_ID. */
enum err import_store(struct import *import, const struct key_session *session, struct complaint *complaint);
void import_finish(struct import *import);

/* A certificate's subject as in RFC 4514, cut to fit. */
struct subject_text {
	char text[KEY_LABEL_SIZE_MAX + 1];
};
struct subject_text import_format_subject(const X509 *certificate);

/* ---- objects.c: the templates of an import's objects, and their creation. The label and id are those in import->label and import->id. */

/* Each makes a token object. If an older one has the same place, it is destroyed again, and *is_beaten is set. `is_first` says that the name is new,
 * so that the place is the label alone. */
CK_RV import_create_public_key(const struct import *import, const struct key_session *session, bool is_first, bool *is_beaten);
CK_RV import_create_key(const struct import *import, const struct key_session *session, bool is_first, bool *is_beaten);
/* The certificate at this index of the chain, unless the slot has it. *is_created tells which. */
CK_RV import_create_certificate(const struct import *import, const struct key_session *session, size_t index, bool *is_created);
