#include "backend/key/format/pkcs8.h"
#include "common/base/array.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/der.h"
#include <string.h>

#define OVERHEAD_MAX 256 /* a bound in bytes for all DER headers and identifiers of a key */

/* The numbers of an RSA private key, in the order in which RSAPrivateKey has them (RFC 8017,
 * A.1.2). */
static const CK_ATTRIBUTE_TYPE rsa_numbers[] = {
	CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_PRIVATE_EXPONENT, CKA_PRIME_1,
	CKA_PRIME_2, CKA_EXPONENT_1,      CKA_EXPONENT_2,       CKA_COEFFICIENT,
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
	return type == CKA_VALUE || type == CKA_EC_PARAMS || type == CKA_PRIME ||
	       type == CKA_SUBPRIME || type == CKA_BASE || type == CKA_SEED ||
	       type == CKA_PARAMETER_SET;
}

/* ---- Writing. The encoding is built backwards, so that each DER length is known when its header
 * is written. It stays in locked memory throughout. */

/* The PKCS#11 template that describes the key to be encoded. */
struct given_key {
	const CK_ATTRIBUTE *list;
	CK_ULONG count;
};

/* Prepends a secret part of the key as an OCTET STRING. An empty `value` means that the template
 * lacks this part, so the encoding fails. */
static void prepend_octets(struct der_writer *writer, struct bytes value)
{
	writer->has_failed |= !value.size;
	der_prepend_value(writer, DER_OCTETS, value);
}

static void prepend_version(struct der_writer *writer, uint8_t version)
{
	der_prepend_bytes(writer,
	                  (struct bytes){ (const uint8_t[]){ DER_INTEGER, 1, version }, 3 });
}

static struct bytes find_given(struct given_key key, CK_ATTRIBUTE_TYPE type)
{
	return template_find(key.list, key.count, type);
}

/* Prepends an unsigned big-endian number as a DER INTEGER. DER forbids needless leading zeros, but
 * needs one if the first bit is set. */
static void prepend_number(struct der_writer *writer, struct bytes number)
{
	const uint8_t *digits = number.data;
	size_t end = writer->at;
	for (; number.size > 1 && *digits == 0; number.size--)
		digits++;

	der_prepend_bytes(writer, (struct bytes){ digits, number.size });
	if (number.size && *digits & 0x80)
		der_prepend_byte(writer, 0);
	der_prepend_header(writer, DER_INTEGER, end);
}

static void prepend_numbers(struct der_writer *writer, struct given_key key,
                            const CK_ATTRIBUTE_TYPE *types, size_t count)
{
	while (count)
		prepend_number(writer, find_given(key, types[--count]));
}

/* Each prepend_*_key function below writes the field privateKey, and in front of it the contents of
 * the AlgorithmIdentifier. It returns the position at which those contents end, which the caller
 * needs for their SEQUENCE header. */

static size_t prepend_rsa_key(struct der_writer *writer, struct given_key key)
{
	static const uint8_t algorithm[] = { 0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7,
		                             0x0d, 0x01, 0x01, 0x01, 0x05, 0x00 };
	size_t end = writer->at;
	prepend_numbers(writer, key, rsa_numbers, COUNT(rsa_numbers));
	prepend_version(writer, 0);
	der_prepend_header(writer, DER_SEQUENCE, end);
	der_prepend_header(writer, DER_OCTETS, end);

	end = writer->at;
	der_prepend_bytes(writer, (struct bytes){ algorithm, sizeof algorithm });
	return end;
}

/* Writes an EC key as an ECPrivateKey (RFC 5915), with its public `point` unless that is empty. */
static size_t prepend_ec_key(struct der_writer *writer, struct given_key key, struct bytes curve,
                             struct bytes point)
{
	size_t end = writer->at;
	if (point.size) {
		der_prepend_value(writer, DER_BITS, point);
		der_prepend_header(writer, DER_PUBLIC_KEY, end);
	}

