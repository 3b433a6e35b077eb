#include "common/cryptoki/der.h"
#include "common/messages/bytes.h"
#include <string.h>

#define LENGTH_DIGITS_MAX 3

/* ---- writing */

void der_prepend_bytes(struct der_writer *writer, struct bytes bytes)
{
	writer->has_failed |= bytes.size == 0 || bytes.size > writer->at;
	if (writer->has_failed)
		return;
	writer->at -= bytes.size;
	memcpy(writer->data + writer->at, bytes.data, bytes.size);
}

void der_prepend_byte(struct der_writer *writer, size_t value)
{
	der_prepend_bytes(writer, (struct bytes){ &(uint8_t){ (uint8_t)value }, 1 });
}

void der_prepend_header(struct der_writer *writer, uint8_t tag, size_t end)
{
	size_t size = end - writer->at, digits = 0;
	for (size_t rest = size; size >= 0x80 && rest; rest >>= 8, digits++)
		der_prepend_byte(writer, rest);
	der_prepend_byte(writer, digits ? 0x80 | digits : size);
	der_prepend_byte(writer, tag);
}

void der_prepend_value(struct der_writer *writer, uint8_t tag, struct bytes contents)
{
	size_t end = writer->at;
	if (contents.size)
		der_prepend_bytes(writer, contents);
	if (tag == DER_BITS)
		der_prepend_byte(writer, 0);
	der_prepend_header(writer, tag, end);
}

void der_prepend_integer(struct der_writer *writer, const uint8_t *number, size_t size)
{
	struct bytes digits = bytes_skip_zeros((struct bytes){ number, size });
	size_t end = writer->at;

	der_prepend_bytes(writer, digits);
	if (digits.size && *(const uint8_t *)digits.data >= 0x80)
		der_prepend_byte(writer, 0);
	der_prepend_header(writer, DER_INTEGER, end);
}

struct bytes der_get_written(const struct der_writer *writer, size_t end)
{
	return (struct bytes){ writer->data + writer->at,
		               writer->has_failed ? 0 : end - writer->at };
}

/* SEQUENCE { SEQUENCE { algorithm, parameters }, BIT STRING }. */
/* NOLINTNEXTLINE(readability-non-const-parameter): the writer fills it */
struct bytes der_write_key_info(uint8_t space[DER_KEY_INFO_SIZE_MAX], struct bytes algorithm,
                                struct bytes parameters, struct bytes key)
{
	struct der_writer writer = { space, DER_KEY_INFO_SIZE_MAX, false };
	der_prepend_value(&writer, DER_BITS, key);
	size_t end = writer.at;
	if (parameters.size)
		der_prepend_bytes(&writer, parameters);
	der_prepend_bytes(&writer, algorithm);
	der_prepend_header(&writer, DER_SEQUENCE, end);
	der_prepend_header(&writer, DER_SEQUENCE, DER_KEY_INFO_SIZE_MAX);
	return der_get_written(&writer, DER_KEY_INFO_SIZE_MAX);
}

struct bytes der_write_set_info(uint8_t space[DER_KEY_INFO_SIZE_MAX],
                                const struct parameter_set *set, const void *value)
{
	return der_write_key_info(space, (struct bytes){ set->oid, sizeof set->oid },
	                          (struct bytes){ NULL, 0 },
	                          (struct bytes){ value, set->public_size });
}

/* ---- reading */

bool der_is_next(const struct cursor *cursor, uint8_t tag)
{
	return !cursor->failed && cursor->size > 0 && *cursor->data == tag;
}

struct cursor der_take(struct cursor *cursor, uint8_t tag)
{
	bool is_tag = cursor_u8(cursor) == tag;
	size_t size = cursor_u8(cursor);
	size_t digits = size & 0x80 ? size & 0x7f : 0;
	for (size_t i = 0; i < digits && i < LENGTH_DIGITS_MAX; i++)
		size = (i ? size << 8 : 0) | cursor_u8(cursor);
	const uint8_t *contents = is_tag && digits <= LENGTH_DIGITS_MAX ? cursor_bytes(cursor, size)
	                                                                : NULL;
	cursor->failed |= !contents;
	return cursor->failed ? (struct cursor){ .failed = true } : cursor_over(contents, size);
}

/* With its header, for less than 64 KiB of contents; 0 for none. */
static size_t measure_value(size_t size)
{
	return size ? size + (size >= 0x100 ? 4 : size >= 0x80 ? 3 : 2) : 0;
}

struct der_set_key der_read_set_key(const struct parameter_set *set, struct cursor key)
{
	struct cursor seed = { .failed = true }, value = { .failed = true };
	size_t given_size = key.size;
	if (!set->seed_size) {
		value = key;
	} else if (der_is_next(&key, DER_SEED)) {
		seed = der_take(&key, DER_SEED);
	} else if (der_is_next(&key, DER_OCTETS)) {
		value = der_take(&key, DER_OCTETS);
	} else {
		struct cursor both = der_take(&key, DER_SEQUENCE);
		seed = der_take(&both, DER_OCTETS);
		value = der_take(&both, DER_OCTETS);
	}
	struct der_set_key out = { { seed.data, seed.size == set->seed_size ? seed.size : 0 },
		                   { value.data, value.size == set->private_size ? value.size : 0 },
		                   false };
	size_t size = set->seed_size ? measure_value(out.seed.size) + measure_value(out.value.size)
	                             : out.value.size;
	out.is_exact = size &&
	               given_size == (out.seed.size && out.value.size ? measure_value(size) : size);
	return out;
}
