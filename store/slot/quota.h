/* The limits that an administrator can set for a slot. They are stored in the slot's row. Every
 * node enforces them when it applies an event from the log, so they are exact even if many nodes
 * create objects at the same time. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>
#include <stdint.h>

/* The restrictions that an administrator has set for one slot. */
struct slot_limits {
	/* The slot's quota: the maximum number of token objects, and their maximum total size in
	 * bytes. 0 means no limit. */
	uint64_t objects_max, bytes_max;

	/* True if every request that creates, changes or destroys an object needs a login. */
	bool requires_login;

	/* True if no new private or secret token key is stored in the slot. Resident keys can still
	 * be attached (store/object/resident.h). */
	bool refuses_software_keys;

	/* True if the derivations that could reveal a secret key are also refused for keys that
	 * were created with CKA_DERIVE (node/rules/derivation.h). The node that derives checks
	 * this. */
	bool refuses_copying;

	/* True if `requires_login` holds only for token objects. */
	bool spares_session_objects;

	/* The settings that were chosen, as bits of Craton__SlotChoice (store/slot/choices.h). */
	uint32_t choices;
};

/* An amount that counts against a quota: a number of token objects, and the sum of their packed
 * sizes in bytes, as C_GetObjectSize reports them. */
struct slot_usage {
	uint64_t objects, bytes;
};

struct slot_record;

/* Returns true if `limits` restricts the number of objects or their total size. */
bool quota_is_set(const struct slot_limits *limits);

/* Returns true if the quota of `slot` has room for `added` on top of the slot's current usage. A
 * limit that is already exceeded is ignored if `added` adds nothing to that quantity. */
bool quota_admits(const struct slot_record *slot, struct slot_usage added);

/* Returns the usage of the `count` objects: their number, and the sum of their packed sizes. */
struct slot_usage quota_measure(Craton__Object *const *objects, size_t count);

/* Returns `from` minus `usage`. A field that would become negative is 0. */
struct slot_usage quota_subtract(struct slot_usage from, struct slot_usage usage);
