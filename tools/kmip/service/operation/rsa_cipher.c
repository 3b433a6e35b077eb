/* OpenSSL 3 has no other function that removes OAEP padding without the private key. */
#define OPENSSL_SUPPRESS_DEPRECATED

#include "tools/kmip/service/operation/rsa_cipher.h"
#include "common/cryptoki/arithmetic/mgf.h"
#include "common/cryptoki/arithmetic/rsa_padding.h"
#include "tools/kmip/service/operation/key_use.h"
#include "tools/kmip/service/object/pair_object.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <string.h>

struct rsa_job {
	bool is_oaep;

	/* The hashes and the label are set only for OAEP. */
	struct use_hash hash, mask_hash;
	struct bytes label;

	struct bytes input;
	uint8_t output[PAIR_PART_SIZE_MAX];
	size_t output_size;
};

static enum reason choose_padding(struct batch_item *call, struct ttlv parameters,
                                  struct rsa_job *job)
{
	int64_t padding = ttlv_find_number(parameters, TAG_PADDING_METHOD, 0);

	/* The OAEP parameters of the library kmip-go name only the mask. */
	if (!padding && key_use_has_mask(parameters))
		padding = PADDING_OAEP;

	if (!padding)
		return call_fail(call, REASON_MISSING_DATA,
		                 "neither the request nor the key has Cryptographic Parameters "
		                 "with a Padding Method");
	if (padding == PADDING_PKCS1)
		return REASON_NONE;
	if (padding != PADDING_OAEP)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server pads RSA only by OAEP or PKCS1 v1.5");

	job->is_oaep = true;
	job->label = ttlv_find(parameters, TAG_P_SOURCE).value;
	if (!job->label.size)
		job->label.data = NULL;

	int64_t hash = ttlv_find_number(parameters, TAG_HASHING_ALGORITHM, HASHING_SHA1);
	return key_use_choose_hashes(call, parameters, hash, &job->hash, &job->mask_hash);
}

static CK_RSA_PKCS_OAEP_PARAMS describe_oaep(const struct rsa_job *job)
{
	return (CK_RSA_PKCS_OAEP_PARAMS){ job->hash.facts->type,
		                          mgf_of_hash(job->mask_hash.facts->type),
		                          CKZ_DATA_SPECIFIED, (void *)job->label.data,
		                          job->label.size };
}

/* ---- Encrypt */

static enum reason apply_public_key(struct batch_item *call, EVP_PKEY *key, struct rsa_job *job)
{
	size_t padding_size = RSA_PKCS1_PADDING_SIZE;
	if (job->is_oaep)
		padding_size = 2 * job->hash.facts->size + 2;
	if (job->input.size + padding_size > (size_t)EVP_PKEY_get_size(key))
		return call_fail(call, REASON_CRYPTOGRAPHIC_FAILURE,
		                 "the data is too long for this RSA key and padding");

	CK_MECHANISM mechanism = { .mechanism = CKM_RSA_PKCS };
	CK_RSA_PKCS_OAEP_PARAMS oaep;
	if (job->is_oaep) {
		oaep = describe_oaep(job);
		mechanism = (CK_MECHANISM){ CKM_RSA_PKCS_OAEP, &oaep, sizeof oaep };
	}

	job->output_size = sizeof job->output;
	if (!rsa_padding_encrypt(key, &mechanism, job->input, job->output, &job->output_size))
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "the server's OpenSSL does not allow this key or padding");

	return REASON_NONE;
}

static enum reason encrypt_data(struct batch_item *call, struct kmip_object *key,
                                struct rsa_job *job)
{
	struct pair_half half = { .key = NULL };
	enum reason reason = pair_read_half(call, key, &half);
	if (!reason)
		reason = apply_public_key(call, half.key, job);
	if (!reason)
		reason = key_use_charge(call, key, job->input.size);

	pair_half_finish(&half);
	return reason;
}

/* ---- Decrypt */

static CK_RV call_token(const struct key_slot *slot, CK_OBJECT_HANDLE key, CK_MECHANISM mechanism,
                        struct rsa_job *job)
{
	CK_ULONG size = sizeof job->output;
	CK_RV rv = slot->p11->C_DecryptInit(slot->session, &mechanism, key);
	if (rv == CKR_OK)
		rv = slot->p11->C_Decrypt(slot->session, (CK_BYTE *)job->input.data,
		                          job->input.size, job->output, &size);

