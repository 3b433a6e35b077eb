/* Parses and formats durations, sizes and counts as an administrator writes them: a whole number
 * and a unit, such as 7d, 36h or 256MiB. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define QUANTITY_SECOND_MS INT64_C(1000)
#define QUANTITY_DAY_MS (86400 * QUANTITY_SECOND_MS)

/* The largest value that quantity_parse accepts. Every value up to it is exact as a JSON number. */
#define QUANTITY_MAX (UINT64_C(1) << 50)

#define QUANTITY_TEXT_SIZE 24

enum quantity_kind {
	/* A duration, whose value is in milliseconds. Its text needs the unit s, m, h, d or w. */
	QUANTITY_DURATION,

	/* A size, whose value is in bytes. Its text may have the unit KiB, MiB or GiB, or the
	 * equivalent K, M or G. */
	QUANTITY_SIZE,

	/* A number without a unit. */
	QUANTITY_COUNT,
};

/* Parses a whole number with a unit of this `kind` into *out. Returns false if the text has another
 * form, or if the value is above QUANTITY_MAX. */
bool quantity_parse(enum quantity_kind kind, const char *text, uint64_t *out);

/* Writes `value` to `out` in the largest unit that keeps it exact, and returns `out`. A duration is
 * rounded down to whole seconds, and is never written in weeks. */
const char *quantity_format(enum quantity_kind kind, uint64_t value, char out[QUANTITY_TEXT_SIZE]);
