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

/* The most that one log entry can advance the retention clock, by which destroyed objects and audit
 * records expire. The limit of ten minutes keeps a leader with a wrong clock from making them
 * expire early. */
#define RETENTION_STEP_MS INT64_C(600000)

/* A due time which means that nothing is waiting to expire. */
#define RETENTION_NEVER INT64_MAX

struct directory;
struct database;

/* One moment, expressed both on the retention clock (the cluster's own clock for expiry) and in the
 * leader's wall clock time. */
struct retention_time {
	/* The time on the retention clock, by which destroyed objects and audit records expire. */
	int64_t now_ms;

	/* The log time, which is the leader's wall clock time. */
	int64_t log_ms;
};

/* ---- Any thread may call these functions. */

/* Reads two times as of the last log entry applied to `database`: the retention clock, by which
 * destroyed objects and audit records expire, and the leader's wall clock time in that entry. */
enum err retention_read(struct database *database, struct retention_time *out);

/* Reads two times as of the last applied log entry into `out`: the retention clock, by which
 * destroyed objects and audit records expire, and the leader's wall clock time in that entry. Sets
 * *due_ms to the next time on the retention clock at which something expires, so that a Tick event
 * is needed to prune it. *due_ms is RETENTION_NEVER if there is no such time. */
enum err directory_retention(struct directory *directory, struct retention_time *out,
                             int64_t *due_ms);

/* Returns the times that would follow `last` if the next log entry had the wall clock time
 * `wall_ms`. The retention clock, by which destroyed objects and audit records expire, advances as
 * far as the entries' time does, but by at most RETENTION_STEP_MS and never backwards. The function
 * is pure. */
struct retention_time retention_step(struct retention_time last, int64_t wall_ms);

/* Returns the wall clock time at which the retention clock will show `due_ms`, provided that the
 * cluster keeps running. That clock decides when destroyed objects and audit records expire, and
 * stands still while the cluster is stopped. `time` is the current moment. The function is pure. */
int64_t retention_to_wall_ms(struct retention_time time, int64_t due_ms);

/* ---- Only the thread that writes the directory may call these functions. */

/* Records `log_ms`, the leader's wall clock time in a new log entry, as the directory's time. This
 * call also advances the retention clock, by which destroyed objects and audit records expire. That
 * clock moves by the time since the previous entry, but by at most RETENTION_STEP_MS, and never
 * backwards. */
enum err retention_advance(struct directory *directory, int64_t log_ms);

/* Sets *now_ms to the time on the retention clock as of the log entry that is being applied.
 * Destroyed objects and audit records expire by that clock. */
enum err retention_get_now(struct directory *directory, int64_t *now_ms);
