#include "node/crypt/option_check.h"
#include "backend/key/resident/source_key.h"
#include "backend/survey/option_trial.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/base/log/log.h"
#include "node/agreement/agreement.h"
#include "node/crypt/key_call.h"
#include "node/resident/residents.h"
#include "store/level.h"

/* An option is an optional field of a mechanism's parameter, such as an OAEP label. The node tests
 * whether the token ignores options, and keeps the results in one atomic word. The low 16 bits are
 * the options that have been tested, and the high 16 bits those that the token has ignored. */
#define IGNORED_SHIFT 16

static bool refuses_parameter(CK_RV rv)
{
	return rv == CKR_MECHANISM_PARAM_INVALID || rv == CKR_ARGUMENTS_BAD;
}

static CK_RV run_trial(struct context *context, const struct key_call *call,
                       const struct loaded_key *resident, struct option_trial *trial)
{
	struct node *node = context->node;
	if (!resident)
		return option_try_public_key(trial, &call->key);

	/* The trial is a test operation with the real key. The token's own log shows it as a use of
	 * that key, so the node's audit trail counts it too. A trial whose parameter the token
	 * refuses is not counted, because it is repeated for every call with that parameter. */
	CK_RV rv = option_try_resident_key(trial, resident);
	if (!refuses_parameter(rv))
		residents_count_proof(node->residents, resident->object->slot,
		                      &resident->object->id, &call->key, rv);
	return rv;
}

