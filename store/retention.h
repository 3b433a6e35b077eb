/* The clock of retention, by which destroyed objects and audit records expire. It is the same on
 * all nodes. It follows the log's time, but never goes back, and one entry advances it by
 * RETENTION_STEP_MS at most. So a leader with a wrong clock expires next to nothing, and the clock
 * stands still while the cluster is stopped, and in a backup.
 *
 * It is stored as its difference from the log's time, which only an entry with a longer step, or a
 * step back, has to write. */
#pragma once
#include "common/base/err.h"
#include <stdint.h>

#define RETENTION_STEP_MS INT64_C(600000)
#define RETENTION_NEVER INT64_MAX

struct directory;
struct database;

/* One moment on both clocks. */
struct retention_time {
	int64_t now_ms; /* the clock of retention */
	int64_t log_ms; /* the leader's wall clock */
};

/* ---- any thread */

/* As of the last entry. */
enum err retention_read(struct database *database, struct retention_time *out);
/* The same, and the first time on the clock of retention at which a Tick has something to prune, or
 * RETENTION_NEVER. */
enum err directory_retention(struct directory *directory, struct retention_time *out,
                             int64_t *due_ms);
/* The moment after an entry of this wall clock time. Pure. */
struct retention_time retention_step(struct retention_time last, int64_t wall_ms);
/* The wall clock time at which the clock of retention will show `due_ms`, if the cluster keeps
 * running. Pure. */
int64_t retention_to_wall_ms(struct retention_time time, int64_t due_ms);

/* ---- the writer's thread */

/* Sets the log's time. */
enum err retention_advance(struct directory *directory, int64_t log_ms);
enum err retention_get_now(struct directory *directory, int64_t *now_ms);
