#include "node/crypt/key_call.h"
#include "backend/key/use/control.h"
#include "backend/key/use/parts.h"
#include "backend/selftest/algorithm.h"
#include "backend/survey/question/question_answers.h"
#include "backend/token/answer.h"
#include "common/cryptoki/arithmetic/rsa_block.h"
#include "node/crypt/resident_use.h"
#include "node/proof/proof.h"

struct key_call key_call_make(const struct context *context, CK_FLAGS use,
                              const Craton__Mechanism *wire, const struct loaded_key *key,
                              const Craton__Object *other)
{
	struct key_call call = { .use = use, .row = context->mechanism, .wire = wire };
	if (key)
		call.key = object_list(key->object);
	if (other)
		call.other = object_list(other);
	return call;
}

static bool verifies_mac(const struct key_call *call)
{
	return call->use == CKF_VERIFY &&
	       attribute_list_ulong(&call->key, CKA_CLASS, CKO_PUBLIC_KEY) == CKO_SECRET_KEY;
}

/* Returns true for GCM with a tag of 0 bits. The node refuses that, because SoftHSM encrypts with
 * such a tag and then cannot decrypt the result. */
static bool encrypts_without_tag(const struct key_call *call)
{
	return (call->use & (CKF_ENCRYPT | CKF_WRAP)) &&
	       call->wire->parameter_case == CRATON__MECHANISM__PARAMETER_GCM &&
	       !call->wire->gcm->tag_bits;
}

/* Sets a fault if the token fails its self-test in an algorithm that the call needs. An RSA
 * encryption also needs the random generator, because its padding must be unpredictable. */
static CK_RV check_algorithm(struct context *context, const struct key_call *call)
{
	if (context->resident_key && context->resident_key->is_in_second_token)
		return CKR_OK;

	CK_KEY_TYPE type = attribute_list_ulong(&call->key, CKA_KEY_TYPE, KEY_TYPE_NONE);
	uint64_t needed = ALGORITHM_BIT(algorithm_find(call->row, type, call->use));
	if (type == CKK_RSA && call->use & (CKF_ENCRYPT | CKF_WRAP))
		needed |= ALGORITHM_BIT(ALGORITHM_RANDOM);
	return token_failure_check_algorithms(context, needed);
}

/* Checks a call before it goes to the token, and returns CKR_OK or the code for the application.
 * The node checks the input if the members' token models differ, and always in three cases. A MAC
 * of the wrong length crashes some modules. More data than RSA can take ends SoftHSM's process and
 * disables NSS's FIPS token. Keys with a parameter set, such as ML-DSA, need inputs of fixed
 * lengths, which not every token checks. */
CK_RV key_call_admit(struct context *context, const struct key_call *call)
{
	CK_RV refusal = rights_check_call(context->client->rights, call);
	if (refusal == CKR_OK && context->failure.fails_self_test)
		refusal = check_algorithm(context, call);
	if (refusal != CKR_OK)
		return refusal;
	if (encrypts_without_tag(call))
		return CKR_MECHANISM_PARAM_INVALID;

	/* The node has not tested how its second token ([resident]) behaves. So a call with a key
	 * in that token is checked as strictly as if the members' token models differed. */
	bool are_unlike = proofs_are_tokens_unlike(context->node) ||
	                  (context->resident_key && context->resident_key->is_in_second_token);
	CK_RV undefined = are_unlike ? input_check_undefined(call) : CKR_OK;
	if (undefined != CKR_OK)
		return undefined;

	bool takes_rsa_block = (call->row.type == CKM_RSA_X_509 ||
	                        call->row.type == CKM_RSA_PKCS) &&
	                       (call->use & (CKF_SIGN | CKF_SIGN_RECOVER | CKF_ENCRYPT));
	if (are_unlike || verifies_mac(call) || takes_rsa_block || key_call_find_set(call))
		return input_check(call);
	return CKR_OK;
}

