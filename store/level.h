/* The version gate. A level names everything that programs of one release write for each other:
 * events and what applying them does, the directory's tables, sealed objects, messages between
 * nodes, and files that an older program must open after a node went back to it.
 *
 * The cluster works at the level that all its nodes know. A program that knows a higher one writes
 * at the cluster's level until the gate opens: by `craton cluster upgrade`, or by itself a day
 * after the last node's upgrade (node/reconcile/gate.h). It never closes again.
 *
 * How to change what nodes write for each other:
 *   - give the feature a constant in common/wire/levels.h;
 *   - propose the new event, or an old one with a new field, only if directory_level() is high
 *     enough, and set its Event.level, so that a node that went back to an older program stops
 *     there instead of misreading it;
 *   - in apply functions `directory->level` is the cluster's level as of the entry being applied:
 *     the same on every node. */
#pragma once
#include "common/base/crypto/digest.h"
#include "store/setting_types.h"
#include "store/sql/database.h"
#include "common/wire/levels.h"
#include <inttypes.h>

#define LEVEL_FIRST 1 /* the first release; its events have Event.level 0 */
#define LEVEL_KNOWN 4 /* the highest that this program knows */

struct directory;

/* The cluster's level as readers see it. Cheap: an atomic. */
uint32_t directory_level(struct directory *directory);

/* A level as text. false: not a number from LEVEL_FIRST to UINT32_MAX. */
bool level_parse(const struct bytes *text, uint32_t *level);
/* The level that the settings of a database name; LEVEL_FIRST where none is set. ERR_DAMAGED. */
enum err level_read(struct database *database, uint32_t *level);
