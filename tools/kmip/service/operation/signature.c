/* Sign and SignatureVerify (KMIP 1.4, 4.31 and 4.32), in a single part. The service hashes the
 * data, and the token signs the digest. The service verifies by itself, because a token cannot
 * accept a PSS salt of unknown length. */
#include "common/cryptoki/arithmetic/mgf.h"
#include "common/cryptoki/arithmetic/rsa_padding.h"
#include "common/cryptoki/arithmetic/signature_check.h"
#include "tools/kmip/service/operation/key_use.h"
#include "tools/kmip/service/object/pair_object.h"
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <string.h>

/* Values of KMIP's Digital Signature Algorithm. Both ranges have the order of
 * enum hashing_algorithm. */
enum {
	SCHEME_RSA_SHA1 = 0x03,
	SCHEME_RSA_SHA512 = 0x07,
	SCHEME_PSS,
	SCHEME_ECDSA_SHA1 = 0x0c,
	SCHEME_ECDSA_SHA512 = 0x10,
};

enum validity_indicator { VALIDITY_VALID = 1, VALIDITY_INVALID };

/* PSS has one trailer. RFC 8017 numbers it 1, and KMIP gives its byte. */
enum { TRAILER_NUMBER = 1, TRAILER_BYTE = 0xbc };

/* The parts of a Digital Signature Algorithm. A part is 0 while it is undetermined. */
struct signature_scheme {
	int64_t padding, hash;
};

struct signature_job {
	/* The padding is PADDING_NONE for ECDSA. */
	int64_t padding;

	struct use_hash hash, mask_hash;

	/* The size of the PSS salt in bytes, or (int)RSA_PADDING_ANY_SALT if none is given. */
	int salt_size;

	uint8_t digest[EVP_MAX_MD_SIZE];

	/* The number of bytes that count against the key's Usage Limits. */
	size_t input_size;
};

/* ---- parameters */

static bool split_scheme(int64_t number, struct signature_scheme *out)
{
	if (number >= SCHEME_RSA_SHA1 && number <= SCHEME_RSA_SHA512) {
		out->padding = PADDING_PKCS1;
		out->hash = HASHING_SHA1 + number - SCHEME_RSA_SHA1;
	} else if (number >= SCHEME_ECDSA_SHA1 && number <= SCHEME_ECDSA_SHA512) {
		out->padding = PADDING_NONE;
		out->hash = HASHING_SHA1 + number - SCHEME_ECDSA_SHA1;
	} else if (number == SCHEME_PSS) {
		out->padding = PADDING_PSS;
	}

	return out->padding != 0;
}

static enum reason read_scheme(struct batch_item *call, struct ttlv parameters, bool is_rsa,
                               struct signature_scheme *out)
{
	struct ttlv named = ttlv_find(parameters, TAG_DIGITAL_SIGNATURE_ALGORITHM);
	struct signature_scheme implied = { 0, 0 };
	if (named.type && !split_scheme(ttlv_get_number(named, 0), &implied))
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server has RSA and ECDSA signatures with SHA-1 or SHA-2");

	/* A Padding Method has no effect on ECDSA. */
	out->padding = implied.padding;
	if (is_rsa)
		out->padding = ttlv_find_number(parameters, TAG_PADDING_METHOD, implied.padding);

	out->hash = ttlv_find_number(parameters, TAG_HASHING_ALGORITHM, implied.hash);
	if ((implied.padding && out->padding != implied.padding) ||
	    (implied.hash && out->hash != implied.hash))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the Padding Method or the Hashing Algorithm contradicts the "
		                 "Digital Signature Algorithm");

	return REASON_NONE;
}

static enum reason choose_scheme(struct batch_item *call, const struct kmip_object *key,
                                 struct ttlv parameters, struct signature_job *job)
{
	struct signature_scheme scheme;
	bool is_rsa = key->key_type == CKK_RSA;
	enum reason reason = read_scheme(call, parameters, is_rsa, &scheme);
	if (reason)
		return reason;

	/* A mask or a salt selects PSS, unless the parameters name another padding. */
	if (is_rsa && !scheme.padding &&
	    (key_use_has_mask(parameters) || ttlv_find_number(parameters, TAG_SALT_LENGTH, 0)))
		scheme.padding = PADDING_PSS;

