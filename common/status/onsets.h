/* Since when each finding has held, as one node has seen it. Pure: the caller passes views and the
 * monotonic time. */
#pragma once
#include "common/status/findings.h"

#define ONSETS_MAX 256 /* further findings count as new each time */

struct onset {
	enum finding_id id;
	char subject[FINDING_SUBJECT_SIZE];
	int64_t since_ms;
	bool is_current;
};

/* Begins as all zero. */
struct onsets {
	size_t count;
	struct onset list[ONSETS_MAX];
};

/* Notes the findings of the view that are new, and forgets those that have ended. */
void onsets_update(struct onsets *onsets, const struct cluster_view *view, int64_t now_ms);
/* `now_ms` for a finding that the last update did not see. */
int64_t onsets_find(const struct onsets *onsets, const struct cluster_finding *finding,
                    int64_t now_ms);
