/* A note beside a node's settings says whether the authority's key is on the node's host.
 *
 * The node cannot look itself, because it must not reach the key's folder. So commands that root
 * runs on the host write the note, and the node passes it on to `craton checkup`. The note holds
 * the key's path, or is empty if no key was found. It guards against forgetting, not against a
 * thief. */
#pragma once
#include "common/base/path.h"

/* Returns the path of the note that belongs to a node's `settings_file`. */
struct path authority_note_locate(const char *settings_file);

/* Stores the noted path in `key`. Returns false, with `key` empty, if the note cannot be read. */
bool authority_note_read(const char *settings_file, struct path *key);

/* Looks for the key at the path `known`, which may be empty, at the noted path, and in this user's
 * ~/craton-authority. Notes the first that exists. If that fails, the note stays as it was. */
void authority_note_update(const char *settings_file, const char *known);

/* Updates the notes of all nodes in /etc/craton. Does nothing unless the caller is root. */
void authority_note_update_all(void);
