/* The requests that a node has answered since it started: how many of each kind, with which result,
 * and how long they took. All zeros is a valid beginning. Any thread records and reads, without a
 * lock. */
#pragma once
#include "common/wire/requests.h"
#include "common/wire/transport/call.h"
#include <stdatomic.h>

enum stats_result {
	STATS_OK,
	/* the client's mistake: a wrong PIN, a bad template, a signature that does not verify */
	STATS_REJECTED,
	/* this node can't answer: the library sends the request again, mostly to another member */
	STATS_RETRY,
	/* a failure of node or token that the application gets to see, like CKR_GENERAL_ERROR */
	STATS_FAILED,
	STATS_RESULT_COUNT
};

#define STATS_BUCKETS 18     /* the last one has no upper bound */
#define STATS_ERRORS_MAX 256 /* pairs of kind and code; further ones count as a result only */
extern const int64_t stats_bounds_us[STATS_BUCKETS - 1];

struct request_stats {
	struct {
		_Atomic uint64_t total_us, results[STATS_RESULT_COUNT], buckets[STATS_BUCKETS];
	} kinds[STATS_KIND_COUNT];
	struct {
		_Atomic uint64_t key, count; /* key 0: free */
	} errors[STATS_ERRORS_MAX];
	/* clock_ms() of an application's last request with STATS_FAILED; 0: none */
	_Atomic int64_t failed_ms;
};

void stats_record(struct request_stats *stats, const Craton__Request *request,
                  const Craton__Reply *reply, int64_t duration_us);

const char *stats_kind_name(enum stats_kind kind);
const char *stats_result_name(enum stats_result result);

struct stats_error {
	enum stats_kind kind;
	char code[48]; /* "CKR_PIN_INCORRECT", "FAULT_NO_MAJORITY" */
	uint64_t count;
};
/* False beyond the last one. */
bool stats_get_error(struct request_stats *stats, size_t index, struct stats_error *out);

/* Applications' requests of all kinds together; administrators' are left out. */
struct stats_totals {
	uint64_t results[STATS_RESULT_COUNT], buckets[STATS_BUCKETS];
};
struct stats_totals stats_sum(struct request_stats *stats);
/* The time within which `percent` of the requests between two sums were answered, interpolated
 * within its bucket. 0 if there were none. */
int64_t stats_percentile_us(const struct stats_totals *before, const struct stats_totals *after,
                            unsigned percent);
