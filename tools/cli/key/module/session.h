/* A read/write session on the slot of a `craton key` command, logged in as the user. Functions that
 * return CK_RV leave the message to key_explain. */
#pragma once
#include "tools/cli/key/module/module.h"
#include "common/pki/key_name.h"
#include "tools/keys/slot.h"
#include "common/cryptoki/attributes.h"

#define KEY_LABEL_SIZE_MAX 255 /* bytes, of a label that these commands give to a key */

/* The functions on objects need only `p11` and `handle`, so they also serve a session of another
 * module. */
struct key_session {
	CK_FUNCTION_LIST *p11;
	const struct craton_functions *craton; /* may be NULL */
	CK_SESSION_HANDLE handle;
	CK_SLOT_ID slot;
	char slot_label[33], serial[17];
	struct module_settings settings;
};
/* The session as the module `keys` takes it. */
#define KEY_SLOT(session) \
	(&(const struct key_slot){ (session)->p11, (session)->craton, (session)->handle })

/* Uses --conf and --module. The slot is that of --slot, the URI or the settings; ERR_CONFIG if the
 * URI does not fit it. The PIN comes from --pin-file, the URI's pin-source, $CRATON_PIN or the
 * terminal. `name` may be NULL. Close the session after an error, too. */
enum err key_session_open(const struct options *options, const struct key_name *name,
                          struct key_session *out, struct complaint *complaint);
void key_session_close(struct key_session *session);

/* For a command that acts on what it reads: waits for a majority, after which the session sees all
 * earlier changes. */
enum err key_session_require_current(const struct key_session *session,
                                     struct complaint *complaint);
/* For a command that only reads: says on stderr if the session's view may be out of date. Call it
 * before reading. */
void key_session_warn_if_stale(const struct key_session *session);
/* For a command that the slot has answered with CKR_KEY_FUNCTION_NOT_PERMITTED: ERR_REFUSED if the
 * client's rights are the cause, else ERR_OK. */
enum err key_session_explain_rights(const struct key_session *session, struct complaint *complaint);

/* For a label that is about to be given to a key: not empty, not too long, no control characters,
 * and no URI. ERR_CONFIG. */
enum err key_label_check(const char *label, struct complaint *complaint);

/* Those of at most ATTRIBUTES_MAX `types` that the object has, shows and has not left empty. `out`
 * is empty after an error. */
CK_RV key_session_read(const struct key_session *session, CK_OBJECT_HANDLE object,
                       const CK_ATTRIBUTE_TYPE *types, size_t count, struct attribute_list *out);
