/* The known-answer tests of the self-test. Each repeats a question of the survey, which is a test
 * call with a fixed key and input, and checks the token's result. */
#include "backend/selftest/selftest_private.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include <string.h>

/* The operations with which a test can begin. find_back_use gives the opposite operation, which
 * checks or undoes the result. */
#define FIRST_USES \
	(CKF_SIGN | CKF_SIGN_RECOVER | CKF_ENCRYPT | CKF_WRAP | CKF_DERIVE | CKF_ENCAPSULATE)

/* The id of a test call identifies a curve by the last byte of the curve's object identifier. */
#define CURVE_P256 7

/* ---- Choosing */

static CK_FLAGS find_back_use(CK_FLAGS use)
{
	switch (use) {
	case CKF_SIGN:
		return CKF_VERIFY;
	case CKF_SIGN_RECOVER:
		return CKF_VERIFY_RECOVER;
	case CKF_ENCRYPT:
		return CKF_DECRYPT;
	case CKF_WRAP:
		return CKF_UNWRAP;
	case CKF_ENCAPSULATE:
		return CKF_DECAPSULATE;
	default:
		return 0;
	}
}

static const struct question_answer *find_answer(const struct capabilities *found,
                                                 const struct question *question)
{
	return question_answers_find(&found->answers, question_id(question));
}

/* Returns true if the self-test can skip the test call `question`. That is so if it differs from
 * another tested call only in its hash or in the length of its MAC. */
static bool is_redundant(const struct capabilities *found, struct mechanism_row row,
                         struct question question)
{
	if (row.facts->prehash || row.facts->result == RESULT_GENERAL ||
	    (row.facts->is_split && capabilities_find(found, row.facts->raw)))
		return true;

	while (question.variant--)
		if (question_is_answered(find_answer(found, &question)))
			return true;
	return false;
}

bool known_answer_choose(const struct capabilities *found, const struct question_answer *answer,
                         size_t kind, struct token_test *out)
{
	size_t count;
	const struct trial_key *key = &trial_keys(&count)[kind];
	struct question question = question_from_id(answer->id);
	if (question.key_type != key->key_type || !(question.use & FIRST_USES) ||
	    question.kind != CASE_PLAIN || !question_is_answered(answer))
		return false;

	struct mechanism_row row = mechanism_find(question.mechanism);
	const struct key_example *example = question_find_key(question.key_type, question.curve);
	if (!row.facts || !example || example->name != key->name ||
	    is_redundant(found, row, question))
		return false;

	*out = (struct token_test){
		.algorithm = algorithm_find(row, question.key_type, question.use),
		.answers[FORTH] = answer,
		.kind = kind,
	};
	question.use = find_back_use(question.use);
	const struct question_answer *back = find_answer(found, &question);
	if (question_is_answered(back))
		out->answers[BACK] = back;
	return true;
}

/* ---- Faults that began before the survey */

/* Test calls for which all correct tokens give the standard's result. The self-test makes them even
 * if the survey (the node's first test of the token) has dropped their mechanism for a wrong
 * result. The token may already have been faulty during the survey. */
static const struct question basic_questions[] = {
	{ .mechanism = CKM_AES_ECB, .use = CKF_ENCRYPT, .key_type = CKK_AES },
	{ .mechanism = CKM_AES_CBC, .use = CKF_ENCRYPT, .key_type = CKK_AES },
	{ .mechanism = CKM_RSA_PKCS, .use = CKF_SIGN, .key_type = CKK_RSA },
	{ .mechanism = CKM_ECDSA, .use = CKF_SIGN, .key_type = CKK_EC, .curve = CURVE_P256 },
	{ .mechanism = CKM_SHA256_HMAC, .use = CKF_SIGN, .key_type = CKK_GENERIC_SECRET },
};

static bool is_basic(const struct question *question)
{
	for (size_t i = 0; i < COUNT(basic_questions); i++)
		if (question->mechanism == basic_questions[i].mechanism &&
		    question->use == basic_questions[i].use)
			return true;
	return false;
}

