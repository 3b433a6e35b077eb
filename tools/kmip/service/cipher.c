/* Encrypt and Decrypt (KMIP 1.4, 4.29 and 4.30), in a single part. The token runs the cipher; the
 * service pads, because tokens lack ECB with padding. */
#include "tools/kmip/service/object.h"
#include <string.h>

#define GCM_IV_SIZE 12 /* bytes, unless the request has an IV Length */
#define GCM_TAG_SIZE_MIN 12
#define GCM_TAG_SIZE_MAX 16
#define IV_SIZE_MAX 128 /* bytes */

enum cipher_mode { CIPHER_CBC = 1, CIPHER_ECB, CIPHER_GCM = 9 };
enum padding_method { PADDING_NONE = 1, PADDING_PKCS5 = 3 };

struct cipher {
	bool encrypts, is_padded, has_own_iv;
	int64_t mode;
	CK_MECHANISM_TYPE mechanism;
	size_t block_size, tag_size, iv_size; /* bytes */
	uint8_t iv[IV_SIZE_MAX];
	struct buf input, output;
};

/* ---- the key */

/* A revoked key still decrypts, so that its data can be moved to another key. */
static enum reason check_use(struct batch_item *call, const struct kmip_object *key, bool encrypts)
{
	const struct buf *list = &key->attributes;
	if (!object_is_key(key))
		return call_fail(call, REASON_ILLEGAL_OPERATION, "the object is not a key");
	if (!(attribute_get_number(list, ATTRIBUTE_USAGE_MASK, 0) &
	      (encrypts ? USAGE_BIT_ENCRYPT : USAGE_BIT_DECRYPT)))
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "the key's Cryptographic Usage Mask does not allow that");
	if (encrypts ? key->head.state != KMIP_ACTIVE : key->head.state == KMIP_PRE_ACTIVE)
		return call_fail(call, REASON_PERMISSION_DENIED, "the key is not active");
	if (encrypts ? attribute_get_number(list, ATTRIBUTE_PROTECT_STOP_DATE, KMIP_NO_DATE) <=
	                       call->now_s
	             : attribute_get_number(list, ATTRIBUTE_PROCESS_START_DATE, 0) > call->now_s)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "the key's Protect Stop Date or Process Start Date does not allow "
		                 "that now");
	return REASON_NONE;
}

/* The count is committed before the ciphertext is returned, so such a key needs a majority. */
static enum reason charge_usage(struct batch_item *call, struct kmip_object *key, size_t size)
{
	struct ttlv limits = attribute_get_value(&key->attributes, ATTRIBUTE_USAGE_LIMITS);
	int64_t left = ttlv_find_number(limits, TAG_USAGE_LIMITS_COUNT, 0),
		unit = ttlv_find_number(limits, TAG_USAGE_LIMITS_UNIT, 0);
	int64_t cost = unit == LIMIT_UNIT_BYTE ? (int64_t)size : 1;
	if (!limits.type || object_has_change(call, key))
		return REASON_NONE;
	if (cost > left)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "the key's Usage Limits are reached");
	attribute_set_limits(&key->attributes, ttlv_find_number(limits, TAG_USAGE_LIMITS_TOTAL, 0),
	                     left - cost, unit);
	return slot_require_current(call) ? REASON_RETRY : object_save(call, key);
}

/* ---- parameters */

static enum reason choose_mechanism(struct batch_item *call, const struct kmip_object *key,
                                    struct ttlv parameters, struct cipher *cipher)
{
	int64_t algorithm = attribute_get_number(&key->attributes, ATTRIBUTE_ALGORITHM, 0);
	int64_t padding = ttlv_find_number(parameters, TAG_PADDING_METHOD, PADDING_NONE);
	bool is_aes = algorithm == ALGORITHM_AES;
	cipher->mode = ttlv_find_number(parameters, TAG_BLOCK_CIPHER_MODE, 0);
	if (!cipher->mode)
		return call_fail(call, REASON_MISSING_DATA,
		                 "neither the request nor the key has Cryptographic Parameters "
		                 "with a Block Cipher Mode");
	if (ttlv_find_number(parameters, TAG_ALGORITHM, algorithm) != algorithm ||
	    (!is_aes && algorithm != ALGORITHM_DES3))
		return call_fail(call, REASON_INVALID_FIELD, "the key is for another algorithm");
	if (cipher->mode == CIPHER_CBC)
		cipher->mechanism = is_aes ? CKM_AES_CBC : CKM_DES3_CBC;
	else if (cipher->mode == CIPHER_ECB)
		cipher->mechanism = is_aes ? CKM_AES_ECB : CKM_DES3_ECB;
	else if (cipher->mode == CIPHER_GCM && is_aes)
		cipher->mechanism = CKM_AES_GCM;
	else
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server has the modes CBC and ECB, and GCM for AES");
	if (cipher->mode != CIPHER_GCM && padding != PADDING_NONE && padding != PADDING_PKCS5)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server pads only by PKCS5");
	cipher->is_padded = cipher->mode != CIPHER_GCM && padding == PADDING_PKCS5;
	cipher->block_size = is_aes ? 16 : 8;
	return REASON_NONE;
}

