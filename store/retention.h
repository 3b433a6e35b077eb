/* The *retention clock* decides when kept destroyed objects and audit records expire. It is derived
 * from the *log time*, which is the leader's wall clock time in each log entry. So it is the same
 * on all nodes.
 *
 * The clock advances with the log time, but it never goes back, and one entry advances it by at
 * most RETENTION_STEP_MS. A leader with a wrong clock therefore makes almost nothing expire early.
 * The clock also stands still while the cluster is stopped, and inside a backup.
 *
 * The directory stores the difference between this clock and the log time. The difference has to be
 * written only when the log time jumps ahead by more than one step, or goes back. */
#pragma once
#include "common/base/err.h"
#include <stdint.h>

/* The most that one log entry can advance the retention clock: ten minutes. */
#define RETENTION_STEP_MS INT64_C(600000)

/* A due time which means that nothing is waiting to expire. */
#define RETENTION_NEVER INT64_MAX

struct directory;
struct database;

/* One moment, expressed both on the retention clock and in log time. */
struct retention_time {
	/* The time on the retention clock, by which destroyed objects and audit records expire. */
	int64_t now_ms;

	/* The log time, which is the leader's wall clock time. */
	int64_t log_ms;
};

/* ---- Any thread may call these functions. */

/* Reads the retention clock and the log time as of the last entry applied to `database`. */
enum err retention_read(struct database *database, struct retention_time *out);

/* Reads the retention clock and the log time as of the last applied entry into `out`. Sets *due_ms
 * to the next time on the retention clock at which something expires, so that a Tick event is
 * needed to prune it. *due_ms is RETENTION_NEVER if there is no such time. */
enum err directory_retention(struct directory *directory, struct retention_time *out,
                             int64_t *due_ms);

/* Returns what both clocks would show if a log entry with the wall clock time `wall_ms` followed
 * the moment `last`. The function is pure. */
struct retention_time retention_step(struct retention_time last, int64_t wall_ms);

/* Returns the wall clock time at which the retention clock will show `due_ms`, provided that the
 * cluster keeps running. `time` is the current moment. The function is pure. */
int64_t retention_to_wall_ms(struct retention_time time, int64_t due_ms);

/* ---- Only the thread that writes the directory may call these functions. */

/* Sets the directory's log time to `log_ms`, the time of a new log entry. The retention clock
 * advances with it, but by at most RETENTION_STEP_MS, and never backwards. */
enum err retention_advance(struct directory *directory, int64_t log_ms);

/* Sets *now_ms to the time on the retention clock as of the log entry that is being applied. */
enum err retention_get_now(struct directory *directory, int64_t *now_ms);
