#include "node/crypt/result.h"
#include "backend/key/check/twice.h"
#include "backend/key/resident/source_key.h"
#include "backend/key/wrap.h"
#include "backend/selftest/reversal.h"
#include "backend/token/answer.h"
#include "common/cryptoki/arithmetic/rsa_block.h"
#include "common/cryptoki/arithmetic/rsa_padding.h"
#include "common/messages/bytes.h"
#include "node/crypt/resident_use.h"
#include <stdlib.h>
#include <string.h>

/* The most times that the token is asked for an RSA ciphertext of full length. */
#define FULL_LENGTH_TRIES 4

/* AES key wrap works on blocks of this many bytes, and adds one. */
#define WRAP_BLOCK_SIZE 8

/* ---- The choice */

/* Returns true for the results of an RSA private key that can reveal the key if they are wrong. */
static bool may_reveal_key(const struct key_call *call)
{
	bool decrypts_raw = call->use == CKF_DECRYPT && call->row.type == CKM_RSA_X_509;
	return (decrypts_raw || call->use & (CKF_SIGN | CKF_SIGN_RECOVER)) &&
	       attribute_list_ulong(&call->key, CKA_KEY_TYPE, KEY_TYPE_NONE) == CKK_RSA;
}

/* Some tokens answer a wrong padding of PKCS #1 v1.5 with random bytes, so a comparison would be a
 * padding oracle. */
static enum check_method choose_for_private_key(const struct key_call *call)
{
	if (call->use != CKF_DECRYPT)
		return CHECK_PUBLICLY;
	if (call->row.type == CKM_RSA_PKCS ||
	    attribute_list_bool(&call->key, CKA_ALWAYS_AUTHENTICATE, false))
		return CHECK_NOTHING;
	return CHECK_TWICE;
}

static enum check_method choose_for_public_key(const struct key_call *call)
{
	if (call->use == CKF_ENCRYPT && !digest_host_policy())
		return CHECK_IN_SOFTWARE;
	if (call->use == CKF_VERIFY_RECOVER || call->row.type == CKM_RSA_X_509)
		return CHECK_TWICE;
	return CHECK_FORM;
}

enum check_method result_choose_check(const struct context *context, const struct key_call *call)
{
	if (may_reveal_key(call))
		return CHECK_PUBLICLY;

	/* An unknown mechanism may be random or stateful. */
	if (call->use == CKF_VERIFY || !call->row.facts ||
	    !domain_checks_results(context->node->domain))
		return CHECK_NOTHING;

	switch (attribute_list_ulong(&call->key, CKA_CLASS, CKO_SECRET_KEY)) {
	case CKO_PRIVATE_KEY:
		return choose_for_private_key(call);
	case CKO_PUBLIC_KEY:
		return choose_for_public_key(call);
	default:
		return CHECK_TWICE;
	}
}

/* ---- One computation */

struct computation {
	struct node *node;
	struct token_operation operation;
	Craton__CryptKind kind;

	/* True if it may use a session on which C_SignInit was called in advance. */
	bool may_use_preinit;

	/* The connection's last signature. It is NULL for a second computation. */
	struct preinit_last *last;
};

/* A retry after a failure uses no preinitialised session, because the token may have lost those
 * too. Neither does a key in the node's second token. */
static struct computation describe_computation(struct context *context,
                                               const struct token_operation *operation)
{
	return (struct computation){
		.node = context->node,
		.operation = *operation,
		.kind = operation->target ? CRATON__CRYPT_KIND__ENCRYPT
		                          : context->request->crypt->kind,
		.may_use_preinit = !context->failure.repeats && !operation->key->is_in_second_token,
		.last = &context->client->last_signature,
	};
}

static CK_RV compute_once(const void *context, struct buf *out)
{
	const struct computation *computation = context;
	const struct token_operation *operation = &computation->operation;
	const struct key_call *call = operation->call;
	struct node *node = computation->node;

	if (operation->target)
		return wrap_key(node->domain, operation->mechanism, operation->key,
		                operation->target, out);
	if (computation->may_use_preinit)
		return preinit_operate(node->preinit, computation->last, computation->kind,
		                       operation->mechanism, operation->key, &call->data,
		                       &call->signature, out);
	return operate(node->token, computation->kind, operation->mechanism, operation->key,
	               call->data.data, call->data.size, call->signature.data, call->signature.size,
	               out);
}

