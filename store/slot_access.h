/* What events make of a slot's access list (struct slot_access in store/directory.h). Pure
 * functions. */
#pragma once
#include "store/directory.h"
#include "common/wire/access_list.h"

/* The rights of `name`, which may be a whole entry: all in an empty list, RIGHTS_NONE if the list
 * does not admit it. */
enum rights slot_access_get_rights(const struct slot_access *access, const char *name);
/* Does `after` admit a client that `before` does not, or give one more rights? */
bool slot_access_is_raised(const struct slot_access *before, const struct slot_access *after);

/* Both leave `out` empty after a failure. ERR_MALFORMED, ERR_NO_MEMORY. */

/* The list after a SlotAccessSet. For SlotCreated, `before` is empty. */
enum err slot_access_replace(const struct slot_access *before, char *const *entries, size_t count,
                             struct slot_access *out);
/* The list after a SlotAccessEdit. ERR_TOO_BIG: the list is full. ERR_REFUSED: the slot is open to
 * all, so it cannot limit one client's rights. */
enum err slot_access_edit(const struct slot_access *before, const Craton__SlotAccessEdit *edit,
                          struct slot_access *out);
