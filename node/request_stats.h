/* Statistics of the requests that a node has answered since it started: how many of each kind, with
 * which result, and how long they took. A struct request_stats of all zeros is ready for use. Any
 * thread may record and read without a lock. */
#pragma once
#include "common/wire/requests.h"
#include "common/wire/transport/call.h"
#include <stdatomic.h>

enum stats_result {
	STATS_OK,

	/* The client has made a mistake, such as a wrong PIN, a bad template or a signature that
	 * does not verify. */
	STATS_REJECTED,

	/* This node could not serve the request. The library sends it again, usually to another
	 * member. */
	STATS_RETRY,

	/* The node or its token has failed, and the application sees a code such as
	 * CKR_GENERAL_ERROR. */
	STATS_FAILED,

	STATS_RESULT_COUNT
};

/* The number of buckets in a histogram of request durations. The last one has no upper bound. */
#define STATS_BUCKETS 18

/* The number of different pairs of request kind and error code that are counted separately.
 * Requests with a further pair are counted only by their enum stats_result. */
#define STATS_ERRORS_MAX 256

/* The inclusive upper bounds of the histogram's buckets, in microseconds. */
extern const int64_t stats_bounds_us[STATS_BUCKETS - 1];

struct request_stats {
	/* For each kind of request, the sum of the durations, the count of each result, and the
	 * histogram of the durations. */
	struct {
		_Atomic uint64_t total_us, results[STATS_RESULT_COUNT], buckets[STATS_BUCKETS];
	} kinds[STATS_KIND_COUNT];

	/* The count of each error. `key` encodes the request kind, the fault and the CK_RV, and is
	 * 0 in an unused entry. */
	struct {
		_Atomic uint64_t key, count;
	} errors[STATS_ERRORS_MAX];

	/* The value of clock_ms() when an application's request last ended with STATS_FAILED, or 0
	 * if none has. */
	_Atomic int64_t failed_ms;
};

/* Counts one request that the node has answered with `reply` after `duration_us`. */
void stats_record(struct request_stats *stats, const Craton__Request *request,
                  const Craton__Reply *reply, int64_t duration_us);

const char *stats_kind_name(enum stats_kind kind);
const char *stats_result_name(enum stats_result result);

/* The number of requests of one kind that have ended with one error code. */
struct stats_error {
	enum stats_kind kind;

	/* The name of the error, such as "CKR_PIN_INCORRECT" or "FAULT_NO_MAJORITY". */
	char code[48];

	uint64_t count;
};

/* Copies the error counter number `index`, counted from 0, to `out`. Returns false if `index` is
 * beyond the last counter in use. */
bool stats_get_error(struct request_stats *stats, size_t index, struct stats_error *out);

/* The counts of results and the histogram of durations, summed over all kinds of applications'
 * requests. Administrators' requests are left out. */
struct stats_totals {
	uint64_t results[STATS_RESULT_COUNT], buckets[STATS_BUCKETS];
};

/* Returns the totals of the applications' requests since the node started. */
struct stats_totals stats_sum(struct request_stats *stats);

/* Returns the time within which `percent` percent of the requests were answered, for the requests
 * between two results of stats_sum. The time is interpolated within its histogram bucket. Returns 0
 * if there were no requests. */
int64_t stats_percentile_us(const struct stats_totals *before, const struct stats_totals *after,
                            unsigned percent);
