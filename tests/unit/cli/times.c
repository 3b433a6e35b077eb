/* The reader of --since, --until and --date. */
#include "tools/cli/audit/times.h"
#include "tests/check.h"
#include <stdio.h>
#include <stdlib.h>

#define NOW_MS INT64_C(1772442847512) /* 2026-03-02T09:14:07.512Z, a Monday */
#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"
#define NEW_YORK "EST5EDT,M3.2.0,M11.1.0"
#define TEN "2026-03-02T10:00:00.000Z"

/* "TEXT: TIME", "TEXT: refused" or "TEXT: no offset". */
static const char *read_in_zone(const char *zone, int64_t now_ms, const char *text)
{
	static char verdict[160];
	char time[TIME_TEXT_SIZE];
	int64_t ms = 0;
	setenv("TZ", zone, 1);
	enum err err = time_parse_option(text, now_ms, &ms);
	snprintf(verdict, sizeof verdict, "%s: %s", text,
	         err == ERR_OK          ? time_format_exact(ms, time)
	         : err == ERR_NOT_FOUND ? "no offset"
	                                : "refused");
	return verdict;
}

#define CHECK_AT(zone, now_ms, text, verdict) \
	CU_ASSERT_STRING_EQUAL(read_in_zone(zone, now_ms, text), text ": " verdict)
#define CHECK_TIME(text, verdict) CHECK_AT(BERLIN, NOW_MS, text, verdict)

static void earlier_forms_keep_their_meaning_in_any_zone(void)
{
	CHECK_TIME("7d", "2026-02-23T09:14:07.512Z");
	CHECK_TIME("90m", "2026-03-02T07:44:07.512Z");
	CHECK_TIME("now", "2026-03-02T09:14:07.512Z");
	CHECK_TIME("today", "2026-03-02T00:00:00.000Z");
	CHECK_TIME("yesterday", "2026-03-01T00:00:00.000Z");
	CHECK_TIME("2024-02-29", "2024-02-29T00:00:00.000Z");
	CHECK_TIME("1900-01-01", "1900-01-01T00:00:00.000Z");
	CHECK_TIME("99999-01-01", "99999-01-01T00:00:00.000Z");
	CHECK_TIME("2026-03-02 10:00", TEN);
	CHECK_TIME("2026-01-01T00:30:01.2509+01:30", "2025-12-31T23:00:01.250Z");
	CHECK_TIME("1969-12-31t23:59:59.999z", "1969-12-31T23:59:59.999Z");
	CHECK_TIME("2016-12-31T23:59:60Z", "2017-01-01T00:00:00.000Z");
}

static void times_are_read_as_date_prints_them(void)
{
	CHECK_TIME("Mon Mar  2 10:00:00 UTC 2026", TEN);
	CHECK_TIME("Mon Mar  2 11:00:00 CET 2026", TEN);
	CHECK_TIME("Mon Mar  2 07:00:00 -03 2026", TEN);
	CHECK_TIME("Mon Mar  2 03:45:00 PM +0545 2026", TEN);
	CHECK_TIME("Mon 02 Mar 2026 11:00:00 AM CET", TEN);
	CHECK_TIME("Mon Mar  2 12:30:00 AM UTC 2026", "2026-03-02T00:30:00.000Z");
	CHECK_TIME("Mon Mar  2 12:30:00 PM UTC 2026", "2026-03-02T12:30:00.000Z");
	CHECK_TIME("Mon, 02 Mar 2026 05:00:00 -0500", TEN);
	CHECK_TIME("Mon, 02 Mar 2026 10:00:00 GMT", TEN);
	CHECK_TIME("2026-03-02T11:00:00,000000001+01:00", TEN);
	CHECK_TIME("2026-03-02 11:00:00+01:00", TEN);
	CHECK_TIME("@1772445600", TEN);
	CHECK_TIME("@1772445600.25", "2026-03-02T10:00:00.250Z");
}

static void times_are_read_as_journalctl_prints_and_takes_them(void)
{
	CHECK_TIME("Mar 02 11:00:00", TEN);
	CHECK_TIME("Mar 02 11:00:00.123456", "2026-03-02T10:00:00.123Z");
	CHECK_TIME("2026-03-02T11:00:00+0100", TEN);
	CHECK_TIME("Mon 2026-03-02 11:00:00 CET", TEN);
	CHECK_TIME("tomorrow", "2026-03-03T00:00:00.000Z");
	CHECK_TIME("yesterday UTC", "2026-03-01T00:00:00.000Z");
	CHECK_TIME("10:00", TEN);
	CHECK_TIME("-1h", "2026-03-02T08:14:07.512Z");
	CHECK_TIME("+1h30min", "2026-03-02T10:44:07.512Z");
	CHECK_TIME("2 days ago", "2026-02-28T09:14:07.512Z");
	CHECK_TIME("1 hour 14 minutes ago", "2026-03-02T08:00:07.512Z");
}

