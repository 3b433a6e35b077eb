/* Times in the audit commands: milliseconds since 1970, written in UTC. */
#pragma once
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

/* A time as users write it: an age (90s, 15m, 12h, 7d, 2w), now, today, yesterday, a date, or a date with a time as in RFC 3339, where the seconds and
 * the zone may be left out. Without a zone it is UTC. */
bool time_parse_option(const char *text, int64_t now_ms, int64_t *wall_ms);
