/* The Symmetric Key (KMIP 1.4, 2.2.2). Some clients use this type for a value that fits no cipher:
 * Rook registers a passphrase of 128 bytes as an AES key. Such an "inert" key is a generic secret
 * in the slot, so it can be fetched, but never encrypts. */
#include "tools/kmip/service/message/key_block.h"
#include "tools/kmip/service/object/managed_type.h"

#define HMAC_BITS_MAX 8192
#define AES_SIZE_MAX 32

/* A length of 3DES may count the parity bits or not. */
static bool plan_des(int64_t bits, struct object_plan *plan)
{
	size_t size = 0;

	if (bits == 112 || bits == 128) {
		plan->key_type = CKK_DES2;
		plan->generation = CKM_DES2_KEY_GEN;
		size = 16;
	} else if (bits == 168 || bits == 192) {
		plan->key_type = CKK_DES3;
		plan->generation = CKM_DES3_KEY_GEN;
		size = 24;
	}

	return size && (!plan->value.size || plan->value.size == size);
}

/* Returns false if `bits` fits neither the algorithm, which is AES or an HMAC, nor the value. */
static bool plan_sized_key(int64_t algorithm, int64_t bits, struct object_plan *plan)
{
	plan->size = (CK_ULONG)bits / 8;
	if (plan->value.size && plan->value.size != plan->size)
		return false;

	if (algorithm == ALGORITHM_AES) {
		plan->key_type = CKK_AES;
		plan->generation = CKM_AES_KEY_GEN;
		return bits == 128 || bits == 192 || bits == 256;
	}

	plan->key_type = CKK_GENERIC_SECRET;
	plan->generation = CKM_GENERIC_SECRET_KEY_GEN;

	return bits > 0 && bits <= HMAC_BITS_MAX && bits % 8 == 0;
}

enum reason symmetric_plan_key(struct batch_item *call, struct kmip_draft *draft)
{
	struct buf *list = &draft->object->attributes;
	int64_t algorithm = attribute_get_number(list, ATTRIBUTE_ALGORITHM, 0);
	int64_t bits = attribute_get_number(list, ATTRIBUTE_LENGTH, 0);
	bool is_hmac = algorithm_is_hmac(algorithm);

	if (!algorithm || !bits)
		return call_fail(
			call, REASON_INVALID_FIELD,
			"a key needs a Cryptographic Algorithm and a Cryptographic Length");
	if (algorithm != ALGORITHM_AES && algorithm != ALGORITHM_DES3 && !is_hmac)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server has symmetric keys for AES, 3DES and HMAC");

	draft->plan.class = CKO_SECRET_KEY;
	bool fits = algorithm == ALGORITHM_DES3 ? plan_des(bits, &draft->plan)
	                                        : plan_sized_key(algorithm, bits, &draft->plan);
	if (!fits)
		return call_fail(
			call, REASON_INVALID_FIELD,
			"the Cryptographic Length does not fit the algorithm or the Key Material");

	if (!attribute_get_value(list, ATTRIBUTE_USAGE_MASK).type)
		attribute_set_number(list, ATTRIBUTE_USAGE_MASK,
		                     USAGE_BIT_ENCRYPT | USAGE_BIT_DECRYPT);

	return REASON_NONE;
}

/* Opaque material has no relation to its stated length. Any other must have exactly that length,
 * so that a client's mistake is still refused. */
static bool may_be_inert(const struct kmip_draft *draft, int64_t format)
{
	const struct buf *list = &draft->object->attributes;
	int64_t bits = attribute_get_number(list, ATTRIBUTE_LENGTH, 0);
	int64_t size = (int64_t)draft->plan.value.size;

	if (draft->is_imported)
		return true;
	if (attribute_get_number(list, ATTRIBUTE_ALGORITHM, 0) != ALGORITHM_AES || bits <= 0)
		return false;

	return format == KEY_FORMAT_OPAQUE || (size > AES_SIZE_MAX && bits == 8 * size);
}

static enum reason plan_inert_key(struct batch_item *call, struct kmip_draft *draft)
{
	if (draft->plan.is_closed)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "a closed key that fits no cipher could be neither read nor used; "
		                 "it needs `keys = readable`");

	draft->plan.class = CKO_SECRET_KEY;
	draft->plan.key_type = CKK_GENERIC_SECRET;
	draft->object->head.is_extended = true;

	return REASON_NONE;
}

static enum reason take_symmetric_key(struct batch_item *call, struct ttlv given,
                                      struct kmip_draft *draft)
{
	struct kmip_object *object = draft->object;
	struct key_block block;

	enum reason reason = key_block_take(call, given, &object->attributes, &block);
	if (reason)
		return reason;

	if (block.format == KEY_FORMAT_TRANSPARENT)
		block.material = ttlv_find(block.material, TAG_KEY);
	else if (block.format != KEY_FORMAT_RAW && block.format != KEY_FORMAT_OPAQUE)
		return call_fail(call, REASON_KEY_FORMAT_NOT_SUPPORTED,
		                 "a symmetric key is Raw, Opaque or transparent");

	reason = managed_type_take_value(call, block.material, draft);
	if (reason)
		return reason;

	/* Get returns such a key in the format in which it came. */
	if (block.format == KEY_FORMAT_OPAQUE || draft->is_imported) {
		ttlv_add_number(&object->attributes, TAG_KEY_FORMAT, TTLV_ENUMERATION,
		                block.format);
		object->head.is_extended = true;
	}

	reason = symmetric_plan_key(call, draft);
	if (reason && may_be_inert(draft, block.format))
		return plan_inert_key(call, draft);

	return reason;
}

static enum reason write_symmetric_key(struct batch_item *call, struct kmip_object *object)
{
	int64_t format = key_block_choose_format(call, object);
	int64_t stored = ttlv_find_number(ttlv_view_buffer(&object->attributes), TAG_KEY_FORMAT,
	                                  KEY_FORMAT_RAW);

	if (format != KEY_FORMAT_RAW && format != KEY_FORMAT_TRANSPARENT && format != stored)
		return call_fail(call, REASON_KEY_FORMAT_NOT_SUPPORTED,
		                 "a symmetric key is returned Raw, transparent or as registered");

	enum reason reason = managed_type_require_value(call, object);
	if (!reason)
		key_block_write(call->reply, object, key_block_view_value(call, object));

	return reason;
}

const struct managed_type managed_symmetric_key = {
	.number = OBJECT_SYMMETRIC_KEY,
	.tag = TAG_SYMMETRIC_KEY,
	.take = take_symmetric_key,
	.write = write_symmetric_key,
};
