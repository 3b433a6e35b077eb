/* Translates the token's return codes, so that the same mistake in a call gets the same code from
 * every token. */
#include "node/rules/input.h"

CK_RV input_get_verdict(const struct key_call *call)
{
	const struct mechanism_facts *facts = input_get_facts(call);
	if (call->is_unfinished)
		return CKR_OK;
	if (call->use & (CKF_VERIFY | CKF_VERIFY_RECOVER))
		return CKR_SIGNATURE_INVALID;
	if (call->use == CKF_UNWRAP)
		return CKR_WRAPPED_KEY_INVALID;

	bool decrypts_anything = facts &&
	                         (facts->result == RESULT_INPUT || facts->type == CKM_RSA_X_509);
	return call->use == CKF_DECRYPT && !decrypts_anything ? CKR_ENCRYPTED_DATA_INVALID : CKR_OK;
}

#define USES_VERIFYING (CKF_VERIFY | CKF_VERIFY_RECOVER)
#define USES_PLAINTEXT (CKF_ENCRYPT | CKF_SIGN | CKF_SIGN_RECOVER)
#define USES_GENERATING (CKF_GENERATE | CKF_GENERATE_KEY_PAIR)

/* In an operation that is among `uses`, the token's code `from` is replaced by `to`. All failures
 * of unwrapping that depend on the plaintext get the same code, so that an attacker cannot tell a
 * valid padding from an invalid one. */
static const struct {
	CK_FLAGS uses;
	CK_RV from, to;
} folds[] = {
	{ USES_VERIFYING, CKR_DATA_INVALID, CKR_SIGNATURE_INVALID },
	{ USES_VERIFYING, CKR_ENCRYPTED_DATA_INVALID, CKR_SIGNATURE_INVALID },
	{ USES_PLAINTEXT, CKR_ENCRYPTED_DATA_LEN_RANGE, CKR_DATA_LEN_RANGE },
	{ USES_PLAINTEXT, CKR_ENCRYPTED_DATA_INVALID, CKR_DATA_INVALID },
	{ USES_PLAINTEXT, CKR_ARGUMENTS_BAD, CKR_DATA_LEN_RANGE },
	{ CKF_DECRYPT, CKR_DATA_LEN_RANGE, CKR_ENCRYPTED_DATA_LEN_RANGE },
	{ CKF_DECRYPT, CKR_DATA_INVALID, CKR_ENCRYPTED_DATA_INVALID },
	{ CKF_DECRYPT, CKR_AEAD_DECRYPT_FAILED, CKR_ENCRYPTED_DATA_INVALID },
	{ CKF_DECRYPT, CKR_SIGNATURE_INVALID, CKR_ENCRYPTED_DATA_INVALID },
	{ CKF_DECRYPT, CKR_WRAPPED_KEY_INVALID, CKR_ENCRYPTED_DATA_INVALID },
	{ CKF_WRAP, CKR_DATA_LEN_RANGE, CKR_KEY_SIZE_RANGE },
	{ CKF_WRAP, CKR_ARGUMENTS_BAD, CKR_KEY_SIZE_RANGE },
	{ CKF_UNWRAP, CKR_DATA_INVALID, CKR_WRAPPED_KEY_INVALID },
	{ CKF_UNWRAP, CKR_DATA_LEN_RANGE, CKR_WRAPPED_KEY_INVALID },
	{ CKF_UNWRAP, CKR_ENCRYPTED_DATA_INVALID, CKR_WRAPPED_KEY_INVALID },
	{ CKF_UNWRAP, CKR_ENCRYPTED_DATA_LEN_RANGE, CKR_WRAPPED_KEY_INVALID },
	{ CKF_UNWRAP, CKR_WRAPPED_KEY_LEN_RANGE, CKR_WRAPPED_KEY_INVALID },
	{ CKF_UNWRAP, CKR_AEAD_DECRYPT_FAILED, CKR_WRAPPED_KEY_INVALID },
	{ CKF_UNWRAP, CKR_SIGNATURE_INVALID, CKR_WRAPPED_KEY_INVALID },
	{ CKF_UNWRAP, CKR_KEY_SIZE_RANGE, CKR_WRAPPED_KEY_INVALID },
	{ CKF_UNWRAP, CKR_ARGUMENTS_BAD, CKR_WRAPPED_KEY_INVALID },
	{ CKF_UNWRAP, CKR_DOMAIN_PARAMS_INVALID, CKR_CURVE_NOT_SUPPORTED },
	{ CKF_DERIVE, CKR_DATA_LEN_RANGE, CKR_MECHANISM_PARAM_INVALID },
	{ CKF_DERIVE, CKR_PUBLIC_KEY_INVALID, CKR_MECHANISM_PARAM_INVALID },
	{ CKF_DERIVE | USES_GENERATING, CKR_KEY_SIZE_RANGE, CKR_ATTRIBUTE_VALUE_INVALID },
	{ USES_GENERATING, CKR_TEMPLATE_INCONSISTENT, CKR_ATTRIBUTE_VALUE_INVALID },
	{ USES_GENERATING, CKR_ARGUMENTS_BAD, CKR_ATTRIBUTE_VALUE_INVALID },
};

