/* Signing, verifying, encrypting and decrypting: borrow the key, check the rules, call the token,
 * and build the reply. The request for random bytes is also handled here. */
#include "node/object/session_copy.h"
#include "node/crypt/crypt.h"
#include "backend/key/use/operate.h"
#include "node/crypt/key_call.h"
#include "node/crypt/multipart.h"
#include "node/crypt/public_copy.h"
#include "node/crypt/resident_use.h"
#include "node/crypt/result.h"
#include "node/crypt/routing.h"
#include "node/health/health.h"
#include "node/request/budget.h"
#include "common/cryptoki/mechanism/mechanism.h"
#include "common/cryptoki/key/parameter_set.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* The number of bytes by which a result may be longer than its input. It covers padding, tags and
 * signatures. For a key with a parameter set, such as ML-DSA, the signature's size is added to it.
 */
#define RESULT_MARGIN 4096
#define MODULUS_SIZE_MAX 2048 /* bytes, of RSA-16384 */
#define AES_BLOCK_SIZE 16

/* Returns the result for a request that has ended with `rv`. If the token has refused the mechanism
 * and other members' tokens have it, this sets a fault that sends the client library to them. That
 * is skipped for a resident key, which exists only in certain members' tokens: the refusal itself
 * makes the library try those members. */
static CK_RV check_mechanism(struct context *context, const Craton__Crypt *crypt, CK_RV rv)
{
	if ((rv != CKR_MECHANISM_INVALID && rv != CKR_FUNCTION_NOT_SUPPORTED) || !crypt->mechanism)
		return rv;
	if (context->resident_key)
		return rv;

	CK_RV offered = mechanism_offered(context, crypt->mechanism, rules_use_of(crypt->kind));
	return offered == CKR_OK ? rv : offered;
}

static const enum counter counters[] = {
	[CRATON__CRYPT_KIND__SIGN] = COUNTER_SIGN,
	[CRATON__CRYPT_KIND__VERIFY] = COUNTER_VERIFY,
	[CRATON__CRYPT_KIND__ENCRYPT] = COUNTER_ENCRYPT,
	[CRATON__CRYPT_KIND__DECRYPT] = COUNTER_DECRYPT,
	[CRATON__CRYPT_KIND__SIGN_RECOVER] = COUNTER_SIGN,
	[CRATON__CRYPT_KIND__VERIFY_RECOVER] = COUNTER_VERIFY,
};

static bool is_known_kind(Craton__CryptKind kind)
{
	return (size_t)kind < sizeof counters / sizeof *counters;
}

CK_RV cipher_body(struct context *context, const CK_MECHANISM *used, struct buf *out)
{
	struct bytes iv;
	if (out->failed)
		return CKR_DEVICE_MEMORY;

	Craton__CryptReply *body = malloc(sizeof *body);
	if (!body)
		return CKR_HOST_MEMORY;
	craton__crypt_reply__init(body);

	/* The reply takes over the buffer's memory. */
	body->data = (ProtobufCBinaryData){ out->size, out->data };
	buf_init(out, 0);
	context->reply->body_case = CRATON__REPLY__BODY_CRYPT;
	context->reply->crypt = body;

	if (!mechanism_new_iv(used, &iv))
		return CKR_OK;
	return wire_set_bytes(&body->iv, iv.data, iv.size) ? CKR_OK : CKR_HOST_MEMORY;
}

/* Decodes the mechanism, borrows the key, and checks that the client may use it in this way. */
static CK_RV take(struct context *context, CK_MECHANISM **mechanism, struct loaded_key **key)
{
	const Craton__Crypt *crypt = context->request->crypt;
	context->mechanism = mechanism_find(crypt->mechanism->type);
	if (!context->mechanism.form) {
		/* This node does not know the mechanism. It may be a vendor's mechanism that only
		 * other members' tokens have. In that case mechanism_offered sets a fault, which
		 * sends the client library to those members. */
		CK_RV offered = mechanism_offered(context, crypt->mechanism,
		                                  rules_use_of(crypt->kind));
		if (offered == CKR_FUNCTION_FAILED)
			return CKR_FUNCTION_FAILED;
	}

	CK_RV rv = mechanism_check_use(crypt->mechanism, rules_use_of(crypt->kind));
	if (rv == CKR_OK)
		rv = mechanism_take(context, crypt->mechanism, NULL, mechanism);
	if (rv == CKR_OK)
		rv = key_borrow(context, crypt->key, key);
	if (rv == CKR_OK)
		rv = session_copy_check_use(context, *key, rules_use_of(crypt->kind));
	return rv == CKR_OK ? key_may(context, *key, crypt) : rv;
}

