#include "tools/kmip/service/object/pair_format.h"
#include "common/cryptoki/key/curve.h"
#include "common/messages/bytes.h"
#include "tools/kmip/service/message/protocol.h"
#include <openssl/core_names.h>
#include <openssl/decoder.h>
#include <openssl/encoder.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <string.h>

/* The fields of a transparent RSA key, in the order in which KMIP writes them. */
static const struct {
	uint32_t tag;
	size_t position;
} rsa_fields[PAIR_PARTS_MAX] = {
	{ TAG_MODULUS, PAIR_MODULUS },
	{ TAG_PRIVATE_EXPONENT, PAIR_PRIVATE_EXPONENT },
	{ TAG_PUBLIC_EXPONENT, PAIR_PUBLIC_EXPONENT },
	{ TAG_P, PAIR_PRIME_1 },
	{ TAG_Q, PAIR_PRIME_2 },
	{ TAG_PRIME_EXPONENT_P, PAIR_EXPONENT_1 },
	{ TAG_PRIME_EXPONENT_Q, PAIR_EXPONENT_2 },
	{ TAG_CRT_COEFFICIENT, PAIR_COEFFICIENT },
};

void pair_half_finish(struct pair_half *half)
{
	pair_parts_finish(&half->parts);
	EVP_PKEY_free(half->key);
	half->key = NULL;

	/* The thread's TLS connection shares OpenSSL's error queue. */
	ERR_clear_error();
}

bool pair_format_fits(int64_t format, bool is_rsa, bool is_private)
{
	switch (format) {
	case KEY_FORMAT_RAW:
		return true;
	case KEY_FORMAT_PKCS1:
		return is_rsa;
	case KEY_FORMAT_PKCS8:
		return is_private;
	case KEY_FORMAT_X509:
		return !is_private;
	case KEY_FORMAT_TRANSPARENT_RSA_PRIVATE:
		return is_rsa && is_private;
	case KEY_FORMAT_TRANSPARENT_RSA_PUBLIC:
		return is_rsa && !is_private;
	case KEY_FORMAT_EC_PRIVATE_KEY:
	case KEY_FORMAT_TRANSPARENT_ECDSA_PRIVATE:
	case KEY_FORMAT_TRANSPARENT_EC_PRIVATE:
		return !is_rsa && is_private;
	case KEY_FORMAT_TRANSPARENT_ECDSA_PUBLIC:
	case KEY_FORMAT_TRANSPARENT_EC_PUBLIC:
		return !is_rsa && !is_private;
	default:
		return false;
	}
}

int64_t pair_format_get_default(bool is_rsa, bool is_private)
{
	if (is_rsa)
		return KEY_FORMAT_PKCS1;

	return is_private ? KEY_FORMAT_PKCS8 : KEY_FORMAT_X509;
}

bool pair_format_is_transparent(int64_t format)
{
	return format >= KEY_FORMAT_TRANSPARENT;
}

/* ---- decoding */

/* The algorithm is named because OpenSSL would spend seconds on decoding a large DSA or DH key. */
static EVP_PKEY *parse_der(struct bytes der, const char *algorithm)
{
	EVP_PKEY *key = NULL;
	const unsigned char *next = der.data;
	size_t left = der.size;
	OSSL_DECODER_CTX *context = OSSL_DECODER_CTX_new_for_pkey(&key, "DER", NULL, algorithm, 0,
	                                                          digest_context(), NULL);
	bool is_whole = context && OSSL_DECODER_from_data(context, &next, &left) && !left;
	OSSL_DECODER_CTX_free(context);

	if (is_whole && EVP_PKEY_is_a(key, algorithm))
		return key;

	EVP_PKEY_free(key);
	return NULL;
}

static bool has_private_number(const EVP_PKEY *key, bool is_rsa)
{
	const char *name = is_rsa ? OSSL_PKEY_PARAM_RSA_D : OSSL_PKEY_PARAM_PRIV_KEY;
	OSSL_PARAM query[] = { OSSL_PARAM_BN(name, NULL, 0), OSSL_PARAM_END };

	return !EVP_PKEY_get_params(key, query) || OSSL_PARAM_modified(query);
}

