#include "common/base/secret_text.h"
#include "common/base/text/format.h"
#include <string.h>

/* ---- UTF-16 */

enum byte_order { NOT_UTF16, UTF16_LITTLE, UTF16_BIG };

static bool has_zero_bytes(const struct secret *raw, size_t first)
{
	for (size_t i = first; i < raw->size; i += 2)
		if (raw->data[i])
			return false;
	return raw->size >= 4;
}

/* Without a byte-order mark, only Latin text is recognised. */
static enum byte_order find_byte_order(const struct secret *raw)
{
	if (text_has_prefix(raw->data, raw->size, "\xff\xfe") || has_zero_bytes(raw, 1))
		return UTF16_LITTLE;
	return text_has_prefix(raw->data, raw->size, "\xfe\xff") || has_zero_bytes(raw, 0)
	               ? UTF16_BIG
	               : NOT_UTF16;
}

/* secret_load has removed a last byte 0x0a, which was half of a unit. */
static uint32_t read_unit(const struct secret *raw, size_t at, enum byte_order order)
{
	uint32_t first = raw->data[at], second = at + 1 < raw->size ? raw->data[at + 1] : '\n';
	return order == UTF16_BIG ? first << 8 | second : second << 8 | first;
}

static void append_utf8(struct secret *out, uint32_t code)
{
	static const uint8_t leads[] = { 0x00, 0xc0, 0xe0, 0xf0 };
	int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
	out->data[out->size++] = (uint8_t)(leads[more] | code >> 6 * more);
	while (more-- > 0)
		out->data[out->size++] = (uint8_t)(0x80 | (code >> 6 * more & 0x3f));
}

/* Not by iconv, which leaves the text in buffers of its own. False: a surrogate has no partner. */
static bool convert_utf16(const struct secret *raw, enum byte_order order, struct secret *out)
{
	for (size_t at = 0; at < raw->size; at += 2) {
		uint32_t code = read_unit(raw, at, order),
			 next = at + 2 < raw->size ? read_unit(raw, at + 2, order) : 0;
		if ((code & 0xfc00) == 0xd800 && (next & 0xfc00) == 0xdc00) {
			code = 0x10000 + ((code & 0x3ff) << 10 | (next & 0x3ff));
			at += 2;
		} else if ((code & 0xf800) == 0xd800) {
			return false;
		}
		append_utf8(out, code);
	}
	return true;
}

/* ---- the line */

static bool is_line_end(uint8_t byte)
{
	return byte == '\r' || byte == '\n';
}

static bool is_blank(uint8_t byte)
{
	return byte == ' ' || byte == '\t' || is_line_end(byte);
}

/* The only line of `text` that is not blank, as a view. False: there is none, or another, or a
 * control character. */
static bool find_line(const struct secret *text, struct secret *line)
{
	size_t first = bom_size(text->data, text->size), begin = first, end = text->size;
	while (begin < end && is_blank(text->data[begin]))
		begin++;
	while (begin < end && is_blank(text->data[end - 1]))
		end--;
	for (size_t i = begin; i < end; i++)
		if (text->data[i] < ' ' && text->data[i] != '\t')
			return false;
	if (begin == end)
		return false;
	while (begin > first && !is_line_end(text->data[begin - 1]))
		begin--;
	while (end < text->size && !is_line_end(text->data[end]))
		end++;
	*line = (struct secret){ .data = text->data + begin, .size = end - begin };
	return true;
}

struct secret *secret_text_trim(const struct secret *raw)
{
	enum byte_order order = find_byte_order(raw);
	struct secret line = *raw;
	if (order == NOT_UTF16) {
		find_line(raw, &line);
		return secret_create_from(line.data, line.size, raw->origin);
	}
	struct secret *text = secret_create(NULL, 2 * raw->size + 2);
	if (!text)
		return NULL;
	text->size = 0;
	if (convert_utf16(raw, order, text))
		find_line(text, &line);
	struct secret *trimmed = secret_create_from(line.data, line.size, raw->origin);
	secret_destroy(text);
	return trimmed;
}

const char *secret_text_find_addition(const struct secret *raw)
{
	struct secret *trimmed = secret_text_trim(raw);
	bool is_same = !trimmed || secret_equal(raw->data, raw->size, trimmed->data, trimmed->size);
	secret_destroy(trimmed);
	if (is_same)
		return NULL;
	if (find_byte_order(raw) != NOT_UTF16)
		return bom_is_utf16(raw->data, raw->size)
		               ? "a byte-order mark and the encoding UTF-16"
		               : "the encoding UTF-16";
	if (bom_size(raw->data, raw->size))
		return "a byte-order mark";
	return memchr(raw->data, '\r', raw->size) ? "a carriage return (CRLF line end)"
	                                          : "blank lines (more than one line end)";
}

enum err secret_text_load(const char *file, const char *variable, const char *credential,
                          size_t size_min, size_t size_max, struct secret **out,
                          struct complaint *complaint)
{
	struct secret *raw = NULL;
	if (secret_load(file, variable, credential, 0, SECRET_TEXT_SIZE_MAX, &raw, NULL) !=
	            ERR_OK ||
	    !secret_text_find_addition(raw)) {
		secret_destroy(raw);
		return secret_load(file, variable, credential, size_min, size_max, out, complaint);
	}
	struct secret *trimmed = secret_text_trim(raw);
	enum err err = trimmed ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (trimmed && (trimmed->size < size_min || trimmed->size > size_max))
		err = complain(complaint, ERR_CONFIG,
		               "%s: holds %zu bytes apart from %s, but must hold %zu to %zu",
		               file ? file : "its value", trimmed->size,
		               secret_text_find_addition(raw), size_min, size_max);
	secret_destroy(raw);
	if (err == ERR_OK)
		*out = trimmed;
	else
		secret_destroy(trimmed);
	return err;
}