static CK_RV operate_whole(struct context *context, const struct key_call *call,
                           CK_MECHANISM *mechanism, struct loaded_key *key, struct buf *out)
{
	return result_compute(context, &(struct token_operation){ call, mechanism, key, NULL },
	                      out);
}

/* Decrypts in a single part. If the mechanism has padding and the token also offers it without, the
 * token decrypts without padding, and the node checks and removes the padding itself. */
static CK_RV decrypt_whole(struct context *context, const struct key_call *call,
                           CK_MECHANISM *mechanism, struct loaded_key *key, struct buf *out)
{
	CK_MECHANISM plain = { unpad_find_mechanism(mechanism->mechanism), mechanism->pParameter,
		               mechanism->ulParameterLen };
	const Craton__MechanismInfo *info = NULL;
	if (plain.mechanism)
		info = capabilities_find(&context->node->capabilities, plain.mechanism);
	if (!info || !(info->flags & CKF_DECRYPT))
		return operate_whole(context, call, mechanism, key, out);

	CK_RV rv = operate_whole(context, call, &plain, key, out);

	/* A resident key belongs to the token's owner, who may have allowed it only the mechanism
	 * with padding. In that case the token removes the padding. */
	if (rv == CKR_MECHANISM_INVALID && key->resident)
		return operate_whole(context, call, mechanism, key, out);
	if (rv != CKR_OK)
		return rv;

	rv = unpad_remove(out, input_get_facts(call)->block_size);
	context->failure.has_wrong_padding = rv != CKR_OK;
	return rv;
}

/* Verifies with CKM_RSA_X_509, after padding short data with leading zeros to the size of the
 * modulus. Without that, some tokens compare only as many bytes as they are given, and so accept
 * any signature of empty data. */
static CK_RV verify_raw_rsa(struct context *context, const struct key_call *call,
                            CK_MECHANISM *mechanism, struct loaded_key *key, struct buf *out)
{
	uint8_t number[MODULUS_SIZE_MAX] = { 0 };
	struct key_call padded = *call;
	size_t size = key_modulus_size(&call->key);

	if (call->data.size < size && size <= sizeof number) {
		if (call->data.size)
			memcpy(number + size - call->data.size, call->data.data, call->data.size);
		padded.data = (struct bytes){ number, size };
	}

	return operate_whole(context, &padded, mechanism, key, out);
}

static bool lacks_end_of_block(const struct key_call *call)
{
	CK_MECHANISM_TYPE type = call->row.type;
	bool is_stream = type == CKM_AES_CTR || type == CKM_AES_CFB128 || type == CKM_AES_OFB;
	return is_stream && call->data.size % AES_BLOCK_SIZE != 0;
}

/* Runs AES in CTR, CFB or OFB mode on input that ends inside a block. A TPM's module refuses such
 * input at the end of an operation. It would buffer it in a middle part, but Craton's client
 * library sends each part as an operation of its own. So the node fills the last block with zeros
 * and cuts the output to size. That is safe in these modes, because no byte of output depends on
 * later input. */
static CK_RV run_whole_blocks(struct context *context, const struct key_call *call,
                              CK_MECHANISM *mechanism, struct loaded_key *key, struct buf *out)
{
	static const uint8_t zeros[AES_BLOCK_SIZE];
	size_t added = AES_BLOCK_SIZE - call->data.size % AES_BLOCK_SIZE;
	struct buf input;
	buf_init(&input, call->data.size + added);
	buf_add(&input, call->data.data, call->data.size);
	buf_add(&input, zeros, added);

	struct key_call filled = *call;
	filled.data = bytes_of_buf(&input);
	CK_RV rv = input.failed ? CKR_HOST_MEMORY
	                        : operate_whole(context, &filled, mechanism, key, out);
	if (rv == CKR_OK && out->size == input.size) {
		out->size -= added;
		secret_wipe(out->data + out->size, added);
	}

	buf_finish(&input);
	return rv;
}

static CK_RV perform_whole(struct context *context, const struct key_call *call,
                           CK_MECHANISM *mechanism, struct loaded_key *key, struct buf *out)
{
	if (key->is_in_second_token && lacks_end_of_block(call))
		return run_whole_blocks(context, call, mechanism, key, out);
	if (call->use == CKF_DECRYPT)
		return decrypt_whole(context, call, mechanism, key, out);
	if (call->use == CKF_VERIFY && mechanism->mechanism == CKM_RSA_X_509)
		return verify_raw_rsa(context, call, mechanism, key, out);
	return operate_whole(context, call, mechanism, key, out);
}

