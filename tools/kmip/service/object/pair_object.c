#include "tools/kmip/service/object/pair_object.h"
#include "common/messages/bytes.h"
#include "tools/kmip/service/message/key_block.h"
#include "tools/kmip/service/object/managed_type.h"
#include "tools/kmip/service/trail.h"
#include <openssl/evp.h>

/* The Key Compression Type of an uncompressed EC point. */
#define POINT_UNCOMPRESSED 1

#define PAIR_FORMATS \
	"the Key Format Type does not fit the key; use PKCS#8 for a private key, and X.509 for a " \
	"public key"

CK_KEY_TYPE pair_find_key_type(int64_t algorithm)
{
	if (algorithm == ALGORITHM_RSA)
		return CKK_RSA;
	if (algorithm == ALGORITHM_EC || algorithm == ALGORITHM_ECDSA)
		return CKK_EC;

	return CK_UNAVAILABLE_INFORMATION;
}

int64_t pair_get_bits(const struct kmip_object *object)
{
	return ttlv_find_number(ttlv_view_buffer(&object->attributes), TAG_LENGTH, 0);
}

static bool is_private_key(const struct kmip_object *object)
{
	return object_get_type(object) == OBJECT_PRIVATE_KEY;
}

/* Sets object->value to the Key Material that Get returns by default, and the Digest to its hash.
 */
static enum reason encode_with_digest(struct batch_item *call, const struct pair_half *half,
                                      struct kmip_object *object)
{
	struct ttlv record = ttlv_view_buffer(&object->attributes);

	buf_reset(&object->value);
	if (!pair_format_fill_frame(half, record, &object->value))
		pair_format_encode(half, ttlv_find_number(record, TAG_KEY_FORMAT, 0),
		                   &object->value);

	object_set_digest(object, bytes_of_buf(&object->value));
	return slot_check_result(call, object->value.failed ? CKR_GENERAL_ERROR : CKR_OK);
}

/* ---- new keys */

static bool has_fitting_domain(const struct buf *list, const struct pair_curve *curve)
{
	TTLV_FOR_EACH (field, attribute_get_value(list, ATTRIBUTE_DOMAIN_PARAMETERS)) {
		if (!curve)
			return false;

		int64_t number = ttlv_get_number(field, 0);
		bool is_curve = field.tag == TAG_RECOMMENDED_CURVE && number == curve->number;
		bool is_length = field.tag == TAG_QLENGTH && number == curve->bits;
		if (!is_curve && !is_length)
			return false;
	}

	return true;
}

/* Returns the attribute `kind`, after setting it to `number` if `list` lacks it. */
static int64_t apply_default(struct buf *list, enum attribute_kind kind, int64_t number)
{
	if (!attribute_get_value(list, kind).type)
		attribute_set_number(list, kind, number);

	return attribute_get_number(list, kind, number);
}

enum reason pair_describe_draft(struct batch_item *call, struct kmip_draft *draft,
                                const struct pair_curve *curve, int64_t bits, int64_t format)
{
	struct buf *list = &draft->object->attributes;
	draft->plan.class = object_class_of_type(draft->type->number);
	draft->plan.key_type = curve ? CKK_EC : CKK_RSA;

	int64_t algorithm = apply_default(list, ATTRIBUTE_ALGORITHM,
	                                  curve ? ALGORITHM_EC : ALGORITHM_RSA);
	int64_t length = apply_default(list, ATTRIBUTE_LENGTH, bits);
	bool fits = pair_find_key_type(algorithm) == draft->plan.key_type && length == bits &&
	            has_fitting_domain(list, curve);
	if (!fits && !draft->is_imported)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the Cryptographic Algorithm, Length or Domain Parameters do not "
		                 "fit the key");

	/* Barbican sends no usage mask. */
	int64_t mask = USAGE_BIT_VERIFY | USAGE_BIT_ENCRYPT;
	if (is_private_key(draft->object))
		mask = USAGE_BIT_SIGN | USAGE_BIT_DECRYPT;
	if (curve)
		mask &= USAGE_BIT_SIGN | USAGE_BIT_VERIFY;
	apply_default(list, ATTRIBUTE_USAGE_MASK, mask);

	ttlv_add_number(list, TAG_KEY_FORMAT, TTLV_ENUMERATION, format);
	ttlv_add_number(list, TAG_LENGTH, TTLV_INTEGER, bits);
	return REASON_NONE;
}

static enum reason decode_block(struct batch_item *call, struct key_block block, bool is_private,
                                struct pair_half *out)
{
	if (!pair_format_fits(block.format, true, is_private) &&
	    !pair_format_fits(block.format, false, is_private))
		return call_fail(call, REASON_KEY_FORMAT_NOT_SUPPORTED, PAIR_FORMATS);

	if (!pair_format_decode(block.material, is_private, out))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the Key Material is not a valid, unencrypted key of its Object "
		                 "Type; this server takes RSA with two primes and 1024 to 16384 "
		                 "bits, and EC on P-192 to P-521 or secp256k1");

	bool is_structure = block.material.type == TTLV_STRUCTURE;
	if (!pair_format_fits(block.format, out->parts.is_rsa, is_private) ||
	    pair_format_is_transparent(block.format) != is_structure)
		return call_fail(call, REASON_KEY_FORMAT_NOT_SUPPORTED, PAIR_FORMATS);

	return REASON_NONE;
}

/* The parts move from `half` into the draft's object, where they last until it is stored. */
static enum reason plan_half(struct batch_item *call, struct key_block block,
                             struct pair_half *half, struct kmip_draft *draft)
{
	struct kmip_object *object = draft->object;
	enum reason reason = pair_describe_draft(call, draft, pair_parts_get_curve(&half->parts),
	                                         EVP_PKEY_get_bits(half->key), block.format);
	if (reason)
		return reason;

