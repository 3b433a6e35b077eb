/* The levels at which a node serves. A level is a version of the formats that nodes write for each
 * other. store/level.h describes the version gate, which raises the cluster's level, and how to add
 * a feature. A number never changes once it is released. */
#pragma once

/* The highest level that this program can read and write. */
#define LEVEL_KNOWN 7

/* The level of the previous release, which is the lowest at which a node serves, and the lowest
 * that a peer's program must know. */
#define LEVEL_FLOOR 6
#define RELEASE_FLOOR "0.6.0"

/* ---- Features above the floor */

/* From this cluster level (format version) on, the outcome of a request is recorded under a key
 * that also depends on the request's content and client (store/bound_key.h). */
#define BOUND_KEY_LEVEL 7
