#include "node/request_stats.h"
#include "tools/keys/interface.h"
#include "backend/token/answer.h"
#include "common/base/clock.h"
#include <stdio.h>

/* The key of an error's counter has the CK_RV in its low 32 bits, the fault above that, and the
 * request's kind plus one at the top. */
#define FAULT_SHIFT 32
#define KIND_SHIFT 40

const int64_t stats_bounds_us[STATS_BUCKETS - 1] = {
	25,    50,    100,    250,    500,    1000,    2500,    5000,     10000,
	25000, 50000, 100000, 250000, 500000, 1000000, 2500000, 10000000,
};

const char *stats_kind_name(enum stats_kind kind)
{
	static const char *const names[] = {
#define X(name, text) text,
		REQUEST_KINDS(X)
#undef X
	};
	return names[kind];
}

const char *stats_result_name(enum stats_result result)
{
	static const char *const names[] = { [STATS_OK] = "ok",
		                             [STATS_REJECTED] = "rejected",
		                             [STATS_RETRY] = "retry",
		                             [STATS_FAILED] = "failed" };
	return names[result];
}

static enum stats_result classify_rv(CK_RV rv)
{
	switch (rv) {
	case CKR_OK:
		return STATS_OK;
	case CKR_CRATON_NAME_TAKEN:
	case CKR_CRATON_ID_TAKEN:
		return STATS_REJECTED;
	case CKR_CRATON_RECORD_PENDING:
	case CKR_CRATON_NOT_RECORDED:
		return STATS_RETRY;
	case CKR_GENERAL_ERROR:
	case CKR_FUNCTION_FAILED:
	case CKR_HOST_MEMORY:
	case CKR_DEVICE_ERROR:
	case CKR_DEVICE_MEMORY:
		return STATS_FAILED;
	default:
		return rv >= CKR_VENDOR_DEFINED ? STATS_FAILED : STATS_REJECTED;
	}
}

static enum stats_result classify_reply(const Craton__Reply *reply)
{
	switch (reply->fault) {
	case CRATON__FAULT__FAULT_NONE:
		return classify_rv(reply->rv);
	case CRATON__FAULT__FAULT_MALFORMED:
	case CRATON__FAULT__FAULT_REFUSED:
	case CRATON__FAULT__FAULT_TICKET:
		return STATS_REJECTED;
	default:
		return STATS_RETRY;
	}
}

static void count_error(struct request_stats *stats, enum stats_kind kind,
                        const Craton__Reply *reply)
{
	uint64_t key = (uint64_t)(kind + 1) << KIND_SHIFT | (uint64_t)reply->fault << FAULT_SHIFT |
	               (uint32_t)reply->rv;

	for (size_t i = 0; i < STATS_ERRORS_MAX; i++) {
		uint64_t found = atomic_load(&stats->errors[i].key);
		/* A failed exchange sets `found` to the key that another thread has stored. */
		if (!found && atomic_compare_exchange_strong(&stats->errors[i].key, &found, key))
			found = key;
		if (found == key) {
			atomic_fetch_add_explicit(&stats->errors[i].count, 1, memory_order_relaxed);
			return;
		}
	}
}

void stats_record(struct request_stats *stats, const Craton__Request *request,
                  const Craton__Reply *reply, int64_t duration_us)
{
	enum stats_kind kind = request_get_metric(request);
	enum stats_result result = classify_reply(reply);

	size_t bucket = 0;
	while (bucket < STATS_BUCKETS - 1 && duration_us > stats_bounds_us[bucket])
		bucket++;

	atomic_fetch_add_explicit(&stats->kinds[kind].total_us,
	                          duration_us > 0 ? (uint64_t)duration_us : 0,
	                          memory_order_relaxed);
	atomic_fetch_add_explicit(&stats->kinds[kind].results[result], 1, memory_order_relaxed);
	atomic_fetch_add_explicit(&stats->kinds[kind].buckets[bucket], 1, memory_order_relaxed);

	if (result != STATS_OK)
		count_error(stats, kind, reply);
	if (result == STATS_FAILED && kind != STATS_ADMIN)
		stats->failed_ms = clock_ms();
}

bool stats_get_error(struct request_stats *stats, size_t index, struct stats_error *out)
{
	uint64_t key = index < STATS_ERRORS_MAX ? atomic_load(&stats->errors[index].key) : 0;
	if (!key)
		return false;

	uint8_t fault = (uint8_t)(key >> FAULT_SHIFT);
	struct answer_text rv = answer_name((uint32_t)key);
	*out = (struct stats_error){ .kind = (enum stats_kind)((key >> KIND_SHIFT) - 1),
		                     .count = stats->errors[index].count };

	const char *code = rv.text;
	if (fault)
		code = protobuf_c_enum_descriptor_get_value(&craton__fault__descriptor, fault)
		               ->name;
	snprintf(out->code, sizeof out->code, "%.47s", code);
	return true;
}

struct stats_totals stats_sum(struct request_stats *stats)
{
	struct stats_totals totals = { 0 };
	for (size_t kind = 0; kind < STATS_ADMIN; kind++) {
		for (size_t i = 0; i < STATS_RESULT_COUNT; i++)
			totals.results[i] += stats->kinds[kind].results[i];
		for (size_t i = 0; i < STATS_BUCKETS; i++)
			totals.buckets[i] += stats->kinds[kind].buckets[i];
	}
	return totals;
}

int64_t stats_percentile_us(const struct stats_totals *before, const struct stats_totals *after,
                            unsigned percent)
{
	uint64_t count = 0;
	for (size_t i = 0; i < STATS_BUCKETS; i++)
		count += after->buckets[i] - before->buckets[i];
	if (!count)
		return 0;

	double rank = (double)count * percent / 100;
	for (size_t i = 0; i < STATS_BUCKETS - 1; i++) {
		double within = (double)(after->buckets[i] - before->buckets[i]);
		int64_t from_us = i ? stats_bounds_us[i - 1] : 0;
		if (within > 0 && rank <= within)
			return from_us +
			       (int64_t)((double)(stats_bounds_us[i] - from_us) * rank / within);
		rank -= within;
	}

	return stats_bounds_us[STATS_BUCKETS - 2];
}