/* ---- Results of the survey, in which the node has made test calls to its token */

bool key_call_needs_whole(const struct context *context, const struct key_call *call)
{
	const struct question_call asked = { call->row,  call->wire, call->use,
		                             &call->key, NULL,       QUESTION_SIZE_UNKNOWN };
	struct question_set questions;
	question_classify(&asked, &questions);

	for (size_t i = 0; i < questions.count; i++) {
		const struct question_answer *answer = question_answers_find(
			&context->node->capabilities.answers, questions.ids[i]);
		if (question_is_answered(answer) &&
		    (answer->parts == PARTS_REFUSED || answer->parts == PARTS_DIFFER))
			return true;
	}
	return false;
}

/* Returns true if `rv` is this token's own code for the standard's error `verdict`. That is so if
 * the token has returned `rv` in a test with a wrong input, where the standard prescribes
 * `verdict`. The tests of the call's own mechanism decide. If there are none, a test of the same
 * function with any other mechanism counts. */
static bool is_code_learned(const struct question_answers *answers, const struct key_call *call,
                            CK_RV verdict, CK_RV rv)
{
	bool is_asked = false, by_another = false;
	for (size_t i = 0; i < answers->count; i++) {
		const struct question_answer *answer = &answers->list[i];
		struct question question = question_from_id(answer->id);
		if (question.use != call->use || answer->outcome != OUTCOME_REFUSED ||
		    question_standard_rv(answer->id) != verdict)
			continue;

		bool is_own = question.mechanism == call->row.type;
		bool is_same = answer->rv == rv ||
		               (answer->parts == PARTS_REFUSED && answer->parts_rv == rv);
		if (is_own && is_same)
			return true;
		is_asked |= is_own;
		by_another |= is_same;
	}

	return by_another && !is_asked;
}

/* Returns true if the survey has seen the token refuse a parameter like the call's with `rv`. */
static bool is_parameter_refused(const struct context *context, const struct key_call *call,
                                 CK_RV rv)
{
	size_t size = call->is_unfinished ? QUESTION_SIZE_UNKNOWN : call->data.size;
	const struct question_call asked = { call->row,
		                             call->wire,
		                             call->use,
		                             &call->key,
		                             call->other.count ? &call->other : NULL,
		                             size };
	struct question_set questions;
	question_classify(&asked, &questions);

	for (size_t i = 0; i < questions.count; i++) {
		const struct question_answer *answer = question_answers_find(
			&context->node->capabilities.answers, questions.ids[i]);
		struct question question = question_from_id(questions.ids[i]);
		bool is_parameter;
		if (question.kind == CASE_PLAIN)
			is_parameter = question.variant != 0;
		else
			is_parameter = question.kind >= CASE_LABEL &&
			               question.kind <= CASE_BIT_OFFSET;

		if (is_parameter && question.kind != CASE_COUNTER_OVERFLOW && answer &&
		    answer->outcome == OUTCOME_REFUSED && answer->rv == rv)
			return true;
	}
	return false;
}

/* ---- Verdicts: codes that blame the input, such as CKR_SIGNATURE_INVALID */

/* Returns true if `rv` is known to be this token's code for a wrong input to such a call. For
 * C_UnwrapKey, any code that gives no reason counts, such as CKR_GENERAL_ERROR. Tokens return such
 * codes for a malformed private key, and the node's tests of its token do not cover that case. */
static bool is_known_verdict(const struct context *context, const struct key_call *call, CK_RV rv)
{
	return (call->use == CKF_UNWRAP && answer_classify(rv) == ANSWER_AMBIGUOUS) ||
	       is_code_learned(&context->node->capabilities.answers, call, input_get_verdict(call),
	                       rv);
}

