/* The library's state from C_Initialize to C_Finalize. */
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

struct operations;        /* of one session */
struct shared_operations; /* what the operations of all sessions share */

/* The operations of a session, as far as sessions know them. operation/ defines both structures and
 * registers its functions with C_Initialize, so that session/ calls nothing in operation/. */
struct operation_functions {
	size_t size; /* of struct operations; the session holds it, zeroed when the session opens */
	/* ends all operations, because the session ends */
	void (*end)(struct operations *operations);
	/* of context-specific logins, because the login has ended */
	void (*wipe_pins)(struct operations *operations);
	struct shared_operations *(*create_shared)(void);         /* NULL without memory */
	void (*destroy_shared)(struct shared_operations *shared); /* accepts NULL */
};

struct library {
	struct client_config config; /* borrowed (ha/settings/inheritance.h) */
	struct tls *tls;
	struct group *group;
	struct objects *objects;
	struct login login;
	struct offer offer;
	struct seed seed; /* given with C_SeedRandom */
	const struct operation_functions *operation_functions;
	struct shared_operations *shared_operations;
	/* changes of the group (group_changes) that C_WaitForSlotEvent has reported */
	atomic_uint_fast64_t changes_seen;
	/* the log index of the latest barrier (c_vendor.c): no call sees an older state */
	atomic_uint_fast64_t barrier_index;
	/* slot id; 0: craton.conf gives the label, and the id has not been looked up yet */
	atomic_ulong slot;
	atomic_ulong slot_flags;   /* of CK_SLOT_INFO; 0: no member has told them yet */
	pthread_mutex_t slot_lock; /* held while the slot id is looked up */
	/* sessions (session.c) */
	pthread_mutex_t sessions_lock;
	struct table sessions; /* handle → struct session; holds a reference to each */
	size_t sessions_read_only;
	/* group_total_losses after which all sessions were last ended (recovery.mode = basic) */
	uint64_t losses_met;
};

/* Reads craton.conf and creates the library's state. Uses no network and starts no thread. */
enum err library_create(const struct operation_functions *functions, bool may_start_threads,
                        struct library **out, struct complaint *complaint);
void library_destroy(struct library *library); /* no call may be running; accepts NULL */
