/* The check and the repair of a node's state folder. A *scrub* reads all of its files from the
 * disk, and makes no token call. A thread scrubs ten minutes after the start, and then once a day.
 *
 *   damaged        repair
 *   the directory  It is rebuilt from the snapshot and the log (rebuild.h).
 *   the snapshot   A new one is taken from the directory.
 *   a small file   It is written again from a copy in memory (small_files.h).
 *   the log        There is none. The node stops voting, and must be replaced.
 *
 * The results are published in node->damage. */
#pragma once
#include "node/node.h"

struct scrub;

/* Reads the record of earlier repairs. Returns NULL if memory runs out. */
struct scrub *scrub_create(struct node *node);

/* Starts the thread, once consensus runs. Returns false if the thread cannot be created. */
bool scrub_start(struct scrub *scrub);

/* Ends the thread, and any scrub in progress. Call it before consensus stops. Accepts NULL. */
void scrub_stop(struct scrub *scrub);

/* Call this only after the directory and the log are closed. Accepts NULL. */
void scrub_destroy(struct scrub *scrub);

/* Opens node->directory like directory_open, but rebuilds it first if it is damaged. */
enum err scrub_open_directory(struct scrub *scrub, bool is_fresh, struct complaint *complaint);

/* Returns true if a rebuilt directory may lack entries that the damaged one had applied. It may
 * then hold destroyed keys, so the node must serve nothing until it has caught up with a leader.
 * This lasts through restarts, until scrub_note_caught_up. */
bool scrub_is_behind(struct scrub *scrub);
void scrub_note_caught_up(struct scrub *scrub);

/* The callbacks report_damage, suspect_damage and repair_machine of consensus_config. `context` is
 * the node. */
void scrub_report_damage(void *context, enum stored_part part, const char *what);
void scrub_suspect_damage(void *context);
enum err scrub_repair_directory(void *context, struct complaint *complaint);

/* Makes the thread scrub now, at its usual slow pace. */
void scrub_wake(struct scrub *scrub);

/* Scrubs at full speed in the calling thread. This takes seconds for a large directory, and other
 * requests go on during the check. Returns ERR_DAMAGED if a file is damaged, and starts its repair.
 * The complaint then names the file, and says whether the node repairs it or what the owner must
 * do. Other errors mean that the scrub could not be finished. */
enum err scrub_check_now(struct node *node, struct complaint *complaint);
