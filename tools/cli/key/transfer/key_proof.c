#include "tools/cli/key/transfer/key_proof.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/proof/proof_call.h"
#include "common/messages/bytes.h"
#include "tools/cli/key/public.h"
#include "tools/cli/key/transfer/other_token.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdlib.h>

/* The most public key objects with a key's name that are tried on its signature. */
#define PUBLIC_KEYS_MAX 16

struct key_comparison {
	const struct key_session *source;
	struct proof_key original, copy;

	/* The present call, and its output with each key. */
	struct proof_call call;
	struct buf original_output, copy_output;

	enum key_proof result;

	/* The code with which a token has failed, or CKR_OK. */
	CK_RV failure;
};

static bool is_undecided(const struct key_comparison *comparison)
{
	return comparison->result == KEY_UNPROVED && comparison->failure == CKR_OK;
}

/* Records a failure of a token. Returns true for CKR_OK. */
static bool record_code(struct key_comparison *comparison, CK_RV rv)
{
	if (other_token_is_failure(rv))
		comparison->failure = rv;
	return rv == CKR_OK;
}

static void record_result(struct key_comparison *comparison, bool is_same)
{
	comparison->result = is_same ? KEY_PROVED_SAME : KEY_PROVED_DIFFERENT;
}

/* ---- Attributes */

static bool is_secret(const struct proof_key *key)
{
	return attribute_list_ulong(&key->attributes, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY;
}

static CK_RV read_key(const struct key_session *session, CK_OBJECT_HANDLE handle,
                      struct proof_key *key)
{
	static const CK_ATTRIBUTE_TYPE types[] = {
		CKA_CLASS,
		CKA_KEY_TYPE,
		CKA_ID,
		CKA_LABEL,
		CKA_ENCRYPT,
		CKA_SIGN,
		CKA_DECRYPT,
		CKA_DERIVE,
		CKA_WRAP,
		CKA_ALLOWED_MECHANISMS,
		CKA_ALWAYS_AUTHENTICATE,
		CKA_EXTRACTABLE,
		CKA_VALUE_LEN,
		CKA_PUBLIC_KEY_INFO,
		CKA_MODULUS,
		CKA_PUBLIC_EXPONENT,
		CKA_EC_PARAMS,
		CKA_PRIME,
		CKA_BASE,
	};

	*key = (struct proof_key){ .p11 = session->p11,
		                   .session = session->handle,
		                   .handle = handle,
		                   .pin = session->pin };
	return key_session_read_each(session, handle, KEY_TEMPLATE(types), &key->attributes);
}

/* SoftHSM gives X25519 and X448 keys the type of Edwards' curves. */
static CK_KEY_TYPE find_family(const struct proof_key *key)
{
	CK_KEY_TYPE type = attribute_list_ulong(&key->attributes, CKA_KEY_TYPE, KEY_TYPE_NONE);
	return type == CKK_EC_MONTGOMERY ? CKK_EC_EDWARDS : type;
}

/* Compares an attribute that both keys show with a value other than 0. */
static enum key_proof compare_number(const struct key_comparison *comparison,
                                     CK_ATTRIBUTE_TYPE type)
{
	struct bytes first =
		bytes_skip_zeros(attribute_list_bytes(&comparison->original.attributes, type));
	struct bytes second =
		bytes_skip_zeros(attribute_list_bytes(&comparison->copy.attributes, type));
	if (!first.size || !second.size)
		return KEY_UNPROVED;
	return bytes_equal(first, second) ? KEY_PROVED_SAME : KEY_PROVED_DIFFERENT;
}

/* The length matters because an HMAC does not show zeros at the end of its key. */
static bool has_other_attributes(const struct key_comparison *comparison)
{
	return find_family(&comparison->original) != find_family(&comparison->copy) ||
	       compare_number(comparison, CKA_VALUE_LEN) == KEY_PROVED_DIFFERENT ||
	       compare_number(comparison, CKA_MODULUS) == KEY_PROVED_DIFFERENT;
}

/* ---- Signatures that differ each time
 *
 * A public key is only a claim, so it counts only if it verifies one of the two signatures. */

static void judge_verdicts(struct key_comparison *comparison, enum signature_verdict first,
                           enum signature_verdict second)
{
	bool are_checked = first != SIGNATURE_UNCHECKED && second != SIGNATURE_UNCHECKED;
	if (are_checked && (first == SIGNATURE_RIGHT || second == SIGNATURE_RIGHT))
		record_result(comparison, first == second);
}

static void verify_on_host(struct key_comparison *comparison, const struct proof_key *owner)
{
	const struct proof_call *call = &comparison->call;
	EVP_PKEY *key = public_key_decode(&owner->attributes);

	judge_verdicts(comparison,
	               proof_call_check(call, key, bytes_of_buf(&comparison->original_output)),
	               proof_call_check(call, key, bytes_of_buf(&comparison->copy_output)));
	EVP_PKEY_free(key);
}

static enum signature_verdict verify_with_object(struct key_comparison *comparison,
                                                 CK_OBJECT_HANDLE key, const struct buf *signature)
{
	const struct key_session *session = comparison->source;
	struct proof_call *call = &comparison->call;
	CK_RV rv = session->p11->C_VerifyInit(session->handle, &call->mechanism, key);
	if (rv == CKR_OK)
		rv = session->p11->C_Verify(session->handle, call->input, call->input_size,
		                            signature->data, signature->size);

	if (rv == CKR_SIGNATURE_INVALID || rv == CKR_SIGNATURE_LEN_RANGE)
		return SIGNATURE_WRONG;
	return record_code(comparison, rv) ? SIGNATURE_RIGHT : SIGNATURE_UNCHECKED;
}

/* A key without a label or id is tried with the public keys that have no id either. */
static void verify_in_source(struct key_comparison *comparison)
{
	const Craton__Attribute *link = key_find_link(&comparison->original.attributes);
	struct key_handles found;
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_PUBLIC_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, find_family(&comparison->original)),
		{ CKA_ID, "", 0 },
	};
	if (link)
		template[2] = (CK_ATTRIBUTE){ link->type, link->value.data, link->value.len };

	CK_RV rv = key_slot_find(KEY_SLOT(comparison->source), KEY_TEMPLATE(template), &found);
	record_code(comparison, rv);

	for (size_t i = 0; is_undecided(comparison) && i < found.count && i < PUBLIC_KEYS_MAX; i++)
		judge_verdicts(
			comparison,
			verify_with_object(comparison, found.list[i], &comparison->original_output),
			verify_with_object(comparison, found.list[i], &comparison->copy_output));
	free(found.list);
}

