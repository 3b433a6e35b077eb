/* The grace period. While the setting keep-destroyed is on, the directory keeps destroyed objects and removed slots until their period ends on the clock
 * of retention (retention.h). Each is a Destroyed message (wire/craton.proto), numbered by the log index of its destruction.
 *
 * The objects of a removed slot stay in the table `objects`, and those of a slot's life before C_InitToken move to a shelf: a slot number above
 * INT32_MAX in that table. No slot has such a number, so a reader of `objects` asks only for slots that exist. */
#pragma once
#include "store/directory.h"

#define DESTROYED_LEVEL 3

/* Gets a view, whose expires_ms is wall clock time. It must not use the directory. An error ends the visit and is returned. */
typedef enum err destroyed_visitor(void *context, const Craton__Destroyed *destroyed);
/* The objects that were destroyed one by one in the slot's present life and can be undeleted, by number, after the number `after` (0: from the start). */
enum err directory_destroyed_objects(struct directory *directory, uint32_t slot, uint64_t after, destroyed_visitor *visit, void *context);
