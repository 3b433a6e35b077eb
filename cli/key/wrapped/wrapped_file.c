#include "cli/key/wrapped/wrapped_file.h"
#include "base/text/format.h"
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define MAGIC_STEM "craton-wrapped-"
#define BLANKS " \t\r"

void wrapped_file_init(struct wrapped_file *file)
{
	*file = (struct wrapped_file){ .is_slot_secret = false };
	buf_init(&file->ciphertext, WRAPPED_PLAIN_SIZE_MAX + WRAPPED_TAG_SIZE);
}

void wrapped_file_finish(struct wrapped_file *file)
{
	buf_finish(&file->ciphertext);
}

/* ---- reading */

static struct cursor take_span(struct cursor *text, const char *characters, bool is_member)
{
	struct cursor span = { .data = text->data };
	while (span.size < text->size && (span.data[span.size] && strchr(characters, span.data[span.size])) == is_member)
		span.size++;
	cursor_bytes(text, span.size);
	return span;
}

static struct cursor take_field(struct cursor *text)
{
	take_span(text, BLANKS, true);
	return take_span(text, BLANKS "\n", false);
}

/* The number of bytes; 0 unless the field has at most `size_max` pairs of lower-case digits. */
static size_t decode_hex(struct cursor field, uint8_t *out, size_t size_max)
{
	struct cursor digits = take_span(&field, "0123456789abcdef", true);
	size_t size = digits.size / 2;
	return !field.size && digits.size % 2 == 0 && size <= size_max && hex_parse(out, size, (const char *)digits.data) ? size : 0;
}

/* Each group must encode back to itself, so that no changed character goes unnoticed. */
static bool decode_base64(struct cursor field, struct buf *out)
{
	while (field.size) {
		uint8_t bytes[3], again[5];
		const uint8_t *group = cursor_bytes(&field, 4);
		if (!group || EVP_DecodeBlock(bytes, group, 4) != 3)
			return false;
		int size = field.size ? 3 : 3 - (group[3] == '=') - (group[2] == '=');
		EVP_EncodeBlock(again, bytes, size);
		if (memcmp(again, group, 4) != 0)
			return false;
		buf_add(out, bytes, (size_t)size);
	}
	return !out->failed;
}

static bool parse_fields(struct cursor id, struct cursor *text, struct wrapped_file *out)
{
	size_t iv_size = out->is_slot_secret ? SLOT_SECRET_BLOCK_SIZE : WRAPPED_IV_SIZE;
	out->id.size = decode_hex(id, out->id.bytes, sizeof out->id.bytes);
	if (!out->id.size || decode_hex(take_field(text), out->iv, iv_size) != iv_size || !decode_base64(take_field(text), &out->ciphertext))
		return false;
	if (take_field(text).size || out->ciphertext.size < WRAPPED_TAG_SIZE)
		return false;
	return !out->is_slot_secret || out->ciphertext.size % SLOT_SECRET_BLOCK_SIZE == 0;
}

enum err wrapped_file_parse(struct bytes text, struct wrapped_file *out, struct complaint *complaint)
{
	struct cursor rest = cursor_over(text.size ? text.data : "", text.size);
	if (bom_is_utf16(rest.data, rest.size))
		return complain(complaint, ERR_MALFORMED, "it was saved as UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`");
	cursor_bytes(&rest, bom_size(rest.data, rest.size));
	take_span(&rest, BLANKS "\n", true);
	struct cursor first = take_field(&rest);
	if (!first.size)
		return complain(complaint, ERR_MALFORMED, "it is empty; give a file that `craton key wrap` has written");
	out->is_slot_secret = !text_has_prefix(first.data, first.size, MAGIC_STEM);
	if (out->is_slot_secret) /* the script reads only the first line */
		return parse_fields(first, &rest, out) ? ERR_OK : complain(complaint, ERR_MALFORMED, "it was not written by `craton key wrap` or slot-secret, or is damaged");
	if (first.size != strlen(WRAPPED_MAGIC) || !text_has_prefix(first.data, first.size, WRAPPED_MAGIC))
		return complain(complaint, ERR_MALFORMED, "its format is not " WRAPPED_MAGIC "; upgrade craton");
	bool is_whole = parse_fields(take_field(&rest), &rest, out);
	take_span(&rest, BLANKS "\n", true);
	if (!is_whole)
		return complain(complaint, ERR_MALFORMED, "its line is damaged, cut off or broken into several; restore the file from a copy");
	return rest.size ? complain(complaint, ERR_MALFORMED, "it has a second line; a wrapped file is one line, so join or remove the rest") : ERR_OK;
}

/* ---- writing */

struct wrapped_header wrapped_file_header(const struct key_id *id)
{
	struct wrapped_header header;
	snprintf(header.text, sizeof header.text, WRAPPED_MAGIC " %s", key_id_format(id).text);
	return header;
}

void wrapped_file_format(const struct wrapped_file *file, struct buf *out)
{
	struct wrapped_header header = wrapped_file_header(&file->id);
	buf_add(out, header.text, strlen(header.text));
	buf_add_u8(out, ' ');
	buf_add(out, hex_format(file->iv, WRAPPED_IV_SIZE).text, 2 * (size_t)WRAPPED_IV_SIZE);
	buf_add_u8(out, ' ');
	uint8_t *base64 = buf_extend(out, (file->ciphertext.size + 2) / 3 * 4 + 1);
	if (base64)
		base64[EVP_EncodeBlock(base64, file->ciphertext.data, (int)file->ciphertext.size)] = '\n';
}
