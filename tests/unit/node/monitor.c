/* The pure parts of monitoring: statistics of requests, and the Host header.
 * tests/interop/monitoring runs the whole. */
#include "node/monitor/monitor_private.h"
#include "tests/check.h"

static struct request_stats stats;

static void record_login(CK_RV rv, Craton__Fault fault, int64_t duration_us)
{
	Craton__Request request = { .body_case = CRATON__REQUEST__BODY_LOGIN };
	Craton__Reply reply = { .rv = rv, .fault = fault };
	stats_record(&stats, &request, &reply, duration_us);
}

static void results_tell_client_mistakes_from_failures(void)
{
	struct stats_error error;
	memset(&stats, 0, sizeof stats);
	record_login(CKR_PIN_INCORRECT, CRATON__FAULT__FAULT_NONE, 1);
	record_login(CKR_OK, CRATON__FAULT__FAULT_NO_MAJORITY, 1);
	record_login(CKR_PIN_INCORRECT, CRATON__FAULT__FAULT_NONE, 1);
	record_login(CKR_GENERAL_ERROR, CRATON__FAULT__FAULT_NONE, 1);
	struct stats_totals totals = stats_sum(&stats);
	CHECK_EQUAL(totals.results[STATS_OK], 0);
	CHECK_EQUAL(totals.results[STATS_REJECTED], 2);
	CHECK_EQUAL(totals.results[STATS_RETRY], 1);
	CHECK_EQUAL(totals.results[STATS_FAILED], 1);
	CU_ASSERT_FATAL(stats_get_error(&stats, 0, &error));
	CU_ASSERT_STRING_EQUAL(error.code, "CKR_PIN_INCORRECT");
	CHECK_EQUAL(error.kind, STATS_LOGIN);
	CHECK_EQUAL(error.count, 2);
	CU_ASSERT_FATAL(stats_get_error(&stats, 1, &error));
	CU_ASSERT_STRING_EQUAL(error.code, "FAULT_NO_MAJORITY");
	CU_ASSERT_FALSE(stats_get_error(&stats, 3, &error));
}

static void error_codes_beyond_the_limit_still_count_as_failed(void)
{
	struct stats_error error;
	memset(&stats, 0, sizeof stats);
	for (CK_RV i = 0; i < 2 * STATS_ERRORS_MAX; i++)
		record_login(CKR_VENDOR_DEFINED + i, CRATON__FAULT__FAULT_NONE, 1);
	CHECK_EQUAL(stats_sum(&stats).results[STATS_FAILED], 2 * STATS_ERRORS_MAX);
	CU_ASSERT_TRUE(stats_get_error(&stats, STATS_ERRORS_MAX - 1, &error));
	CU_ASSERT_FALSE(stats_get_error(&stats, STATS_ERRORS_MAX, &error));
}

static void percentile_is_of_requests_between_two_sums(void)
{
	record_login(CKR_OK, CRATON__FAULT__FAULT_NONE, 60000000);
	struct stats_totals before = stats_sum(&stats);
	for (int i = 0; i < 100; i++)
		record_login(CKR_OK, CRATON__FAULT__FAULT_NONE, i < 98 ? 100 : 501);
	struct stats_totals after = stats_sum(&stats);
	CHECK_EQUAL(stats_percentile_us(&before, &after, 49), 75);
	CHECK_EQUAL(stats_percentile_us(&before, &after, 99), 750);
	CHECK_EQUAL(stats_percentile_us(&after, &after, 99), 0);
}

static void names_of_other_sites_are_not_own_hosts(void)
{
	CU_ASSERT_TRUE(http_is_own_host("127.0.0.1:9740"));
	CU_ASSERT_TRUE(http_is_own_host("[::1]:9740"));
	CU_ASSERT_TRUE(http_is_own_host("LocalHost"));
	CU_ASSERT_FALSE(http_is_own_host("127.0.0.1.example:9740"));
	CU_ASSERT_FALSE(http_is_own_host(""));
}

TESTS("node monitor", SAY(results_tell_client_mistakes_from_failures),
      SAY(error_codes_beyond_the_limit_still_count_as_failed),
      SAY(percentile_is_of_requests_between_two_sums), SAY(names_of_other_sites_are_not_own_hosts))
