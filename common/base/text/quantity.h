/* Durations, sizes and counts as an administrator writes them: a whole number and a unit, such as
 * 7d, 36h or 256MiB. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define QUANTITY_SECOND_MS INT64_C(1000)
#define QUANTITY_DAY_MS (86400 * QUANTITY_SECOND_MS)
#define QUANTITY_MAX (UINT64_C(1) << 50) /* exact as a JSON number */
#define QUANTITY_TEXT_SIZE 24

enum quantity_kind {
	QUANTITY_DURATION, /* in ms; units s, m, h, d, w, of which one is required */
	QUANTITY_SIZE,     /* in bytes; units K or KiB, M or MiB, G or GiB, or none */
	QUANTITY_COUNT,    /* no unit */
};

/* False for any other text, and above QUANTITY_MAX. */
bool quantity_parse(enum quantity_kind kind, const char *text, uint64_t *out);
/* In the largest unit that keeps the value exact, days at most. A duration is cut to whole seconds.
 * Returns `out`. */
const char *quantity_format(enum quantity_kind kind, uint64_t value, char out[QUANTITY_TEXT_SIZE]);
