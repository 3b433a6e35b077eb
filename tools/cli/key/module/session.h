/*
 * The PKCS#11 session of a `craton key` command. It is a read/write session on the slot, logged in
 * as the user. Functions that return a CK_RV write no complaint, so the caller passes their result
 * to key_explain.
 */
#pragma once
#include "tools/cli/key/module/module.h"
#include "tools/cli/key/module/other_side.h"
#include "common/pki/key_name.h"
#include "common/token/choice.h"
#include "tools/keys/slot.h"
#include "common/cryptoki/attribute/attributes.h"

/* The length in bytes of the longest label that `craton key` gives to a key. */
#define KEY_LABEL_SIZE_MAX 255

/*
 * An open session and its slot. The functions that read objects need only `p11` and `handle`, so
 * the struct can also hold a session of another vendor's module.
 */
struct key_session {
	CK_FUNCTION_LIST *p11;

	/* Craton's vendor functions, or NULL if the module does not have them. */
	const struct craton_functions *craton;

	CK_SESSION_HANDLE handle;
	CK_SLOT_ID slot;
	char slot_label[33], serial[17];
	struct module_settings settings;

	/* True for the other token of an import or export, and false for the command's own slot. */
	bool is_other;

	/* True if the other token is the library's second slot. Its session ends with the first. */
	bool shares_module;

	/* The user PIN, for the proof of a key with CKA_ALWAYS_AUTHENTICATE. Only the commands that
	 * move keys between tokens keep it, and it is NULL otherwise. */
	struct secret *pin;
};

/* Converts a key_session pointer to the struct key_slot pointer that tools/keys takes. */
#define KEY_SLOT(session) \
	(&(const struct key_slot){ (session)->p11, (session)->craton, (session)->handle })

/*
 * Loads the library (--module) with the settings (--conf), opens a session and logs in. The caller
 * calls key_session_close also after an error.
 *
 * `name` is the key's name, or NULL. The slot comes from --slot, a URI in `name`, or the settings.
 * Returns ERR_CONFIG if the URI names another slot. The PIN comes from options->pin, --pin-file,
 * the URI's pin-source, $CRATON_PIN or the terminal. With --due, a refused PIN is not sent again.
 */
enum err key_session_open(const struct options *options, const struct key_name *name,
                          struct key_session *out, struct complaint *complaint);

void key_session_close(struct key_session *session);

/* Returns true for a slot of Craton, and false for another maker's token. */
bool key_session_is_slot(const struct key_session *session);

/* Sets the session's slot, label and serial to those of `token`. */
void key_session_set_token(struct key_session *session, const struct token_entry *token);

/*
 * Waits for a majority of the cluster, after which the session sees all earlier changes. A command
 * calls this before it acts on what it reads.
 */
enum err key_session_require_current(const struct key_session *session,
                                     struct complaint *complaint);

/*
 * Warns on stderr if the session's data may be out of date. A command that only reads calls this
 * before it reads.
 */
void key_session_warn_if_stale(const struct key_session *session);

/*
 * Checks whether the client's rights explain a CKR_KEY_FUNCTION_NOT_PERMITTED from the slot.
 * Returns ERR_REFUSED with a complaint if the client may only sign, and ERR_OK otherwise.
 */
enum err key_session_explain_rights(const struct key_session *session, struct complaint *complaint);

/* Returns true if `key` stays in its owner's tokens, and false also if that cannot be read. */
bool key_session_is_resident(const struct key_session *session, CK_OBJECT_HANDLE key);

/*
 * Checks a label for a new key. Returns ERR_CONFIG if it is empty, is too long, has a control
 * character, or is a PKCS#11 URI.
 */
enum err key_label_check(const char *label, struct complaint *complaint);

/*
 * Reads the attributes `types` of `object` into `out`, skipping those that are missing, sensitive
 * or empty. `count` must not exceed ATTRIBUTES_MAX. The caller frees `out` with
 * attribute_list_finish. It is empty after an error.
 */
CK_RV key_session_read(const struct key_session *session, CK_OBJECT_HANDLE object,
                       const CK_ATTRIBUTE_TYPE *types, size_t count, struct attribute_list *out);

/*
 * Works like key_session_read for any module, and adds the attributes to `out`. Other makers'
 * modules get one call for each attribute, because some stop at the first one that they lack.
 */
CK_RV key_session_read_each(const struct key_session *session, CK_OBJECT_HANDLE object,
                            const CK_ATTRIBUTE_TYPE *types, size_t count,
                            struct attribute_list *out);

/* Says on stderr that keys' flags depend on the rights, if this client has less than all. */
void key_session_warn_if_limited(const struct key_session *session);

/* Returns the client's rights in its own slot, or RIGHTS_NONE if no member tells. */
enum rights key_session_fetch_rights(const struct key_session *session);
