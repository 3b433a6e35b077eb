/* The checks of `craton checkup`, and their helpers. A check runs only if the view is current. */
#pragma once
#include "common/base/path.h"
#include "common/status/render.h"
#include "tools/cli/checkup/checkup.h"

#define HOUR_MS INT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)

struct checkup {
	const struct checkup_facts *facts;
	const struct cluster_view *view;
	checkup_visitor *visit;
	void *context;
	bool is_ready;

	/* The name of the check that is running, and the number of its lines so far. */
	const char *check;
	size_t line_count;
};

/* Adds a line to the running check. */
void checkup_add_line(struct checkup *checkup, enum checkup_level level, const char *remedy,
                      const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Adds the line of a check that has passed, unless the check has a line already. */
#define CHECKUP_PASS(checkup, ...) \
	((checkup)->line_count ? (void)0 : checkup_add_line(checkup, CHECKUP_OK, "", __VA_ARGS__))

/* Adds an error for each protection of the running check that waits for the owner's decision
 * (undecided.h). */
void checkup_add_undecided(struct checkup *checkup);

/* Returns false for an entry of the settings that is not, or no longer, a member of this cluster.
 */
bool checkup_is_member(const struct view_member *member);

/* Adds an unknown line for each member whose Upkeep is missing. Returns true if there is none. */
bool checkup_require_upkeep(struct checkup *checkup);

/* Returns the time since `then_ms` as text, such as "3 h". */
struct status_words checkup_format_age(const struct checkup *checkup, int64_t then_ms);

/* Returns the Upkeep with the latest run of the authority's timer, or NULL if none has a run. */
const Craton__Upkeep *checkup_find_authority_timer(const struct checkup *checkup);

typedef void checkup_check(struct checkup *checkup);

/* safeguards.c */
checkup_check checkup_check_backup, checkup_check_follower, checkup_check_spare,
	checkup_check_slots, checkup_check_grace, checkup_check_approvers, checkup_check_protection,
	checkup_check_limits, checkup_check_verify;

/* redundancy.c */
checkup_check checkup_check_redundancy;

/* hardware.c */
checkup_check checkup_check_hardware;

/* timers.c */
checkup_check checkup_check_authority_timer, checkup_check_client_timers;

/* authority_key.c */
checkup_check checkup_check_authority_key;

/* derivation.c */
checkup_check checkup_check_derivation;