/* Returns true if the survey does not offer the mechanism of `question` for that use, although the
 * token neither refused the call nor crashed in it. The likely reason is a wrong result. */
static bool is_dropped(const struct capabilities *found, const struct question *question)
{
	const Craton__MechanismInfo *offered = capabilities_find(found, question->mechanism);
	if (offered && offered->flags & question->use)
		return false;

	for (size_t i = 0; i < found->exclusion_count; i++)
		if (found->exclusions[i].mechanism == question->mechanism)
			return false;

	const struct question_answer *answer = find_answer(found, question);
	return !answer || question_is_answered(answer);
}

/* Adds a made-up successful result of the test call `question` with the operation `use` to the
 * survey's results. The self-test repeats only calls that have such a result, so this makes it test
 * the call. */
static enum err assume_answer(struct capabilities *found, struct question question, CK_FLAGS use)
{
	question.use = use;
	const struct question_answer answer = { .id = question_id(&question),
		                                .outcome = OUTCOME_OWN_KEY };
	return question_answers_set(&found->answers, &answer);
}

enum err known_answer_add_basic(struct self_test *self)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < COUNT(basic_questions); i++) {
		struct question question = basic_questions[i];
		const struct question_answer *answer = find_answer(&self->found, &question);
		if (answer && answer->outcome == OUTCOME_OTHER)
			self->doubts_survey = true;
		if (!is_dropped(&self->found, &question))
			continue;

		self->doubts_survey = true;
		err = assume_answer(&self->found, question, question.use);
		if (err == ERR_OK)
			err = assume_answer(&self->found, question, find_back_use(question.use));
	}
	return err;
}

/* ---- Judging the call with a typical key and input */

/* Judges the result of the test's first operation, such as signing. `then` is the token's answer in
 * the survey, and `now` is its answer in this run. */
static CK_RV judge_forth(const struct token_test *test, const struct exchange *exchange)
{
	const struct question_answer *then = test->answers[FORTH], *now = &exchange->answers[FORTH];
	const struct token_reply *reply = &exchange->replies[FORTH];
	if (reply->rv != CKR_OK || reply->is_sealed || now->outcome == OUTCOME_STANDARD)
		return reply->rv;

	/* If the token gave the standard's result in the survey, or if all correct tokens give it
	 * for this call, any other result is wrong. OUTCOME_REFUSED counts as wrong too. The call
	 * has succeeded here, so that outcome can only mean a wrong derived key that changes with
	 * each call. */
	if (then->outcome == OUTCOME_STANDARD || is_basic(&exchange->question)) {
		bool is_wrong = now->outcome == OUTCOME_OTHER || now->outcome == OUTCOME_REFUSED;
		return is_wrong && !exchange->has_own_iv ? CKR_WRONG_RESULT : CKR_OK;
	}

	/* There is no standard result to compare with, so compare with the survey's result. That
	 * may itself have been wrong, so a difference counts as a wrong result only if this test
	 * has passed before. */
	if (!question_is_answered(now) || !question_meanings_differ(then, now))
		return CKR_OK;
	return test->has_passed ? CKR_WRONG_RESULT : CKR_FUNCTION_FAILED;
}

/* Judges the result of the test's second operation, such as verifying or decrypting. */
static CK_RV judge_back(const struct token_test *test, const struct exchange *exchange)
{
	const struct token_reply *reply = &exchange->replies[BACK];
	bool is_standard = test->answers[FORTH]->outcome == OUTCOME_STANDARD &&
	                   test->answers[BACK]->outcome == OUTCOME_STANDARD;
	if (exchange->works || (is_standard && exchange->answers[BACK].outcome == OUTCOME_STANDARD))
		return CKR_OK;

	bool is_rejected = reply->rv == CKR_SIGNATURE_INVALID ||
	                   (exchange->back_use == CKF_DECRYPT &&
	                    reply->rv == CKR_ENCRYPTED_DATA_INVALID);
	if (reply->rv != CKR_OK && !is_rejected)
		return reply->rv;

	bool is_wrong = !reply->is_sealed &&
	                (is_standard || test->has_passed || is_basic(&exchange->question));
	return is_wrong ? CKR_WRONG_RESULT : CKR_FUNCTION_FAILED;
}

