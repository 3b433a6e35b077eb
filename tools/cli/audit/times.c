#include "tools/cli/audit/times.h"
#include "common/base/array.h"
#include "common/base/command/command.h"
#include "common/base/text/format.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define HOUR_MS (60 * TIME_MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define YEAR_MS (1461 * DAY_MS / 4)
#define AGE_MAX_MS (INT64_MAX / 4)
#define DIGITS_MAX 9 /* the most digits in a year or an age */
#define SECONDS_DIGITS_MAX 11
#define WORD_SIZE 12
#define NO_YEAR (-2000) /* as tm_year */

/* Before 1970, too, the milliseconds count forward from the second. */
static const char *format_time(int64_t wall_ms, const char *format, bool has_ms,
                               char text[TIME_TEXT_SIZE])
{
	int ms = (int)((wall_ms % 1000 + 1000) % 1000);
	struct date_text date = date_format(wall_ms < INT64_MIN + ms ? wall_ms : wall_ms - ms,
	                                    format, "");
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

/* The letters after any blanks. A word that is cut matches none of ours. */
static const char *read_word(const char **at, char word[WORD_SIZE])
{
	size_t size = 0;
	for (*at += strspn(*at, " "); isalpha((unsigned char)**at); ++*at)
		if (size < WORD_SIZE - 1)
			word[size++] = **at;
	word[size] = '\0';
	return word;
}

static bool skip_word(const char **at, const char *words)
{
	char word[WORD_SIZE];
	const char *end = *at;
	bool is_there = command_lists(words, read_word(&end, word));
	*at = is_there ? end : *at;
	return is_there;
}

/* A layout of strptime, whose names are English because the program sets no locale. A failure
 * changes nothing. */
static bool read_layout(const char **at, const char *layout, struct tm *parts)
{
	struct tm read = *parts;
	const char *end = strptime(*at, layout, &read);
	*parts = end ? read : *parts;
	*at = end ? end : *at;
	return end != NULL;
}

/* A failure changes nothing. */
static bool read_date(const char **at, struct tm *date)
{
	const char *end = *at;
	int year, month, day;
	if (!read_digits(&end, 4, DIGITS_MAX - 1, &year) || !skip_one_of(&end, "-") ||
	    !read_digits(&end, 2, 2, &month) || !skip_one_of(&end, "-") ||
	    !read_digits(&end, 2, 2, &day))
		return false;
	*date = (struct tm){ .tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day };
	*at = end;
	return true;
}

static bool read_fraction(const char **at, int64_t *ms)
{
	if (!skip_one_of(at, ".,"))
		return true;
	const char *start = *at;
	for (int64_t unit_ms = 100; isdigit((unsigned char)**at); unit_ms /= 10)
		*ms += unit_ms * (*(*at)++ - '0');
	return *at != start;
}

/* Second 60 is a leap second. */
static bool read_clock(const char **at, int64_t *ms)
{
	int hour, minute, second = 0;
	if (!read_digits(at, 1, 2, &hour) || !skip_one_of(at, ":") ||
	    !read_digits(at, 2, 2, &minute))
		return false;
	if (skip_one_of(at, ":") && !(read_digits(at, 2, 2, &second) && read_fraction(at, ms)))
		return false;
	bool is_pm = skip_word(at, "PM pm"), has_half = is_pm || skip_word(at, "AM am");
	*ms += (has_half ? hour % 12 + 12 * is_pm : hour) * HOUR_MS + minute * TIME_MINUTE_MS +
	       second * INT64_C(1000);
	return (has_half ? hour >= 1 && hour <= 12 : hour <= 23) && minute <= 59 && second <= 60;
}

bool time_parse_exact(const char *text, int64_t *wall_ms)
{
	char again[TIME_TEXT_SIZE];
	const char *at = text;
	struct tm date;
	if (!read_date(&at, &date) || !skip_one_of(&at, "T"))
		return false;
	*wall_ms = (int64_t)timegm(&date) * 1000;
	return read_clock(&at, wall_ms) && strcmp(time_format_exact(*wall_ms, again), text) == 0;
}

/* ---- options */

struct written_time {
	struct tm date;       /* tm_year may be NO_YEAR */
	struct tm weekday;    /* tm_wday is negative if none was written */
	int64_t clock_ms;     /* from the date's midnight, less any offset that was written */
	bool is_local;        /* the host's zone has the offset */
	char zone[WORD_SIZE]; /* an abbreviation, or empty */
};

static bool read_zone(const char **at, struct written_time *time)
{
	if (*read_word(at, time->zone))
		time->is_local = !command_lists("Z z UTC utc GMT", time->zone);
	int hours, minutes = 0, sign = **at == '-' ? -1 : 1;
	if (*time->zone || !skip_one_of(at, "+-"))
		return true;
	if (!read_digits(at, 2, 2, &hours) ||
	    ((skip_one_of(at, ":") || isdigit((unsigned char)**at)) &&
	     !read_digits(at, 2, 2, &minutes)))
		return false;
	time->is_local = false;
	time->clock_ms -= sign * (hours * HOUR_MS + minutes * TIME_MINUTE_MS);
	return hours <= 23 && minutes <= 59;
}

/* The date of `time` is today's, and stays so if none is written. */
static bool read_day(const char **at, struct written_time *time)
{
	struct tm named = { .tm_year = NO_YEAR };
	if (read_layout(at, "%a ", &time->weekday) && skip_one_of(at, ","))
		skip_one_of(at, " ");
	time->is_local = read_layout(at, "%b %d", &named) || read_layout(at, "%d %b %Y", &named);
	time->date = time->is_local ? named : time->date;
	time->clock_ms = skip_word(at, "yesterday")  ? -DAY_MS
	                 : skip_word(at, "tomorrow") ? DAY_MS
	                                             : 0;
	return time->is_local
	               ? !time->clock_ms
	               : time->clock_ms || skip_word(at, "today") || read_date(at, &time->date);
}

/* [weekday] day [clock] [zone], or clock [zone]. `date` puts the year after the zone, and
 * PostgreSQL's own style before it. */
static bool read_time(const char *at, struct written_time *time)
{
	if (read_layout(&at, "%Y%m%dT%H%M%SZ", &time->date)) /* in the name of a backup */
		return !*at;
	const char *start = at;
	bool has_day = read_day(&at, time);
	bool has_clock = !has_day || skip_one_of(&at, "Tt") ||
	                 (*at == ' ' && isdigit((unsigned char)at[1]) && skip_one_of(&at, " "));
	if ((!has_day && at != start) ||
	    (has_clock ? !read_clock(&at, &time->clock_ms) : *at && *at != ' '))
		return false;
	bool has_year = time->date.tm_year != NO_YEAR || read_layout(&at, " %Y", &time->date);
	bool is_named = isalpha((unsigned char)*start) || time->is_local;
	if (!read_zone(&at, time) || (!has_year && *at && !read_layout(&at, " %Y", &time->date)))
		return false;
	/* 26 is not 2026 */
	return !at[strspn(at, " ")] &&
	       (!is_named || time->date.tm_year == NO_YEAR || time->date.tm_year >= 70);
}

/* As if the host's zone were UTC. False if the calendar has no such day. */
static bool count_ms(const struct written_time *time, int year, int64_t *ms)
{
	struct tm date = time->date;
	date.tm_year = year;
	*ms = (int64_t)timegm(&date) * 1000 + time->clock_ms;
	return date.tm_mon == time->date.tm_mon && date.tm_mday == time->date.tm_mday &&
	       (time->weekday.tm_wday < 0 || date.tm_wday == time->weekday.tm_wday);
}

/* The offsets of the day before and the day after are tried. Both fit an hour that the clocks
 * repeat, and neither fits one that they skip. */
static bool subtract_host_offset(const char *zone, int64_t *ms)
{
	int64_t found[2] = { 0 }, count = 0;
	tzset();
	for (int days = -1; days <= 1; days += 2) {
		struct tm near, then;
		if (localtime_r(&(time_t){ (*ms + days * DAY_MS) / 1000 }, &near) &&
		    localtime_r(&(time_t){ *ms / 1000 - near.tm_gmtoff }, &then) &&
		    then.tm_gmtoff == near.tm_gmtoff && (!*zone || strcmp(zone, then.tm_zone) == 0))
			found[count++] = then.tm_gmtoff;
	}
	*ms -= found[0] * 1000;
	return count && found[0] == found[count - 1];
}

static enum err parse_timestamp(const char *text, int64_t now_ms, int64_t *ms)
{
	struct written_time time = { .weekday.tm_wday = -1 };
	gmtime_r(&(time_t){ (now_ms - now_ms % DAY_MS) / 1000 }, &time.date);
	int year = time.date.tm_year + 1;
	if (!read_time(text, &time))
		return ERR_MALFORMED;
	bool exists = count_ms(&time, time.date.tm_year == NO_YEAR ? year : time.date.tm_year, ms);
	while (time.date.tm_year == NO_YEAR && *ms > now_ms + DAY_MS)
		exists = count_ms(&time, --year, ms);
	if (!exists)
		return ERR_MALFORMED;
	return !time.is_local || subtract_host_offset(time.zone, ms) ? ERR_OK : ERR_NOT_FOUND;
}

/* The units are those of systemd.time(7). */
static bool parse_age(const char *at, int64_t *age_ms)
{
	static const struct {
		const char *names;
		int64_t ms;
	} units[] = {
		{ "s sec second seconds", 1000 }, { "m min minute minutes", TIME_MINUTE_MS },
		{ "h hr hour hours", HOUR_MS },   { "d day days", DAY_MS },
		{ "w week weeks", 7 * DAY_MS },   { "month months", YEAR_MS / 12 },
		{ "y year years", YEAR_MS },
	};
	int count, sign = *at == '+' ? -1 : 1;
	skip_one_of(&at, "+-");
	for (*age_ms = 0; read_digits(&at, 1, DIGITS_MAX, &count); skip_one_of(&at, " ")) {
		size_t unit = 0;
		while (unit < COUNT(units) && !skip_word(&at, units[unit].names))
			unit++;
		if (unit == COUNT(units) || count > (AGE_MAX_MS - sign * *age_ms) / units[unit].ms)
			return false;
		*age_ms += sign * units[unit].ms * count;
		if (!*at || (sign > 0 && strcmp(at, " ago") == 0))
			return true;
	}
	return false;
}

/* Milliseconds since 1970 have too many digits, so they are not taken for seconds. */
static bool parse_seconds(const char *at, int64_t *ms)
{
	size_t digits = strspn(at, "0123456789");
	if (!digits || digits > SECONDS_DIGITS_MAX)
		return false;
	*ms = strtoll(at, NULL, 10) * 1000;
	at += digits;
	return read_fraction(&at, ms) && !*at;
}

enum err time_parse_option(const char *text, int64_t now_ms, int64_t *wall_ms)
{
	int64_t age_ms = 0;
	text += strspn(text, " ");
	if (*text == '@')
		return parse_seconds(text + 1, wall_ms) ? ERR_OK : ERR_MALFORMED;
	if (strcmp(text, "now") != 0 && !parse_age(text, &age_ms))
		return parse_timestamp(text, now_ms, wall_ms);
	*wall_ms = now_ms - age_ms;
	return ERR_OK;
}
