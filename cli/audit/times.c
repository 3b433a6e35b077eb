#include "cli/audit/times.h"
#include "base/text/format.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define HOUR_MS (60 * TIME_MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define DIGITS_MAX 9 /* the most digits in a year or an age */

/* Before 1970, too, the milliseconds count forward from the second. */
static const char *format_time(int64_t wall_ms, const char *format, bool has_ms, char text[TIME_TEXT_SIZE])
{
	int ms = (int)((wall_ms % 1000 + 1000) % 1000);
	struct date_text date = date_format(wall_ms < INT64_MIN + ms ? wall_ms : wall_ms - ms, format, "");
	snprintf(text, TIME_TEXT_SIZE, has_ms ? "%.30s.%03dZ" : "%.30s", date.text, ms);
	return text;
}

const char *time_format_exact(int64_t wall_ms, char text[TIME_TEXT_SIZE])
{
	return format_time(wall_ms, "%Y-%m-%dT%H:%M:%S", true, text);
}

const char *time_format_short(int64_t wall_ms, char text[TIME_TEXT_SIZE])
{
	return format_time(wall_ms, "%Y-%m-%d %H:%M:%S", false, text);
}

static bool skip_one_of(const char **at, const char *characters)
{
	bool is_there = **at && strchr(characters, **at);
	*at += is_there;
	return is_there;
}

static bool read_digits(const char **at, int count_min, int count_max, int *value)
{
	int count = 0;
	for (*value = 0; count < count_max && isdigit((unsigned char)**at); count++)
		*value = 10 * *value + (*(*at)++ - '0');
	return count >= count_min;
}

static bool read_date(const char **at, int64_t *ms)
{
	int year, month, day;
	if (!read_digits(at, 4, DIGITS_MAX - 1, &year) || !skip_one_of(at, "-") || !read_digits(at, 2, 2, &month) || !skip_one_of(at, "-") ||
	    !read_digits(at, 2, 2, &day))
		return false;
	struct tm parts = { .tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day };
	*ms = (int64_t)timegm(&parts) * 1000;
	return parts.tm_mon == month - 1 && parts.tm_mday == day;
}

/* Seconds with any fraction; 60 is a leap second. */
static bool read_seconds(const char **at, int64_t *ms)
{
	int seconds;
	if (!read_digits(at, 2, 2, &seconds) || seconds > 60)
		return false;
	*ms += seconds * INT64_C(1000);
	if (!skip_one_of(at, ".,"))
		return true;
	const char *start = *at;
	for (int64_t unit_ms = 100; isdigit((unsigned char)**at); unit_ms /= 10)
		*ms += unit_ms * (*(*at)++ - '0');
	return *at != start;
}

static bool read_clock(const char **at, int64_t *ms)
{
	int hour, minute;
	if (!read_digits(at, 2, 2, &hour) || !skip_one_of(at, ":") || !read_digits(at, 2, 2, &minute) || hour > 23 || minute > 59)
		return false;
	*ms += hour * HOUR_MS + minute * TIME_MINUTE_MS;
	return !skip_one_of(at, ":") || read_seconds(at, ms);
}

static bool read_zone(const char **at, int64_t *ms)
{
	int hours, minutes, sign = **at == '-' ? -1 : 1;
	if (!**at || skip_one_of(at, "Zz"))
		return true;
	if (!skip_one_of(at, "+-") || !read_digits(at, 2, 2, &hours))
		return false;
	skip_one_of(at, ":");
	if (!read_digits(at, 2, 2, &minutes) || hours > 23 || minutes > 59)
		return false;
	*ms -= sign * (hours * HOUR_MS + minutes * TIME_MINUTE_MS);
	return true;
}

static bool parse_timestamp(const char *at, int64_t *ms)
{
	if (!read_date(&at, ms))
		return false;
	return !*at || (skip_one_of(&at, "Tt ") && read_clock(&at, ms) && read_zone(&at, ms) && !*at);
}

bool time_parse_exact(const char *text, int64_t *wall_ms)
{
	char again[TIME_TEXT_SIZE];
	return parse_timestamp(text, wall_ms) && strcmp(time_format_exact(*wall_ms, again), text) == 0;
}

static bool parse_age(const char *at, int64_t *age_ms)
{
	static const char units[] = "smhdw";
	static const int64_t unit_ms[] = { 1000, TIME_MINUTE_MS, HOUR_MS, DAY_MS, 7 * DAY_MS };
	int count;
	const char *unit = read_digits(&at, 1, DIGITS_MAX, &count) && *at && !at[1] ? strchr(units, *at) : NULL;
	if (unit)
		*age_ms = count * unit_ms[unit - units];
	return unit != NULL;
}

bool time_parse_option(const char *text, int64_t now_ms, int64_t *wall_ms)
{
	int64_t age_ms = 0;
	if (strcmp(text, "today") == 0)
		age_ms = now_ms % DAY_MS;
	else if (strcmp(text, "yesterday") == 0)
		age_ms = now_ms % DAY_MS + DAY_MS;
	else if (strcmp(text, "now") != 0 && !parse_age(text, &age_ms))
		return parse_timestamp(text, wall_ms);
	*wall_ms = now_ms - age_ms;
	return true;
}
