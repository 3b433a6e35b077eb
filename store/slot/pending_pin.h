/* A pending PIN is one that waits to be set. `cratond domain replace` leaves a PIN pending if it is
 * not given the PIN, because a verifier cannot be converted to new domain keys without it.
 *
 * The record of a pending PIN is set, and its salt and MAC are all zeros. No PIN has that MAC. So
 * snapshots, backups and removed slots keep the state without a field for it, and no program takes
 * the slot for an uninitialised one, which any client could erase with C_InitToken.
 *
 * Root on a node sets a pending SO PIN, and the SO sets a pending user PIN. */
#pragma once
#include "store/directory.h"
#include <string.h>

static inline bool pin_is_pending(const struct pin_record *pin)
{
	static const uint8_t zeros[sizeof pin->mac];
	return pin->is_set && memcmp(pin->mac, zeros, sizeof zeros) == 0;
}

/* Returns true if a login with this PIN is possible. */
static inline bool pin_is_usable(const struct pin_record *pin)
{
	return pin->is_set && !pin_is_pending(pin);
}

/* Discards the verifier. A user PIN that was never set stays unset. */
static inline void pin_make_pending(struct pin_record *pin)
{
	*pin = (struct pin_record){ .is_set = pin->is_set };
}