	/* No byte of a closed key's material enters its record. */
	if (draft->plan.is_closed) {
		draft->plan.value = block.material.value;
	} else {
		if (block.material.type == TTLV_BYTES)
			pair_format_save_frame(half, block.material.value, &object->attributes);

		reason = encode_with_digest(call, half, object);
		draft->plan.value = bytes_of_buf(&object->value);
	}

	object->parts = half->parts;
	half->parts.memory = NULL;
	draft->plan.extra = object->parts.list;
	draft->plan.extra_count = object->parts.count;
	return reason;
}

static enum reason take_half(struct batch_item *call, struct ttlv given, struct kmip_draft *draft)
{
	struct key_block block;
	struct pair_half half = { .key = NULL };

	enum reason reason = key_block_take(call, given, &draft->object->attributes, &block);
	if (!reason)
		reason = decode_block(call, block, is_private_key(draft->object), &half);
	if (!reason)
		reason = plan_half(call, block, &half, draft);

	pair_half_finish(&half);
	return reason;
}

/* ---- stored keys */

/* Get may have read an EC key's number already, and the audit trail counts each read. */
static CK_RV read_parts(const struct key_slot *slot, const struct kmip_object *object,
                        struct pair_parts *out)
{
	if (!pair_parts_init(out, object->key_type == CKK_RSA, is_private_key(object)))
		return CKR_HOST_MEMORY;

	size_t count = out->count;
	if (pair_parts_set(out, PAIR_EC_VALUE, bytes_of_buf(&object->private_scalar)))
		count--;

	return key_slot_read(slot, object->handle, out->list, count);
}

enum reason pair_read_half(struct batch_item *call, const struct kmip_object *object,
                           struct pair_half *out)
{
	bool is_closed = call->session->service->settings->closes_keys || object->is_sensitive ||
	                 !object->is_extractable;
	if (is_closed && is_private_key(object))
		return managed_type_refuse_reading(call, object);

	/* If the object has just been destroyed, the next attempt reports that. */
	CK_RV rv = read_parts(&call->session->slot, object, &out->parts);
	if (rv == CKR_OBJECT_HANDLE_INVALID)
		return REASON_RETRY;
	if (rv != CKR_OK)
		return slot_check_read(call, rv);
	if (!pair_parts_get(&out->parts, out->parts.count - 1).size)
		return managed_type_refuse_reading(call, object);

	out->key = pair_parts_build_key(&out->parts);
	if (!out->key)
		return call_fail(call, REASON_GENERAL_FAILURE,
		                 "the slot has returned a key that this server cannot encode");

	return REASON_NONE;
}

enum reason pair_add_public_digest(struct batch_item *call, struct kmip_object *object)
{
	struct pair_half half = { .key = NULL };
	enum reason reason = pair_read_half(call, object, &half);
	if (!reason)
		reason = encode_with_digest(call, &half, object);

	pair_half_finish(&half);
	return reason;
}

/* Returns the Key Compression Type of a Get, which concerns only an EC public key. */
static struct ttlv find_compression(const struct batch_item *call, const struct kmip_object *object)
{
	if (object->key_type != CKK_EC || is_private_key(object))
		return (struct ttlv){ .type = TTLV_NONE };

	return ttlv_find(call->payload, TAG_KEY_COMPRESSION_TYPE);
}

static enum reason write_material(struct batch_item *call, const struct pair_half *half,
                                  int64_t format, struct kmip_object *object)
{
	struct ttlv record = ttlv_view_buffer(&object->attributes);
	bool is_as_registered = format == ttlv_find_number(record, TAG_KEY_FORMAT, 0) &&
	                        !find_compression(call, object).type;

	if (!is_as_registered || !pair_format_fill_frame(half, record, &object->value))
		pair_format_encode(half, format, &object->value);
	if (object->value.failed)
		return slot_check_result(call, CKR_GENERAL_ERROR);

	struct key_block block = key_block_view_value(call, object);
	if (pair_format_is_transparent(format))
		block.material.type = TTLV_STRUCTURE;

	key_block_write(call->reply, object, block);
	return REASON_NONE;
}

static enum reason write_half(struct batch_item *call, struct kmip_object *object)
{
	int64_t format = key_block_choose_format(call, object);
	if (!pair_format_fits(format, object->key_type == CKK_RSA, is_private_key(object)))
		return call_fail(call, REASON_KEY_FORMAT_NOT_SUPPORTED, PAIR_FORMATS);
	if (ttlv_get_number(find_compression(call, object), POINT_UNCOMPRESSED) !=
	    POINT_UNCOMPRESSED)
		return call_fail(call, REASON_KEY_COMPRESSION_NOT_SUPPORTED,
		                 "this server does not compress EC points");

	struct pair_half half = { .key = NULL };
	enum reason reason = pair_read_half(call, object, &half);
	if (!reason)
		reason = write_material(call, &half, format, object);
	if (!reason && !is_private_key(object))
		trail_note_public_fetch(call);

	pair_half_finish(&half);
	return reason;
}

const struct managed_type managed_private_key = {
	.number = OBJECT_PRIVATE_KEY,
	.tag = TAG_PRIVATE_KEY,
	.take = take_half,
	.write = write_half,
};

const struct managed_type managed_public_key = {
	.number = OBJECT_PUBLIC_KEY,
	.tag = TAG_PUBLIC_KEY,
	.is_public = true,
	.take = take_half,
	.write = write_half,
};
