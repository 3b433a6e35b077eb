#include "node/crypt/option_check.h"
#include "backend/key/resident/source_key.h"
#include "backend/survey/option_trial.h"
#include "backend/token/answer.h"
#include "common/base/log/log.h"
#include "node/agreement/agreement.h"
#include "node/crypt/key_call.h"
#include "node/resident/residents.h"
#include "store/level.h"

/* The results of trials are one atomic word. Its low half has the options that were tried, and its
 * high half those that the token has ignored. */
#define IGNORED_SHIFT 16

static CK_RV run_trial(struct context *context, const struct key_call *call,
                       const struct loaded_key *resident, struct option_trial *trial)
{
	struct node *node = context->node;
	if (!resident)
		return option_try_public_key(trial, &call->key);

	/* The token's own log counts this use, so the audit trail does too. */
	CK_RV rv = option_try_resident_key(trial, resident);
	residents_count_proof(node->residents, resident->object->slot, &resident->object->id,
	                      &call->key, rv);
	return rv;
}

static atomic_uint *find_results(const struct context *context, const struct key_call *call,
                                 const struct loaded_key *resident)
{
	if (!resident)
		return agreement_get_option_results(context->node->agreement);

	struct option_results *results = source_key_get_option_results(resident->resident);
	if (call->use != CKF_UNWRAP)
		return &results->crypt;
	if (call->row.type == CKM_RSA_AES_KEY_WRAP)
		return &results->rsa_aes_unwrap;
	return &results->oaep_unwrap;
}

/* Runs a trial unless each of the call's options has a result. It uses the `resident` key, or a
 * public key if that is NULL. Returns the code of a trial that has failed. */
static CK_RV try_options(struct context *context, const struct key_call *call, CK_FLAGS use,
                         const struct loaded_key *resident, bool *is_ignored)
{
	unsigned options = option_list(call->wire);
	atomic_uint *results = find_results(context, call, resident);
	CK_RV rv = CKR_OK;

	if (options & ~atomic_load(results)) {
		struct option_trial trial = {
			.domain = context->node->domain,
			.cache = context->node->key_cache,
			.mechanism = call->wire,
			.use = use,
		};
		rv = run_trial(context, call, resident, &trial);
		unsigned tried = rv == CKR_OK ? options : trial.ignored;
		atomic_fetch_or(results, tried | trial.ignored << IGNORED_SHIFT);
		if (trial.ignored)
			log_warn("node", "token ignores a parameter mechanism=%s slot=%u",
			         mechanism_name(call->row.type), context->request->slot);
	}

	*is_ignored = atomic_load(results) >> IGNORED_SHIFT & options;
	return rv;
}

static CK_RV refuse_option(struct context *context)
{
	context->failure.is_refused = true;
	return CKR_MECHANISM_PARAM_INVALID;
}

/* ---- Public keys */

/* Returns the use with which the call's options are tried, or 0 if they are not. The survey may
 * have covered only one of EdDSA's curves. */
static CK_FLAGS choose_public_use(const struct context *context, const struct key_call *call)
{
	if (call->row.type != CKM_EDDSA && key_call_is_surveyed(context, call))
		return 0;

	bool is_pss = call->wire->parameter_case == CRATON__MECHANISM__PARAMETER_PSS;
	if (is_pss || call->row.type == CKM_EDDSA)
		return call->use & CKF_VERIFY;
	return call->row.type == CKM_RSA_PKCS_OAEP ? call->use & CKF_ENCRYPT : 0;
}

/* If the token refuses the trial, the real call goes ahead and gets the token's own code. */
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

/* Returns the use with which the call's options are tried, or 0 if they are not. */
static CK_FLAGS choose_resident_use(const struct key_call *call)
{
	switch (call->wire->parameter_case) {
	case CRATON__MECHANISM__PARAMETER_EDDSA:
	case CRATON__MECHANISM__PARAMETER_PSS:
		return CKF_SIGN;
	case CRATON__MECHANISM__PARAMETER_OAEP:
	case CRATON__MECHANISM__PARAMETER_RSA_AES:
		return call->use;
	case CRATON__MECHANISM__PARAMETER_GCM:
		return attribute_list_bool(&call->key, CKA_ENCRYPT, false) ? CKF_ENCRYPT : 0;
	default:
		return 0;
	}
}

/* Returns true if a release up to 0.5.0 may have made the call's input while ignoring an option. */
static bool allow_old_format(struct context *context, const struct key_call *call)
{
	uint32_t founded;
	enum err err = directory_read_founding_level(context->node->directory, &founded);
	if (err != ERR_OK || founded >= OLD_FORMAT_LEVEL)
		return false;

	/* A token that ignores the tag length has made full tags, and accepts no others. */
	if (call->wire->parameter_case == CRATON__MECHANISM__PARAMETER_GCM)
		return call->use & (CKF_DECRYPT | CKF_UNWRAP);

	/* The node's own token has encrypted with the public half of the key. If the survey does
	 * not cover OAEP, only a trial shows whether that token ignores the option. */
	bool is_ignored = false;
	if (call->row.type == CKM_RSA_PKCS_OAEP && !key_call_is_surveyed(context, call))
		try_options(context, call, CKF_ENCRYPT, NULL, &is_ignored);
	return is_ignored;
}

CK_RV option_check_resident_key(struct context *context, const struct key_call *call,
                                CK_MECHANISM *mechanism, bool *opens_only_old_format)
{
	*opens_only_old_format = false;
	CK_FLAGS use = choose_resident_use(call);
	if (!use)
		return CKR_OK;

	bool is_ignored;
	CK_RV rv = try_options(context, call, use, context->resident_key, &is_ignored);
	if ((is_ignored || answer_is_refusal(rv)) && allow_old_format(context, call)) {
		*opens_only_old_format = is_ignored;
		return CKR_OK;
	}
	if (is_ignored)
		return refuse_option(context);

	/* These trials differ from the call in their template or use, so a token that refuses them
	 * may still serve the call. */
	if (answer_is_refusal(rv) && (use == CKF_UNWRAP || use != call->use))
		return CKR_OK;

	/* key_call_judge only reads the key. */
	struct loaded_key *key = (struct loaded_key *)(uintptr_t)context->resident_key;
	return key_call_judge(context, call, &(struct call_keys){ &key, 1, mechanism }, rv);
}
