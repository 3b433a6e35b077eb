#include "tools/kmip/service/operation/key_use.h"
#include "tools/kmip/service/object/pair_object.h"

/* The only value of KMIP's Mask Generator. */
#define MASK_GENERATOR_MGF1 1

/* ---- the key */

static enum reason check_type(struct batch_item *call, const struct kmip_object *key,
                              enum usage_bit use)
{
	bool is_cipher = use == USAGE_BIT_ENCRYPT || use == USAGE_BIT_DECRYPT;
	if (is_cipher && object_is_key(key))
		return REASON_NONE;
	if (!object_is_key(key) && !object_is_half(key))
		return call_fail(call, REASON_ILLEGAL_OPERATION, "the object is not a key");

	bool needs_private = use == USAGE_BIT_SIGN || use == USAGE_BIT_DECRYPT;
	if (object_get_type(key) != (needs_private ? OBJECT_PRIVATE_KEY : OBJECT_PUBLIC_KEY))
		return call_fail(call, REASON_ILLEGAL_OPERATION,
		                 "the key has the wrong type; a private key signs and decrypts, "
		                 "and a public key verifies and encrypts");
	if (is_cipher && key->key_type != CKK_RSA)
		return call_fail(call, REASON_ILLEGAL_OPERATION,
		                 "an EC key only signs or verifies");

	return REASON_NONE;
}

/* A revoked key still decrypts and verifies, so that its data can be moved to another key. */
static enum reason check_use(struct batch_item *call, const struct kmip_object *key,
                             enum usage_bit use)
{
	const struct buf *list = &key->attributes;
	if (!(attribute_get_number(list, ATTRIBUTE_USAGE_MASK, 0) & use))
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "the key's Cryptographic Usage Mask does not allow that");

	bool protects = use == USAGE_BIT_ENCRYPT || use == USAGE_BIT_SIGN;
	if (protects ? key->head.state != KMIP_ACTIVE : key->head.state == KMIP_PRE_ACTIVE)
		return call_fail(call, REASON_PERMISSION_DENIED, "the key is not active");

	int64_t stop_s = attribute_get_number(list, ATTRIBUTE_PROTECT_STOP_DATE, KMIP_NO_DATE);
	int64_t start_s = attribute_get_number(list, ATTRIBUTE_PROCESS_START_DATE, 0);
	if (protects ? stop_s <= call->now_s : start_s > call->now_s)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "the key's Protect Stop Date or Process Start Date does not allow "
		                 "that now");

	return REASON_NONE;
}

static enum reason check_single_part(struct batch_item *call)
{
	bool is_part = ttlv_find_number(call->payload, TAG_INIT_INDICATOR, false) !=
	               ttlv_find_number(call->payload, TAG_FINAL_INDICATOR, false);
	if (is_part || ttlv_find(call->payload, TAG_CORRELATION_VALUE).type)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server takes the data only in a single part");

	if (!ttlv_find(call->payload, TAG_DATA).type &&
	    !ttlv_find(call->payload, TAG_DIGESTED_DATA).type)
		return call_fail(call, REASON_MISSING_DATA, "the request has no Data");

	return REASON_NONE;
}

enum reason key_use_load(struct batch_item *call, enum usage_bit use, struct kmip_object *key)
{
	enum reason reason = check_single_part(call);
	if (!reason)
		reason = object_load(call, false, key);
	if (!reason)
		reason = check_type(call, key, use);
	if (!reason)
		reason = check_use(call, key, use);

	/* The majority may have activated the key. */
	if (reason == REASON_PERMISSION_DENIED && key->head.state == KMIP_PRE_ACTIVE &&
	    slot_require_current(call))
		return REASON_RETRY;

	return reason;
}

enum reason key_use_charge(struct batch_item *call, struct kmip_object *key, size_t size)
{
	struct ttlv limits = attribute_get_value(&key->attributes, ATTRIBUTE_USAGE_LIMITS);
	if (!limits.type || object_has_change(call, key))
		return REASON_NONE;

