/* One run of `craton cluster verify`. All members check their state folders. Then those with a
 * token walk their objects side by side, in the order of places, which is the same on all. The
 * command keeps only a window of each member's results, so its memory does not grow with the
 * objects. */
#pragma once
#include "common/base/terminal/progress.h"
#include "tools/cli/status.h"
#include "tools/cli/verify/verdict.h"

#define VERIFY_WINDOW 256 /* objects */

struct verify_member;

/* Sends one member's requests of a step. It runs in a thread of its own, and may be repeated. */
typedef enum err verify_step(struct verify_member *member);

struct verify_member {
	const struct verify_run *run;
	const char *name;
	bool is_witness;

	/* NULL if this host knows no address of the member. */
	const struct client_member *address;
	struct admin_connection connection;

	/* The step that the member has yet to finish, or NULL. */
	verify_step *step;

	/* The last step's error. After an error the member takes no further part. */
	enum err err;
	struct complaint complaint;

	/* The log index of its last reply. */
	uint64_t index;

	/* The results of the check of its state. `damage` is empty if there is none. */
	bool has_checked_state, is_stale;
	struct complaint damage;
	uint64_t last_place;

	/* A ring of the results that are not judged yet. The member owns them. */
	Craton__VerifiedObject *window[VERIFY_WINDOW];
	size_t first, count;

	/* The last place that it has reported, and whether objects follow. */
	uint64_t after;
	bool has_more;

	/* True if the member, when asked again, still had the object verify_run.doubted unchanged.
	 */
	bool has_doubted;

	uint64_t opened, failed, unsupported;
};

struct verify_run {
	struct admin *admin;
	const struct cluster_view *view;
	struct verify_member *members;
	size_t count;

	/* The current walk: its kind, its last place, and a log index that all members must have
	 * reached. */
	bool walks_destroyed;
	uint64_t last_place, index_min;

	/* The object that one member is asked for again. */
	const Craton__VerifiedObject *doubted;

	uint64_t objects, failures, verdicts[OBJECT_VERDICT_COUNT];

	/* The number of findings of the status that keep the run from passing. */
	size_t findings;

	struct progress progress;
	struct progress_lines lines;
};

/* ---- members.c */

/* Lists the cluster's members in `run`. Returns false if memory runs out. */
bool verify_open_members(struct verify_run *run);
void verify_close_members(struct verify_run *run);

/* Runs the `step` of each member that has one, in parallel. Transient errors are retried for the
 * time of `[timeouts] command`. */
void verify_run_steps(struct verify_run *run);

/* Sends one request of a step. The caller frees the reply. */
enum err verify_exchange(struct verify_member *member, const Craton__Request *request,
                         Craton__Reply **out);

void verify_check_states(struct verify_run *run);

/* ---- objects.c */

void verify_check_objects(struct verify_run *run);

/* ---- report.c */

enum verify_outcome { VERIFY_PASSED, VERIFY_INCOMPLETE, VERIFY_FAILED };

void verify_show_progress(struct verify_run *run);

/* Lists an object whose verdict is a failure. */
void verify_report_object(struct verify_run *run, const struct object_results *results,
                          enum object_verdict verdict);

/* Shows the members, the remedies and the outcome, and returns the last. */
enum verify_outcome verify_report_run(struct verify_run *run);