static bool is_rsa_signature_wrong(const struct key_call *call)
{
	if (call->use == CKF_VERIFY_RECOVER)
		return rsa_block_is_wrong(rsa_numbers_of(&call->key), call->row.type, NULL,
		                          call->data);

	bool has_data = call->data.data || !call->data.size;
	return call->use == CKF_VERIFY && has_data &&
	       rsa_block_is_wrong(rsa_numbers_of(&call->key), call->row.type, &call->data,
	                          call->signature);
}

/* Returns true if the token refuses even to begin the verification or decryption. Its error then
 * concerns the key or the mechanism's parameter, and not the data. */
static bool fails_at_init(const struct context *context, const struct key_call *call,
                          const struct call_keys *keys)
{
	if (call->use != CKF_VERIFY && call->use != CKF_DECRYPT)
		return false;

	Craton__CryptKind kind = call->use == CKF_VERIFY ? CRATON__CRYPT_KIND__VERIFY
	                                                 : CRATON__CRYPT_KIND__DECRYPT;
	return parts_try(context->node->token, kind, keys->mechanism, keys->list[0]) != CKR_OK;
}

/* Returns true if the token's code `rv` can be blamed on the application's input. To find out, the
 * node makes a control call: it calls the same function with a correct input of its own. The token
 * must not return `rv` for that call too. The result is kept, so that a retry of the request makes
 * no second control call. */
static bool passes_control(struct context *context, const struct key_call *call,
                           const struct call_keys *keys, CK_RV rv)
{
	struct token_failure *failure = &context->failure;
	if (failure->control != CONTROL_NOT_RUN)
		return failure->control == CONTROL_PASSED;

	struct control_result control = control_run(context->node->token, call->use);
	bool is_verdict = control.wrong_mac_rv == rv || is_known_verdict(context, call, rv);
	bool is_passed = is_verdict && control.rv != rv && !answer_is_transient(control.rv);
	if (is_passed)
		is_passed = !fails_at_init(context, call, keys);

	failure->control = is_passed ? CONTROL_PASSED : CONTROL_FAILED;
	return is_passed;
}

/* Handles a code `rv` that gives no reason, such as CKR_GENERAL_ERROR. Returns `verdict`, the
 * standard's code for a wrong input, if the call fails twice and a control call with correct input
 * passes. The control call runs between the two failures, so that a single fault of the device
 * cannot explain both. */
static CK_RV confirm_verdict(struct context *context, const struct key_call *call,
                             const struct call_keys *keys, CK_RV verdict, CK_RV rv)
{
	CK_RV result = token_failure_doubt(context, rv);
	bool has_fault = context->reply->fault != CRATON__FAULT__FAULT_NONE;
	if (has_fault && !context->failure.is_repeat_due)
		return result;

	bool is_passed = passes_control(context, call, keys, rv);
	return is_passed && !has_fault ? verdict : result;
}

/* Returns true if the client library need not try other members once this token has found the input
 * wrong. After C_UnwrapKey it normally tries them, because another token may open a wrapped key
 * that this one cannot. The exception is a secret key that is wrapped with PKCS #1 v1.5 or a block
 * cipher's padding, which detect no tampering. A more lenient token would turn a bad input into a
 * garbage key. Trying that token only after some failures would also reveal which inputs have a
 * valid padding. */
static bool is_verdict_final(const struct key_call *call)
{
	const struct mechanism_facts *facts = input_get_facts(call);
	bool is_malleable = facts &&
	                    (facts->type == CKM_RSA_PKCS || facts->result == RESULT_PADDED);
	return call->use != CKF_UNWRAP ||
	       (is_malleable &&
	        attribute_list_ulong(&call->other, CKA_CLASS, CKO_SECRET_KEY) == CKO_SECRET_KEY);
}

/* Translates the token's code `rv` for the application. `verdict` is the standard's code for a
 * wrong input to this call, or CKR_OK if there is none. */