	int64_t left = ttlv_find_number(limits, TAG_USAGE_LIMITS_COUNT, 0);
	int64_t unit = ttlv_find_number(limits, TAG_USAGE_LIMITS_UNIT, 0);
	int64_t cost = unit == LIMIT_UNIT_BYTE ? (int64_t)size : 1;
	if (cost > left)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "the key's Usage Limits are reached");

	attribute_set_limits(&key->attributes, ttlv_find_number(limits, TAG_USAGE_LIMITS_TOTAL, 0),
	                     left - cost, unit);
	return slot_require_current(call) ? REASON_RETRY : object_save(call, key);
}

/* ---- parameters */

struct ttlv key_use_find_parameters(const struct batch_item *call, const struct kmip_object *key)
{
	struct ttlv parameters = ttlv_find(call->payload, TAG_PARAMETERS);
	if (parameters.value.size)
		return parameters;

	return attribute_get_value(&key->attributes, ATTRIBUTE_PARAMETERS);
}

bool key_use_has_mask(struct ttlv parameters)
{
	return ttlv_find_number(parameters, TAG_MASK_GENERATOR, 0) ||
	       ttlv_find_number(parameters, TAG_MASK_GENERATOR_HASHING_ALGORITHM, 0);
}

enum reason key_use_check_unauthenticated(struct batch_item *call, bool encrypts)
{
	bool has_tag = !encrypts && ttlv_find(call->payload, TAG_AUTHENTICATION_TAG).value.size;
	if (has_tag || ttlv_find(call->payload, TAG_ADDITIONAL_DATA).value.size)
		return call_fail(call, REASON_INVALID_FIELD, "only GCM authenticates data");

	return REASON_NONE;
}

enum reason key_use_check_pair_algorithm(struct batch_item *call, struct ttlv parameters,
                                         const struct kmip_object *key)
{
	struct ttlv algorithm = ttlv_find(parameters, TAG_ALGORITHM);
	if (algorithm.type && pair_find_key_type(ttlv_get_number(algorithm, 0)) != key->key_type)
		return call_fail(call, REASON_INVALID_FIELD, "the key is for another algorithm");

	return REASON_NONE;
}

/* Returns false also if the host's policy forbids the hash. */
static bool find_hash(int64_t number, struct use_hash *out)
{
	static const CK_MECHANISM_TYPE hashes[] = {
		[HASHING_SHA1] = CKM_SHA_1,    [HASHING_SHA224] = CKM_SHA224,
		[HASHING_SHA256] = CKM_SHA256, [HASHING_SHA384] = CKM_SHA384,
		[HASHING_SHA512] = CKM_SHA512,
	};
	if (number < HASHING_SHA1 || number > HASHING_SHA512)
		return false;

	out->facts = hash_facts(hashes[number]);
	out->algorithm = digest_algorithm(out->facts->name);
	return out->algorithm != NULL;
}

enum reason key_use_choose_hashes(struct batch_item *call, struct ttlv parameters, int64_t number,
                                  struct use_hash *hash, struct use_hash *mask_hash)
{
	int64_t generator = ttlv_find_number(parameters, TAG_MASK_GENERATOR, MASK_GENERATOR_MGF1);
	if (generator != MASK_GENERATOR_MGF1)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server has only the Mask Generator MGF1");

	int64_t mask_number = ttlv_find_number(parameters, TAG_MASK_GENERATOR_HASHING_ALGORITHM,
	                                       number);
	if (!find_hash(number, hash) || !find_hash(mask_number, mask_hash))
		return call_fail(
			call, REASON_FEATURE_NOT_SUPPORTED,
			"this server has the hashes SHA-1, SHA-224, SHA-256, SHA-384 and SHA-512");

	return REASON_NONE;
}
