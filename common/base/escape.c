#include "common/base/escape.h"
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define CHARACTER_SIZE_MAX 4 /* bytes of UTF-8 */
#define ESCAPE_SIZE 4        /* \xNN */

/* The character's code and size (RFC 3629); size 0: the bytes are no UTF-8. */
static uint32_t decode(const uint8_t *at, size_t *size)
{
	static const uint32_t lowest[] = { 0, 0, 0x80, 0x800, 0x10000 };
	*size = *at < 0x80                  ? 1
	        : *at >= 0xf0 && *at < 0xf8 ? 4
	        : *at >= 0xe0 && *at < 0xf0 ? 3
	        : *at >= 0xc0 && *at < 0xe0 ? 2
	                                    : 0;
	uint32_t code = *size > 1 ? *at & (0x7fu >> *size) : *at;
	for (size_t i = 1; i < *size; i++) {
		if ((at[i] & 0xc0) != 0x80) {
			*size = 0;
			return 0;
		}
		code = code << 6 | (at[i] & 0x3f);
	}
	if (*size && (code < lowest[*size] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)))
		*size = 0;
	return code;
}

/* ISO 6429's two rows and DEL; Unicode's line ends and marks of direction. */
static bool is_control(uint32_t code)
{
	return code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x61c || code == 0x200e ||
	       code == 0x200f || (code >= 0x2028 && code <= 0x202e) ||
	       (code >= 0x2066 && code <= 0x206f);
}

struct text_character escape_read_character(const char *text)
{
	size_t size;
	uint32_t code = decode((const uint8_t *)text, &size);
	if (!size)
		return (struct text_character){ .code = (uint8_t)*text, .size = 1 };
	return (struct text_character){
		.code = code, .size = size, .is_utf8 = true, .is_plain = !is_control(code)
	};
}

bool escape_is_utf8(const char *text)
{
	size_t size = 1;
	for (const uint8_t *at = (const uint8_t *)text; *at && size; at += size)
		decode(at, &size);
	return size > 0;
}

static struct text_character read_character(const uint8_t *data, size_t size)
{
	char text[CHARACTER_SIZE_MAX + 1] = "";
	memcpy(text, data, size < CHARACTER_SIZE_MAX ? size : CHARACTER_SIZE_MAX);
	return escape_read_character(text);
}

bool escape_prefix(char *out, size_t out_size, const uint8_t *data, size_t size)
{
	size_t used = 0, at = 0;
	while (at < size && used + 1 < out_size) {
		if (data[at] >= ' ' && data[at] <= '~') {
			out[used++] = (char)data[at++];
			continue;
		}
		struct text_character character = read_character(data + at, size - at);
		if (used + character.size * (character.is_plain ? 1 : ESCAPE_SIZE) >= out_size)
			break;
		for (size_t end = at + character.size; at < end; at++) {
			if (character.is_plain)
				out[used++] = (char)data[at];
			else
				used += (size_t)snprintf(out + used, ESCAPE_SIZE + 1, "\\x%02x",
				                         data[at]);
		}
	}
	out[used] = '\0';
	return at == size;
}

void escape_controls(char *out, size_t size_max, const char *text)
{
	escape_prefix(out, size_max, (const uint8_t *)text, strlen(text));
}

void escape_write(FILE *out, const char *text, size_t size, const char *kept)
{
	size_t written = 0;
	for (size_t at = 0; at < size;) {
		struct text_character character = escape_read_character(text + at);
		size_t end = at + character.size;
		if (!character.is_plain && !(text[at] && strchr(kept, text[at]))) {
			fwrite(text + written, 1, at - written, out);
			for (; at < end; at++)
				fprintf(out, "\\x%02x", (uint8_t)text[at]);
			written = end;
		}
		at = end;
	}
	fwrite(text + written, 1, size - written, out);
}