static void verify_signatures(struct key_comparison *comparison)
{
	verify_on_host(comparison, &comparison->copy);
	if (is_undecided(comparison))
		verify_on_host(comparison, &comparison->original);
	if (is_undecided(comparison))
		verify_in_source(comparison);
}

/* ---- Calls */

/* Returns false if the outputs cannot be compared, so that the next mechanism should be tried. */
static bool judge_outputs(struct key_comparison *comparison)
{
	const struct buf *first = &comparison->original_output, *second = &comparison->copy_output;
	const struct proof_call *call = &comparison->call;
	bool is_equal = secret_equal(first->data, first->size, second->data, second->size);
	bool may_be_random = call->use == CKA_SIGN && !is_secret(&comparison->original) &&
	                     call->mechanism.mechanism != CKM_EDDSA;

	/* Outputs of two sizes come from tokens that pad differently. */
	if (first->size < PROOF_OUTPUT_SIZE_MIN ||
	    (is_secret(&comparison->original) && first->size != second->size))
		return false;

	if (!is_equal && call->may_vary)
		return false;

	if (!is_equal && may_be_random)
		verify_signatures(comparison);
	else
		record_result(comparison, is_equal);
	return true;
}

/* The copy comes first, so that the source is used only for a call that the target performs. */
static bool try_method(struct key_comparison *comparison, const struct proof_method *method,
                       EVP_PKEY *public_key)
{
	const struct proof_key *original = &comparison->original, *copy = &comparison->copy;
	struct proof_call *call = &comparison->call;
	if (!proof_method_is_permitted(method, &original->attributes) ||
	    !proof_method_is_permitted(method, &copy->attributes) ||
	    !proof_call_prepare(method, &original->attributes, public_key, NULL, call))
		return false;

	CK_RV rv = proof_call_run(call, copy, &comparison->copy_output);
	if (rv == CKR_OK)
		rv = proof_call_run(call, original, &comparison->original_output);
	bool is_done = record_code(comparison, rv) && judge_outputs(comparison);

	buf_finish(&comparison->original_output);
	buf_finish(&comparison->copy_output);
	return is_done;
}

/* If no public key verifies one pair of signatures, further signatures would not help. */
static void try_methods(struct key_comparison *comparison)
{
	const struct attribute_list *key = &comparison->original.attributes;
	EVP_PKEY *public_key = public_key_decode(key);
	struct proof_walk walk = { .next = 0 };
	bool has_signed = false;

	while (is_undecided(comparison) && proof_walk_next(&walk, key))
		if (!has_signed || walk.method.use != CKA_SIGN)
			has_signed |= try_method(comparison, &walk.method, public_key);
	EVP_PKEY_free(public_key);
}

/*
 * Equal results prove any key. Unequal results count only for a key of a fixed size, such as AES,
 * because tokens encode private keys and pad other secrets differently.
 */
static void compare_wrapped(struct key_comparison *comparison, struct transport *transport)
{
	const struct attribute_list *copy = &comparison->copy.attributes;
	if (!attribute_list_bool(copy, CKA_EXTRACTABLE, false))
		return;

	bool is_equal = false;
	CK_RV rv = transport_compare_wrapped(transport, comparison->original.handle,
	                                     comparison->copy.handle, &is_equal);
	if (record_code(comparison, rv) && (is_equal || key_type_of(copy)->sizes[0]))
		record_result(comparison, is_equal);
}

static void compare_keys(struct key_comparison *comparison, struct transport *transport)
{
	if (has_other_attributes(comparison))
		record_result(comparison, false);

	try_methods(comparison);

	/* Unlike CKA_PUBLIC_KEY_INFO, the modulus is a part of the private key itself. */
	if (is_undecided(comparison))
		comparison->result = compare_number(comparison, CKA_MODULUS);
	if (is_undecided(comparison))
		compare_wrapped(comparison, transport);
}

CK_RV key_proof_compare(struct transport *transport, CK_OBJECT_HANDLE original,
                        CK_OBJECT_HANDLE copy, enum key_proof *out)
{
	struct key_comparison comparison = { .source = transport->source };

	if (record_code(&comparison, read_key(transport->source, original, &comparison.original)) &&
	    record_code(&comparison, read_key(transport->target, copy, &comparison.copy)))
		compare_keys(&comparison, transport);

	attribute_list_finish(&comparison.original.attributes);
	attribute_list_finish(&comparison.copy.attributes);
	ERR_clear_error();
	*out = comparison.result;
	return comparison.failure;
}
