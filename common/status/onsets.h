/* Remembers since when each finding (common/status/findings.h) has been reported, so that the
 * status page can show its age. The onset of a finding is the time at which this node first saw it.
 * The functions are pure: the caller passes the views and the monotonic time. */
#pragma once
#include "common/status/findings.h"

/* The number of findings that are remembered. Any further finding looks new at every update. */
#define ONSETS_MAX 256

/* The onset of one finding, which is identified by its kind and its subject. */
struct onset {
	enum finding_id id;
	char subject[FINDING_SUBJECT_SIZE];

	/* The monotonic time of the update that first saw the finding. */
	int64_t since_ms;

	/* True if the latest view has the finding. onsets_update uses this to find ended
	 * findings. */
	bool is_current;
};

/* The onsets of all current findings. The caller initialises the struct to zero. */
struct onsets {
	size_t count;
	struct onset list[ONSETS_MAX];
};

/* Computes the findings of `view`. Records `now_ms` as the onset of each new finding, and forgets
 * the findings that `view` does not have. */
void onsets_update(struct onsets *onsets, const struct cluster_view *view, int64_t now_ms);

/* Returns the monotonic time at which `finding` was first seen. Returns `now_ms` if the last call
 * of onsets_update did not see the finding. */
int64_t onsets_find(const struct onsets *onsets, const struct cluster_finding *finding,
                    int64_t now_ms);