static CK_RV check_result(struct context *context, const struct key_call *call,
                          CK_MECHANISM *mechanism, struct loaded_key *key, const struct buf *out)
{
	const struct token_result result = {
		.kind = context->request->crypt->kind,
		.mechanism = mechanism,
		.key = key,
		.input = call->data,
		.output = bytes_of_buf(out),
	};

	bool is_verified = false;
	CK_RV rv = key->resident ? resident_check_result(context, &result, &is_verified) : CKR_OK;
	if (rv != CKR_OK || is_verified)
		return rv;
	if (result_choose_check(context, call) != CHECK_PUBLICLY)
		return CKR_OK;

	rv = result_check(context->node->token, &result);
	return result_judge(context, call, &(struct call_keys){ &key, 1, mechanism }, rv);
}

static CK_RV run_in_token(struct context *context, const struct key_call *call,
                          CK_MECHANISM *mechanism, struct loaded_key *key, struct buf *out)
{
	struct route route;
	CK_RV rv = routing_check(context, call, mechanism, &route);
	if (rv != CKR_OK)
		return rv;

	rv = perform_whole(context, call, mechanism, key, out);
	if (rv != CKR_OK) {
		rv = result_judge(context, call, &(struct call_keys){ &key, 1, mechanism }, rv);
		return routing_pass_on(context, &route, rv);
	}

	return check_result(context, call, mechanism, key, out);
}

static CK_RV run(struct context *context, CK_MECHANISM *mechanism, struct loaded_key *key)
{
	const Craton__Crypt *crypt = context->request->crypt;
	struct key_call call = key_call_make(context, rules_use_of(crypt->kind), crypt->mechanism,
	                                     key, NULL);
	call.data = (struct bytes){ crypt->data.data, crypt->data.len };
	call.signature = (struct bytes){ crypt->signature.data, crypt->signature.len };

	struct buf out;
	const struct parameter_set *set = key_call_find_set(&call);
	buf_init(&out, crypt->data.len + RESULT_MARGIN + (set ? set->signature_size : 0));

	CK_RV rv = key_call_admit(context, &call);
	if (rv == CKR_OK) {
		rv = run_in_token(context, &call, mechanism, key, &out);
		if (rv != CKR_OK && public_copy_may_serve(context, &call, rv))
			rv = public_copy_serve(context, &call, mechanism, rv, &out);
	}
	if (rv == CKR_OK)
		rv = cipher_body(context, mechanism, &out);
	if (rv == CKR_OK && key->resident)
		resident_add_holders(context, key);

	buf_finish(&out);
	return rv;
}

/* Handles the stage TRY, which only asks whether the token accepts the key and the mechanism. The
 * operation is begun and ended at once. */
static CK_RV try_on_token(struct context *context, CK_MECHANISM *mechanism, struct loaded_key *key)
{
	const Craton__Crypt *crypt = context->request->crypt;
	struct key_call call = key_call_make(context, rules_use_of(crypt->kind), crypt->mechanism,
	                                     key, NULL);
	call.is_unfinished = true;

	CK_RV rv = key_call_admit(context, &call);
	if (rv != CKR_OK)
		return rv;

	rv = routing_check(context, &call, mechanism, NULL);
	if (rv == CKR_OK) {
		rv = parts_try(context->node->token, crypt->kind, mechanism, key);
		rv = key_call_judge(context, &call, &(struct call_keys){ &key, 1, mechanism }, rv);
	}
	if (public_copy_may_serve(context, &call, rv))
		rv = public_copy_serve(context, &call, mechanism, rv, NULL);
	if (rv != CKR_OK)
		return rv;

	return REPLY_BODY(context->reply, CRYPT, crypt) ? CKR_OK : CKR_HOST_MEMORY;
}

/* Handles the stages WHOLE and TRY (`is_trial`), which borrow the key for one request only. */
static CK_RV run_with_key(struct context *context, bool is_trial)
{
	struct loaded_key *key = NULL;
	CK_MECHANISM *mechanism = NULL;
	CK_RV rv = take(context, &mechanism, &key);
	if (rv == CKR_OK) {
		assert(key);
		if (is_trial)
			rv = try_on_token(context, mechanism, key);
		else
			rv = run(context, mechanism, key);
	}

	key_cache_return(context->node->key_cache, key);
	free(mechanism);
	return rv;
}

/* ---- Multi-part operations */

