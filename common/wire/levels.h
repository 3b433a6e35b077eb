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

/* From this cluster level (format version) on, the name of a removed member can be revoked without
 * votes, because its removal was approved (store/approval/certificate_words.c). */
#define REMOVED_NAME_LEVEL 7

/* From this level on, a destroyed key outlasts a partition (store/object/partition.h). Reaching the
 * level also switches the grace period on, where that can make no call fail. */
#define SAFE_GRACE_LEVEL 7

/* From this cluster level on, the directory also records the backup before the latest one
 * (store/cluster/backup_mark.h). */
#define SECOND_BACKUP_LEVEL 7

/* From this level on, a cluster stops changing when one of its tokens serves in a later era
 * (store/cluster/superseded.h). */
#define SUPERSEDED_LEVEL 7

/* From this level on, the event that creates a slot carries its limits, a slot can require a login
 * for token objects only, and it records which of its settings were chosen (store/slot/quota.h). */
#define SLOT_DEFAULTS_LEVEL 7

/* From this level on, the record of a token that reveals keys names the protection level
 * `revealing` (common/base/revealing.h). */
#define REVEALING_LEVEL 7