	job->output_size = size;
	return rv;
}

/* OpenSSL's check takes constant time, and every fault gives the same result. A client therefore
 * cannot tell whether the first byte was 0 (Manger's attack). */
static CK_RV remove_oaep(struct rsa_job *job)
{
	uint8_t plain[PAIR_PART_SIZE_MAX] = { 0 };
	int size = RSA_padding_check_PKCS1_OAEP_mgf1(plain, sizeof plain, job->output,
	                                             (int)job->output_size, (int)job->input.size,
	                                             job->label.data, (int)job->label.size,
	                                             job->hash.algorithm, job->mask_hash.algorithm);

	memcpy(job->output, plain, sizeof plain);
	secret_wipe(plain, sizeof plain);
	ERR_clear_error();
	if (size < 0)
		return CKR_ENCRYPTED_DATA_INVALID;

	job->output_size = (size_t)size;
	return CKR_OK;
}

static CK_RV decrypt_by_raw_rsa(const struct key_slot *slot, CK_OBJECT_HANDLE key,
                                struct rsa_job *job)
{
	CK_RV rv = call_token(slot, key, (CK_MECHANISM){ .mechanism = CKM_RSA_X_509 }, job);

	return rv == CKR_OK ? remove_oaep(job) : rv;
}

/* SoftHSM refuses OAEP with any hash but SHA-1, and ignores a label. So the service removes the
 * padding after such a refusal, and leaves a label only to a token that lacks raw RSA. */
static CK_RV decrypt_oaep(const struct key_slot *slot, CK_OBJECT_HANDLE key, struct rsa_job *job)
{
	CK_RV rv = CKR_MECHANISM_INVALID;
	if (job->label.size)
		rv = decrypt_by_raw_rsa(slot, key, job);
	if (rv != CKR_MECHANISM_INVALID)
		return rv;

	CK_RSA_PKCS_OAEP_PARAMS oaep = describe_oaep(job);
	rv = call_token(slot, key, (CK_MECHANISM){ CKM_RSA_PKCS_OAEP, &oaep, sizeof oaep }, job);
	if (rv == CKR_MECHANISM_INVALID || rv == CKR_MECHANISM_PARAM_INVALID)
		rv = decrypt_by_raw_rsa(slot, key, job);

	return rv;
}

static enum reason decrypt_data(struct batch_item *call, const struct kmip_object *key,
                                struct rsa_job *job)
{
	if ((int64_t)job->input.size != (pair_get_bits(key) + 7) / 8)
		return call_fail(call, REASON_CRYPTOGRAPHIC_FAILURE,
		                 "the data does not have the length of the RSA key");

	const struct key_slot *slot = &call->session->slot;
	if (job->is_oaep)
		return slot_check_result(call, decrypt_oaep(slot, key->handle, job));

	CK_MECHANISM mechanism = { .mechanism = CKM_RSA_PKCS };
	return slot_check_result(call, call_token(slot, key->handle, mechanism, job));
}

enum reason rsa_cipher_run(struct batch_item *call, struct kmip_object *key)
{
	struct rsa_job job = { .input = ttlv_find(call->payload, TAG_DATA).value };
	struct ttlv parameters = key_use_find_parameters(call, key);
	bool encrypts = object_get_type(key) == OBJECT_PUBLIC_KEY;

	enum reason reason = key_use_check_pair_algorithm(call, parameters, key);
	if (!reason)
		reason = key_use_check_unauthenticated(call, encrypts);
	if (!reason)
		reason = choose_padding(call, parameters, &job);
	if (reason)
		return reason;

	if (encrypts)
		reason = encrypt_data(call, key, &job);
	else
		reason = decrypt_data(call, key, &job);

	if (!reason) {
		object_write_id(call, &key->id);
		ttlv_add_bytes(call->reply, TAG_DATA, TTLV_BYTES,
		               (struct bytes){ job.output, job.output_size });
	}

	secret_wipe(job.output, sizeof job.output);
	return reason;
}
