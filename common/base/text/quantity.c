#include "common/base/text/quantity.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct quantity_unit {
	const char *name; /* NULL ends a list */
	uint64_t factor;
};

/* The units that are written come first, from the largest to the smallest. */
static const struct quantity_unit duration_units[] = {
	{ "d", QUANTITY_DAY_MS },         { "h", 3600 * QUANTITY_SECOND_MS },
	{ "m", 60 * QUANTITY_SECOND_MS }, { "s", QUANTITY_SECOND_MS },
	{ "w", 7 * QUANTITY_DAY_MS },     { NULL, 0 },
};
static const struct quantity_unit size_units[] = {
	{ "GiB", 1U << 30 }, { "MiB", 1U << 20 }, { "KiB", 1U << 10 }, { "", 1 },
	{ "G", 1U << 30 },   { "M", 1U << 20 },   { "K", 1U << 10 },   { NULL, 0 },
};
static const struct quantity_unit count_units[] = { { "", 1 }, { NULL, 0 } };

static const struct quantity_unit *get_units(enum quantity_kind kind)
{
	if (kind == QUANTITY_COUNT)
		return count_units;
	return kind == QUANTITY_DURATION ? duration_units : size_units;
}

bool quantity_parse(enum quantity_kind kind, const char *text, uint64_t *out)
{
	char *end;
	if (*text < '0' || *text > '9')
		return false;
	uint64_t number = strtoull(text, &end, 10);
	for (const struct quantity_unit *unit = get_units(kind); unit->name; unit++) {
		if (strcmp(end, unit->name) == 0 && number <= QUANTITY_MAX / unit->factor) {
			*out = number * unit->factor;
			return true;
		}
	}
	return false;
}

const char *quantity_format(enum quantity_kind kind, uint64_t value, char out[QUANTITY_TEXT_SIZE])
{
	uint64_t smallest = kind == QUANTITY_DURATION ? QUANTITY_SECOND_MS : 1;
	const struct quantity_unit *unit = get_units(kind);
	while (unit->factor != smallest && value % unit->factor)
		unit++;
	snprintf(out, QUANTITY_TEXT_SIZE, "%" PRIu64 "%s", value / unit->factor, unit->name);
	return out;
}
