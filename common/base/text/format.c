#include "common/base/text/format.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

static char *write_digits(char *text, const uint8_t *data, size_t size, const char *digits)
{
	for (size_t i = 0; i < size; i++) {
		text[2 * i] = digits[data[i] >> 4];
		text[2 * i + 1] = digits[data[i] & 15];
	}
	text[2 * size] = '\0';
	return text;
}

char *hex_write(char *text, const void *data, size_t size)
{
	return write_digits(text, data, size, "0123456789abcdef");
}

char *hex_write_upper(char *text, const void *data, size_t size)
{
	return write_digits(text, data, size, "0123456789ABCDEF");
}

bool hex_parse(void *data, size_t size, const char *text)
{
	uint8_t *bytes = data;
	for (size_t i = 0; i < 2 * size; i++) {
		if (!isxdigit((unsigned char)text[i]))
			return false;
		int value = text[i] <= '9' ? text[i] - '0' : (text[i] | ('a' - 'A')) - 'a' + 10;
		bytes[i / 2] = (uint8_t)(i % 2 ? bytes[i / 2] | value : value << 4);
	}
	return true;
}

struct hex_text hex_format(const void *data, size_t size)
{
	struct hex_text out;
	hex_write(out.text, data, size < HEX_BYTES_MAX ? size : HEX_BYTES_MAX);
	return out;
}

struct date_text date_format(int64_t wall_ms, const char *format, const char *fallback)
{
	struct date_text out;
	time_t seconds = (time_t)(wall_ms / 1000);
	struct tm parts;
	if (!gmtime_r(&seconds, &parts) || !strftime(out.text, sizeof out.text, format, &parts))
		snprintf(out.text, sizeof out.text, "%s", fallback);
	return out;
}

bool text_has_prefix(const void *text, size_t size, const char *prefix)
{
	return size >= strlen(prefix) && memcmp(text, prefix, strlen(prefix)) == 0;
}

size_t bom_size(const void *text, size_t size)
{
	return text_has_prefix(text, size, BOM_UTF8) ? strlen(BOM_UTF8) : 0;
}

bool bom_is_utf16(const void *text, size_t size)
{
	return text_has_prefix(text, size, "\xff\xfe") || text_has_prefix(text, size, "\xfe\xff");
}