/* Encrypt makes an IV whenever the request has none: EDB expects that without Random IV. */
static enum reason choose_iv(struct batch_item *call, struct ttlv parameters, struct cipher *cipher)
{
	struct ttlv given = ttlv_find(call->payload, TAG_IV);
	if (cipher->mode == CIPHER_ECB)
		return REASON_NONE;
	if (!given.type && !cipher->encrypts)
		return call_fail(call, REASON_INVALID_MESSAGE, "Decrypt needs the IV");
	size_t usual = cipher->mode == CIPHER_CBC
	                       ? cipher->block_size
	                       : (size_t)ttlv_find_number(parameters, TAG_IV_LENGTH,
	                                                  (int64_t)8 * GCM_IV_SIZE) /
	                                 8;
	cipher->iv_size = given.type ? given.value.size : usual;
	cipher->has_own_iv = !given.type;
	if (cipher->mode == CIPHER_CBC ? cipher->iv_size != usual
	                               : cipher->iv_size < (given.type ? 1 : GCM_IV_SIZE) ||
	                                         cipher->iv_size > IV_SIZE_MAX)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the length of the IV does not fit the mode");
	if (given.type)
		memcpy(cipher->iv, given.value.data, cipher->iv_size);
	else
		random_bytes(cipher->iv, cipher->iv_size);
	return REASON_NONE;
}

/* The token expects the tag after the ciphertext, where it also is in requests before 1.4. */
static enum reason prepare_input(struct batch_item *call, struct ttlv parameters,
                                 struct cipher *cipher)
{
	struct bytes data = ttlv_find(call->payload, TAG_DATA).value;
	struct ttlv tag = cipher->encrypts ? (struct ttlv){ .type = TTLV_NONE }
	                                   : ttlv_find(call->payload, TAG_AUTHENTICATION_TAG);
	buf_add(&cipher->input, data.data, data.size);
	if (cipher->mode == CIPHER_GCM) {
		cipher->tag_size = (size_t)ttlv_find_number(parameters, TAG_TAG_LENGTH,
		                                            tag.type ? (int64_t)tag.value.size
		                                                     : GCM_TAG_SIZE_MAX);
		if (cipher->tag_size < GCM_TAG_SIZE_MIN || cipher->tag_size > GCM_TAG_SIZE_MAX ||
		    (tag.type && tag.value.size != cipher->tag_size))
			return call_fail(
				call, REASON_GENERAL_FAILURE,
				"a tag has 12 to 16 bytes, and as many as the Tag Length says");
		buf_add(&cipher->input, tag.value.data, tag.value.size);
		return REASON_NONE;
	}
	if (tag.type || ttlv_find(call->payload, TAG_ADDITIONAL_DATA).value.size)
		return call_fail(call, REASON_INVALID_FIELD, "only GCM authenticates data");
	size_t padding = cipher->encrypts && cipher->is_padded
	                         ? cipher->block_size - data.size % cipher->block_size
	                         : 0;
	for (size_t i = 0; i < padding; i++)
		buf_add_u8(&cipher->input, (uint8_t)padding);
	return slot_check_result(
		call, (data.size + padding) % cipher->block_size ? CKR_DATA_LEN_RANGE : CKR_OK);
}

/* ---- the operation */

static CK_RV call_token(struct batch_item *call, CK_OBJECT_HANDLE key, struct cipher *cipher)
{
	const struct key_slot *slot = &call->session->slot;
	struct bytes additional = ttlv_find(call->payload, TAG_ADDITIONAL_DATA).value;
	CK_GCM_PARAMS gcm = { cipher->iv,          cipher->iv_size,
		              8 * cipher->iv_size, (void *)additional.data,
		              additional.size,     8 * cipher->tag_size };
	CK_MECHANISM mechanism = { cipher->mechanism, cipher->iv_size ? cipher->iv : NULL,
		                   cipher->iv_size };
	if (cipher->mode == CIPHER_GCM)
		mechanism = (CK_MECHANISM){ cipher->mechanism, &gcm, sizeof gcm };
	CK_ULONG size = cipher->input.size + GCM_TAG_SIZE_MAX;
	uint8_t *output = buf_extend(&cipher->output, size),
		*input = cipher->input.size ? cipher->input.data : output;
	if (!output || cipher->input.failed)
		return CKR_HOST_MEMORY;
	CK_RV rv = (cipher->encrypts ? slot->p11->C_EncryptInit
	                             : slot->p11->C_DecryptInit)(slot->session, &mechanism, key);
	if (rv == CKR_OK)
		rv = (cipher->encrypts ? slot->p11->C_Encrypt : slot->p11->C_Decrypt)(
			slot->session, input, cipher->input.size, output, &size);
	if (rv == CKR_OK)
		ttlv_truncate(&cipher->output, size);
	return rv;
}

