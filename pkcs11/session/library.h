/* The library's state for one slot, which exists from C_Initialize to C_Finalize. Each slot of the
 * process (pkcs11/session/slot_set.h) has its own. A PKCS#11 call gets it from slot_enter
 * (pkcs11/session/request.h) or through its session. */
#pragma once
#include "pkcs11/session/login.h"
#include "pkcs11/session/offer.h"
#include "pkcs11/session/random.h"
#include "ha/group.h"
#include "ha/cache/objects.h"
#include "ha/settings/inheritance.h"
#include "ha/table.h"
#include "common/wire/transport/call.h"
#include "common/wire/client_config.h"
#include <pthread.h>
#include <stdatomic.h>

/* The operations of one session. The struct is defined in pkcs11/operation/operations.h. */
struct operations;

/* The state that the operations of all sessions share. The struct is defined in
 * pkcs11/operation/operations.h. */
struct shared_operations;

/* The callbacks through which pkcs11/session manages the state of cryptographic operations.
 * pkcs11/operation implements them, and C_Initialize passes them in. So pkcs11/session needs no
 * direct call into pkcs11/operation, which is the layer above it. */
struct operation_functions {
	/* The size of struct operations in bytes. Each new session allocates that much zeroed
	 * memory for its operations. */
	size_t size;

	/* Ends all operations of a session that is about to be freed. */
	void (*end)(struct operations *operations);

	/* Wipes the PINs of context-specific logins that a session's operations hold. It is called
	 * after the user's login has ended. */
	void (*wipe_pins)(struct operations *operations);

	/* Creates the state that all sessions share, or returns NULL if memory runs out. */
	struct shared_operations *(*create_shared)(void);

	/* Frees the state that create_shared has created. `shared` may be NULL. */
	void (*destroy_shared)(struct shared_operations *shared);
};

/* The outcome of recent probes of a slot (pkcs11/session/presence.h). */
struct slot_presence {
	/* The time until which probes fail without a request. Any successful request resets it. */
	_Atomic int64_t absent_until_ms;

	/* The number of outages that had ended when the last failed probe began. */
	atomic_uint_fast64_t recoveries;

	/* True if all slots have been unavailable since this slot's last C_GetTokenInfo. */
	atomic_bool has_extra_round;

	/* True if C_GetSlotInfo has reported the slot without a token. */
	atomic_bool was_empty;
};

struct library {
	/* All slots of the process, and the place of this one among them. */
	const struct slot_set *slots;
	size_t index;

	/* The slot's id for the application if there are several slots, and otherwise 0. */
	CK_SLOT_ID listed_id;

	/* The name in the slot's [client NAME] section. It is NULL for the first slot. */
	const char *client_name;

	/* The application's mutex for calls to this slot. It belongs to pkcs11/session/gate.c. */
	void *mutex;

	/* The settings from craton.conf. Their memory belongs to ha/settings/inheritance.c, so the
	 * library must not release them. */
	struct client_config config;

	/* The TLS context for connections to the nodes. It is NULL if craton.conf has no [tls]
	 * section. */
	struct tls *tls;

	/* The cluster's members, to which all requests are sent. */
	struct group *group;

	/* The cache that maps object handles to objects. */
	struct objects *objects;

	struct login login;

	/* The cached list of the slot's mechanisms. */
	struct offer offer;

	/* The seed that the application has given with C_SeedRandom. */
	struct seed seed;

	const struct operation_functions *operation_functions;
	struct shared_operations *shared_operations;

	/* The value of group_changes when C_WaitForSlotEvent last reported an event. A different
	 * value means that a new event is pending. */
	atomic_uint_fast64_t changes_seen;

	/* The highest log index that the vendor function `synchronize` (pkcs11/c_vendor.c) has
	 * obtained. Later requests need a member that has applied at least this index, so no call
	 * sees an older state. */
	atomic_uint_fast64_t barrier_index;

	/* The slot's id in its cluster. It is 0 if craton.conf names the slot by its label and the
	 * id has not been looked up yet. */
	atomic_ulong slot;

	/* The cached flags for CK_SLOT_INFO, or 0 if no member has reported them yet. */
	atomic_ulong slot_flags;

	struct slot_presence presence;

	/* Held while one thread looks up the slot's id, so that other threads do not send the same
	 * request. */
	pthread_mutex_t slot_lock;

	/* Guards `sessions`, `sessions_read_only` and `losses_met`. It is also held while a login
	 * begins or ends. */
	pthread_mutex_t sessions_lock;

	/* The open sessions (struct session), by handle. The table holds a reference to each. */
	struct table sessions;

	/* The number of open sessions that are read-only. */
	size_t sessions_read_only;

	/* The value of group_total_losses when an outage of all members last closed the sessions.
	 * It is used only with `[recovery] mode = basic`, where each new outage closes them. */
	uint64_t losses_met;
};

/* Creates the state for the slot of `client`. It takes over the client's TLS context, even if it
 * fails. Returns NULL if memory runs out. */
struct library *library_create(const struct loaded_client *client,
                               const struct operation_functions *functions, bool may_start_threads);

/* Closes all sessions and connections, and frees the slot's state. No PKCS#11 call may be
 * running. `library` may be NULL. */
void library_destroy(struct library *library);
