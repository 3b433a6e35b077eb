/* Small helpers for text: hex digits, dates, prefixes and byte-order marks. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Writes `data` to `text` as 2 * `size` lower-case hex digits and a NUL. Returns `text`. */
char *hex_write(char *text, const void *data, size_t size);

/* Works like hex_write, but writes upper-case digits. */
char *hex_write_upper(char *text, const void *data, size_t size);

/* Decodes the first 2 * `size` hex digits of `text`, in either case, into `data`. Returns false if
 * one of these characters is not a hex digit. `data` is then partly written. */
bool hex_parse(void *data, size_t size, const char *text);

#define HEX_BYTES_MAX 64
struct hex_text {
	char text[2 * HEX_BYTES_MAX + 1];
};

/* Returns `data` in lower-case hex digits, by value, for use as an argument of printf:
 * `hex_format(id, size).text`. Bytes beyond HEX_BYTES_MAX are left out. Do not use it for secrets,
 * because the result is not wiped. */
struct hex_text hex_format(const void *data, size_t size);

struct date_text {
	char text[48];
};

/* Formats a time in Unix milliseconds as UTC, with a strftime format. The result is `fallback` if
 * the year is out of range or the text does not fit. */
struct date_text date_format(int64_t wall_ms, const char *format, const char *fallback);

bool text_has_prefix(const void *text, size_t size, const char *prefix);

#define BOM_UTF8 "\xef\xbb\xbf"

/* Returns the size of the UTF-8 byte-order mark if `text` begins with one, and otherwise 0. */
size_t bom_size(const void *text, size_t size);

/* Returns true if `text` begins with a UTF-16 byte-order mark, in either byte order. */
bool bom_is_utf16(const void *text, size_t size);