/* ---- Twice */

CK_RV result_copy_mechanism(const struct key_call *call, const CK_MECHANISM *mechanism,
                            CK_MECHANISM **out)
{
	CK_RV rv = mechanism_from_wire(call->row, call->wire, false, NULL, out);
	if (rv == CKR_OK)
		(*out)->mechanism = mechanism->mechanism;
	return rv;
}

bool result_has_own_iv(const struct key_call *call, const CK_MECHANISM *mechanism)
{
	struct bytes iv;
	return call->use & (CKF_ENCRYPT | CKF_WRAP) && mechanism_new_iv(mechanism, &iv);
}

static CK_RV reverse_operation(const struct computation *computation, struct bytes result)
{
	const struct token_operation *operation = &computation->operation;
	struct domain *domain = computation->node->domain;
	if (operation->target)
		return reversal_check_wrapped(domain, operation->mechanism, operation->key,
		                              operation->target, result);
	return reversal_check_ciphertext(domain, operation->mechanism, operation->key,
	                                 operation->call->data, result);
}

/* Returns the job of a second computation. Kinds of call that may differ in speed have their own
 * timers, so that a fast one does not wait for a thread because of a slow one. */
static struct overlap describe_job(const struct computation *computation)
{
	static struct job_timer timers[2][2][2];
	const struct token_operation *operation = &computation->operation;
	const struct loaded_key *key = operation->key;
	bool is_rsa = operation->call->row.facts->key_type == CKK_RSA;
	bool is_large = operation->call->data.size > JOB_LARGE_INPUT_SIZE;

	struct overlap job = { .timer = &timers[key->is_in_second_token][is_rsa][is_large] };
	if (key->is_in_second_token)
		job.queue = source_key_get_found(key->resident)->source->queue;
	return job;
}

static CK_RV compute_twice(const struct computation *first, struct buf *out)
{
	const struct key_call *call = first->operation.call;
	struct computation again = *first;
	again.last = NULL;
	CK_RV rv = result_copy_mechanism(call, first->operation.mechanism,
	                                 &again.operation.mechanism);
	if (rv != CKR_OK)
		return rv;

	struct second_result second = {
		.compute = compute_once,
		.context = &again,
		.overlap = describe_job(first),
	};
	twice_begin(&second, key_cache_background(first->node->key_cache), out->size_max);

	rv = compute_once(first, out);
	if (rv == CKR_OK && result_has_own_iv(call, first->operation.mechanism))
		rv = reverse_operation(first, bytes_of_buf(out));
	else if (rv == CKR_OK)
		rv = twice_compare(&second, bytes_of_buf(out));

	twice_finish(&second);
	free(again.operation.mechanism);
	return rv;
}

/* ---- Results for a public key */

static bool is_in_range(struct bytes modulus, const uint8_t *number)
{
	struct bytes digits = bytes_skip_zeros((struct bytes){ number, modulus.size });
	return digits.size > 1 && memcmp(number, modulus.data, modulus.size) < 0;
}

/* The mechanisms that wrap by a temporary AES key put a part for the recipient before the wrapped
 * key: an RSA ciphertext, or a point with at least one coordinate. */
static bool has_right_form(const struct key_call *call, struct bytes result)
{
	struct bytes modulus = rsa_numbers_of(&call->key).modulus;
	size_t wrapped_size_min = attribute_list_ulong(&call->other, CKA_VALUE_LEN, 0) +
	                          WRAP_BLOCK_SIZE;
	if (!modulus.size)
		return result.size > key_order_size(&call->key) + wrapped_size_min;
	if (result.size < modulus.size || !is_in_range(modulus, result.data))
		return false;

	size_t rest = result.size - modulus.size;
	if (call->row.type != CKM_RSA_AES_KEY_WRAP)
		return rest == 0;
	return rest >= wrapped_size_min && rest % WRAP_BLOCK_SIZE == 0;
}

