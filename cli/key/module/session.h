/* A read/write session on the slot of a `craton key` command, logged in as the user. Functions that return CK_RV leave the message to
 * key_explain. */
#pragma once
#include "base/buf.h"
#include "base/crypto/digest.h"
#include "cli/key/module/module.h"
#include "cli/key/name.h"

#define KEY_LABEL_SIZE_MAX 255 /* bytes, of a label that these commands give to a key */

#define KEY_ATTRIBUTE(type, variable) { (type), (void *)&(variable), sizeof(variable) }
#define KEY_ATTRIBUTE_TEXT(type, text) { (type), (void *)(text), strlen(text) }
#define KEY_ATTRIBUTE_BOOL(type, value) { (type), &(CK_BBOOL){ (value) ? CK_TRUE : CK_FALSE }, sizeof(CK_BBOOL) }
#define KEY_ATTRIBUTE_NUMBER(type, value) { (type), &(CK_ULONG){ (value) }, sizeof(CK_ULONG) }
/* The two arguments for an array of attributes. */
#define KEY_TEMPLATE(array) (array), (sizeof(array) / sizeof *(array))

/* The functions on objects need only `p11` and `handle`, so they also serve a session of another module. */
struct key_session {
	CK_FUNCTION_LIST *p11;
	CK_SESSION_HANDLE handle;
	CK_SLOT_ID slot;
	char slot_label[33], serial[KEY_SERIAL_SIZE];
	struct module_settings settings;
};

/* Uses --conf, --module and --pin-file; without the last, $CRATON_PIN or the terminal. `slot_name`: as in module_settings_find, usually
 * options->slot. Close the session after an error, too. */
enum err key_session_open(const struct options *options, const char *slot_name, struct key_session *out, struct complaint *complaint);
/* The same on options->slot, else on the slot that a URI names; ERR_CONFIG if the URI does not fit the slot. Its pin-source stands in for
 * --pin-file. `name` may be NULL. */
enum err key_session_open_named(const struct options *options, const struct key_name *name, struct key_session *out, struct complaint *complaint);
void key_session_close(struct key_session *session);

/* For a label that is about to be given to a key: not empty, not too long, no control characters, and no URI. ERR_CONFIG. */
enum err key_label_check(const char *label, struct complaint *complaint);

/* ---- objects */

struct key_handles {
	CK_OBJECT_HANDLE *list; /* free() */
	size_t count;
};

/* All matches. Token objects are in the order of their creation. */
CK_RV key_session_find(const struct key_session *session, CK_ATTRIBUTE *template, size_t count, struct key_handles *out);
/* Replaces the contents of `out` with the value. CKR_BUFFER_TOO_SMALL beyond out->size_max. */
CK_RV key_session_read(const struct key_session *session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type, struct buf *out);
/* Several values of known sizes in one request. One that the object lacks, hides or has too long leaves its variable as it is, and has
 * ulValueLen CK_UNAVAILABLE_INFORMATION; that is no error. */
CK_RV key_session_read_fixed(const struct key_session *session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template, size_t count);
