#include "backend/selftest/result_check.h"
#include "backend/key/format/key_info.h"
#include "backend/key/make/learn.h"
#include "backend/key/physical.h"
#include "backend/key/seal_private.h"
#include "backend/key/use/operate_private.h"
#include "backend/token/answer.h"
#include "backend/token/module.h"
#include "common/cryptoki/arithmetic/rsa_block.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/messages/bytes.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/obj_mac.h>
#include <stdatomic.h>

/* The return value of a check in this file that cannot tell whether the token's result is right. */
#define UNCHECKED CKR_FUNCTION_NOT_SUPPORTED

/* An output buffer gets this many extra bytes, because a token may want it to be larger than the
 * result. */
#define OUTPUT_MARGIN 4096
#define DSA_SIZE_MAX 2048

static CK_RV translate_verdict(enum signature_verdict verdict)
{
	if (verdict == SIGNATURE_RIGHT || verdict == SIGNATURE_OTHER_SALT)
		return CKR_OK;

	/* Clear OpenSSL's error queue, because this thread's TLS connection uses the same queue. */
	ERR_clear_error();
	return verdict == SIGNATURE_WRONG ? CKR_WRONG_RESULT : UNCHECKED;
}

bool result_check_is_rejection(CK_RV rv)
{
	return rv == CKR_SIGNATURE_INVALID || rv == CKR_SIGNATURE_LEN_RANGE ||
	       rv == CKR_ENCRYPTED_DATA_INVALID || rv == CKR_ENCRYPTED_DATA_LEN_RANGE ||
	       rv == CKR_WRAPPED_KEY_INVALID || rv == CKR_WRAPPED_KEY_LEN_RANGE ||
	       rv == CKR_AEAD_DECRYPT_FAILED || answer_classify(rv) == ANSWER_AMBIGUOUS;
}

/* Translates `rv`, the token's code from verifying its own signature, into the result of the check.
 */
static CK_RV translate_code(CK_RV rv)
{
	if (rv == CKR_OK || answer_is_transient(rv))
		return rv;
	return result_check_is_rejection(rv) ? CKR_WRONG_RESULT : UNCHECKED;
}

/* ---- Computing again */

/* Repeats the call that has given `result`. This function initialises `out`, and the caller frees
 * it with buf_finish. */
static CK_RV compute_again(struct token *token, const struct token_result *result, struct buf *out)
{
	buf_init(out, result->output.size + OUTPUT_MARGIN);
	return operate(token, result->kind, result->mechanism, result->key, result->input.data,
	               result->input.size, NULL, 0, out);
}

static CK_RV check_by_repeating(struct token *token, const struct token_result *result)
{
	struct buf again;
	CK_RV rv = compute_again(token, result, &again);
	if (rv == CKR_OK &&
	    !secret_equal(again.data, again.size, result->output.data, result->output.size))
		rv = CKR_WRONG_RESULT;

	buf_finish(&again);
	return rv;
}

CK_RV result_check_again(struct token *token, const struct token_result *result)
{
	return answer_ignore_refusal(check_by_repeating(token, result));
}

/* Checks the result of a mechanism that may be randomised, by repeating the call. A different
 * second result proves nothing, so the call is then made a third time. If the third result equals
 * the second, the mechanism is not randomised, and the first result was wrong. */
static CK_RV check_by_majority(struct token *token, const struct token_result *result)
{
	struct buf again;
	CK_RV rv = compute_again(token, result, &again);
	if (rv == CKR_OK && !bytes_equal(bytes_of_buf(&again), result->output)) {
		struct token_result second = *result;
		second.output = bytes_of_buf(&again);

		rv = check_by_repeating(token, &second);
		if (rv == CKR_OK)
			rv = CKR_WRONG_RESULT;
		else if (rv == CKR_WRONG_RESULT)
			rv = UNCHECKED;
	}

	buf_finish(&again);
	return rv;
}

/* ---- Verifying in the token, with a temporary public key object */