	int64_t usual_padding = is_rsa ? PADDING_PKCS1 : PADDING_NONE;
	job->padding = scheme.padding ? scheme.padding : usual_padding;
	if (job->padding != usual_padding && !(is_rsa && job->padding == PADDING_PSS))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "RSA keys sign with PKCS1 v1.5 or PSS, and EC keys with ECDSA");

	/* OASIS's test cases give an EC key no hash. */
	if (!scheme.hash && !is_rsa && parameters.type)
		scheme.hash = HASHING_SHA256;
	if (!scheme.hash)
		return call_fail(call, REASON_MISSING_DATA,
		                 "neither the request nor the key has Cryptographic Parameters "
		                 "that name a hash");

	return key_use_choose_hashes(call, parameters, scheme.hash, &job->hash, &job->mask_hash);
}

/* Returns the size in bytes of the longest salt (RFC 8017, 9.1.1). */
static int64_t compute_salt_size_max(const struct kmip_object *key, const struct signature_job *job)
{
	return (pair_get_bits(key) + 6) / 8 - (int64_t)job->hash.facts->size - 2;
}

static enum reason choose_salt(struct batch_item *call, const struct kmip_object *key,
                               struct ttlv parameters, struct signature_job *job)
{
	if (job->padding != PADDING_PSS)
		return REASON_NONE;

	int64_t trailer = ttlv_find_number(parameters, TAG_TRAILER_FIELD, TRAILER_BYTE);
	if (trailer != TRAILER_BYTE && trailer != TRAILER_NUMBER)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server has only the Trailer Field 0xBC");

	struct ttlv salt = ttlv_find(parameters, TAG_SALT_LENGTH);
	int64_t size = ttlv_get_number(salt, (int)RSA_PADDING_ANY_SALT);
	if (salt.type && (size < 0 || size > compute_salt_size_max(key, job)))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the Salt Length does not fit the key and the hash");

	job->salt_size = (int)size;
	return REASON_NONE;
}

static enum reason compute_digest(struct batch_item *call, struct signature_job *job)
{
	struct ttlv data = ttlv_find(call->payload, TAG_DATA);
	struct ttlv digested = ttlv_find(call->payload, TAG_DIGESTED_DATA);
	job->input_size = data.value.size + digested.value.size;

	if (!digested.type) {
		bool is_hashed = EVP_Digest(data.value.data, data.value.size, job->digest, NULL,
		                            job->hash.algorithm, NULL);
		return slot_check_result(call, is_hashed ? CKR_OK : CKR_HOST_MEMORY);
	}

	if (data.value.size)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the request has both Data and Digested Data");
	if (digested.value.size != job->hash.facts->size)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the length of the Digested Data does not fit the hash");

	memcpy(job->digest, digested.value.data, digested.value.size);
	return REASON_NONE;
}

static enum reason prepare_job(struct batch_item *call, enum usage_bit use, struct kmip_object *key,
                               struct signature_job *job)
{
	enum reason reason = key_use_load(call, use, key);
	if (reason)
		return reason;

	struct ttlv parameters = key_use_find_parameters(call, key);
	reason = key_use_check_pair_algorithm(call, parameters, key);
	if (!reason)
		reason = choose_scheme(call, key, parameters, job);
	if (!reason)
		reason = choose_salt(call, key, parameters, job);
	if (!reason)
		reason = compute_digest(call, job);

	return reason;
}

/* ---- Sign */

/* By default the salt is as long as the digest, if the key is large enough for that. */
static CK_RSA_PKCS_PSS_PARAMS describe_pss(const struct kmip_object *key,
                                           const struct signature_job *job)
{
	int64_t size = job->salt_size;
	if (size == (int)RSA_PADDING_ANY_SALT)
		size = (int64_t)job->hash.facts->size;
	if (size > compute_salt_size_max(key, job))
		size = compute_salt_size_max(key, job);

	return (CK_RSA_PKCS_PSS_PARAMS){ job->hash.facts->type,
		                         mgf_of_hash(job->mask_hash.facts->type), (CK_ULONG)size };
}

static CK_RV sign_digest(const struct key_slot *slot, const struct kmip_object *key,
                         const struct signature_job *job, uint8_t *out, CK_ULONG *size)
{
	const struct hash_facts *hash = job->hash.facts;
	CK_MECHANISM mechanism = { .mechanism = CKM_ECDSA };
	CK_RSA_PKCS_PSS_PARAMS pss;
	size_t info_size = 0;
	if (job->padding == PADDING_PSS) {
		pss = describe_pss(key, job);
		mechanism = (CK_MECHANISM){ CKM_RSA_PKCS_PSS, &pss, sizeof pss };
	} else if (job->padding == PADDING_PKCS1) {
		mechanism.mechanism = CKM_RSA_PKCS;
		info_size = hash->info_size;
	}

	uint8_t input[sizeof hash->info + EVP_MAX_MD_SIZE];
	memcpy(input, hash->info, info_size);
	memcpy(input + info_size, job->digest, hash->size);

	CK_RV rv = slot->p11->C_SignInit(slot->session, &mechanism, key->handle);
	if (rv != CKR_OK)
		return rv;

	return slot->p11->C_Sign(slot->session, input, info_size + hash->size, out, size);
}

