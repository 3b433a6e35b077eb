/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
#include "tools/keys/scan.h"
#include <string.h>

bool scan_literal(struct scan *scan, const char *literal)
{
	size_t size = strlen(literal);
	if ((size_t)(scan->end - scan->next) < size || memcmp(scan->next, literal, size) != 0)
		return false;
	scan->next += size;
	return true;
}

bool scan_number(struct scan *scan, uint32_t *number)
{
	uint64_t value = 0;
	while (scan->next < scan->end && *scan->next >= '0' && *scan->next <= '9' &&
	       value < UINT32_MAX)
		value = value * 10 + (uint64_t)(*scan->next++ - '0');
	*number = (uint32_t)value;
	return value > 0 && value < UINT32_MAX;
}

static int parse_digit(char digit)
{
	if (digit >= '0' && digit <= '9')
		return digit - '0';
	int lower = digit | 0x20;
	return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

size_t scan_hex(struct scan *scan, uint8_t *bytes, size_t size_max)
{
	size_t size = 0;
	for (; scan->end - scan->next >= 2; scan->next += 2) {
		int high = parse_digit(scan->next[0]), low = parse_digit(scan->next[1]);
		if (high < 0 || low < 0)
			break;
		if (size == size_max)
			return 0;
		bytes[size++] = (uint8_t)(high << 4 | low);
	}
	return size;
}

struct scan scan_span(struct scan *scan, const char *characters, bool is_member)
{
	const char *start = scan->next;
	while (scan->next < scan->end &&
	       (*scan->next && strchr(characters, *scan->next)) == is_member)
		scan->next++;
	return (struct scan){ start, scan->next };
}

void scan_trim(struct scan *scan)
{
	scan_literal(scan, "\xef\xbb\xbf");
	scan_span(scan, "\r\n", true);
	while (scan->next < scan->end && (scan->end[-1] == '\r' || scan->end[-1] == '\n'))
		scan->end--;
}

char *scan_format_hex(char *text, const uint8_t *bytes, size_t size)
{
	static const char digits[] = "0123456789abcdef";
	for (size_t i = 0; i < size; i++) {
		*text++ = digits[bytes[i] >> 4];
		*text++ = digits[bytes[i] & 15];
	}
	*text = '\0';
	return text;
}
