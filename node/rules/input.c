/* Checks the lengths, value ranges and mechanism parameter of a call's input. The token's return
 * codes are translated in return_codes.c. */
#include "node/rules/input.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/key/parameter_set.h"
#include <string.h>

#define PKCS1_PADDING_SIZE 11 /* RFC 8017, 7.2.1 and 9.2 */
#define KDF_MAX 0x1a          /* CKD_BLAKE2B_512_KDF, the last of PKCS#11 3.2 */
#define KDF_VENDOR_DEFINED 0x80000000
#define CTR_BLOCK_SIZE 16
#define SEMIBLOCK_SIZE 8 /* the bytes in half a block of AES key wrap (RFC 3394, 2) */

const struct mechanism_facts *input_get_facts(const struct key_call *call)
{
	if (call->row.facts)
		return call->row.facts;

	switch (call->row.type) {
	case CKM_CAMELLIA_ECB:
	case CKM_ARIA_ECB:
	case CKM_SEED_ECB:
		return mechanism_facts(CKM_AES_ECB);
	case CKM_CAMELLIA_CBC:
	case CKM_ARIA_CBC:
	case CKM_SEED_CBC:
		return mechanism_facts(CKM_AES_CBC);
	case CKM_CAMELLIA_CBC_PAD:
	case CKM_ARIA_CBC_PAD:
	case CKM_SEED_CBC_PAD:
		return mechanism_facts(CKM_AES_CBC_PAD);
	case CKM_CAMELLIA_CTR:
		return mechanism_facts(CKM_AES_CTR);
	case CKM_CAMELLIA_ECB_ENCRYPT_DATA:
	case CKM_ARIA_ECB_ENCRYPT_DATA:
	case CKM_SEED_ECB_ENCRYPT_DATA:
		return mechanism_facts(CKM_AES_ECB_ENCRYPT_DATA);
	case CKM_CAMELLIA_CBC_ENCRYPT_DATA:
	case CKM_ARIA_CBC_ENCRYPT_DATA:
	case CKM_SEED_CBC_ENCRYPT_DATA:
		return mechanism_facts(CKM_AES_CBC_ENCRYPT_DATA);
	default:
		return NULL;
	}
}

/* Returns true if the call's input is a ciphertext, that is, if the call decrypts or unwraps. */
static bool is_opening(const struct key_call *call)
{
	return call->use == CKF_DECRYPT || call->use == CKF_UNWRAP;
}

static CK_RV get_length_code(const struct key_call *call)
{
	if (call->use == CKF_UNWRAP)
		return CKR_WRAPPED_KEY_LEN_RANGE;
	if (call->use == CKF_DECRYPT)
		return CKR_ENCRYPTED_DATA_LEN_RANGE;
	return CKR_DATA_LEN_RANGE;
}

/* ---- ciphers */

/* Returns true if the counter of CTR mode would overflow while `size` bytes are processed. A token
 * would then repeat the key stream, or carry into the bits of the block that are not part of the
 * counter. */
static bool overflows_counter(const Craton__CtrParameter *ctr, size_t size)
{
	uint64_t further = 0; /* the number of increments that the counter has left */
	if (!size || ctr->block.len != CTR_BLOCK_SIZE ||
	    ctr->counter_bits > 8 * (uint64_t)CTR_BLOCK_SIZE)
		return false;

	for (uint64_t bit = 0; bit < ctr->counter_bits; bit++) {
		bool is_clear = !(ctr->block.data[CTR_BLOCK_SIZE - 1 - bit / 8] >> bit % 8 & 1);
		if (is_clear && bit >= 64)
			return false;
		if (is_clear)
			further |= UINT64_C(1) << bit;
	}

	return (size - 1) / CTR_BLOCK_SIZE > further;
}

static bool is_length_right(const struct key_call *call)
{
	const struct mechanism_facts *facts = input_get_facts(call);
	size_t size = call->data.size;
	bool is_exact;

	switch (facts->result) {
	case RESULT_INPUT:
		return !facts->block_size || size % facts->block_size == 0;
	case RESULT_PADDED:
		return !is_opening(call) || (size && size % facts->block_size == 0);
	case RESULT_TAGGED: {
		size_t tag_size = mechanism_result_size(call->wire, CKF_ENCRYPT, &call->key, 0,
		                                        &is_exact);
		return !is_opening(call) || tag_size == SIZE_MAX || size >= tag_size;
	}
	case RESULT_WRAPPED:
	case RESULT_PADDED_WRAPPED:
		return !is_opening(call) ||
		       (size % SEMIBLOCK_SIZE == 0 &&
		        size / SEMIBLOCK_SIZE >= (facts->type == CKM_AES_KEY_WRAP ? 3 : 2));
	default:
		return true;
	}
}