static void times_are_read_as_postgresql_and_craton_print_them(void)
{
	CHECK_TIME(" 2026-03-02 10:00:00.123456+00", "2026-03-02T10:00:00.123Z");
	CHECK_TIME("2026-03-02 15:30:00+05:30", TEN);
	CHECK_TIME("2026-03-02 11:00:00.000 CET", TEN);
	CHECK_TIME("2026-03-02 13:00:00.000 +03", TEN);
	CHECK_TIME("Mon Mar 02 11:00:00 2026 CET", TEN);
	CHECK_TIME("2026-03-02 10:00 UTC", TEN);
	CHECK_TIME("2026-03-02T10:00Z", TEN);
	CHECK_TIME("20260302T100000Z", TEN);
}

static void missing_year_is_the_latest_that_is_not_beyond_tomorrow(void)
{
	CHECK_TIME("Dec 31 23:00:00", "2025-12-31T22:00:00.000Z");
	CHECK_TIME("Mar 04 11:00:00", "2025-03-04T10:00:00.000Z");
	CHECK_TIME("Jul 01 12:00:00", "2025-07-01T10:00:00.000Z");
	CHECK_AT(BERLIN, INT64_C(1767224700000), "Jan 01 00:40:00", "2025-12-31T23:40:00.000Z");
}

static void abbreviation_counts_only_if_the_host_has_it_at_that_time(void)
{
	CHECK_TIME("2026-03-02 05:00:00 EST", "no offset");
	CHECK_AT(NEW_YORK, NOW_MS, "2026-03-02 05:00:00 EST", TEN);
	CHECK_AT("UTC0", NOW_MS, "Mon Mar  2 11:00:00 CET 2026", "no offset");
	CHECK_TIME("2026-03-02 12:00:00 CEST", "no offset");
	CHECK_TIME("2025-10-26 02:30:00 CEST", "2025-10-26T00:30:00.000Z");
	CHECK_TIME("2025-10-26 02:30:00 CET", "2025-10-26T01:30:00.000Z");
	CHECK_TIME("Oct 26 02:30:00", "no offset");
	CHECK_TIME("Mar 30 02:30:00", "no offset");
	CHECK_TIME("2026-01-01T10:30Zx", "no offset");
}

static void impossible_or_incomplete_times_are_refused(void)
{
	static const char *const texts[] = {
		"",
		"7",
		"7dd",
		"99999999999d",
		"999999999 years",
		"+1h ago",
		"1h 30",
		"@",
		"@1772445600000",
		"@1x",
		"2026-02-29",
		"2026-13-01",
		"2026-04-31 10:00",
		"2026-01-01T24:00",
		"2026-01-01T10:60",
		"2026-01-01T10:00:61",
		"2026-01-01T",
		"2026-01-01T+01",
		"2026-01-01-10",
		"2026-01-01 10",
		"2026-01-01 10:00+1",
		"2026-01-01 10:00+05:",
		"2026-01-01 10:00+24",
		"2026-01-01 10:00 UTC+1",
		"2026-01-01 10:00 +01 CET",
		"2026-01-01 10:00 2025",
		"Feb 30 10:00:00",
		"Feb 29 10:00:00",
		"Tue Mar  2 10:00:00 UTC 2026",
		"Mon Mar  2 13:00:00 PM UTC 2026",
		"Mon Mar  2 10:00:00 UTC 26",
		"02 Mar 26 10:00",
		"Mon",
		"Mon 10:00",
		"Mar 02 yesterday",
		"20260230T100000Z",
		"03/02/2026",
	};
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		char expected[160];
		snprintf(expected, sizeof expected, "%s: refused", texts[i]);
		CU_ASSERT_STRING_EQUAL(read_in_zone(BERLIN, NOW_MS, texts[i]), expected);
	}
}

TESTS_WITH("cli times", NULL, NULL, SAY(earlier_forms_keep_their_meaning_in_any_zone),
           SAY(times_are_read_as_date_prints_them),
           SAY(times_are_read_as_journalctl_prints_and_takes_them),
           SAY(times_are_read_as_postgresql_and_craton_print_them),
           SAY(missing_year_is_the_latest_that_is_not_beyond_tomorrow),
           SAY(abbreviation_counts_only_if_the_host_has_it_at_that_time),
           SAY(impossible_or_incomplete_times_are_refused))
