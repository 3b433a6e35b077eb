/* The versions of a key as the slot has them.
 *
 * Only private objects count as versions: a client needs no PIN to create a public one with any label, id and value. */
#pragma once
#include "cli/key/module/session.h"
#include "keys/version.h"

enum version_scope {
	VERSIONS_OF_ANY_TYPE, /* all keys and certificates */
	VERSIONS_OF_MASTER,   /* AES keys */
	VERSIONS_THAT_WRAP,   /* AES keys that encrypt at the moment of the search; their state is VERSION_ON */
};

/* out->list is the caller's, also after an error. */
enum err version_search(const struct key_session *session, const char *label, enum version_scope scope, struct key_versions *out,
                        struct complaint *complaint);
/* ERR_CONFIG if several keys that other programs made encrypt under this label. They have no order, and may serve different applications. */
enum err version_check_origin(const struct key_versions *versions, const char *label, struct complaint *complaint);
/* Why the label has no master key, or none that wraps. ERR_NOT_FOUND, or the error of a search. */
enum err version_explain_missing(const struct key_session *session, const char *label, struct complaint *complaint);

/* Opens a session for the key that `text` names, and finds its label. An id or URI of one version stands for all versions. Close the session
 * after an error, too. */
enum err version_open_named(const struct options *options, const char *text, struct key_session *session, struct name_part *label,
                            struct complaint *complaint);
/* A label that is longer than the buffer reads as empty. */
CK_RV version_read_label(const struct key_session *session, CK_OBJECT_HANDLE object, struct name_part *out);