static CK_RV remove_padding(struct cipher *cipher)
{
	struct buf *plain = &cipher->output;
	size_t count = plain->size ? plain->data[plain->size - 1] : 0;
	bool is_wrong = !count || count > cipher->block_size;
	for (size_t i = 1; plain->size && i <= cipher->block_size; i++)
		is_wrong |= i <= count && plain->data[plain->size - i] != count;
	if (!is_wrong)
		ttlv_truncate(plain, plain->size - count);
	return is_wrong ? CKR_ENCRYPTED_DATA_INVALID : CKR_OK;
}

static void write_result(struct batch_item *call, const struct kmip_object *key,
                         const struct cipher *cipher)
{
	size_t tag_size = cipher->encrypts && call->minor >= 4 ? cipher->tag_size : 0,
	       size = cipher->output.size - tag_size;
	object_write_id(call, &key->id);
	ttlv_add_bytes(call->reply, TAG_DATA, TTLV_BYTES,
	               (struct bytes){ cipher->output.data, size });
	if (cipher->has_own_iv)
		ttlv_add_bytes(call->reply, TAG_IV, TTLV_BYTES,
		               (struct bytes){ cipher->iv, cipher->iv_size });
	if (tag_size)
		ttlv_add_bytes(call->reply, TAG_AUTHENTICATION_TAG, TTLV_BYTES,
		               (struct bytes){ cipher->output.data + size, tag_size });
}

static enum reason run_cipher(struct batch_item *call, struct kmip_object *key,
                              struct cipher *cipher)
{
	struct ttlv parameters = ttlv_find(call->payload, TAG_PARAMETERS);
	if (!parameters.type)
		parameters = attribute_get_value(&key->attributes, ATTRIBUTE_PARAMETERS);
	enum reason reason = choose_mechanism(call, key, parameters, cipher);
	if (!reason)
		reason = choose_iv(call, parameters, cipher);
	if (!reason)
		reason = prepare_input(call, parameters, cipher);
	if (!reason)
		reason = slot_check_result(call, call_token(call, key->handle, cipher));
	if (!reason && cipher->encrypts)
		reason = charge_usage(call, key, ttlv_find(call->payload, TAG_DATA).value.size);
	else if (!reason && cipher->is_padded)
		reason = slot_check_result(call, remove_padding(cipher));
	if (!reason)
		write_result(call, key, cipher);
	return reason;
}

static enum reason answer_cipher(struct batch_item *call, struct kmip_object *key, bool encrypts)
{
	struct cipher cipher = { .encrypts = encrypts };
	bool is_part = ttlv_find_number(call->payload, TAG_INIT_INDICATOR, false) !=
	               ttlv_find_number(call->payload, TAG_FINAL_INDICATOR, false);
	if (is_part || ttlv_find(call->payload, TAG_CORRELATION_VALUE).type)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server encrypts and decrypts only in a single part");
	if (!ttlv_find(call->payload, TAG_DATA).type)
		return call_fail(call, REASON_MISSING_DATA, "the request has no Data");
	enum reason reason = object_load(call, false, key);
	if (!reason)
		reason = check_use(call, key, encrypts);
	if (reason == REASON_PERMISSION_DENIED && key->head.state == KMIP_PRE_ACTIVE &&
	    slot_require_current(call))
		return REASON_RETRY; /* the majority may have activated it */
	buf_init(&cipher.input, SERVICE_REPLY_SIZE_MAX);
	buf_init(&cipher.output, SERVICE_REPLY_SIZE_MAX);
	if (!reason)
		reason = run_cipher(call, key, &cipher);
	buf_finish(&cipher.input);
	buf_finish(&cipher.output);
	return reason;
}

enum reason operation_encrypt(struct batch_item *call, struct kmip_object *object)
{
	return answer_cipher(call, object, true);
}

enum reason operation_decrypt(struct batch_item *call, struct kmip_object *object)
{
	return answer_cipher(call, object, false);
}
