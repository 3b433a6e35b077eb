#include "backend/key/format/pkcs8.h"
#include "base/array.h"
#include "base/buf.h"
#include "wire/encoding/curve.h"
#include "wire/encoding/parameter_set.h"
#include <string.h>

#define OVERHEAD_MAX 256 /* bytes of all headers and identifiers */

enum { TAG_INTEGER = 0x02, TAG_BITS = 0x03, TAG_OCTETS = 0x04, TAG_SEQUENCE = 0x30, TAG_SEED = 0x80, TAG_PUBLIC_KEY = 0xa1 };

/* RFC 8017, A.1.2. */
static const CK_ATTRIBUTE_TYPE rsa_numbers[] = {
	CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_PRIVATE_EXPONENT, CKA_PRIME_1, CKA_PRIME_2, CKA_EXPONENT_1, CKA_EXPONENT_2, CKA_COEFFICIENT,
};

struct bytes template_find(const CK_ATTRIBUTE *list, CK_ULONG count, CK_ATTRIBUTE_TYPE type)
{
	for (CK_ULONG i = 0; i < count; i++)
		if (list[i].type == type)
			return (struct bytes){ list[i].pValue, list[i].ulValueLen };
	return (struct bytes){ NULL, 0 };
}

bool pkcs8_holds(CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < COUNT(rsa_numbers); i++)
		if (rsa_numbers[i] == type)
			return true;
	return type == CKA_VALUE || type == CKA_EC_PARAMS || type == CKA_PRIME || type == CKA_SUBPRIME || type == CKA_BASE || type == CKA_SEED ||
	       type == CKA_PARAMETER_SET;
}

/* ---- writing: from the end to the start, so that each header knows its length, and the key is in locked memory only */

struct der_writer {
	const CK_ATTRIBUTE *list;
	CK_ULONG count;
	uint8_t *data;
	size_t at; /* where the written bytes begin */
	bool has_failed;
};

static void prepend_bytes(struct der_writer *writer, const void *data, size_t size)
{
	writer->has_failed |= size == 0 || size > writer->at;
	if (writer->has_failed)
		return;
	writer->at -= size;
	memcpy(writer->data + writer->at, data, size);
}

static void prepend_byte(struct der_writer *writer, size_t value)
{
	prepend_bytes(writer, &(uint8_t){ (uint8_t)value }, 1);
}

/* Of a value that ends at `end`. */
static void prepend_header(struct der_writer *writer, uint8_t tag, size_t end)
{
	size_t size = end - writer->at, digits = 0;
	for (size_t rest = size; size >= 0x80 && rest; rest >>= 8, digits++)
		prepend_byte(writer, rest);
	prepend_byte(writer, digits ? 0x80 | digits : size);
	prepend_byte(writer, tag);
}

static void prepend_octets(struct der_writer *writer, struct bytes value)
{
	size_t end = writer->at;
	prepend_bytes(writer, value.data, value.size);
	prepend_header(writer, TAG_OCTETS, end);
}

static void prepend_version(struct der_writer *writer, uint8_t version)
{
	prepend_bytes(writer, (const uint8_t[]){ TAG_INTEGER, 1, version }, 3);
}

static struct bytes find_given(const struct der_writer *writer, CK_ATTRIBUTE_TYPE type)
{
	return template_find(writer->list, writer->count, type);
}

static void prepend_number(struct der_writer *writer, CK_ATTRIBUTE_TYPE type)
{
	struct bytes number = find_given(writer, type);
	const uint8_t *digits = number.data;
	size_t end = writer->at;
	for (; number.size > 1 && *digits == 0; number.size--)
		digits++;
	prepend_bytes(writer, digits, number.size);
	if (number.size && *digits & 0x80)
		prepend_byte(writer, 0);
	prepend_header(writer, TAG_INTEGER, end);
}

static void prepend_numbers(struct der_writer *writer, const CK_ATTRIBUTE_TYPE *types, size_t count)
{
	while (count)
		prepend_number(writer, types[--count]);
}

/* Each of the following writes the privateKey and, before it, the contents of the AlgorithmIdentifier, and returns where these end. */

static size_t prepend_rsa_key(struct der_writer *writer)
{
	static const uint8_t algorithm[] = { 0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x01, 0x05, 0x00 };
	size_t end = writer->at;
	prepend_numbers(writer, rsa_numbers, COUNT(rsa_numbers));
	prepend_version(writer, 0);
	prepend_header(writer, TAG_SEQUENCE, end);
	prepend_header(writer, TAG_OCTETS, end);
	end = writer->at;
	prepend_bytes(writer, algorithm, sizeof algorithm);
	return end;
}