	prepend_octets(writer, find_given(key, CKA_VALUE));
	prepend_version(writer, 1);
	der_prepend_header(writer, DER_SEQUENCE, end);
	der_prepend_header(writer, DER_OCTETS, end);

	end = writer->at;
	der_prepend_bytes(writer, curve);
	der_prepend_bytes(writer, DER_EC_ALGORITHM);
	return end;
}

/* Writes an Edwards or Montgomery key (RFC 8410). The curve's identifier serves as the algorithm,
 * and has no parameters. */
static size_t prepend_raw_key(struct der_writer *writer, struct given_key key, struct bytes curve)
{
	size_t end = writer->at;
	prepend_octets(writer, find_given(key, CKA_VALUE));
	der_prepend_header(writer, DER_OCTETS, end);

	end = writer->at;
	der_prepend_bytes(writer, curve);
	return end;
}

/* The encodings of DSA and Diffie-Hellman keys. They differ only in the algorithm's identifier, and
 * in the domain parameters and their order (RFC 3279, 2.3; PKCS #3). */
static const struct group_form {
	CK_KEY_TYPE type;
	struct bytes algorithm;
	CK_ATTRIBUTE_TYPE parameters[3];
	size_t count;
} group_forms[] = {
	{ CKK_DSA,
	  { "\x06\x07\x2a\x86\x48\xce\x38\x04\x01", 9 },
	  { CKA_PRIME, CKA_SUBPRIME, CKA_BASE },
	  3 },
	{ CKK_X9_42_DH,
	  { "\x06\x07\x2a\x86\x48\xce\x3e\x02\x01", 9 },
	  { CKA_PRIME, CKA_BASE, CKA_SUBPRIME },
	  3 },
	{ CKK_DH,
	  { "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x03\x01", 11 },
	  { CKA_PRIME, CKA_BASE },
	  2 },
};

static size_t prepend_group_key(struct der_writer *writer, struct given_key key,
                                const struct group_form *form)
{
	size_t end = writer->at;
	prepend_number(writer, find_given(key, CKA_VALUE));
	der_prepend_header(writer, DER_OCTETS, end);

	end = writer->at;
	prepend_numbers(writer, key, form->parameters, form->count);
	der_prepend_header(writer, DER_SEQUENCE, end);
	der_prepend_bytes(writer, form->algorithm);
	return end;
}

static size_t prepend_curve_key(struct der_writer *writer, struct given_key key,
                                struct bytes params, struct bytes point)
{
	struct curve_oid oid = curve_find_oid(params);
	struct bytes curve = oid.size ? (struct bytes){ oid.der, oid.size } : params;
	return curve_algorithm(params) ? prepend_raw_key(writer, key, curve)
	                               : prepend_ec_key(writer, key, curve, point);
}

/* Writes a post-quantum key. The privateKey of ML-DSA and ML-KEM holds the seed, the expanded
 * value, or a SEQUENCE of both (RFC 9881, 6). That of SLH-DSA, which has no seed, is the bare
 * value. */
static size_t prepend_set_key(struct der_writer *writer, struct given_key key,
                              const struct parameter_set *set)
{
	struct bytes seed = find_given(key, CKA_SEED), value = find_given(key, CKA_VALUE);
	size_t end = writer->at;

	if (!set->seed_size) {
		der_prepend_bytes(writer, value);
	} else if (!value.size) {
		der_prepend_bytes(writer, seed);
		der_prepend_header(writer, DER_SEED, end);
	} else {
		prepend_octets(writer, value);
	}
	if (seed.size && value.size) {
		prepend_octets(writer, seed);
		der_prepend_header(writer, DER_SEQUENCE, end);
	}

	der_prepend_header(writer, DER_OCTETS, end);

	end = writer->at;
	der_prepend_bytes(writer, (struct bytes){ set->oid, sizeof set->oid });
	return end;
}

static CK_ULONG find_given_number(struct given_key key, CK_ATTRIBUTE_TYPE type)
{
	struct bytes given = find_given(key, type);
	CK_ULONG number = CK_UNAVAILABLE_INFORMATION;
	if (given.size == sizeof number)
		memcpy(&number, given.data, sizeof number);
	return number;
}

