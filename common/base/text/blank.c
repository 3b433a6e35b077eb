#include "common/base/text/blank.h"
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* A range of characters whose encodings differ only in their last byte. */
struct blank_range {
	const char *prefix;
	uint8_t first, last;
	bool is_invisible;
};

static const struct blank_range ranges[] = {
	{ "", 0xa0, 0xa0, false },         /* the no-break space of Latin-1 */
	{ "\xc2", 0xa0, 0xa0, false },     /* U+00A0, no-break space */
	{ "\xc2", 0xad, 0xad, true },      /* U+00AD, soft hyphen */
	{ "\xe2\x80", 0x80, 0x8a, false }, /* U+2000 to U+200A, spaces of fixed widths */
	{ "\xe2\x80", 0x8b, 0x8f, true },  /* U+200B to U+200F, marks without width */
	{ "\xe2\x80", 0xa8, 0xa9, false }, /* U+2028 and U+2029, line and paragraph separator */
	{ "\xe2\x80", 0xaf, 0xaf, false }, /* U+202F, narrow no-break space */
	{ "\xe2\x81", 0x9f, 0x9f, false }, /* U+205F, mathematical space */
	{ "\xe2\x81", 0xa0, 0xa0, true },  /* U+2060, word joiner */
	{ "\xe3\x80", 0x80, 0x80, false }, /* U+3000, ideographic space */
	{ "\xef\xbb", 0xbf, 0xbf, true },  /* U+FEFF, byte-order mark */
};

static const struct blank_range *find_range(const uint8_t *text, size_t size)
{
	if (!size || *text < 0x80)
		return NULL;

	for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++) {
		size_t last = strlen(ranges[i].prefix);
		if (last >= size || memcmp(text, ranges[i].prefix, last) != 0)
			continue;
		if (text[last] >= ranges[i].first && text[last] <= ranges[i].last)
			return &ranges[i];
	}
	return NULL;
}

size_t blank_measure(const void *text, size_t size)
{
	const uint8_t *bytes = text;
	if (size && *bytes && strchr(" \t\r\n\v\f", *bytes))
		return 1;

	const struct blank_range *range = find_range(bytes, size);
	return range ? strlen(range->prefix) + 1 : 0;
}

size_t blank_normalise(void *text, size_t size)
{
	uint8_t *bytes = text;
	size_t kept = 0;

	for (size_t at = 0; at < size; at++) {
		const struct blank_range *range = find_range(bytes + at, size - at);
		if (!range) {
			bytes[kept++] = bytes[at];
			continue;
		}

		at += strlen(range->prefix);
		if (!range->is_invisible)
			bytes[kept++] = ' ';
	}
	return kept;
}