static CK_RV check_cipher(const struct key_call *call)
{
	const Craton__Mechanism *wire = call->wire;
	if (wire->parameter_case == CRATON__MECHANISM__PARAMETER_GCM && wire->gcm->tag_bits % 8)
		return CKR_MECHANISM_PARAM_INVALID;
	if (call->use == CKF_WRAP)
		return CKR_OK;

	if (wire->parameter_case == CRATON__MECHANISM__PARAMETER_CTR &&
	    overflows_counter(wire->ctr, call->data.size))
		return get_length_code(call);
	return call->is_unfinished || is_length_right(call) ? CKR_OK : get_length_code(call);
}

/* ---- RSA mechanisms that do not hash their input */

static bool exceeds_modulus(const struct key_call *call, struct bytes number, size_t modulus_size)
{
	const Craton__Attribute *modulus = attribute_list_get(&call->key, CKA_MODULUS);
	return modulus && number.data && number.size == modulus_size &&
	       memcmp(number.data, modulus->value.data + modulus->value.len - modulus_size,
	              modulus_size) >= 0;
}

static bool fits_modulus(const struct key_call *call, uint64_t size, size_t modulus_size)
{
	const Craton__Mechanism *wire = call->wire;
	const struct hash_facts *hash = NULL;
	if (wire->parameter_case == CRATON__MECHANISM__PARAMETER_OAEP)
		hash = hash_facts((CK_MECHANISM_TYPE)wire->oaep->hash);

	size_t padding_size = 0;
	if (hash)
		padding_size = 2 * hash->size + 2;
	else if (wire->type == CKM_RSA_PKCS)
		padding_size = PKCS1_PADDING_SIZE;

	return size + padding_size <= modulus_size;
}

static bool is_pss_digest_wrong(const struct key_call *call)
{
	if (call->wire->parameter_case != CRATON__MECHANISM__PARAMETER_PSS)
		return false;

	const struct hash_facts *hash = hash_facts((CK_MECHANISM_TYPE)call->wire->pss->hash);
	return hash && call->data.size != hash->size;
}

static CK_RV check_rsa_signature(const struct key_call *call, struct bytes signature,
                                 size_t modulus_size)
{
	if (signature.size != modulus_size)
		return CKR_SIGNATURE_LEN_RANGE;
	if (exceeds_modulus(call, signature, modulus_size) || is_pss_digest_wrong(call))
		return CKR_SIGNATURE_INVALID;
	return CKR_OK;
}

/* Checks the length and the range of the input of an RSA operation against the key's modulus. A
 * wrapped key of the wrong length gets CKR_WRAPPED_KEY_INVALID instead of
 * CKR_WRAPPED_KEY_LEN_RANGE, to stay consistent with earlier releases. */
static CK_RV check_rsa(const struct key_call *call, size_t modulus_size)
{
	bool is_too_large = exceeds_modulus(call, call->data, modulus_size);

	switch (call->use) {
	case CKF_VERIFY:
		return check_rsa_signature(call, call->signature, modulus_size);
	case CKF_VERIFY_RECOVER:
		return check_rsa_signature(call, call->data, modulus_size);
	case CKF_DECRYPT:
		if (call->data.size != modulus_size)
			return CKR_ENCRYPTED_DATA_LEN_RANGE;
		return is_too_large ? CKR_ENCRYPTED_DATA_INVALID : CKR_OK;
	case CKF_UNWRAP:
		if (call->data.size != modulus_size || is_too_large)
			return CKR_WRAPPED_KEY_INVALID;
		return CKR_OK;
	case CKF_WRAP: {
		uint64_t key_size = attribute_list_ulong(&call->other, CKA_VALUE_LEN, 0);
		return fits_modulus(call, key_size, modulus_size) ? CKR_OK : CKR_KEY_SIZE_RANGE;
	}
	default:
		if (!fits_modulus(call, call->data.size, modulus_size) || is_pss_digest_wrong(call))
			return CKR_DATA_LEN_RANGE;
		if (is_too_large && call->wire->type == CKM_RSA_X_509)
			return CKR_DATA_INVALID;
		return CKR_OK;
	}
}

/* ---- DSA, MACs and derivation */

static CK_RV check_dsa_signature(const struct key_call *call)
{
	size_t order_size = attribute_list_bytes(&call->key, CKA_SUBPRIME).size;
	if (order_size && call->signature.size != 2 * order_size)
		return CKR_SIGNATURE_LEN_RANGE;
	return CKR_OK;
}