static CK_RV fold_by_table(CK_FLAGS use, CK_RV rv)
{
	for (size_t i = 0; i < sizeof folds / sizeof *folds; i++)
		if (folds[i].from == rv && folds[i].uses & (use == USE_IMPORT ? CKF_GENERATE : use))
			return folds[i].to;
	return rv;
}

/* Returns true for GCM with a tag shorter than 96 bits, except for the two short lengths that SP
 * 800-38D, 5.2.1.2 allows: 32 and 64 bits. */
static bool has_unusual_tag(const Craton__Mechanism *wire)
{
	if (wire->parameter_case != CRATON__MECHANISM__PARAMETER_GCM)
		return false;

	uint64_t bits = wire->gcm->tag_bits;
	return bits < 96 && bits != 32 && bits != 64;
}

/* Returns true if the token's code `rv` means that it rejects the mechanism's parameter. The node
 * passes only valid arguments and mechanisms that the token offers, so CKR_ARGUMENTS_BAD and
 * CKR_MECHANISM_INVALID can have no other cause. Some tokens return CKR_HOST_MEMORY for any failure
 * to set up a cipher, such as a tag length that they do not support. */
static bool is_about_parameter(const struct key_call *call, CK_RV rv)
{
	if (!call->wire || call->wire->parameter_case == CRATON__MECHANISM__PARAMETER__NOT_SET)
		return false;

	if (rv == CKR_MECHANISM_INVALID)
		return call->wire->parameter_case != CRATON__MECHANISM__PARAMETER_RAW;
	if (rv == CKR_HOST_MEMORY)
		return has_unusual_tag(call->wire);
	return rv == CKR_ARGUMENTS_BAD;
}

/* Returns true if the code `rv` from unwrapping a private key means that the wrapped data lacks
 * values, or holds a key of another type. The codes tested here normally blame the template or the
 * unwrapping key. But the node has already checked the template, and for a known mechanism also the
 * unwrapping key, so only the wrapped data can be at fault. */
static bool is_about_wrapped_values(const struct key_call *call, CK_RV rv)
{
	return rv == CKR_TEMPLATE_INCOMPLETE ||
	       (input_get_facts(call) &&
	        (rv == CKR_KEY_TYPE_INCONSISTENT || rv == CKR_UNWRAPPING_KEY_TYPE_INCONSISTENT));
}

CK_RV input_fold_code(const struct key_call *call, CK_RV rv)
{
	if (is_about_parameter(call, rv))
		return CKR_MECHANISM_PARAM_INVALID;

	/* The buffer that was too small is the node's. If the application got CKR_BUFFER_TOO_SMALL,
	 * it would enlarge its own buffer and retry without end. */
	if (rv == CKR_BUFFER_TOO_SMALL)
		return CKR_FUNCTION_FAILED;

	/* The node has checked that CKA_EC_PARAMS is well-formed, so the token's complaint means
	 * that it does not support the curve. */
	if (rv == CKR_DOMAIN_PARAMS_INVALID && attribute_list_get(&call->other, CKA_EC_PARAMS))
		return CKR_CURVE_NOT_SUPPORTED;

	const struct mechanism_facts *facts = input_get_facts(call);
	bool is_length = rv == CKR_DATA_LEN_RANGE || rv == CKR_ENCRYPTED_DATA_LEN_RANGE ||
	                 rv == CKR_WRAPPED_KEY_LEN_RANGE;
	if (call->use == CKF_UNWRAP && is_length && (!facts || facts->result == RESULT_UNKNOWN))
		return CKR_WRAPPED_KEY_LEN_RANGE;

	bool is_private_key = attribute_list_ulong(&call->other, CKA_CLASS, CKO_SECRET_KEY) ==
	                      CKO_PRIVATE_KEY;
	if (call->use == CKF_UNWRAP && is_private_key && is_about_wrapped_values(call, rv))
		return CKR_WRAPPED_KEY_INVALID;

	bool takes_whole_blocks = call->row.facts && call->row.facts->result == RESULT_INPUT &&
	                          call->row.facts->block_size;
	/* A cipher without padding cannot wrap a private key whose encoding is not a whole number
	 * of blocks. Some tokens report that as CKR_GENERAL_ERROR. */
	if (call->use == CKF_WRAP && is_private_key && takes_whole_blocks &&
	    rv == CKR_GENERAL_ERROR)
		return CKR_KEY_NOT_WRAPPABLE;

	rv = fold_by_table(call->use, rv);
	if (call->use == CKF_WRAP && is_private_key && rv == CKR_KEY_SIZE_RANGE)
		return CKR_KEY_NOT_WRAPPABLE;
	return rv;
}