static bool decode_der(struct bytes der, bool is_private, struct pair_half *out)
{
	EVP_PKEY *given = parse_der(der, "RSA");
	bool is_rsa = given != NULL;
	if (!given)
		given = parse_der(der, "EC");

	if (given && has_private_number(given, is_rsa) == is_private &&
	    pair_parts_init(&out->parts, is_rsa, is_private) &&
	    pair_parts_take_key(&out->parts, given))
		out->key = pair_parts_build_key(&out->parts);

	/* An EC private key may include a public point, which must be its own. */
	bool is_valid = out->key && EVP_PKEY_eq(out->key, given) == 1;
	EVP_PKEY_free(given);
	return is_valid;
}

/* A number counts as unsigned, because some clients leave out the zeros before a high bit. */
static struct bytes find_digits(struct ttlv material, uint32_t tag)
{
	return bytes_skip_zeros(ttlv_find(material, tag).value);
}

static bool take_rsa_fields(struct ttlv material, struct pair_parts *parts)
{
	for (size_t i = 0; i < PAIR_PARTS_MAX; i++) {
		size_t position = rsa_fields[i].position;
		if (position < parts->count &&
		    !pair_parts_set(parts, position, find_digits(material, rsa_fields[i].tag)))
			return false;
	}

	return true;
}

static bool take_ec_fields(struct ttlv material, struct pair_parts *parts)
{
	int64_t curve = ttlv_find_number(material, TAG_RECOMMENDED_CURVE, 0);
	struct bytes value = ttlv_find(material, TAG_Q_STRING).value;
	if (parts->is_private)
		value = find_digits(material, TAG_D);

	return pair_parts_set_on_curve(parts, pair_curve_find(curve, 0), value);
}

static bool decode_structure(struct ttlv material, bool is_private, struct pair_half *out)
{
	bool is_rsa = ttlv_find(material, TAG_MODULUS).type != TTLV_NONE;
	if (!pair_parts_init(&out->parts, is_rsa, is_private))
		return false;

	/* Each part has one field, so any further field belongs to another kind of key. */
	size_t count = 0;
	TTLV_FOR_EACH (field, material)
		count++;
	if (count != out->parts.count)
		return false;

	if (is_rsa ? take_rsa_fields(material, &out->parts) : take_ec_fields(material, &out->parts))
		out->key = pair_parts_build_key(&out->parts);

	return out->key != NULL;
}

bool pair_format_decode(struct ttlv material, bool is_private, struct pair_half *out)
{
	if (!material.value.size || material.value.size > PAIR_MATERIAL_SIZE_MAX)
		return false;
	if (material.type == TTLV_STRUCTURE)
		return decode_structure(material, is_private, out);

	return material.type == TTLV_BYTES && decode_der(material.value, is_private, out);
}

/* ---- encoding */

static void encode_der(const struct pair_half *half, int64_t format, struct buf *out)
{
	const char *structure = "type-specific";
	if (format == KEY_FORMAT_PKCS8)
		structure = "PrivateKeyInfo";
	else if (format == KEY_FORMAT_X509)
		structure = "SubjectPublicKeyInfo";

	int selection = half->parts.is_private ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY;
	OSSL_ENCODER_CTX *context = OSSL_ENCODER_CTX_new_for_pkey(half->key, selection, "DER",
	                                                          structure, NULL);
	unsigned char *der = NULL;
	size_t size = 0;
	if (context && OSSL_ENCODER_to_data(context, &der, &size))
		buf_add(out, der, size);
	else
		out->failed = true;

	OPENSSL_clear_free(der, size);
	OSSL_ENCODER_CTX_free(context);
}

/* A Big Integer is signed, and its length is a multiple of 8 bytes. */
static void add_big_integer(struct buf *out, uint32_t tag, struct bytes number)
{
	struct bytes digits = bytes_skip_zeros(number);
	struct buf padded;
	buf_init(&padded, PAIR_MATERIAL_SIZE_MAX);

	if (!digits.size || *(const uint8_t *)digits.data >= 0x80)
		buf_add_u8(&padded, 0);
	while (!padded.failed && (padded.size + digits.size) % 8)
		buf_add_u8(&padded, 0);
	buf_add(&padded, digits.data, digits.size);

	ttlv_add_bytes(out, tag, TTLV_BIG_INTEGER, bytes_of_buf(&padded));
	out->failed |= padded.failed;
	buf_finish(&padded);
}

