/*
 * Resolves a command's operand to the name of a master key (common/naming/naming.h), and explains
 * why a name has no usable version.
 */
#pragma once
#include "tools/cli/key/module/session.h"
#include "tools/keys/version_store.h"

/*
 * Opens `session` on the slot of the key that `text` names, and writes the master key's name to
 * `name`. The id or URI of any version selects the whole master key. If `needs_current` is true, it
 * first calls key_session_require_current. Otherwise the command must work in an emergency too, so
 * a URI of another product gets only a warning. The caller closes the session also after an error.
 */
enum err master_name_open(const struct options *options, const char *text, bool needs_current,
                          struct key_session *session, struct uri_value *name,
                          struct complaint *complaint);

/*
 * Calls version_search for the keys named `name`, and turns a failure into a complaint. The caller
 * frees out->list.
 */
enum err master_name_search(const struct key_session *session, const char *name,
                            enum version_scope scope, struct key_versions *out,
                            struct complaint *complaint);

/*
 * Writes a complaint that explains why `name` has no master key that can wrap, and returns an
 * error. That is normally ERR_NOT_FOUND, or the error of a failed search.
 *
 * It is ERR_CONFIG if several keys from other programs encrypt under this label. Such keys have no
 * order, and may belong to different applications.
 */
enum err master_name_explain_missing(const struct key_session *session, const char *name,
                                     struct complaint *complaint);
