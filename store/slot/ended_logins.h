/* The logins that have ended because their client lost access, from ACCESS_LOSS_LEVEL on.
 *
 * A login ticket has the mark of the name to which it was issued, and the log index at which that
 * name had access (node/request/ticket.h). The directory knows for each mark the lowest index that
 * still counts. A slot stores that index for the names on its access list, and a single index for
 * all other names, so its record never outgrows the list. */
#pragma once
#include "store/slot/slot_access.h"

/* The mark of root and of the daemon's user, which no access list shuts out. */
#define LOGIN_MARK_OWN 0

/* The mark of a local user whose name is not known, because the ticket dates from before the
 * version gate opened. Such a login ends when any local user loses access. */
#define LOGIN_MARK_ANY_USER 1

/* Returns the mark of the name in an access list's `entry`. It is the first 8 bytes of the SHA-256
 * of "user:NAME", or of a client's NAME alone, which tickets of every release contain. */
uint64_t login_compute_mark(const char *entry);

/* Stores in *index_min the lowest log index of a login by `mark` that is still valid in `slot`. Any
 * thread may call this. */
enum err ended_logins_read(struct directory *directory, uint32_t slot, uint64_t mark,
                           uint64_t *index_min);

/* Returns false if no login has ended after the applied log index `index`. It reads no table. Any
 * thread may call this. */
bool ended_logins_may_follow(struct directory *directory, uint64_t index);

/* ---- For the functions that apply events. Below ACCESS_LOSS_LEVEL they do nothing. */

/* Ends the logins of the names that lose access to `slot` by `change`, at the log index `index`. */
enum err ended_logins_note_list(struct directory *directory, uint32_t slot,
                                const struct access_change *change, uint64_t index);

/* Removes the record of a removed slot. Undeleting the slot ends all its logins. */
enum err ended_logins_forget_slot(struct directory *directory, uint32_t slot);