static CK_RV go_on(struct context *context)
{
	struct multipart *multipart = context->client->multipart;
	struct buf out;
	bool more;
	if (!multipart)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "no multi-part operation is open on this connection");

	/* Output that does not fit into a reply gives CKR_DEVICE_MEMORY. */
	buf_init(&out, FRAME_SIZE_MAX - RESULT_MARGIN);
	CK_RV rv = multipart_go_on(context, multipart, &out, &more);
	if (rv == CKR_OK)
		rv = cipher_body(context, multipart_mechanism(multipart), &out);
	if (rv == CKR_OK)
		context->reply->crypt->more = more;
	buf_finish(&out);

	/* Keep the operation open if the node is about to retry this part after a token error. */
	if (context->failure.is_repeat_due && context->failure.is_bound)
		return rv;
	if (rv != CKR_OK || (context->request->crypt->stage == CRATON__CRYPT_STAGE__LAST && !more))
		crypt_give_up(context->node, context->client);
	return rv;
}

static CK_RV begin(struct context *context)
{
	struct loaded_key *key = NULL;
	CK_MECHANISM *mechanism = NULL;
	CK_RV rv = take(context, &mechanism, &key);
	if (rv == CKR_OK)
		rv = multipart_begin(context, key, mechanism, &context->client->multipart);
	if (rv == CKR_OK)
		return go_on(context);

	key_cache_return(context->node->key_cache, key);
	free(mechanism);
	return rv;
}

void crypt_give_up(struct node *node, struct client *client)
{
	multipart_end(node->multiparts, client->multipart);
	client->multipart = NULL;
}

bool crypt_is_part(const Craton__Request *request)
{
	return request->body_case == CRATON__REQUEST__BODY_CRYPT &&
	       (request->crypt->stage == CRATON__CRYPT_STAGE__PART ||
	        request->crypt->stage == CRATON__CRYPT_STAGE__LAST);
}

/* ---- The request handlers */

static CK_RV answer(struct context *context)
{
	switch (context->request->crypt->stage) {
	case CRATON__CRYPT_STAGE__WHOLE:
		return run_with_key(context, false);
	case CRATON__CRYPT_STAGE__FIRST:
		return begin(context);
	case CRATON__CRYPT_STAGE__PART:
	case CRATON__CRYPT_STAGE__LAST:
		return go_on(context);
	case CRATON__CRYPT_STAGE__TRY:
		return run_with_key(context, true);
	default:
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "unknown stage of a multi-part operation");
	}
}

CK_RV answer_crypt(struct context *context)
{
	const Craton__Crypt *crypt = context->request->crypt;
	if (!is_known_kind(crypt->kind) || (!crypt->mechanism && !crypt_is_part(context->request)))
		return context_fail(
			context, CRATON__FAULT__FAULT_MALFORMED,
			"the request has no mechanism, or an unknown kind of operation");

	CK_RV rv = answer(context);
	rv = check_mechanism(context, crypt, rv);

	bool is_end = crypt->stage == CRATON__CRYPT_STAGE__WHOLE ||
	              crypt->stage == CRATON__CRYPT_STAGE__LAST;
	if (is_end && (rv == CKR_OK || rv == CKR_SIGNATURE_INVALID))
		count_one(&context->node->counters, counters[crypt->kind]);
	return rv;
}

#define RANDOM_SIZE_MAX (1u << 20) /* the most bytes that one request may ask for */

CK_RV answer_random(struct context *context)
{
	uint32_t size = context->request->random->size;
	if (size > RANDOM_SIZE_MAX)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "a request may ask for at most %u random bytes",
		                    RANDOM_SIZE_MAX);

	CK_RV rv = size > CLAIM_FREE_SIZE ? context_claim_memory(context, size) : CKR_OK;
	if (rv != CKR_OK)
		return rv;

	Craton__RandomReply *body = REPLY_BODY(context->reply, RANDOM, random);
	if (!body)
		return CKR_HOST_MEMORY;
	uint8_t *bytes = malloc(size ? size : 1);
	if (!bytes)
		return CKR_HOST_MEMORY;
	body->data = (ProtobufCBinaryData){ size, bytes };

	count_one(&context->node->counters, COUNTER_RANDOM);
	struct repeats *repeats = health_get_repeats(context->node->health);
	rv = repeats_draw_random(repeats, context->node->token, bytes, size);
	if (rv == CKR_OK && domain_checks_results(context->node->domain))
		rv = repeats_confirm_random(repeats, context->node->token, size);
	if (rv == CKR_OK)
		return CKR_OK;

	reply_drop_body(context->reply);
	return context_check_rv(context, rv);
}
