/* Times in the audit trail and in options: milliseconds since 1970, written in UTC. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stdint.h>

#define TIME_TEXT_SIZE 40
#define TIME_MINUTE_MS INT64_C(60000)

/* RFC 3339 with milliseconds: 2026-03-02T09:14:07.512Z. */
const char *time_format_exact(int64_t wall_ms, char text[TIME_TEXT_SIZE]);
/* Only what time_format_exact writes. */
bool time_parse_exact(const char *text, int64_t *wall_ms);
/* For people: 2026-03-02 09:14:07. */
const char *time_format_short(int64_t wall_ms, char text[TIME_TEXT_SIZE]);

/* A time as users write it, or as `date`, journalctl, PostgreSQL and craton print it; craton(1) has
 * the forms under --since. Without a zone it is UTC, except that a date with a month's name is in
 * the host's zone. Without a year it is the latest such time until a day after `now_ms`.
 * ERR_MALFORMED. ERR_NOT_FOUND: the host's zone has another abbreviation at that time, or has that
 * time twice or never. */
enum err time_parse_option(const char *text, int64_t now_ms, int64_t *wall_ms);
