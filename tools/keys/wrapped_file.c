/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
#include "tools/keys/wrapped_file.h"
#include "tools/keys/scan.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAGIC_STEM "craton-wrapped-"
#define BLANKS " \t\r"
/* A mail program breaks a long line, and puts ">" before the lines that it quotes. */
#define GAPS BLANKS "\n>"
#define IV_DIGITS (2L * WRAPPED_IV_SIZE)

static const char base64_digits[] =
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void wrapped_file_finish(struct wrapped_file *file)
{
	free(file->ciphertext);
	*file = (struct wrapped_file){ .size = 0 };
}

/* ---- writing */

/* Four characters for one to three bytes. */
static void encode_group(const uint8_t *bytes, size_t size, char *out)
{
	uint32_t bits = 0;
	for (size_t i = 0; i < 3; i++)
		bits = bits << 8 | (i < size ? bytes[i] : 0);
	for (size_t i = 0; i < 4; i++)
		out[i] = (char)(i <= size ? base64_digits[bits >> (18 - 6 * i) & 63] : '=');
}

struct wrapped_header wrapped_file_header(const struct key_id *id)
{
	struct wrapped_header header;
	snprintf(header.text, sizeof header.text, WRAPPED_MAGIC " %s", key_id_format(id).text);
	return header;
}

char *wrapped_file_format(const struct wrapped_file *file)
{
	size_t head_size_max = sizeof(struct wrapped_header) + sizeof(struct key_id_text);
	char *line = malloc(head_size_max + (file->size + 2) / 3 * 4 + sizeof "\n");
	if (!line)
		return NULL;
	char *end = stpcpy(stpcpy(line, wrapped_file_header(&file->id).text), " ");
	end = stpcpy(scan_format_hex(end, file->iv, WRAPPED_IV_SIZE), " ");
	for (size_t at = 0; at < file->size; at += 3, end += 4)
		encode_group(file->ciphertext + at, file->size - at, end);
	memcpy(end, "\n", sizeof "\n");
	return line;
}

/* ---- reading */

static struct scan take_field(struct scan *text)
{
	scan_span(text, BLANKS, true);
	return scan_span(text, BLANKS "\n", false);
}

static bool is_empty(struct scan text)
{
	return text.next == text.end;
}

/* The number of bytes; 0 unless the field has at most `size_max` pairs of lower-case digits. */
static size_t decode_hex(struct scan field, uint8_t *out, size_t size_max)
{
	struct scan digits = scan_span(&field, "0123456789abcdef", true);
	size_t size = scan_hex(&digits, out, size_max);
	return is_empty(field) && is_empty(digits) ? size : 0;
}

/* Each group must encode back to itself, so that no changed character goes unnoticed. */
static bool decode_base64(struct scan field, struct wrapped_file *out)
{
	if ((field.end - field.next) % 4 != 0)
		return false;
	for (const char *group = field.next; group < field.end; group += 4) {
		char again[4];
		uint32_t bits = 0;
		size_t size = group + 4 < field.end || group[3] != '=' ? 3
		              : group[2] != '='                        ? 2
		                                                       : 1;
		for (size_t i = 0; i < 4; i++)
			bits = bits << 6 |
			       ((uint32_t)(strchrnul(base64_digits, group[i]) - base64_digits) &
			        63);
		for (size_t i = 0; i < size; i++)
			out->ciphertext[out->size + i] = (uint8_t)(bits >> (16 - 8 * i));
		encode_group(out->ciphertext + out->size, size, again);
		if (memcmp(again, group, sizeof again) != 0)
			return false;
		out->size += size;
	}
	return true;
}

static bool parse_fields(struct scan id, struct scan iv, struct scan data, struct wrapped_file *out)
{
	size_t iv_size = out->is_slot_secret ? SLOT_SECRET_BLOCK_SIZE : WRAPPED_IV_SIZE;
	out->id.size = decode_hex(id, out->id.bytes, sizeof out->id.bytes);
	if (!out->id.size || decode_hex(iv, out->iv, iv_size) != iv_size)
		return false;
	if (!decode_base64(data, out) || out->size < WRAPPED_TAG_SIZE ||
	    out->size > WRAPPED_PLAIN_SIZE_MAX + WRAPPED_TAG_SIZE)
		return false;
	return !out->is_slot_secret || out->size % SLOT_SECRET_BLOCK_SIZE == 0;
}

/* The script reads only the first line. Its format has no authentication, so no lines are joined.
 */
static const char *parse_slot_secret(struct scan id, struct scan rest, struct wrapped_file *out)
{
	struct scan iv = take_field(&rest);
	struct scan data = take_field(&rest);
	if (is_empty(take_field(&rest)) && parse_fields(id, iv, data, out))
		return NULL;
	return "it was not written by `craton key wrap` or slot-secret, or is damaged";
}

/* Copies `text` to `out` without its gaps, and returns the copy. */
static struct scan join_pieces(struct scan text, char *out)
{
	size_t size = 0;
	for (const char *at = text.next; at < text.end; at++)
		if (!*at || !strchr(GAPS, *at))
			out[size++] = *at;
	return (struct scan){ out, out + size };
}

/* Parses the text after the format's name. Its pieces can be joined safely, because the tag
 * authenticates all fields. */
static const char *parse_pieces(struct scan rest, struct wrapped_file *out)
{
	size_t size = (size_t)(rest.end - rest.next);
	if (memmem(rest.next, size, MAGIC_STEM, strlen(MAGIC_STEM)))
		return "it has a second line of " WRAPPED_MAGIC "; put each into a file of its own";

	char *joined = calloc(1, size + 1);
	if (!joined)
		return "there is not enough memory for it";

	scan_span(&rest, GAPS, true);
	struct scan id = scan_span(&rest, GAPS, false);
	struct scan data = join_pieces(rest, joined);
	struct scan iv = data;
	if (data.end - data.next > IV_DIGITS)
		iv.end = iv.next + IV_DIGITS;
	data.next = iv.end;

	bool is_valid = parse_fields(id, iv, data, out);
	free(joined);
	if (is_valid)
		return NULL;
	return "its line is damaged, cut off or followed by other text; remove that text, or "
	       "restore the file from a copy";
}

const char *wrapped_file_parse(const void *text, size_t size, struct wrapped_file *out)
{
	const char *start = size ? text : "";
	struct scan rest = { start, start + size };
	*out = (struct wrapped_file){ .ciphertext = malloc(size + 1) };
	if (!out->ciphertext)
		return "there is not enough memory for it";
	if (scan_literal(&rest, "\xff\xfe") || scan_literal(&rest, "\xfe\xff"))
		return "it was saved as UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`";
	scan_literal(&rest, "\xef\xbb\xbf");
	scan_span(&rest, GAPS, true);
	struct scan first = take_field(&rest);
	if (is_empty(first))
		return "it is empty; give a file that `craton key wrap` has written";
	out->is_slot_secret = !scan_literal(&first, MAGIC_STEM);
	if (out->is_slot_secret)
		return parse_slot_secret(first, rest, out);

	struct scan version = scan_span(&first, "0123456789", true);
	if (!is_empty(first))
		return "its spaces were removed or replaced, as by a mail program; put one space "
		       "before each of its three fields, or send the file as an attachment";
	if (!scan_literal(&version, &WRAPPED_MAGIC[strlen(MAGIC_STEM)]) || !is_empty(version))
		return "its format is not " WRAPPED_MAGIC "; upgrade craton";
	return parse_pieces(rest, out);
}