static void encode_rsa_fields(const struct pair_parts *parts, struct buf *out)
{
	for (size_t i = 0; i < PAIR_PARTS_MAX; i++)
		if (rsa_fields[i].position < parts->count)
			add_big_integer(out, rsa_fields[i].tag,
			                pair_parts_get(parts, rsa_fields[i].position));
}

/* Appends the private number at its full length, or the uncompressed public point. */
static void encode_ec_value(const struct pair_parts *parts, struct buf *out)
{
	struct bytes params = pair_parts_get(parts, PAIR_CURVE);
	struct bytes value = pair_parts_get(parts, PAIR_EC_VALUE);

	if (parts->is_private)
		out->failed |= curve_private(params, value, out) != CKR_OK;
	else
		out->failed |= curve_point(params, value, out) != CKR_OK;
}

static void encode_ec_fields(const struct pair_parts *parts, struct buf *out)
{
	struct buf value;
	buf_init(&value, PAIR_PART_SIZE_MAX);
	encode_ec_value(parts, &value);

	ttlv_add_number(out, TAG_RECOMMENDED_CURVE, TTLV_ENUMERATION,
	                pair_parts_get_curve(parts)->number);
	if (parts->is_private)
		add_big_integer(out, TAG_D, bytes_of_buf(&value));
	else
		ttlv_add_bytes(out, TAG_Q_STRING, TTLV_BYTES, bytes_of_buf(&value));

	out->failed |= value.failed;
	buf_finish(&value);
}

void pair_format_encode(const struct pair_half *half, int64_t format, struct buf *out)
{
	const struct pair_parts *parts = &half->parts;
	if (format == KEY_FORMAT_RAW)
		format = pair_format_get_default(parts->is_rsa, parts->is_private);

	if (!pair_format_is_transparent(format))
		encode_der(half, format, out);
	else if (parts->is_rsa)
		encode_rsa_fields(parts, out);
	else
		encode_ec_fields(parts, out);
}

/* ---- frames. In a record, a frame is a Key Material field, and an Offset for the missing key. */

/* Appends the bytes that a frame leaves out. An EC public key stays in its frame, because its point
 * may be compressed there. */
static void encode_framed_key(const struct pair_half *half, struct buf *out)
{
	if (half->parts.is_rsa)
		encode_der(half, KEY_FORMAT_PKCS1, out);
	else if (half->parts.is_private)
		encode_ec_value(&half->parts, out);
}

/* Returns the position of the only copy of `key` in `der`, or NULL. */
static const uint8_t *find_only_copy(struct bytes der, struct bytes key)
{
	if (!key.size)
		return der.data;

	const uint8_t *end = (const uint8_t *)der.data + der.size;
	const uint8_t *found = memmem(der.data, der.size, key.data, key.size);
	if (found && memmem(found + 1, (size_t)(end - found) - 1, key.data, key.size))
		return NULL;

	return found;
}

void pair_format_save_frame(const struct pair_half *half, struct bytes der, struct buf *list)
{
	struct buf key, frame;
	buf_init(&key, PAIR_MATERIAL_SIZE_MAX);
	buf_init(&frame, PAIR_MATERIAL_SIZE_MAX);
	encode_framed_key(half, &key);

	const uint8_t *found = find_only_copy(der, bytes_of_buf(&key));
	if (found && !key.failed) {
		size_t offset = (size_t)(found - (const uint8_t *)der.data);
		buf_add(&frame, der.data, offset);
		buf_add(&frame, found + key.size, der.size - offset - key.size);

		ttlv_add_bytes(list, TAG_KEY_MATERIAL, TTLV_BYTES, bytes_of_buf(&frame));
		ttlv_add_number(list, TAG_OFFSET, TTLV_INTERVAL, (int64_t)offset);
	}

	list->failed |= key.failed || frame.failed;
	buf_finish(&key);
	buf_finish(&frame);
}

bool pair_format_fill_frame(const struct pair_half *half, struct ttlv list, struct buf *out)
{
	struct ttlv frame = ttlv_find(list, TAG_KEY_MATERIAL);
	size_t offset = (size_t)ttlv_find_number(list, TAG_OFFSET, 0);
	if (!frame.type || offset > frame.value.size)
		return false;

	buf_add(out, frame.value.data, offset);
	encode_framed_key(half, out);
	buf_add(out, (const uint8_t *)frame.value.data + offset, frame.value.size - offset);
	return true;
}
