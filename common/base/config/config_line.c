/* The text of a settings file, line by line. The rules are those of inih, by which files have
 * always been written: a section in [], a name up to the first = or :, a comment on a line that
 * begins with # or ;, or behind a ; after white space. */
#include "common/base/config/config_inside.h"
#include "common/base/config/config_value.h"
#include "common/base/text/format.h"
#include <string.h>

/* ---- from what editors save to UTF-8 */

static void add_character(struct buf *out, uint32_t code)
{
	size_t more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
	static const uint8_t first[] = { 0, 0xc0, 0xe0, 0xf0 };
	buf_add_u8(out, (uint8_t)(first[more] | code >> 6 * more));
	while (more--)
		buf_add_u8(out, (uint8_t)(0x80 | (code >> 6 * more & 0x3f)));
}

/* RFC 2781. */
static const char *add_utf16(struct buf *out, const uint8_t *text, size_t size, bool is_big_endian)
{
	uint32_t high = 0;
	for (size_t i = 0; i + 1 < size; i += 2) {
		uint32_t unit = (uint32_t)(text[i + !is_big_endian] << 8 | text[i + is_big_endian]);
		bool is_low = unit >= 0xdc00 && unit < 0xe000;
		if (is_low != (high != 0))
			return "its UTF-16 is damaged; save it as UTF-8";
		if (is_low)
			unit = 0x10000 + ((high - 0xd800) << 10) + (unit - 0xdc00);
		high = unit >= 0xd800 && unit < 0xdc00 ? unit : 0;
		if (!high)
			add_character(out, unit);
	}
	return high || size % 2 ? "its UTF-16 ends within a character; save it as UTF-8" : NULL;
}

static const char *add_text(struct buf *out, const char *text, size_t size)
{
	if (size >= 4 &&
	    (memcmp(text, "\xff\xfe\0\0", 4) == 0 || memcmp(text, "\0\0\xfe\xff", 4) == 0))
		return "is saved as UTF-32; save it as UTF-8";
	if (bom_is_utf16(text, size))
		return add_utf16(out, (const uint8_t *)text + 2, size - 2, text[0] == '\xfe');
	size_t mark = bom_size(text, size);
	buf_add(out, text + mark, size - mark);
	return NULL;
}

const char *lines_open(struct lines *lines, const char *text, size_t size)
{
	*lines = (struct lines){ .newline = '\n' };
	buf_init(&lines->text, 2 * size + 1); /* UTF-8 takes at most half as much again */
	const char *wrong = add_text(&lines->text, text, size);
	buf_add_u8(&lines->text, '\0');
	if (lines->text.failed)
		return config_value_no_memory;
	lines->at = (char *)lines->text.data;
	lines->end = lines->at + lines->text.size - 1;
	if (!memchr(lines->at, '\n', lines->text.size))
		lines->newline = '\r';
	return wrong;
}

void lines_close(struct lines *lines)
{
	buf_finish(&lines->text);
}

/* ---- white space */

bool config_is_blank(char c)
{
	return c && strchr(" \t\r\n\v\f", c);
}

/* What text copied from a web page has in place of spaces is invisible, too. 0: it is none. */
static size_t blank_size(const char *at)
{
	static const char *const wide[] = { "\xc2\xa0", "\xe2\x80\xaf", "\xe3\x80\x80", BOM_UTF8 };
	if (config_is_blank(*at))
		return 1;
	for (size_t i = 0; i < sizeof wide / sizeof *wide; i++)
		if (strncmp(at, wide[i], strlen(wide[i])) == 0)
			return strlen(wide[i]);
	/* U+2000 to U+200B */
	bool is_narrow = strncmp(at, "\xe2\x80", 2) == 0 && (uint8_t)at[2] >= 0x80 &&
	                 (uint8_t)at[2] <= 0x8b;
	return is_narrow ? 3 : (uint8_t)*at == 0xa0; /* Latin-1's */
}

static size_t character_size(const char *at)
{
	size_t size = 1;
	while ((*at & 0xc0) == 0xc0 && (at[size] & 0xc0) == 0x80)
		size++;
	return size;
}

char *config_strip(char *text)
{
	while (blank_size(text))
		text += blank_size(text);
	char *end = text;
	for (char *at = text; *at;) {
		size_t blank = blank_size(at);
		at += blank ? blank : character_size(at);
		end = blank ? end : at;
	}
	*end = '\0';
	return text;
}

char *config_flatten(char *text)
{
	char *to = text;
	for (char *at = text; *at;) {
		size_t blank = blank_size(at), size = blank ? 1 : character_size(at);
		memmove(to, blank ? " " : at, size);
		at += blank ? blank : size;
		to += size;
	}
	*to = '\0';
	return text;
}

char *config_find_end(char *text, const char *ends)
{
	bool was_blank = false;
	for (; *text && !strchr(ends, *text) && !(was_blank && *text == ';'); text++)
		was_blank = config_is_blank(*text);
	return text;
}

/* ---- lines */

static void take_apart(char *text, struct line *line)
{
	char *end = *text == '[' ? strchr(text, ']') : config_find_end(text, "=:");
	if (!*text || *text == '#' || *text == ';')
		return;
	if (*text == '[' && !end)
		line->wrong = "the section's name lacks its closing ]";
	else if (!*end || *end == ';')
		line->wrong = "neither a [section], nor key = value, nor a # comment";
	else
		line->kind = *text == '[' ? LINE_SECTION : LINE_KEY;
	if (line->wrong)
		return;
	*end = '\0';
	line->name = config_strip(text + (*text == '['));
	line->value = end + 1;
}

bool lines_next(struct lines *lines, struct line *line)
{
	if (lines->at == lines->end)
		return false;
	char *text = lines->at;
	char *end = memchr(text, lines->newline, (size_t)(lines->end - text));
	lines->at = end ? end + 1 : lines->end;
	end = end ? end : lines->end;
	*line = (struct line){ .number = ++lines->number, .kind = LINE_EMPTY };
	if (memchr(text, '\0', (size_t)(end - text)))
		line->wrong = "the line has a NUL byte in it; save the file as UTF-8 text";
	*end = '\0';
	while (blank_size(text))
		text += blank_size(text);
	if (!line->wrong)
		take_apart(text, line);
	return true;
}