static bool opens_with_secret_key(const struct key_call *call)
{
	return attribute_list_ulong(&call->key, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY &&
	       call->use & (CKF_DECRYPT | CKF_UNWRAP);
}

static atomic_uint *find_results(const struct context *context, const struct key_call *call,
                                 const struct loaded_key *resident)
{
	if (!resident)
		return agreement_get_option_results(context->node->agreement);

	struct option_results *results = source_key_get_option_results(resident->resident);
	if (opens_with_secret_key(call))
		return &results->secret_decrypt;
	if (call->use != CKF_UNWRAP)
		return &results->crypt;
	if (call->row.type == CKM_RSA_AES_KEY_WRAP)
		return &results->rsa_aes_unwrap;
	return &results->oaep_unwrap;
}

/* Sets *is_ignored if the token ignores an optional field of the call's parameter, such as an OAEP
 * label. If no earlier result is stored, it runs a trial (a test operation) with the `resident`
 * key, or with a public key if `resident` is NULL. Returns the token's code if that trial fails. */
static CK_RV try_options(struct context *context, const struct key_call *call, CK_FLAGS use,
                         const struct loaded_key *resident, bool *is_ignored)
{
	unsigned options = option_list_for_use(call->wire, call->use);
	atomic_uint *results = find_results(context, call, resident);
	unsigned known = atomic_load(results);
	*is_ignored = known >> IGNORED_SHIFT & options;
	if (*is_ignored || !(options & ~known))
		return CKR_OK;

	struct option_trial trial = {
		.domain = context->node->domain,
		.cache = context->node->key_cache,
		.mechanism = call->wire,
		.use = use,
	};
	CK_RV rv = run_trial(context, call, resident, &trial);
	*is_ignored = trial.ignored != 0;
	if (trial.is_for_this_call_only)
		return rv;

	unsigned tried = rv == CKR_OK ? options : trial.ignored;
	atomic_fetch_or(results, tried | trial.ignored << IGNORED_SHIFT);
	if (trial.ignored)
		log_warn("node", "token ignores a parameter mechanism=%s slot=%u",
		         mechanism_name(call->row.type), context->request->slot);
	return rv;
}

static CK_RV refuse_option(struct context *context)
{
	context->failure.is_refused = true;
	return CKR_MECHANISM_PARAM_INVALID;
}

/* ---- Public keys */

/* Returns the operation (a CKF_ flag) with which to test whether the token obeys the call's
 * parameter, or 0 if no test is needed. A mechanism that the node has tested at its start (the
 * survey) needs none. The exception is EdDSA, because the survey may have used only one of its
 * curves. */
static CK_FLAGS choose_public_use(const struct context *context, const struct key_call *call)
{
	if (call->row.type != CKM_EDDSA && key_call_is_surveyed(context, call))
		return 0;

	bool is_pss = call->wire->parameter_case == CRATON__MECHANISM__PARAMETER_PSS;
	if (is_pss || call->row.type == CKM_EDDSA)
		return call->use & CKF_VERIFY;
	return call->row.type == CKM_RSA_PKCS_OAEP ? call->use & CKF_ENCRYPT : 0;
}

/* Refuses a call with a public key if a test operation shows that the token ignores a field of the
 * parameter. If the token refuses that test, the real call goes ahead and gets the token's own
 * code. */
CK_RV option_check_public_key(struct context *context, const struct key_call *call)
{
	CK_FLAGS use = choose_public_use(context, call);
	if (!use)
		return CKR_OK;

	bool is_ignored;
	CK_RV rv = try_options(context, call, use, NULL, &is_ignored);
	if (is_ignored)
		return refuse_option(context);
	return answer_is_transient(rv) ? context_check_rv(context, rv) : CKR_OK;
}

/* ---- Resident keys */

/* Returns the operation (a CKF_ flag) with which to test whether the token obeys the call's
 * parameter, or 0 for no test. */
static CK_FLAGS choose_resident_use(const struct key_call *call)
{
	switch (call->wire->parameter_case) {
	case CRATON__MECHANISM__PARAMETER_EDDSA:
	case CRATON__MECHANISM__PARAMETER_PSS:
		return CKF_SIGN;
	case CRATON__MECHANISM__PARAMETER_OAEP:
	case CRATON__MECHANISM__PARAMETER_RSA_AES:
		return call->use;
	case CRATON__MECHANISM__PARAMETER_RAW:
	case CRATON__MECHANISM__PARAMETER_GCM:
		return attribute_list_bool(&call->key, CKA_ENCRYPT, false) ? CKF_ENCRYPT : 0;
	default:
		return 0;
	}
}

/* Runs a trial (a test operation) with the resident key, to see whether the token obeys the call's
 * parameter. The trial differs from the real call: it unwraps with a template of its own, and with
 * a secret key it encrypts even if the call decrypts. A token that refuses the trial because of
 * such a difference may still serve the call. So the call goes ahead, and the trial is not
 * repeated. */
static CK_RV try_resident_options(struct context *context, const struct key_call *call,
                                  CK_FLAGS use, bool *is_ignored)
{
	const struct loaded_key *key = context->resident_key;
	CK_RV rv = try_options(context, call, use, key, is_ignored);

	bool refuses_template = rv == CKR_TEMPLATE_INCONSISTENT || rv == CKR_TEMPLATE_INCOMPLETE ||
	                        rv == CKR_ATTRIBUTE_VALUE_INVALID;
	bool can_decrypt = call->row.type == CKM_RSA_PKCS_OAEP &&
	                   attribute_list_bool(&call->key, CKA_DECRYPT, false);
	if (refuses_template && can_decrypt)
		return try_options(context, call, CKF_DECRYPT, key, is_ignored);

	bool refuses_encryption = use == CKF_ENCRYPT && call->use != use && answer_is_refusal(rv);
	if (!refuses_template && !refuses_encryption)
		return rv;

	/* Record the options as tried, unless the token has refused the parameter: one malformed
	 * parameter must not exempt later calls from the trial. */
	if (!refuses_parameter(rv))
		atomic_fetch_or(find_results(context, call, key),
		                option_list_for_use(call->wire, call->use));
	return CKR_OK;
}

/* Returns true if the call's input may be a ciphertext that a release up to 0.5.0 made on a token
 * that ignored a field of the parameter. Such ciphertexts must still decrypt. */
static bool allow_old_format(struct context *context, const struct key_call *call)
{
	uint32_t founded;
	enum err err = directory_read_founding_level(context->node->directory, &founded);
	if (err != ERR_OK || founded >= OLD_FORMAT_LEVEL)
		return false;

	/* A release up to 0.5.0 may have encrypted with this secret key on this same token. */
	if (opens_with_secret_key(call))
		return true;

	/* The call uses a private key, so an old ciphertext was made by the node's own token, with
	 * the public key. If the node has not tested OAEP at its start (the survey), it must test
	 * now whether that token ignores the field. */
	bool is_ignored = false;
	if (call->row.type == CKM_RSA_PKCS_OAEP && !key_call_is_surveyed(context, call))
		try_options(context, call, CKF_ENCRYPT, NULL, &is_ignored);
	return is_ignored;
}

static CK_RV judge_trial(struct context *context, const struct key_call *call,
                         CK_MECHANISM *mechanism, CK_RV rv)
{
	/* Casting away the const is safe, because key_call_judge only reads the key. */
	struct loaded_key *key = (struct loaded_key *)(uintptr_t)context->resident_key;
	return key_call_judge(context, call, &(struct call_keys){ &key, 1, mechanism }, rv);
}

CK_RV option_check_resident_key(struct context *context, const struct key_call *call,
                                CK_MECHANISM *mechanism, bool *opens_only_old_format)
{
	*opens_only_old_format = false;
	CK_FLAGS use = choose_resident_use(call);
	if (!use)
		return CKR_OK;

	bool is_ignored;
	CK_RV rv = try_resident_options(context, call, use, &is_ignored);
	if ((is_ignored || answer_is_refusal(rv)) && allow_old_format(context, call)) {
		*opens_only_old_format = is_ignored;
		return CKR_OK;
	}
	if (is_ignored)
		return refuse_option(context);

	/* If the token refuses to unwrap the node's test value, that proves nothing, so the real
	 * call goes ahead. The token may have a format of its own for wrapped keys, which the node
	 * cannot produce. */
	if (use == CKF_UNWRAP && answer_is_refusal(rv))
		return CKR_OK;

	return judge_trial(context, call, mechanism, rv);
}

/* Returns a hash of the OAEP parameter. It is never 0, which marks an unused cache entry. */
static uint64_t hash_oaep(const Craton__OaepParameter *oaep)
{
	const struct bytes parts[] = {
		{ &oaep->hash, sizeof oaep->hash },
		{ &oaep->mgf, sizeof oaep->mgf },
		bytes_of_field(oaep->label),
	};
	uint8_t digest[SHA256_SIZE];
	sha256(parts, COUNT(parts), digest);
	return canonical_get(digest) | UINT64_C(1) << 63;
}

CK_RV option_check_opening(struct context *context, const struct key_call *call,
                           CK_MECHANISM *mechanism)
{
	const struct loaded_key *key = context->resident_key;
	struct option_results *results = source_key_get_option_results(key->resident);
	uint64_t hash = hash_oaep(call->wire->oaep);
	_Atomic uint64_t *known = &results->opened[hash % COUNT(results->opened)];
	if (*known == hash)
		return CKR_OK;

	struct option_trial trial = {
		.domain = context->node->domain,
		.cache = context->node->key_cache,
		.mechanism = call->wire,
		.use = CKF_DECRYPT,
	};
	CK_RV rv = run_trial(context, call, key, &trial);
	if (trial.ignored || trial.is_for_this_call_only)
		return refuse_option(context);
	if (rv == CKR_OK) {
		*known = hash;
		return CKR_OK;
	}

	rv = judge_trial(context, call, mechanism, rv);
	bool has_failed = context->reply->fault != CRATON__FAULT__FAULT_NONE ||
	                  answer_is_transient(rv);
	return has_failed ? rv : refuse_option(context);
}