static CK_RV add_public_value(const struct attribute_list *key, Craton__Object *out)
{
	struct bytes info = attribute_list_bytes(key, CKA_PUBLIC_KEY_INFO);
	const struct parameter_set *set = parameter_set_of(key);
	uint8_t number[DSA_SIZE_MAX];
	struct bytes value = { number, 0 };

	if (set) {
		value = key_info_find_public_value(set, info);
	} else if (object_key_type(out) == CKK_DSA) {
		EVP_PKEY *parsed = openssl_key_from_info(info, true);
		if (parsed)
			openssl_key_copy_number(parsed, OSSL_PKEY_PARAM_PUB_KEY, number,
			                        sizeof number, &value.size);
		EVP_PKEY_free(parsed);
	}
	return value.size ? object_set_value(out, CKA_VALUE, value) : UNCHECKED;
}

static CK_RV describe_public_key(const Craton__Object *private_key, Craton__Object *out)
{
	static const CK_ATTRIBUTE_TYPE shared[] = {
		CKA_KEY_TYPE, CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_PRIME,
		CKA_SUBPRIME, CKA_BASE,    CKA_PARAMETER_SET,
	};
	struct attribute_list key = object_list(private_key);

	CK_RV rv = object_set_number(out, CKA_CLASS, CKO_PUBLIC_KEY);
	if (rv == CKR_OK)
		rv = object_set_flag(out, CKA_VERIFY, true);
	for (size_t i = 0; rv == CKR_OK && i < sizeof shared / sizeof *shared; i++) {
		struct bytes value = attribute_list_bytes(&key, shared[i]);
		if (value.size)
			rv = object_set_value(out, shared[i], value);
	}

	if (rv != CKR_OK || object_get(out, CKA_PUBLIC_EXPONENT))
		return rv;
	return add_public_value(&key, out);
}

static CK_RV verify_with(struct token *token, const Craton__Object *public_key,
                         const struct token_result *result)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;

	CK_OBJECT_HANDLE handle;
	rv = load_public_key(token_module(token), session, public_key, &handle);
	if (rv != CKR_OK) {
		token_return(token, session, rv);
		return answer_is_transient(rv) ? rv : UNCHECKED;
	}

	CK_FUNCTION_LIST *p11 = token_functions(token);
	rv = operate_on(p11, session, CRATON__CRYPT_KIND__VERIFY, result->mechanism, handle,
	                &result->input, &result->output, NULL);
	CK_RV destroyed = p11->C_DestroyObject(session, handle);
	token_return(token, session, destroyed == CKR_OK ? rv : destroyed);
	return translate_code(rv);
}

/* Lets the node's own token verify a signature with a temporary public key object. A signature from
 * the second token is verified there too, because the node creates no objects in the second token.
 * It is left unchecked if its mechanism is vendor-defined, because the same number may mean another
 * mechanism in the node's own token. */
static CK_RV verify_in_token(struct token *token, const struct token_result *result)
{
	if (result->kind != CRATON__CRYPT_KIND__SIGN ||
	    (result->key->is_in_second_token && result->mechanism->mechanism & CKM_VENDOR_DEFINED))
		return UNCHECKED;

	Craton__Object public_key = CRATON__OBJECT__INIT;
	CK_RV rv = describe_public_key(result->key->object, &public_key);
	if (rv == CKR_OK)
		rv = verify_with(token, &public_key, result);

	struct attribute_list attributes = object_list(&public_key);
	attribute_list_finish(&attributes);
	return rv;
}

/* ---- RSA */

const EVP_MD *result_check_find_hash(CK_MECHANISM_TYPE type)
{
	const struct mechanism_facts *facts = mechanism_facts(type);
	if (!facts || facts->key_type != CKK_RSA || !facts->hash)
		return NULL;
	return digest_algorithm(hash_facts(facts->hash)->name);
}

static CK_RV check_rsa_in_software(const struct token_result *result)
{
	struct attribute_list key = object_list(result->key->object);
	struct bytes input = result->digest;
	uint8_t space[SIGNATURE_DIGEST_SIZE_MAX];
	if (!input.size &&
	    !signature_hash_data(result->mechanism->mechanism, result->input, space, &input))
		return UNCHECKED;

	return translate_verdict(
		rsa_block_check(rsa_numbers_of(&key), result->mechanism, input, result->output));
}

