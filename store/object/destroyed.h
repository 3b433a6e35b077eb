/* Destroyed objects and slots can be undeleted during a *grace period*. While the setting
 * keep-destroyed is on, the directory keeps them until their period ends on the retention clock
 * (store/object/retention.h). Each is stored as a Destroyed message (common/messages/craton.proto),
 * whose number is the log index of the destruction. A partition can prolong the period
 * (store/object/partition.h).
 *
 * A slot is destroyed when it is removed, or when C_InitToken erases it. Its objects then stay in
 * the table `objects`, under a slot number that is called their *shelf* (Destroyed.shelf). For a
 * removed slot the shelf is the slot's own id, so no row has to move. After C_InitToken the shelf
 * is a number from SHELF_FIRST on. No existing slot has the number of a shelf, so no request can
 * reach the objects there.
 *
 * The HMAC of a sealed (wrapped) object covers its slot id, so an object can be undeleted only into
 * the slot with that id. It can also return only to the *life* of the slot in which it was
 * destroyed. A life lasts from the slot's creation or a C_InitToken until the next C_InitToken. */
#pragma once
#include "store/directory.h"

/* The first of the slot numbers under which the objects of a slot are kept after C_InitToken has
 * erased it. These numbers are above every real slot id. */
#define SHELF_FIRST ((uint32_t)INT32_MAX + 1)

/* The maximum number of objects that one Undelete event can bring back. */
#define UNDELETE_NUMBERS_MAX 256

/* Destroyed objects are kept for a while, so that they can be undeleted. This is the maximum number
 * of them that one log entry removes for good, whether they have expired or an administrator purges
 * them. */
#define DESTROYED_PRUNE_MAX 256

/* Returns true if `undelete` names exactly one slot, or 1 to UNDELETE_NUMBERS_MAX objects, and its
 * label is empty or a valid slot label. */
bool undelete_is_well_formed(const Craton__Undelete *undelete);

/* ---- Reading. Any thread may call these functions. While the cluster's level (the version of its
 * formats) is below DESTROYED_LEVEL, nothing is kept and they find nothing. */

/* A callback that receives one destroyed object or slot. `destroyed` is valid only during the call,
 * and its expires_ms has been converted to wall clock time, or to 0 if it is held. The callback
 * must not use the directory. If it returns an error, the iteration stops and returns that
 * error. */
typedef enum err destroyed_visitor(void *context, const Craton__Destroyed *destroyed);

/* Calls `visit` for each object of `slot` that can be undeleted, in the order of Destroyed.number.
 * It begins after the number `after`, or at the start if that is 0. Only objects that were
 * destroyed individually since the slot's creation or last C_InitToken are visited. */
enum err directory_destroyed_objects(struct directory *directory, uint32_t slot, uint64_t after,
                                     destroyed_visitor *visit, void *context);

/* Calls `visit` for each destroyed slot that can be undeleted, in the order of Destroyed.number. It
 * begins after the number `after`, or at the start if that is 0. */
enum err directory_destroyed_slots(struct directory *directory, uint64_t after,
                                   destroyed_visitor *visit, void *context);

/* Sets *has_any to true if the directory still stores a destroyed object or slot that `purge`
 * selects. */
enum err directory_has_destroyed(struct directory *directory, const Craton__Purge *purge,
                                 bool *has_any);

/* Sets *period_ms to the time for which an object could still be undeleted if it were destroyed at
 * this moment. 0 means that it would not be kept. */
enum err directory_grace_period(struct directory *directory, uint64_t *period_ms);

/* Initialises *out, and fills it with the grace period, which is the time for which destroyed
 * objects and slots can be undeleted. *out also gets the numbers of such objects and slots. If an
 * administrator has shortened the period and the delay for that change has not passed, *out gets
 * the new period too. */
enum err directory_grace_status(struct directory *directory, Craton__GraceStatus *out);
