/* Bytes and times as text, and what a text may begin with. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Writes 2 * `size` lower-case digits and a NUL. Returns `text`. */
char *hex_write(char *text, const void *data, size_t size);
char *hex_write_upper(char *text, const void *data, size_t size);
/* Reads 2 * `size` digits of either case. False at any other character: `data` is then partly
 * written. */
bool hex_parse(void *data, size_t size, const char *text);

#define HEX_BYTES_MAX 64
struct hex_text {
	char text[2 * HEX_BYTES_MAX + 1];
};
/* For an argument of printf: `hex_format(id, size).text`. Bytes beyond HEX_BYTES_MAX are left out.
 * Not for secrets. */
struct hex_text hex_format(const void *data, size_t size);

struct date_text {
	char text[48];
};
/* A time in UTC, by a format of strftime. The text is `fallback` if the year is out of range. */
struct date_text date_format(int64_t wall_ms, const char *format, const char *fallback);

bool text_has_prefix(const void *text, size_t size, const char *prefix);

#define BOM_UTF8 "\xef\xbb\xbf"
/* The size of UTF-8's mark if the text begins with it, else 0. */
size_t bom_size(const void *text, size_t size);
/* Whether the text begins with UTF-16's mark, in either byte order. */
bool bom_is_utf16(const void *text, size_t size);
