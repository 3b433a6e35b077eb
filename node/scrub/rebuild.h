/* Builds a damaged directory again from the node's own snapshot and log. Only entries that the node
 * had applied are used, because later ones may not be committed. No other node takes part.
 *
 * The new file is made in the folder next/, and is checked before the damaged one is removed. */
#pragma once
#include "node/scrub/repairs.h"

/* Rebuilds the closed directory, and opens it as node->directory. On entry, `complaint` describes
 * the damage. The damaged file cannot prove how much of the log was applied. So unless it names the
 * log's last entry, the new one counts as behind (scrub_is_behind). */
enum err rebuild_at_start(struct repairs *repairs, struct complaint *complaint);

/* Rebuilds the open directory up to its applied index, while consensus is suspended. */
enum err rebuild_running(struct repairs *repairs, struct complaint *complaint);
