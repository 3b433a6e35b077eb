/* A destroyed key outlasts a partition. A member that is cut off does not learn of a destruction,
 * and may go on encrypting with the key. If the key then expired, that data would be lost.
 *
 * So from SAFE_GRACE_LEVEL on, each member with a token *confirms* destructions: it reports its
 * uses of keys, and then stores the index that it had applied before (SETTING_CONFIRMED). A
 * destroyed object or slot is *held*, which means kept beyond its grace period, in two cases:
 *
 * - A member has not confirmed its destruction. The hold ends when that member confirms it, or is
 *   removed.
 * - A member has reported that it encrypted or wrapped with the key after the destruction, while it
 *   was out of contact. This hold ends only with an undelete or a purge.
 *
 * Held objects count towards no quota. */
#pragma once
#include "store/directory.h"

/* The longest time for which a member in contact leaves a destruction unconfirmed. One confirmation
 * covers all destructions of that time. */
#define CONFIRMATION_DELAY_MS INT64_C(60000)

/* Sets *wait_ms to the time until the member `id` should confirm destructions, which is 0 if it
 * should do so now. If none is waiting, it is the time until the member should look again. Any
 * thread may call this. */
[[nodiscard]] enum err directory_confirmation_wait(struct directory *directory, uint64_t id,
                                                   int64_t *wait_ms);

/* Adds to `status` the names of the members for which objects are held. They are freed with the
 * message. Any thread may call this. */
[[nodiscard]] enum err directory_name_unconfirmed(struct directory *directory,
                                                  Craton__GraceStatus *status);
