/* Remembers since when each finding (common/status/findings.h) has been reported, so that the
 * status page can show its age. The onset of a finding is the time at which this node first saw it.
 * The functions are pure: the caller passes the views and the monotonic time. */
#pragma once
#include "common/status/findings.h"

/* The most status problems and notes (findings) for which a node remembers when it first saw them.
 * Any further finding looks new at every call of onsets_update. */
#define ONSETS_MAX 256

/* The record of when the node first saw one problem or note (finding) in the cluster's status. The
 * finding is identified by its kind and by the member that it is about. */
struct onset {
	enum finding_id id;
	char subject[FINDING_SUBJECT_SIZE];

	/* The monotonic time of the update that first saw the finding. */
	int64_t since_ms;

	/* True if the problem is still present in the latest status of the cluster. onsets_update
	 * uses this to remove the records of problems that have ended. */
	bool is_current;
};

/* The times at which the node first saw each current problem or note in the cluster's status. The
 * caller initialises the struct to zero. */
struct onsets {
	size_t count;
	struct onset list[ONSETS_MAX];
};

/* Works out the problems and notes (findings) that `view` shows. Records `now_ms` as the time at
 * which each new finding was first seen, and forgets the findings that `view` does not have. */
void onsets_update(struct onsets *onsets, const struct cluster_view *view, int64_t now_ms);

/* Returns the monotonic time at which `finding` was first seen. Returns `now_ms` if the last call
 * of onsets_update did not see the finding. */
int64_t onsets_find(const struct onsets *onsets, const struct cluster_finding *finding,
                    int64_t now_ms);