static CK_RV check_mac(const struct key_call *call)
{
	bool is_exact;
	size_t size = mechanism_result_size(call->wire, CKF_VERIFY, &call->key, 0, &is_exact);
	return size != SIZE_MAX && call->signature.size != size ? CKR_SIGNATURE_LEN_RANGE : CKR_OK;
}

/* Returns the size of the shared secret of ECDH, X25519 or X448, or 0 if it is not known. */
static size_t get_shared_secret_size(const Craton__Attribute *curve)
{
	const struct key_example *examples = key_type_find(CKK_EC_MONTGOMERY)->examples;
	struct curve_oid oid = { .size = 0 };
	size_t size = curve_order_size(curve->value.data, curve->value.len);
	if (!size)
		oid = curve_find_oid(attribute_bytes(curve));

	for (size_t i = 0; oid.size && i < KEY_EXAMPLES_MAX; i++)
		if (examples[i].curve.size == oid.size &&
		    memcmp(examples[i].curve.data, oid.der, oid.size) == 0)
			size = examples[i].size / 8;
	return size;
}

/* Returns the number of bytes that the derivation produces. Returns 0 if it can produce any number,
 * or if the number is not known. */
static size_t get_derived_size(const struct key_call *call)
{
	const Craton__Mechanism *wire = call->wire;
	const Craton__Attribute *curve = attribute_list_get(&call->key, CKA_EC_PARAMS);
	switch (wire->type) {
	case CKM_ECDH1_DERIVE:
	case CKM_ECDH1_COFACTOR_DERIVE:
		if (curve && wire->parameter_case == CRATON__MECHANISM__PARAMETER_ECDH &&
		    wire->ecdh->kdf == CKD_NULL)
			return get_shared_secret_size(curve);
		return 0;
	case CKM_DH_PKCS_DERIVE:
		return attribute_list_bytes(&call->key, CKA_PRIME).size;
	default:
		return 0;
	}
}

/* Returns the size in bytes that `template` asks for, either by CKA_VALUE_LEN or by a key type of
 * fixed size. Returns 0 if the template leaves the size to the mechanism. */
static uint64_t get_wanted_size(const struct attribute_list *template)
{
	const struct key_type *type = key_type_of(template);
	return attribute_list_ulong(template, CKA_VALUE_LEN,
	                            type->layout == KEY_LAYOUT_FIXED_SECRET ? type->sizes[0] : 0);
}

/* Returns the block size of a derivation by data encryption, or 0 for any other mechanism. */
static size_t get_data_block_size(const struct key_call *call)
{
	switch (input_get_facts(call)->type) {
	case CKM_AES_ECB_ENCRYPT_DATA:
	case CKM_AES_CBC_ENCRYPT_DATA:
		return 16;
	case CKM_DES_ECB_ENCRYPT_DATA:
	case CKM_DES_CBC_ENCRYPT_DATA:
	case CKM_DES3_ECB_ENCRYPT_DATA:
	case CKM_DES3_CBC_ENCRYPT_DATA:
		return 8;
	default:
		return 0;
	}
}

/* Checks a derivation that encrypts the data in its parameter. The data must consist of whole
 * blocks. Also, "if the data is too short to make the requested key then the mechanism returns
 * CKR_DATA_LEN_RANGE" (PKCS#11 3.2, 6.17). */
static CK_RV check_data_encryption(const struct key_call *call, size_t block_size)
{
	const Craton__Mechanism *wire = call->wire;
	size_t size = 0;
	if (wire->parameter_case == CRATON__MECHANISM__PARAMETER_ENCRYPT_DATA)
		size = wire->encrypt_data->data.len;
	else if (wire->parameter_case == CRATON__MECHANISM__PARAMETER_RAW)
		size = wire->raw.len;

	if (size % block_size)
		return CKR_MECHANISM_PARAM_INVALID;
	return get_wanted_size(&call->other) > size ? CKR_DATA_LEN_RANGE : CKR_OK;
}

bool input_lacks_length(const struct key_call *call)
{
	return !get_wanted_size(&call->other) &&
	       attribute_list_ulong(&call->other, CKA_KEY_TYPE, CKK_GENERIC_SECRET) !=
	               CKK_GENERIC_SECRET;
}