/* Some tokens drop the leading zeros of an RSA ciphertext, which then looks like one that was cut
 * short. The padding is random, so the token is asked for another. */
static CK_RV compute_well_formed(const struct computation *computation, struct buf *out)
{
	const struct key_call *call = computation->operation.call;
	size_t modulus_size = rsa_numbers_of(&call->key).modulus.size;

	for (int i = 0; i < FULL_LENGTH_TRIES; i++) {
		buf_reset(out);
		CK_RV rv = compute_once(computation, out);
		if (rv != CKR_OK || has_right_form(call, bytes_of_buf(out)))
			return rv;
		if (out->size >= modulus_size)
			break;
	}
	return CKR_WRONG_RESULT;
}

/* Returns false if OpenSSL refuses the key, the parameter or the data. */
static bool encrypt_in_software(const struct token_operation *operation, uint8_t *out, size_t *size)
{
	EVP_PKEY *key = result_check_get_public_key(operation->key);
	struct bytes data = operation->call->data;
	if (operation->mechanism->mechanism != CKM_RSA_X_509)
		return rsa_padding_encrypt(key, operation->mechanism, data, out, size);

	uint8_t block[RSA_BLOCK_SIZE_MAX] = { 0 };
	size_t block_size = key_modulus_size(&operation->call->key);
	if (block_size > sizeof block || data.size > block_size)
		return false;
	if (data.size)
		memcpy(block + block_size - data.size, data.data, data.size);

	bool is_done = rsa_padding_encrypt(key, operation->mechanism,
	                                   (struct bytes){ block, block_size }, out, size);
	secret_wipe(block, block_size);
	return is_done;
}

/* The token still encrypts, and its result is dropped. A key or parameter that it refuses therefore
 * stays refused, so the slot makes no ciphertext that no member can decrypt. */
static CK_RV compute_in_software(const struct computation *computation, struct buf *out)
{
	uint8_t ciphertext[RSA_BLOCK_SIZE_MAX];
	size_t size = sizeof ciphertext;
	if (!encrypt_in_software(&computation->operation, ciphertext, &size)) {
		if (computation->operation.call->row.type == CKM_RSA_X_509)
			return compute_twice(computation, out);
		return compute_well_formed(computation, out);
	}

	CK_RV rv = compute_once(computation, out);
	if (rv != CKR_OK)
		return rv;

	buf_reset(out);
	buf_add(out, ciphertext, size);
	return CKR_OK;
}

/* ---- Any call */

CK_RV result_compute(struct context *context, const struct token_operation *operation,
                     struct buf *out)
{
	const struct computation computation = describe_computation(context, operation);
	enum check_method method = result_choose_check(context, operation->call);
	if (operation->call->use == CKF_SIGN)
		computation.last->is_made_twice = method == CHECK_TWICE;

	switch (method) {
	case CHECK_TWICE:
		return compute_twice(&computation, out);
	case CHECK_IN_SOFTWARE:
		return compute_in_software(&computation, out);
	case CHECK_FORM:
		return compute_well_formed(&computation, out);
	default:
		return compute_once(&computation, out);
	}
}

/* Returns true if the client may have chosen numbers of this asymmetric key that do not fit
 * together, so that a wrong result need not be the token's fault. That applies to an imported key,
 * and also to a generated DSA key, whose group comes from the client. */
static bool may_be_inconsistent(const struct attribute_list *key)
{
	if (attribute_list_ulong(key, CKA_CLASS, CKO_SECRET_KEY) == CKO_SECRET_KEY)
		return false;
	return !attribute_list_bool(key, CKA_LOCAL, false) || attribute_list_get(key, CKA_PRIME);
}

CK_RV result_judge(struct context *context, const struct key_call *call,
                   const struct call_keys *keys, CK_RV rv)
{
	if (rv == CKR_WRONG_RESULT && keys->list[0]->resident)
		return resident_reject_result(context, keys->list[0]);

	if (rv == CKR_WRONG_RESULT)
		context->failure.has_imported_key = may_be_inconsistent(&call->key);
	return key_call_judge(context, call, keys, rv);
}