static size_t prepend_key(struct der_writer *writer, struct given_key key, struct bytes point)
{
	CK_KEY_TYPE type = find_given_number(key, CKA_KEY_TYPE);
	const struct parameter_set *set =
		parameter_set_find(type, find_given_number(key, CKA_PARAMETER_SET));
	struct bytes params = find_given(key, CKA_EC_PARAMS);

	if (set)
		return prepend_set_key(writer, key, set);
	if (params.size)
		return prepend_curve_key(writer, key, params, point);
	for (size_t i = 0; i < COUNT(group_forms); i++)
		if (group_forms[i].type == type)
			return prepend_group_key(writer, key, &group_forms[i]);

	/* Any other key is written as an RSA key. If it is none, the missing numbers make the
	 * encoding fail. */
	return prepend_rsa_key(writer, key);
}

CK_RV pkcs8_encode(const CK_ATTRIBUTE *list, CK_ULONG count, struct bytes point,
                   struct secret **out)
{
	size_t size = OVERHEAD_MAX + point.size;
	for (CK_ULONG i = 0; i < count; i++)
		size += list[i].ulValueLen;

	struct secret *space = secret_create(NULL, size);
	if (!space)
		return CKR_HOST_MEMORY;

	struct der_writer writer = { space->data, size, false };
	der_prepend_header(&writer, DER_SEQUENCE,
	                   prepend_key(&writer, (struct given_key){ list, count }, point));
	prepend_version(&writer, 0);
	der_prepend_header(&writer, DER_SEQUENCE, size);

	*out = writer.has_failed ? NULL : secret_create(writer.data + writer.at, size - writer.at);
	secret_destroy(space);
	if (writer.has_failed)
		return CKR_FUNCTION_NOT_SUPPORTED;
	return *out ? CKR_OK : CKR_HOST_MEMORY;
}

/* ---- Reading */

static struct cursor find_rsa_number(struct cursor *key, CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < COUNT(rsa_numbers); i++) {
		struct cursor number = der_take(key, DER_INTEGER);
		if (rsa_numbers[i] == type)
			return number;
	}
	return (struct cursor){ .failed = true };
}

/* Returns the value of the attribute `type` from the contents of the PKCS #8 field privateKey. The
 * structure alone shows the key's algorithm. The field holds an INTEGER for DSA and DH, and an
 * OCTET STRING for Edwards and Montgomery keys (RFC 8410). For EC and RSA it holds a SEQUENCE with
 * a version, followed by an OCTET STRING (EC) or by INTEGERs (RSA). */
static struct cursor find_in_key(struct cursor *key, CK_ATTRIBUTE_TYPE type)
{
	struct cursor fields = *key;
	if (der_is_next(key, DER_SEQUENCE)) {
		fields = der_take(key, DER_SEQUENCE);
		der_take(&fields, DER_INTEGER);
		if (der_is_next(&fields, DER_INTEGER))
			return find_rsa_number(&fields, type);
	}

	fields.failed |= type != CKA_VALUE;
	return der_take(&fields, der_is_next(&fields, DER_INTEGER) ? DER_INTEGER : DER_OCTETS);
}

struct bytes pkcs8_find(struct bytes encoded, CK_ATTRIBUTE_TYPE type)
{
	struct cursor all = cursor_over(encoded.data, encoded.size);
	struct cursor info = der_take(&all, DER_SEQUENCE);
	der_take(&info, DER_INTEGER);
	struct cursor algorithm = der_take(&info, DER_SEQUENCE);
	struct cursor key = der_take(&info, DER_OCTETS);

	const struct parameter_set *set = parameter_set_find_oid(algorithm.data, algorithm.size);
	if (set) {
		struct der_set_key parts = der_read_set_key(set, key);
		return type == CKA_SEED    ? parts.seed
		       : type == CKA_VALUE ? parts.value
		                           : (struct bytes){ NULL, 0 };
	}

	struct cursor found = find_in_key(&key, type);
	return (struct bytes){ found.data, found.size };
}