static CK_RV translate_code(struct context *context, const struct key_call *call,
                            const struct call_keys *keys, CK_RV verdict, CK_RV rv)
{
	if (rv != verdict && is_parameter_refused(context, call, rv))
		return context_check_rv(context, CKR_MECHANISM_PARAM_INVALID);
	if (verdict == CKR_OK || rv == verdict ||
	    !(verifies_mac(call) || is_known_verdict(context, call, rv)))
		return context_check_rv(context, input_fold_code(call, rv));

	if (answer_classify(rv) != ANSWER_CALL)
		return confirm_verdict(context, call, keys, verdict, rv);

	context->failure.control = CONTROL_NOT_RUN;
	if (passes_control(context, call, keys, rv))
		return context_check_rv(context, verdict);
	return context_check_rv(context, input_fold_code(call, rv));
}

/* ---- Judging a failed call */

static void remove_lost_keys(const struct context *context, const struct call_keys *keys)
{
	struct id id;
	for (size_t i = 0; i < keys->count; i++)
		if (id_from_bytes(&id, keys->list[i]->object->id.data,
		                  keys->list[i]->object->id.len))
			key_cache_remove(context->node->key_cache, &id);
}

/* Returns true if `rv` says that the application's data is invalid. An application may discard its
 * data after such a code, so the node repeats the call first, to rule out a single device failure.
 */
static bool blames_data(CK_RV rv)
{
	return rv == CKR_DATA_INVALID || rv == CKR_ENCRYPTED_DATA_INVALID ||
	       rv == CKR_WRAPPED_KEY_INVALID;
}

bool key_call_is_surveyed(const struct context *context, const struct key_call *call)
{
	const Craton__MechanismInfo *info = capabilities_find(&context->node->capabilities,
	                                                      call->row.type);
	return info && info->flags & call->use;
}

CK_RV key_call_judge(struct context *context, const struct key_call *call,
                     const struct call_keys *keys, CK_RV rv)
{
	if (rv == CKR_OK || context->reply->fault != CRATON__FAULT__FAULT_NONE)
		return rv;

	/* If the node itself has found the padding wrong, `rv` is the standard's code already. The
	 * exception is an empty ciphertext, which fails input_check: it is handled below, and gets
	 * the code for a wrong length. */
	if (context->failure.has_wrong_padding && input_check(call) == CKR_OK)
		return rv;

	/* A wrong result may come from a damaged copy of a key in the token, so the keys are
	 * evicted and will be loaded again. */
	if (rv == CKR_WRONG_RESULT) {
		remove_lost_keys(context, keys);
		return context_check_rv(context, rv);
	}

	const struct loaded_key *resident = context->resident_key;
	if (resident && resident->is_in_second_token)
		return resident_judge_second_token(context, call, resident, rv);
	if (!resident && rv == CKR_MECHANISM_INVALID && !key_call_is_surveyed(context, call))
		return rv;

	/* A resident key belongs to the token's owner. The call may have failed because the owner
	 * has removed or replaced that key. */
	CK_RV changed = resident ? resident_compare(context, resident) : CKR_OK;
	if (changed != CKR_OK)
		return changed;

	CK_RV wrong = input_check(call);
	CK_RV verdict = input_get_verdict(call);
	if (wrong != CKR_OK)
		return wrong;
	if (verdict != CKR_OK && rv != verdict && is_rsa_signature_wrong(call))
		return verdict;

	if (answer_classify(rv) == ANSWER_KEY)
		remove_lost_keys(context, keys);

	rv = translate_code(context, call, keys, verdict, rv);
	if (context->reply->fault != CRATON__FAULT__FAULT_NONE)
		return rv;
	if (resident && resident_test_own_key(context, resident) != CKR_OK)
		return CKR_FUNCTION_FAILED;
	if (blames_data(rv) && token_failure_ask_for_repeat(context))
		return CKR_FUNCTION_FAILED;

	if (rv == verdict && is_verdict_final(call))
		context->failure.is_refused = false;
	return rv;
}
