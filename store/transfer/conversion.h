/* Converts the directory of a stopped node to a new domain, for `cratond domain replace`. The store
 * calls no token, so the caller supplies each new seal and each PIN verifier through a callback.
 *
 * A conversion is part of directory_refound (refounding.conversion), and works on a directory of
 * any format version (store/level.h). Objects keep their ids, order, versions, attributes and
 * history, and slots their ids and serials. No seal or PIN verifier of the old domain stays, not
 * even in the file's free space.
 *
 * All logins end, no key counts as being in a backup, and no spare token counts as enrolled.
 *
 * The time grows linearly with the directory, and only one object is in memory at a time. */
#pragma once
#include "store/directory.h"
#include "store/cluster/former_domains.h"

/* Tells whether applications can see an object, or why it is kept for its grace period. */
enum sealed_state {
	SEALED_LIVE,
	SEALED_DESTROYED,

	/* The object's slot was removed, or erased by C_InitToken. */
	SEALED_IN_DESTROYED_SLOT,

	SEALED_STATE_COUNT
};

/* A callback that receives an object with a seal, which is valid only during the call. An error
 * ends the walk. The callback describes its error in `complaint`. */
typedef enum err sealed_visitor(void *context, const Craton__Object *object,
                                enum sealed_state state, struct complaint *complaint);

/* Calls `visit` for exactly the objects that a conversion seals again, in the same order, and
 * changes nothing. No other thread may write the directory. */
enum err directory_visit_sealed(struct directory *directory, sealed_visitor *visit, void *context,
                                struct complaint *complaint);

/* The numbers of objects with a seal. */
struct sealed_counts {
	uint64_t total;
	uint64_t by_state[SEALED_STATE_COUNT];
};

/* Counts the objects that directory_visit_sealed visits. */
enum err directory_count_sealed(struct directory *directory, struct sealed_counts *out,
                                struct complaint *complaint);

/* The treatment of one PIN in a conversion. */
enum pin_fate {
	/* The PIN is left for later: it becomes pending, and matches no value until it is set. */
	PIN_FATE_LEFT,

	/* The new verifier is of the same PIN. */
	PIN_FATE_KEPT,

	/* The new verifier is of another PIN. */
	PIN_FATE_REPLACED,
};

struct converted_pin {
	enum pin_fate fate;

	/* The verifier under the new domain. Only `salt` and `mac` are used, and neither of them
	 * with PIN_FATE_LEFT. */
	struct pin_record verifier;
};

/* The parameters of a conversion. A callback that fails describes its error in `complaint`, and
 * directory_refound returns both unchanged. */
struct conversion {
	/* The id of the new domain. */
	uint8_t domain[SHA256_SIZE];

	/* The Raft term of the directory's last log entry, for the list of former domains. */
	uint64_t term;

	/* Sets *out to the seal of `object` under the new domain. The store frees it with
	 * craton__sealed__free_unpacked. */
	enum err (*seal_object)(void *context, const Craton__Object *object,
	                        enum sealed_state state, Craton__Sealed **out,
	                        struct complaint *complaint);

	/* Fills `out` for the PIN of `role` in `slot`, which still has its old verifiers. It is
	 * called for each PIN with `is_set` in each slot of directory_slots. `out` arrives with
	 * PIN_FATE_LEFT. The PINs of removed and erased slots always become pending. */
	enum err (*convert_pin)(void *context, const struct slot_record *slot, Craton__Role role,
	                        struct converted_pin *out, struct complaint *complaint);

	void *context;
};
