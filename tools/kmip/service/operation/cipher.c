/* Encrypt and Decrypt (KMIP 1.4, 4.29 and 4.30), in a single part. The token runs the cipher; the
 * service pads, because tokens lack ECB with padding. RSA is in rsa_cipher.c.
 *
 * A parameter that the mode does not use is ignored, such as a padding with GCM. Clients store
 * their parameters with their data, so a stricter Decrypt would make that data unreadable. */
#include "tools/kmip/service/operation/key_use.h"
#include "tools/kmip/service/operation/rsa_cipher.h"
#include <string.h>

#define GCM_IV_SIZE 12 /* bytes, unless the request has an IV Length */
#define GCM_TAG_SIZE_MIN 12
#define GCM_TAG_SIZE_MAX 16
#define IV_SIZE_MAX 128 /* bytes */

/* GCM's counter has 32 bits, and starts at 1 (NIST SP 800-38D, 7.1). */
#define GCM_COUNTER_BITS 32
#define GCM_COUNTER_START 1

struct cipher {
	bool encrypts, is_padded;

	/* True if the reply carries the IV. */
	bool returns_iv;

	int64_t mode;
	CK_MECHANISM_TYPE mechanism;
	size_t block_size, tag_size, iv_size; /* bytes */
	uint8_t iv[IV_SIZE_MAX];
	struct buf input, output;
};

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
	if (key->key_type == CKK_GENERIC_SECRET)
		return call_fail(
			call, REASON_ILLEGAL_OPERATION,
			"the key's size does not fit its algorithm, so it can only be fetched");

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

/* Decrypt needs no such check, because the tag fails if the data was made with another counter. */
static enum reason check_gcm_counter(struct batch_item *call, struct ttlv parameters)
{
	int64_t bits = ttlv_find_number(parameters, TAG_COUNTER_LENGTH, 0);
	int64_t start = ttlv_find_number(parameters, TAG_INITIAL_COUNTER_VALUE, 0);
	if ((bits && bits != GCM_COUNTER_BITS) || (start && start != GCM_COUNTER_START))
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "GCM has the Counter Length 32 and the Initial Counter Value 1");

	return REASON_NONE;
}

/* The lengths in the parameters cannot change a given IV, so they are not compared with it. OpenBao
 * counts the IV Length in bytes instead of bits. */
static enum reason take_iv(struct batch_item *call, struct bytes given, struct cipher *cipher)
{
	bool fits = given.size == cipher->block_size;
	if (cipher->mode == CIPHER_GCM)
		fits = given.size > 0 && given.size <= IV_SIZE_MAX;
	if (!fits)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the length of the IV does not fit the mode");

	cipher->iv_size = given.size;
	memcpy(cipher->iv, given.data, given.size);
	return REASON_NONE;
}

static enum reason choose_gcm_iv_size(struct batch_item *call, struct ttlv parameters, size_t *out)
{
	if (ttlv_find_number(parameters, TAG_FIXED_FIELD_LENGTH, 0) &&
	    !ttlv_find_number(parameters, TAG_RANDOM_IV, false))
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server makes no IV with a fixed field; send the IV");

	size_t bits = (size_t)ttlv_find_number(parameters, TAG_IV_LENGTH, 0);
	*out = bits ? bits / 8 : GCM_IV_SIZE;
	if (bits % 8 || *out < GCM_IV_SIZE || *out > IV_SIZE_MAX)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "a random IV needs an IV Length of 96 to 1024, in steps of 8");

	return REASON_NONE;
}

static enum reason generate_iv(struct batch_item *call, struct ttlv parameters,
                               struct cipher *cipher)
{
	enum reason reason = REASON_NONE;
	cipher->iv_size = cipher->block_size;
	if (cipher->mode == CIPHER_GCM)
		reason = choose_gcm_iv_size(call, parameters, &cipher->iv_size);

	if (!reason)
		random_bytes(cipher->iv, cipher->iv_size);
	return reason;
}

/* The request's IV decides, and Random IV does not: Encrypt uses a given IV, and otherwise makes
 * one. EDB leaves Random IV out. A client that has asked for a random IV beside its own gets the IV
 * back, so it learns which one was used. */
static enum reason choose_iv(struct batch_item *call, struct ttlv parameters, struct cipher *cipher)
{
	if (cipher->mode == CIPHER_ECB)
		return REASON_NONE;

	struct ttlv given = ttlv_find(call->payload, TAG_IV);
	if (!given.type && !cipher->encrypts)
		return call_fail(call, REASON_INVALID_MESSAGE, "Decrypt needs the IV");

	struct ttlv requested = ttlv_find(call->payload, TAG_PARAMETERS);
	bool wants_random = ttlv_find_number(requested, TAG_RANDOM_IV, false);
	cipher->returns_iv = cipher->encrypts && (!given.type || wants_random);

	if (!given.type)
		return generate_iv(call, parameters, cipher);
	return take_iv(call, given.value, cipher);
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
	if (cipher->returns_iv)
		ttlv_add_bytes(call->reply, TAG_IV, TTLV_BYTES,
		               (struct bytes){ cipher->iv, cipher->iv_size });
	if (tag_size)
		ttlv_add_bytes(call->reply, TAG_AUTHENTICATION_TAG, TTLV_BYTES,
		               (struct bytes){ cipher->output.data + size, tag_size });
}

static enum reason run_cipher(struct batch_item *call, struct kmip_object *key,
                              struct cipher *cipher)
{
	struct ttlv parameters = key_use_find_parameters(call, key);
	enum reason reason = choose_mechanism(call, key, parameters, cipher);
	if (!reason && cipher->mode != CIPHER_GCM)
		reason = key_use_check_unauthenticated(call, cipher->encrypts);
	else if (!reason && cipher->encrypts)
		reason = check_gcm_counter(call, parameters);
	if (!reason)
		reason = choose_iv(call, parameters, cipher);
	if (!reason)
		reason = prepare_input(call, parameters, cipher);
	if (!reason)
		reason = slot_check_result(call, call_token(call, key->handle, cipher));
	if (!reason && cipher->encrypts)
		reason = key_use_charge(call, key, ttlv_find(call->payload, TAG_DATA).value.size);
	else if (!reason && cipher->is_padded)
		reason = slot_check_result(call, remove_padding(cipher));
	if (!reason)
		write_result(call, key, cipher);
	return reason;
}

static enum reason answer_cipher(struct batch_item *call, struct kmip_object *key, bool encrypts)
{
	enum reason reason = key_use_load(call, encrypts ? USAGE_BIT_ENCRYPT : USAGE_BIT_DECRYPT,
	                                  key);
	if (reason)
		return reason;
	if (object_is_half(key))
		return rsa_cipher_run(call, key);

	struct cipher cipher = { .encrypts = encrypts };
	buf_init(&cipher.input, SERVICE_REPLY_SIZE_MAX);
	buf_init(&cipher.output, SERVICE_REPLY_SIZE_MAX);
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
