/* Evaluates and edits a slot's access list (struct slot_access in store/directory.h). The list
 * names the clients that may use the slot. An entry is a name, optionally followed by limited
 * rights (common/wire/access_list.h). An empty list admits every client. The functions are pure. */
#pragma once
#include "store/directory.h"
#include "common/wire/access_list.h"

/* Returns the rights that a slot's access list gives to the client `name`. An empty list gives
 * RIGHTS_ALL to every name. Any other list gives RIGHTS_NONE to a name that it lacks. `name` may
 * have the form NAME=RIGHTS, in which case only NAME is used. */
enum rights slot_access_get_rights(const struct slot_access *access, const char *name);

/* Returns true if the list `after` admits a client that the list `before` does not, or gives a
 * client more rights than `before` does. */
bool slot_access_is_raised(const struct slot_access *before, const struct slot_access *after);

/* Returns true if `after` is a slot's first list, or lacks a name of the list `before` without
 * admitting every client. */
bool slot_access_drops_name(const struct slot_access *before, const struct slot_access *after);

/* A slot's list before and after an event. */
struct access_change {
	const struct slot_access *before, *after;
	const Craton__Event *event;
};

/* Works like slot_access_get_rights on `access`, which is one of the change's lists. But it knows
 * that root and the daemon's user (Event.own_users) have all rights unless the list names them. */
enum rights access_change_get_rights(const struct access_change *change,
                                     const struct slot_access *access, const char *name);

/* Returns true if `change` removes an entry that limits root or the daemon's user. If the event
 * does not name these users, as from a node that is behind the gate, any local user counts. */
bool access_change_lifts_limit(const struct access_change *change);

/* Returns true if `edit` has either one valid `name`, or valid lists `added` and `removed` that
 * share no name. */
bool slot_access_edit_is_valid(const Craton__SlotAccessEdit *edit);

/* An edit in either of its forms. It borrows the message's entries. */
struct edit_lists {
	char *const *added, *const *removed;
	size_t added_count, removed_count;
};
struct edit_lists slot_access_edit_get_lists(const Craton__SlotAccessEdit *edit);

/* Returns the cluster level that `edit` needs. */
uint32_t slot_access_edit_get_level(const Craton__SlotAccessEdit *edit);

/* Builds in `out` the list that results when a SlotAccessSet event replaces `before` with the
 * `count` `entries`. An entry that names no rights keeps the rights that it has in `before`. For a
 * new slot, `before` is empty.
 *
 * The caller frees `out` with slot_access_finish. Returns ERR_MALFORMED if the entries are invalid
 * or too many, or ERR_NO_MEMORY. `out` is empty after a failure. */
enum err slot_access_replace(const struct slot_access *before, char *const *entries, size_t count,
                             struct slot_access *out);

/* Builds in `out` the list that results when `edit` adds names to `before`, or removes some. The
 * caller frees `out` with slot_access_finish. `out` is empty after a failure.
 *
 * Returns ERR_TOO_BIG if the list is full. Returns ERR_REFUSED if `edit` limits a client's rights
 * or has the list `removed`, although the slot is open to all clients. It can also return
 * ERR_MALFORMED and ERR_NO_MEMORY. */
enum err slot_access_edit(const struct slot_access *before, const Craton__SlotAccessEdit *edit,
                          struct slot_access *out);

/* Calls slot_access_replace or slot_access_edit, as the kind of `event` demands. */
enum err slot_access_apply(const struct slot_access *before, const Craton__Event *event,
                           struct slot_access *out);
