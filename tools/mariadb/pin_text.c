/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/pin_text.h"
#include <string.h>

#define BYTE_ORDER_MARK 0xfeff

/* `high` is the index of a unit's high byte. */
static uint32_t read_unit(const char *unit, size_t high)
{
	return (uint32_t)(uint8_t)unit[high] << 8 | (uint8_t)unit[1 - high];
}

/* Without a byte-order mark, only Latin text is recognised. */
static bool is_utf16(const char *file, size_t size, size_t high)
{
	if (size < 4 || size % 2)
		return false;
	if (read_unit(file, high) == BYTE_ORDER_MARK)
		return true;

	for (size_t i = high; i < size; i += 2)
		if (file[i])
			return false;
	return true;
}

static char *write_utf8(char *out, uint32_t code)
{
	int size = 1 + (code > 0x7f) + (code > 0x7ff) + (code > 0xffff);
	for (int i = size - 1; i > 0; i--, code >>= 6)
		out[i] = (char)(0x80 | (code & 0x3f));

	out[0] = (char)(size == 1 ? code : code | 0xff00U >> size);
	return out + size;
}

static struct scan convert_utf16(char *buffer, size_t size, size_t high)
{
	char *end = buffer + size;
	for (size_t i = 0; i < size; i += 2) {
		uint32_t code = read_unit(buffer + i, high);
		bool begins_pair = code >= 0xd800 && code < 0xdc00 && i + 2 < size;
		if (begins_pair) {
			i += 2;
			code = 0x10000 + ((code & 0x3ff) << 10) +
			       (read_unit(buffer + i, high) & 0x3ff);
		}
		end = write_utf8(end, code);
	}
	return (struct scan){ buffer + size, end };
}

static void trim_blank_lines(struct scan *text)
{
	for (const char *at = text->next; at < text->end && strchr(" \t\r\n", *at); at++)
		if (strchr("\r\n", *at))
			text->next = at + 1;

	for (const char *at = text->end; at > text->next && strchr(" \t\r\n", at[-1]); at--)
		if (strchr("\r\n", at[-1]))
			text->end = at - 1;
}

static bool has_byte(const struct scan *text, char byte)
{
	return memchr(text->next, byte, (size_t)(text->end - text->next));
}

bool pin_text_find(char *buffer, size_t size, struct scan *pin)
{
	*pin = (struct scan){ buffer, buffer + size };
	for (size_t high = 0; high < 2; high++)
		if (is_utf16(buffer, size, high))
			*pin = convert_utf16(buffer, size, high);
	if (has_byte(pin, '\0'))
		return false;

	scan_trim(pin);
	trim_blank_lines(pin);
	return pin->next < pin->end && !has_byte(pin, '\n');
}