static CK_RV check_derivation(const struct key_call *call)
{
	const Craton__Mechanism *wire = call->wire;
	size_t size = get_derived_size(call);
	size_t block_size = get_data_block_size(call);
	if (block_size)
		return check_data_encryption(call, block_size);

	if (wire->parameter_case == CRATON__MECHANISM__PARAMETER_ECDH &&
	    wire->ecdh->kdf > KDF_MAX && wire->ecdh->kdf < KDF_VENDOR_DEFINED)
		return CKR_MECHANISM_PARAM_INVALID;
	return size && get_wanted_size(&call->other) > size ? CKR_TEMPLATE_INCONSISTENT : CKR_OK;
}

/* ---- keys with a parameter set */

/* Returns true if the data is not as long as a digest of the hash that the mechanism's parameter
 * names. CKM_HASH_ML_DSA and CKM_HASH_SLH_DSA take such a digest as their input. */
static bool is_prehash_wrong(const struct key_call *call)
{
	if (call->wire->parameter_case != CRATON__MECHANISM__PARAMETER_SIGN_CONTEXT)
		return false;

	const struct hash_facts *hash =
		hash_facts((CK_MECHANISM_TYPE)call->wire->sign_context->hash);
	return hash && call->data.size != hash->size;
}

static CK_RV check_parameter_set(const struct key_call *call, const struct parameter_set *set)
{
	if (call->use == CKF_DECAPSULATE)
		return call->data.size == set->ciphertext_size ? CKR_OK : CKR_WRAPPED_KEY_LEN_RANGE;
	if (call->is_unfinished)
		return CKR_OK;

	if (call->use == CKF_VERIFY && call->signature.size != set->signature_size)
		return CKR_SIGNATURE_LEN_RANGE;
	return is_prehash_wrong(call) ? CKR_DATA_LEN_RANGE : CKR_OK;
}

/* ---- any call */

static bool is_cbc_mac(CK_MECHANISM_TYPE type)
{
	static const CK_MECHANISM_TYPE macs[] = {
		CKM_AES_MAC,  CKM_AES_MAC_GENERAL,  CKM_DES_MAC,      CKM_DES_MAC_GENERAL,
		CKM_DES3_MAC, CKM_DES3_MAC_GENERAL, CKM_CAMELLIA_MAC, CKM_CAMELLIA_MAC_GENERAL,
		CKM_ARIA_MAC, CKM_ARIA_MAC_GENERAL, CKM_SEED_MAC,     CKM_SEED_MAC_GENERAL,
	};

	for (size_t i = 0; i < sizeof macs / sizeof *macs; i++)
		if (macs[i] == type)
			return true;
	return false;
}

/* Returns an error code for an input whose result is not defined. That is a GCM tag of 0 bits, or
 * empty data in one of three cases: for a CBC-MAC (FIPS 113 defines none for it), for encryption
 * with AES key wrap (RFC 5649 needs at least one byte), and for C_SignRecover with CKM_RSA_PKCS. */
CK_RV input_check_undefined(const struct key_call *call)
{
	if (call->wire && call->wire->parameter_case == CRATON__MECHANISM__PARAMETER_GCM &&
	    !call->wire->gcm->tag_bits)
		return CKR_MECHANISM_PARAM_INVALID;
	if (call->data.size || call->is_unfinished)
		return CKR_OK;

	bool wraps_data = call->use == CKF_ENCRYPT && call->row.facts &&
	                  call->row.facts->result == RESULT_WRAPPED;
	if (wraps_data || is_cbc_mac(call->row.type))
		return CKR_DATA_LEN_RANGE;
	if (call->use == CKF_SIGN_RECOVER && call->row.type == CKM_RSA_PKCS)
		return CKR_DATA_LEN_RANGE;
	return CKR_OK;
}

CK_RV input_check(const struct key_call *call)
{
	const struct mechanism_facts *facts = input_get_facts(call);
	if (!facts)
		return CKR_OK;

	const struct parameter_set *set = parameter_set_of(&call->key);
	if (set)
		return check_parameter_set(call, set);
	if (call->use == CKF_DERIVE)
		return check_derivation(call);

	if (facts->result == RESULT_MODULUS && !facts->hash) {
		size_t modulus_size = key_modulus_size(&call->key);
		if (!modulus_size || call->is_unfinished)
			return CKR_OK;
		return check_rsa(call, modulus_size);
	}

	if (call->use == CKF_VERIFY && facts->key_type == CKK_DSA && !call->is_unfinished)
		return check_dsa_signature(call);
	if (call->use == CKF_VERIFY &&
	    (facts->result == RESULT_FIXED || facts->result == RESULT_GENERAL) &&
	    !call->is_unfinished)
		return check_mac(call);

	if (call->use & (CKF_ENCRYPT | CKF_DECRYPT | CKF_WRAP | CKF_UNWRAP))
		return check_cipher(call);
	return CKR_OK;
}
