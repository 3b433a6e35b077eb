/* The library's global state, which exists from C_Initialize to C_Finalize. A PKCS#11 call gets it
 * from gate_enter (pkcs11/session/gate.h) or through its session. */
#pragma once
#include "pkcs11/session/login.h"
#include "pkcs11/session/offer.h"
#include "pkcs11/session/random.h"
#include "ha/group.h"
#include "ha/cache/objects.h"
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

struct library {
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

	/* The slot's id. It is 0 if craton.conf names the slot by its label and the id has not been
	 * looked up yet. */
	atomic_ulong slot;

	/* The cached flags for CK_SLOT_INFO, or 0 if no member has reported them yet. */
	atomic_ulong slot_flags;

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

/* Reads craton.conf and creates the library's state in `*out`. The function uses no network and
 * starts no thread. On failure, `complaint` says why. */
enum err library_create(const struct operation_functions *functions, bool may_start_threads,
                        struct library **out, struct complaint *complaint);

/* Closes all sessions and connections, and frees the library's state. No PKCS#11 call may be
 * running. `library` may be NULL. */
void library_destroy(struct library *library);
