/*
 * Formats and parses the times in the audit trail and in options. A time is a number of
 * milliseconds since 1970, and is always written in UTC.
 */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stdint.h>

#define TIME_TEXT_SIZE 40
#define TIME_MINUTE_MS INT64_C(60000)

/* Writes the time as in RFC 3339, such as 2026-03-02T09:14:07.512Z, and returns `text`. */
const char *time_format_exact(int64_t wall_ms, char text[TIME_TEXT_SIZE]);

/* Parses a time exactly as time_format_exact writes it. Returns false for any other text. */
bool time_parse_exact(const char *text, int64_t *wall_ms);

/* Writes the time for people to read, such as 2026-03-02 09:14:07, and returns `text`. */
const char *time_format_short(int64_t wall_ms, char text[TIME_TEXT_SIZE]);

/*
 * Parses a time or an age as users write it, or as `date`, journalctl, PostgreSQL and craton print
 * it. craton(1) lists the forms under --since.
 *
 * A time without a zone is in UTC, except that a date with a month's name is in the host's zone. A
 * date without a year means its latest occurrence up to one day after `now_ms`.
 *
 * Returns ERR_MALFORMED if the text is not a time. Returns ERR_NOT_FOUND if the host's zone has
 * another abbreviation at that time, or if a change of the clocks repeats or skips the time.
 */
enum err time_parse_option(const char *text, int64_t now_ms, int64_t *wall_ms);
