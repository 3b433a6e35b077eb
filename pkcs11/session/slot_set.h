/* The slots of this process, from C_Initialize to C_Finalize: the slot of craton.conf, and then one
 * for each [client NAME] section. The set never changes, so it needs no lock.
 *
 * The slots share only the counters from which handles are taken. So a handle of one slot is in no
 * other slot's tables. */
#pragma once
#include "pkcs11/session/library.h"

struct slot_set {
	size_t count;

	/* The low bits of a session handle, which hold the index of its slot. With one slot there
	 * are none. */
	CK_ULONG index_mask;

	/* The entries from `count` on are NULL. */
	struct library *list[CLIENT_SLOTS_MAX];
};

/* Reads craton.conf and the files that it lists, and creates the slots. The function uses no
 * network and starts no thread. On failure, `complaint` holds the reason. */
enum err slot_set_create(const struct operation_functions *functions, bool may_start_threads,
                         struct slot_set **out, struct complaint *complaint);

/* Ends the waits of all running calls, and stops the background threads. */
void slot_set_stop(struct slot_set *slots);

/* Closes all sessions and connections, and frees the slots. No PKCS#11 call may be running. */
void slot_set_destroy(struct slot_set *slots);

/* Returns the slot that the application knows as `id`, or NULL. A single slot is returned for any
 * id, because its own may still have to be looked up by its label. */
struct library *slot_set_find(const struct slot_set *slots, CK_SLOT_ID id);

/* Returns the id under which the application knows the slot. It is 0 for a single slot whose label
 * has not been looked up yet. */
CK_SLOT_ID slot_set_get_id(const struct library *library);
