/* The version gate lets nodes of different releases work together during an upgrade. A *level* is a
 * version number for everything that the programs of a release write for each other:
 *
 * - events, and what applying them does
 * - the directory's tables
 * - sealed (wrapped) objects
 * - messages between nodes
 * - files that an older program must be able to open after a node is downgraded
 *
 * The cluster works at a level that all its nodes know. A program that knows a higher level keeps
 * to the cluster's level until the gate *opens*, that is, until the cluster's level is raised.
 * `craton cluster upgrade` does that. Otherwise it happens a day after the last node was upgraded
 * (node/reconcile/gate.h). The level is never lowered.
 *
 * A node serves only from LEVEL_FLOOR on, the level of the previous release. So only the directory
 * knows lower levels (store/released_levels.h).
 *
 * To change what nodes write for each other:
 *
 * 1. Give the feature a constant in common/wire/levels.h.
 * 2. Propose the new event, or an old event with a new field, only if directory_level() is high
 *    enough. Set its Event.level, so that a node that was downgraded stops at this event instead of
 *    misreading it.
 * 3. In a function that applies an event, test `directory->level`. That is the cluster's level as
 *    of the entry being applied, so it is the same on every node. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/wire/levels.h"
#include "store/setting_types.h"
#include <inttypes.h>

/* The level (format version) of release 0.1.0. The events of that release have Event.level 0. */
#define LEVEL_FIRST 1

/* A cluster that was founded below these levels may hold results from before their features. From
 * AGREEMENT_LEVEL on, members compare their tokens' results (node/agreement/view.h). From
 * OLD_FORMAT_LEVEL on, no token encrypts with an option that it ignores
 * (node/agreement/obedience.h). */
#define AGREEMENT_LEVEL 3
#define OLD_FORMAT_LEVEL 6

struct database;
struct directory;

/* Returns the cluster's level (the version of its formats) as of the last committed transaction.
 * Any thread may call this. It only reads an atomic variable. */
uint32_t directory_level(struct directory *directory);

/* Parses the decimal `text` into *level. Returns false unless it is a number from LEVEL_FIRST to
 * UINT32_MAX. */
bool level_parse(const struct bytes *text, uint32_t *level);

/* Reads the cluster's level (the version of its formats) from the settings in `database`. *level is
 * LEVEL_FIRST if the setting does not exist. Returns ERR_DAMAGED if its value is invalid. */
enum err level_read(struct database *database, uint32_t *level);

/* Reads the level of the directory in a node's state `folder`, whether the node runs or not.
 * Returns ERR_NOT_FOUND if the folder has no directory, or one of no cluster yet. */
enum err level_read_folder(const char *folder, uint32_t *level);

/* Reads the level of the program that founded the cluster. */
enum err directory_read_founding_level(struct directory *directory, uint32_t *level);