static CK_RV check_rsa(struct token *token, const struct token_result *result)
{
	CK_RV rv = check_rsa_in_software(result);
	if (rv != UNCHECKED)
		return rv;

	/* The input of a long multi-part operation was not kept, so only the signature's padding
	 * can be checked. If the padding is wrong, the signature must not leave the node, because a
	 * faulty RSA signature can reveal the key. */
	if (result->lacks_input) {
		struct attribute_list key = object_list(result->key->object);
		return rsa_block_has_padding(rsa_numbers_of(&key), result->output)
		               ? CKR_OK
		               : CKR_DATA_LEN_RANGE;
	}

	rv = verify_in_token(token, result);
	if (rv != UNCHECKED)
		return rv;

	if (rsa_block_is_repeatable(result->mechanism->mechanism))
		return check_by_repeating(token, result);
	return check_by_majority(token, result);
}

/* ---- Other keys */

/* Keeps `decoded` as the public key of `key`, unless another thread was faster. */
static EVP_PKEY *keep_public_key(struct loaded_key *key, EVP_PKEY *decoded)
{
	EVP_PKEY *kept = NULL;
	if (!decoded) {
		ERR_clear_error();
		return NULL;
	}
	if (atomic_compare_exchange_strong(&key->public_key, &kept, decoded))
		return decoded;

	EVP_PKEY_free(decoded);
	return kept;
}

EVP_PKEY *result_check_get_public_key(struct loaded_key *key)
{
	EVP_PKEY *kept = key->public_key;
	if (kept)
		return kept;

	struct attribute_list attributes = object_list(key->object);
	return keep_public_key(key, key_info_decode(&attributes));
}

static bool needs_pin(const struct loaded_key *key)
{
	return object_flag(key->object, CKA_ALWAYS_AUTHENTICATE, false);
}

/* Returns true for an EC key that has no CKA_PUBLIC_KEY_INFO, because the application wanted none
 * or an early release stored none, but whose public key can be computed from two signatures. */
static bool may_recover_public_key(const struct loaded_key *key)
{
	struct attribute_list attributes = object_list(key->object);
	int curve = openssl_key_find_curve(attribute_list_bytes(&attributes, CKA_EC_PARAMS));
	return object_key_type(key->object) == CKK_EC && curve != NID_undef && curve != NID_sm2 &&
	       !attribute_list_bytes(&attributes, CKA_PUBLIC_KEY_INFO).size && !key->resident &&
	       !needs_pin(key);
}

static CK_RV recover_public_key(struct token *token, struct loaded_key *key)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(token, &(struct token_need){ .generation = key->generation },
	                            &session);
	if (rv != CKR_OK)
		return rv;

	struct attribute_list found = { 0 };
	rv = public_point_recover_loaded(token_functions(token), session, key->handle, &found);
	token_return(token, session, rv);

	keep_public_key(key, key_info_decode(&found));
	attribute_list_finish(&found);
	return answer_ignore_refusal(rv);
}

static CK_RV check_signature(struct token *token, const struct token_result *result)
{
	struct loaded_key *key = result->key;
	const struct mechanism_facts *facts = mechanism_facts(result->mechanism->mechanism);
	if (facts && facts->result == RESULT_PARAMETER_SET)
		return verify_in_token(token, result);

	CK_RV rv = CKR_OK;
	if (!result_check_get_public_key(key) && may_recover_public_key(key))
		rv = recover_public_key(token, key);
	if (rv != CKR_OK)
		return rv;

	rv = UNCHECKED;
	if (key->public_key)
		rv = translate_verdict(signature_check_kept(key->public_key, &key->verification,
		                                            result->mechanism, result->input,
		                                            result->output));
	if (rv != UNCHECKED)
		return rv;

	if (result->mechanism->mechanism == CKM_EDDSA && !needs_pin(key))
		return result_check_again(token, result);
	return verify_in_token(token, result);
}

CK_RV result_check(struct token *token, const struct token_result *result)
{
	CK_RV rv = UNCHECKED;
	if (object_key_type(result->key->object) == CKK_RSA)
		rv = check_rsa(token, result);
	else if (!result->lacks_input)
		rv = check_signature(token, result);
	return rv == UNCHECKED ? CKR_OK : rv;
}