/* ---- Further calls */

/* Returns true if the token now verifies a signature over other data, although it rejected such a
 * signature in the survey. */
static bool accepts_forgery(struct self_test *self)
{
	const struct exchange *plain = &self->plain;
	struct question question = plain->question;
	question.use = CKF_VERIFY;
	question.kind = CASE_WRONG_SIGNATURE;

	const struct question_answer *then = find_answer(&self->found, &question);
	if (!then || then->outcome != OUTCOME_REFUSED || then->rv != CKR_SIGNATURE_INVALID)
		return false;

	question.use = CKF_SIGN;
	self->forged = (struct exchange){
		.keys = plain->keys,
		.key = plain->key,
		.plain = plain,
		.row = plain->row,
		.question = question,
		.back_use = CKF_VERIFY,
		.is_asked[BACK] = true,
		.signature = plain->signature ? &plain->keys->other_signature : NULL,
	};
	exchange_run(&self->forged);
	return self->forged.answers[BACK].outcome == OUTCOME_OTHER;
}

/* Signs other data with the same EC or DSA key. Returns true if both signatures have the same first
 * half (r), which shows that the token has reused its nonce. Two such signatures reveal the private
 * key. */
static bool repeats_nonce(struct exchange *exchange)
{
	if (exchange->question.key_type != CKK_EC && exchange->question.key_type != CKK_DSA)
		return false;

	const struct blob *first = &exchange->replies[FORTH].output;
	struct blob other = exchange->input.data;
	struct token_reply second;

	other.data[1] ^= 0x01;
	exchange_call(exchange, CKF_SIGN, &other, &second);
	return second.rv == CKR_OK && memcmp(first->data, second.output.data, first->size / 2) == 0;
}

/* Returns true if the multi-part form of the call gives another result than the single-part form.
 * Each part costs a token call, so only AES-GCM and HMAC-SHA256 are tested in this way. */
static bool differs_in_parts(const struct token_test *test, struct exchange *exchange)
{
	if (exchange->row.type != CKM_AES_GCM && exchange->row.type != CKM_SHA256_HMAC)
		return false;

	for (size_t i = 0; i < DIRECTION_COUNT; i++)
		exchange->is_asked[i] = test->answers[i] && test->answers[i]->parts == PARTS_SAME &&
		                        test->answers[i]->outcome == OUTCOME_STANDARD;
	exchange_run_parts(exchange);
	return exchange->answers[FORTH].parts == PARTS_DIFFER ||
	       exchange->answers[BACK].parts == PARTS_DIFFER;
}

CK_RV known_answer_run(struct self_test *self, const struct token_test *test)
{
	struct question question = question_from_id(test->answers[FORTH]->id);
	struct exchange *exchange = &self->plain;
	*exchange = (struct exchange){
		.row = mechanism_find(question.mechanism),
		.question = question,
		.back_use = test->answers[BACK] ? find_back_use(question.use) : 0,
	};

	CK_RV rv = test_keys_provide(self, test, exchange);
	if (rv != CKR_OK)
		return rv;
	if (question_has_set(exchange->row) && question.use == CKF_SIGN)
		exchange->signature = &exchange->keys->plain_signature;

	exchange_run(exchange);
	rv = judge_forth(test, exchange);
	if (rv == CKR_OK && test->answers[BACK])
		rv = judge_back(test, exchange);
	if (rv != CKR_OK)
		return rv;

	if (exchange->back_use == CKF_VERIFY && (accepts_forgery(self) || repeats_nonce(exchange)))
		return CKR_WRONG_RESULT;
	return differs_in_parts(test, exchange) ? CKR_WRONG_RESULT : CKR_OK;
}
