#include "node/crypt/option_check.h"
#include "backend/key/resident/source_key.h"
#include "backend/survey/option_trial.h"
#include "backend/token/answer.h"
#include "node/agreement/agreement.h"
#include "node/crypt/key_call.h"
#include "node/resident/residents.h"

/* The results of trials are one atomic word. Its low half has the options that were tried, and its
 * high half those that the token has ignored. */
#define IGNORED_SHIFT 16

static CK_RV run_trial(struct context *context, const struct key_call *call,
                       const struct loaded_key *resident, struct option_trial *trial)
{
	struct node *node = context->node;
	if (!resident)
		return option_try_public_key(trial, node->key_cache, &call->key);

	/* The token's own log counts this use, so the audit trail does too. */
	CK_RV rv = option_try_resident_key(trial, resident);
	residents_count_proof(node->residents, resident->object->slot, &resident->object->id,
	                      &call->key, rv);
	return rv;
}

/* Tries the call's options that have no result yet, with the `resident` key, or with a public key
 * if that is NULL. Returns the code of a trial that has failed. */
static CK_RV try_options(struct context *context, const struct key_call *call, CK_FLAGS use,
                         const struct loaded_key *resident, bool *is_ignored)
{
	unsigned options = option_list(call->wire);
	atomic_uint *results = agreement_get_option_results(context->node->agreement);
	if (resident) {
		results = source_key_get_option_results(resident->resident);

		/* The trial sends an invalid ciphertext to the owner's token. OAEP with SHA-256 is
		 * too common to justify that, so the hash is not tried. */
		options &= ~(unsigned)OPTION_OAEP_HASH;
	}

	CK_RV rv = CKR_OK;
	for (unsigned option = 1; rv == CKR_OK && option <= options; option <<= 1) {
		if (!(option & options & ~atomic_load(results)))
			continue;

		struct option_trial trial = { context->node->token, call->wire, use, option,
			                      false };
		rv = run_trial(context, call, resident, &trial);
		if (rv == CKR_OK && trial.is_ignored)
			atomic_fetch_or(results, option | option << IGNORED_SHIFT);
		else if (rv == CKR_OK)
			atomic_fetch_or(results, option);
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

/* Decryption with GCM is not tried. A token that ignores the tag length expects a 128-bit tag.
 * So it rejects a short tag, and still opens what it encrypted under a release up to 0.5.0. */
static CK_FLAGS choose_resident_use(const struct key_call *call)
{
	switch (call->wire->parameter_case) {
	case CRATON__MECHANISM__PARAMETER_EDDSA:
	case CRATON__MECHANISM__PARAMETER_PSS:
		return CKF_SIGN;
	case CRATON__MECHANISM__PARAMETER_OAEP:
		return attribute_list_bool(&call->key, CKA_DECRYPT, false) ? CKF_DECRYPT : 0;
	case CRATON__MECHANISM__PARAMETER_GCM:
		return call->use & CKF_ENCRYPT;
	default:
		return 0;
	}
}

/* Releases up to 0.5.0 encrypted with a resident key's public half in the node's own token, even if
 * that ignored an option. If the survey does not cover the mechanism, no recorded meaning shows
 * this, so the function tests that token. */
static bool may_be_old_ciphertext(struct context *context, const struct key_call *call)
{
	bool is_ignored = false;
	if (!key_call_is_surveyed(context, call))
		try_options(context, call, CKF_ENCRYPT, NULL, &is_ignored);
	return is_ignored;
}

CK_RV option_check_resident_key(struct context *context, const struct key_call *call,
                                CK_MECHANISM *mechanism)
{
	CK_FLAGS use = choose_resident_use(call);
	if (!use)
		return CKR_OK;

	bool is_ignored;
	CK_RV rv = try_options(context, call, use, context->resident_key, &is_ignored);
	if (is_ignored && use == CKF_DECRYPT && may_be_old_ciphertext(context, call))
		return CKR_OK;
	if (is_ignored)
		return refuse_option(context);

	/* key_call_judge only reads the key. */
	struct loaded_key *key = (struct loaded_key *)(uintptr_t)context->resident_key;
	return key_call_judge(context, call, &(struct call_keys){ &key, 1, mechanism }, rv);
}
