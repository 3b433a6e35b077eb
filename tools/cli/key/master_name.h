/* From an operand to the name of a master key (tools/keys/naming.h), and why a name has no version
 * that serves. */
#pragma once
#include "tools/cli/key/module/session.h"
#include "tools/keys/version_store.h"

/* Opens a session for the key that `text` names, and finds its name. An id or URI of one version
 * stands for all versions. With `needs_current`, see key_session_require_current. Close the session
 * after an error, too. */
enum err master_name_open(const struct options *options, const char *text, bool needs_current,
                          struct key_session *session, struct name_part *name,
                          struct complaint *complaint);
/* version_search with a complaint. */
enum err master_name_search(const struct key_session *session, const char *name,
                            enum version_scope scope, struct key_versions *out,
                            struct complaint *complaint);
/* Why the name has no master key, or none that wraps. ERR_NOT_FOUND; ERR_CONFIG if several keys
 * that no rotation has made encrypt under it, since they have no order and may serve different
 * applications; or the error of a search. */
enum err master_name_explain_missing(const struct key_session *session, const char *name,
                                     struct complaint *complaint);