/* RFC 5915. */
static size_t prepend_ec_key(struct der_writer *writer, struct bytes curve, struct bytes point)
{
	static const uint8_t algorithm[] = { 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01 };
	size_t end = writer->at;
	if (point.size) {
		prepend_bytes(writer, point.data, point.size);
		prepend_byte(writer, 0); /* unused bits */
		prepend_header(writer, TAG_BITS, end);
		prepend_header(writer, TAG_PUBLIC_KEY, end);
	}
	prepend_octets(writer, find_given(writer, CKA_VALUE));
	prepend_version(writer, 1);
	prepend_header(writer, TAG_SEQUENCE, end);
	prepend_header(writer, TAG_OCTETS, end);
	end = writer->at;
	prepend_bytes(writer, curve.data, curve.size);
	prepend_bytes(writer, algorithm, sizeof algorithm);
	return end;
}

/* RFC 8410: the curve is the algorithm. */
static size_t prepend_raw_key(struct der_writer *writer, struct bytes curve)
{
	size_t end = writer->at;
	prepend_octets(writer, find_given(writer, CKA_VALUE));
	prepend_header(writer, TAG_OCTETS, end);
	end = writer->at;
	prepend_bytes(writer, curve.data, curve.size);
	return end;
}

/* Keys in a group modulo a prime differ in their identifier and in the order of their parameters (RFC 3279, 2.3; PKCS #3). */
static const struct group_form {
	CK_KEY_TYPE type;
	struct bytes algorithm;
	CK_ATTRIBUTE_TYPE parameters[3];
	size_t count;
} group_forms[] = {
	{ CKK_DSA, { "\x06\x07\x2a\x86\x48\xce\x38\x04\x01", 9 }, { CKA_PRIME, CKA_SUBPRIME, CKA_BASE }, 3 },
	{ CKK_X9_42_DH, { "\x06\x07\x2a\x86\x48\xce\x3e\x02\x01", 9 }, { CKA_PRIME, CKA_BASE, CKA_SUBPRIME }, 3 },
	{ CKK_DH, { "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x03\x01", 11 }, { CKA_PRIME, CKA_BASE }, 2 },
};

static size_t prepend_group_key(struct der_writer *writer, const struct group_form *form)
{
	size_t end = writer->at;
	prepend_number(writer, CKA_VALUE);
	prepend_header(writer, TAG_OCTETS, end);
	end = writer->at;
	prepend_numbers(writer, form->parameters, form->count);
	prepend_header(writer, TAG_SEQUENCE, end);
	prepend_bytes(writer, form->algorithm.data, form->algorithm.size);
	return end;
}

static size_t prepend_curve_key(struct der_writer *writer, struct bytes params, struct bytes point)
{
	struct curve_oid oid = curve_find_oid(params);
	struct bytes curve = oid.size ? (struct bytes){ oid.der, oid.size } : params;
	return curve_algorithm(params) ? prepend_raw_key(writer, curve) : prepend_ec_key(writer, curve, point);
}

/* ML-DSA and ML-KEM have a choice of seed, value or both (RFC 9881, 6). The privateKey of SLH-DSA is its bare value. */
static size_t prepend_set_key(struct der_writer *writer, const struct parameter_set *set)
{
	struct bytes seed = find_given(writer, CKA_SEED), value = find_given(writer, CKA_VALUE);
	size_t end = writer->at;
	if (!set->seed_size) {
		prepend_bytes(writer, value.data, value.size);
	} else if (!value.size) {
		prepend_bytes(writer, seed.data, seed.size);
		prepend_header(writer, TAG_SEED, end);
	} else {
		prepend_octets(writer, value);
	}
	if (seed.size && value.size) {
		prepend_octets(writer, seed);
		prepend_header(writer, TAG_SEQUENCE, end);
	}
	prepend_header(writer, TAG_OCTETS, end);
	end = writer->at;
	prepend_bytes(writer, set->oid, sizeof set->oid);
	return end;
}

static CK_ULONG find_given_number(const struct der_writer *writer, CK_ATTRIBUTE_TYPE type)
{
	struct bytes given = find_given(writer, type);
	CK_ULONG number = CK_UNAVAILABLE_INFORMATION;
	if (given.size == sizeof number)
		memcpy(&number, given.data, sizeof number);
	return number;
}

static size_t prepend_key(struct der_writer *writer, struct bytes point)
{
	CK_KEY_TYPE type = find_given_number(writer, CKA_KEY_TYPE);
	const struct parameter_set *set = parameter_set_find(type, find_given_number(writer, CKA_PARAMETER_SET));
	struct bytes params = find_given(writer, CKA_EC_PARAMS);
	if (set)
		return prepend_set_key(writer, set);
	if (params.size)
		return prepend_curve_key(writer, params, point);
	for (size_t i = 0; i < COUNT(group_forms); i++)
		if (group_forms[i].type == type)
			return prepend_group_key(writer, &group_forms[i]);
	return prepend_rsa_key(writer); /* fails without its numbers */
}