/* Replaces r and s, which PKCS#11 puts side by side, with their DER. */
static CK_RV encode_ecdsa(uint8_t signature[PAIR_PART_SIZE_MAX], CK_ULONG *size)
{
	int half = (int)(*size / 2);
	ECDSA_SIG *numbers = ECDSA_SIG_new();
	BIGNUM *r = BN_bin2bn(signature, half, NULL);
	BIGNUM *s = BN_bin2bn(signature + half, half, NULL);

	int der_size = 0;
	if (!numbers || !ECDSA_SIG_set0(numbers, r, s)) {
		BN_free(r);
		BN_free(s);
	} else if (i2d_ECDSA_SIG(numbers, NULL) <= PAIR_PART_SIZE_MAX) {
		der_size = i2d_ECDSA_SIG(numbers, &signature);
	}

	ECDSA_SIG_free(numbers);
	*size = (CK_ULONG)der_size;
	return der_size > 0 ? CKR_OK : CKR_GENERAL_ERROR;
}

enum reason operation_sign(struct batch_item *call, struct kmip_object *object)
{
	struct signature_job job = { .padding = 0 };
	enum reason reason = prepare_job(call, USAGE_BIT_SIGN, object, &job);
	if (reason)
		return reason;

	uint8_t signature[PAIR_PART_SIZE_MAX];
	CK_ULONG size = sizeof signature;
	CK_RV rv = sign_digest(&call->session->slot, object, &job, signature, &size);
	if (rv == CKR_OK && object->key_type == CKK_EC)
		rv = encode_ecdsa(signature, &size);

	reason = slot_check_result(call, rv);
	if (!reason)
		reason = key_use_charge(call, object, job.input_size);
	if (reason)
		return reason;

	object_write_id(call, &object->id);
	ttlv_add_bytes(call->reply, TAG_SIGNATURE_DATA, TTLV_BYTES,
	               (struct bytes){ signature, size });
	return REASON_NONE;
}

/* ---- SignatureVerify */

static enum reason verify_digest(struct batch_item *call, EVP_PKEY *key,
                                 const struct signature_job *job, bool *is_valid)
{
	const struct hash_facts *hash = job->hash.facts;
	bool is_pss = job->padding == PADDING_PSS;
	CK_RSA_PKCS_PSS_PARAMS pss = { hash->type, 0, (CK_ULONG)job->salt_size };
	if (is_pss)
		pss.mgf = mgf_of_hash(job->mask_hash.facts->type);

	struct bytes signature = ttlv_find(call->payload, TAG_SIGNATURE_DATA).value;
	enum signature_verdict verdict = SIGNATURE_WRONG;
	if (signature.size <= PAIR_PART_SIZE_MAX)
		verdict = signature_verify_digest(key, hash->type, is_pss ? &pss : NULL,
		                                  (struct bytes){ job->digest, hash->size },
		                                  signature);

	*is_valid = verdict == SIGNATURE_RIGHT;
	if (verdict == SIGNATURE_UNCHECKED)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "the server's OpenSSL does not allow this kind of signature");

	return REASON_NONE;
}

enum reason operation_signature_verify(struct batch_item *call, struct kmip_object *object)
{
	if (!ttlv_find(call->payload, TAG_SIGNATURE_DATA).type)
		return call_fail(call, REASON_MISSING_DATA, "the request has no Signature Data");

	struct signature_job job = { .padding = 0 };
	struct pair_half half = { .key = NULL };
	bool is_valid = false;
	enum reason reason = prepare_job(call, USAGE_BIT_VERIFY, object, &job);
	if (!reason)
		reason = pair_read_half(call, object, &half);
	if (!reason)
		reason = verify_digest(call, half.key, &job, &is_valid);

	pair_half_finish(&half);
	if (reason)
		return reason;

	object_write_id(call, &object->id);
	ttlv_add_number(call->reply, TAG_VALIDITY_INDICATOR, TTLV_ENUMERATION,
	                is_valid ? VALIDITY_VALID : VALIDITY_INVALID);
	return REASON_NONE;
}
