/* The grace period. While the setting keep-destroyed is on, the directory keeps destroyed objects
 * and removed slots until their period ends on the clock of retention (retention.h). Each is a
 * Destroyed message (common/messages/craton.proto), numbered by the log index of its destruction.
 *
 * The objects of a Destroyed slot stay in the table `objects`, under the slot number that is its
 * `shelf`. After a removal that is the slot's own id, so nothing moves. After C_InitToken it is a
 * number from SHELF_FIRST on. No slot exists with a shelf's number, so no request reaches its
 * objects.
 *
 * A seal covers its object's slot id, so an object can come back only to that id, and only to the
 * life of the slot in which it was destroyed. */
#pragma once
#include "store/directory.h"

#define SHELF_FIRST ((uint32_t)INT32_MAX + 1)
#define UNDELETE_NUMBERS_MAX 256 /* per event */
#define DESTROYED_PRUNE_MAX 256  /* objects that one entry prunes or purges */

bool undelete_is_well_formed(const Craton__Undelete *undelete);

/* ---- any thread. Below DESTROYED_LEVEL nothing is kept. */

/* Gets a view, whose expires_ms is wall clock time. It must not use the directory. An error ends
 * the visit and is returned. */
typedef enum err destroyed_visitor(void *context, const Craton__Destroyed *destroyed);
/* The objects that were destroyed one by one in the slot's present life and can be undeleted, by
 * number, after the number `after` (0: from the start). */
enum err directory_destroyed_objects(struct directory *directory, uint32_t slot, uint64_t after,
                                     destroyed_visitor *visit, void *context);
/* The slots that can be undeleted, in the same way. */
enum err directory_destroyed_slots(struct directory *directory, uint64_t after,
                                   destroyed_visitor *visit, void *context);
/* Whether anything that the purge names is still stored. */
enum err directory_has_destroyed(struct directory *directory, const Craton__Purge *purge,
                                 bool *has_any);

/* The period that an object destroyed now would get; 0: none. */
enum err directory_grace_period(struct directory *directory, uint64_t *period_ms);
/* Sets up *out. */
enum err directory_grace_status(struct directory *directory, Craton__GraceStatus *out);