CK_RV pkcs8_encode(const CK_ATTRIBUTE *list, CK_ULONG count, struct bytes point, struct secret **out)
{
	size_t size = OVERHEAD_MAX + point.size;
	for (CK_ULONG i = 0; i < count; i++)
		size += list[i].ulValueLen;
	struct secret *space = secret_create(NULL, size);
	if (!space)
		return CKR_HOST_MEMORY;
	struct der_writer writer = { list, count, space->data, size, false };
	prepend_header(&writer, TAG_SEQUENCE, prepend_key(&writer, point));
	prepend_version(&writer, 0);
	prepend_header(&writer, TAG_SEQUENCE, size);
	*out = writer.has_failed ? NULL : secret_create(writer.data + writer.at, size - writer.at);
	secret_destroy(space);
	if (writer.has_failed)
		return CKR_FUNCTION_NOT_SUPPORTED;
	return *out ? CKR_OK : CKR_HOST_MEMORY;
}

/* ---- reading */

static bool is_next(const struct cursor *cursor, uint8_t tag)
{
	return !cursor->failed && cursor->size > 0 && *cursor->data == tag;
}

/* The contents of the next value, which must have this tag. The cursor moves behind it. */
static struct cursor take_contents(struct cursor *cursor, uint8_t tag)
{
	bool is_tag = cursor_u8(cursor) == tag;
	size_t size = cursor_u8(cursor);
	size_t digits = size & 0x80 ? size & 0x7f : 0;
	for (size_t i = 0; i < digits && i < 3; i++)
		size = (i ? size << 8 : 0) | cursor_u8(cursor);
	const uint8_t *contents = is_tag && digits <= 3 ? cursor_bytes(cursor, size) : NULL;
	cursor->failed |= !contents;
	return cursor->failed ? (struct cursor){ .failed = true } : cursor_over(contents, size);
}

static struct cursor find_rsa_number(struct cursor *key, CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < COUNT(rsa_numbers); i++) {
		struct cursor number = take_contents(key, TAG_INTEGER);
		if (rsa_numbers[i] == type)
			return number;
	}
	return (struct cursor){ .failed = true };
}

/* The structure tells the kind of key: a number (DSA, DH), bytes (RFC 8410), or a version followed by bytes (EC) or by numbers (RSA). */
static struct cursor find_in_key(struct cursor *key, CK_ATTRIBUTE_TYPE type)
{
	struct cursor fields = *key;
	if (is_next(key, TAG_SEQUENCE)) {
		fields = take_contents(key, TAG_SEQUENCE);
		take_contents(&fields, TAG_INTEGER);
		if (is_next(&fields, TAG_INTEGER))
			return find_rsa_number(&fields, type);
	}
	fields.failed |= type != CKA_VALUE;
	return take_contents(&fields, is_next(&fields, TAG_INTEGER) ? TAG_INTEGER : TAG_OCTETS);
}

static struct cursor find_in_set_key(struct cursor *key, const struct parameter_set *set, CK_ATTRIBUTE_TYPE type)
{
	struct cursor seed = { .failed = true }, value = { .failed = true };
	if (!set->seed_size) {
		value = *key;
	} else if (is_next(key, TAG_SEED)) {
		seed = take_contents(key, TAG_SEED);
	} else if (is_next(key, TAG_OCTETS)) {
		value = take_contents(key, TAG_OCTETS);
	} else {
		struct cursor both = take_contents(key, TAG_SEQUENCE);
		seed = take_contents(&both, TAG_OCTETS);
		value = take_contents(&both, TAG_OCTETS);
	}
	if (type == CKA_SEED && seed.size == set->seed_size)
		return seed;
	return type == CKA_VALUE && value.size == set->private_size ? value : (struct cursor){ .failed = true };
}

struct bytes pkcs8_find(struct bytes encoded, CK_ATTRIBUTE_TYPE type)
{
	struct cursor all = cursor_over(encoded.data, encoded.size);
	struct cursor info = take_contents(&all, TAG_SEQUENCE);
	take_contents(&info, TAG_INTEGER);
	struct cursor algorithm = take_contents(&info, TAG_SEQUENCE);
	struct cursor key = take_contents(&info, TAG_OCTETS);
	const struct parameter_set *set = parameter_set_find_oid(algorithm.data, algorithm.size);
	struct cursor found = set ? find_in_set_key(&key, set, type) : find_in_key(&key, type);
	return (struct bytes){ found.data, found.size };
}
