#include "backend/domain/domain_private.h"
#include "backend/survey/question/question_exchange.h"
#include "backend/survey/survey_private.h"
#include "backend/token/answer.h"
#include "backend/token/offered.h"
#include "common/base/log/log.h"
#include <openssl/err.h>
#include <stdlib.h>

#define BIT(name) CASE_BIT(CASE_##name)

/* A mechanism is offered to applications if at least one of these test calls works: the typical
 * call, or one with a short tag, a truncated derived key or an IV of zeros. */
#define CASES_USUAL (BIT(PLAIN) | BIT(SHORT_TAG) | BIT(TRUNCATED) | BIT(ZERO_IV))

/* A step is a group of test calls that is skipped after it has crashed the module. Its number
 * (survey_step.question) is variant << 8 | case. The variant is the hash or KDF, and the case is
 * the variation of the call, such as an empty input. The number is 0 for a typical call with the
 * default hash or KDF. STEP_IN_PARTS is added for the multi-part form. */
#define STEP_IN_PARTS 0x80u
#define STEP_CASE_MASK 0xffu

/* After this many crashes or hangs in the same case, such as an empty input, that case is skipped
 * for all mechanisms. Otherwise one bug of a module could fill the list of excluded steps. */
#define CRASHES_PER_CASE_MAX 3

/* The most repetitions of a test whose result may come from a one-time fault of the token. */
#define REPETITIONS_MAX 3

/* The operations that are tested together. Both operations of a pair are offered or neither,
 * because another member must be able to verify a signature that one member makes. As an exception,
 * a token may wrap without unwrapping. */
static const struct use_pair {
	CK_FLAGS forth, back;
} use_pairs[] = {
	{ CKF_SIGN, CKF_VERIFY },
	{ CKF_SIGN_RECOVER, CKF_VERIFY_RECOVER },
	{ CKF_ENCRYPT, CKF_DECRYPT },
	{ CKF_WRAP, CKF_UNWRAP },
	{ CKF_DERIVE, 0 },
	{ CKF_ENCAPSULATE, CKF_DECAPSULATE },
};

/* The state of testing one mechanism, with one pair of operations and one kind of key. */
struct topic {
	struct question_keys *keys;
	struct mechanism_row row;

	/* The test call with the hash or KDF that is being tested. */
	struct question question;
	CK_FLAGS back_use;

	/* True if the tests use a key that the token has generated (the sample), and not an
	 * imported key of known value. */
	bool uses_sample;
	bool keeps_answers;

	/* True if the module has crashed or hung in the mechanism's first and most typical test
	 * call. The mechanism's other tests are then skipped. */
	bool has_crashed;

	struct exchange plain, other;
};

/* ---- steps */

/* Returns true if the variation of a call in the step `number`, such as an empty input, has crashed
 * the module too often to be tried again with any mechanism. */
static bool is_fatal_case(const struct capabilities *found, uint64_t number)
{
	size_t crashes = 0;
	for (size_t i = 0; i < found->exclusion_count; i++)
		crashes += found->exclusions[i].uses &&
		           (found->exclusions[i].question & STEP_CASE_MASK) ==
		                   (number & STEP_CASE_MASK);
	return (number & STEP_CASE_MASK) && crashes >= CRASHES_PER_CASE_MAX;
}

static bool is_first_question(const struct topic *topic, enum question_case kind)
{
	return kind == CASE_PLAIN && topic->question.variant == question_usual_variant(topic->row);
}

static bool begin_step(struct topic *topic, enum question_case kind, bool is_in_parts)
{
	struct survey *survey = topic->keys->survey;
	uint64_t number = (is_first_question(topic, kind)
	                           ? 0
	                           : (uint64_t)topic->question.variant << 8 | kind) |
	                  (is_in_parts ? STEP_IN_PARTS : 0);
	const struct survey_step step = { topic->question.mechanism,
		                          topic->question.use | topic->back_use,
		                          survey_key_place(topic->keys->kind), number };

	bool begins = !is_fatal_case(survey->out, number) &&
	              survey_begin_step(survey, &step, TOKEN_WORK_SHORT);
	topic->has_crashed = topic->has_crashed || (!begins && !number);
	return begins;
}

/* ---- one case */

static uint64_t list_cases(const struct topic *topic, enum direction direction)
{
	struct question question = topic->question;
	question.use = direction == FORTH ? question.use : topic->back_use;
	uint64_t cases = question.use ? question_cases(topic->row, &question) : 0;

	/* If the token lists CKM_RSA_PKCS_PSS, an MGF with a different hash is tested only with
	 * that mechanism. The result then also counts for the PSS mechanisms that hash the data
	 * themselves (option.h). */
	const struct mechanism_facts *facts = topic->row.facts;
	if (facts && facts->is_split && survey_listed(topic->keys->survey, facts->raw).flags)
		cases &= ~BIT(OTHER_MGF);
	return cases;
}

/* Sets the exchange's key, and for wrapping also the key to be wrapped. Returns CKR_OK if the token
 * has these keys. */
static CK_RV find_keys(const struct topic *topic, struct exchange *exchange)
{
	struct question_keys *keys = topic->keys;
	exchange->key =
		topic->uses_sample
			? keys->sample
			: question_keys_find(keys,
	                                     question_request_key(topic->row, &exchange->question),
	                                     keys->sample->uses);
	if (!exchange->key || exchange->key->rv != CKR_OK || exchange->question.use != CKF_WRAP)
		return exchange->key ? exchange->key->rv : CKR_HOST_MEMORY;

	exchange->target = question_keys_find(keys, question_request_target(&exchange->question),
	                                      0);
	return exchange->target ? exchange->target->rv : CKR_HOST_MEMORY;
}

static void set_answers(struct exchange *exchange, enum question_outcome outcome, CK_RV rv)
{
	for (size_t i = 0; i < DIRECTION_COUNT; i++) {
		exchange->answers[i] = (struct question_answer){ .outcome = (uint8_t)outcome,
			                                         .rv = (uint32_t)rv };
		exchange->replies[i].rv = rv == CKR_OK ? CKR_FUNCTION_NOT_SUPPORTED : rv;
	}
}

/* Returns true if the token may get this operation in several parts, so that the multi-part form
 * needs a test. The client library always sends a single part for AES key wrap, and for public-key
 * mechanisms that do not hash their input. */
static bool may_have_parts(const struct topic *topic)
{
	const struct mechanism_facts *facts = topic->row.facts;
	bool is_raw = facts && !facts->hash && !facts->takes_parts &&
	              (topic->keys->kind->is_pair || facts->result == RESULT_WRAPPED);
	return (topic->question.use == CKF_SIGN || topic->question.use == CKF_ENCRYPT) && !is_raw;
}

/* Records how the multi-part form of a test call compares with its single-part form. In two
 * situations the token is not called, and the finding of the mechanism's basic test
 * (exchange->plain) is copied. One is that the basic test does not work in parts. The other is a
 * key pair with a correct input, because such tests would take long. */
static void add_parts(struct topic *topic, struct exchange *exchange)
{
	const struct exchange *plain = exchange->plain;
	bool is_wrong = CASE_BIT(exchange->question.kind) & CASES_WRONG;
	if (plain && plain->works &&
	    (plain->answers[FORTH].parts != PARTS_SAME ||
	     (topic->keys->kind->is_pair && !is_wrong))) {
		for (size_t i = 0; i < DIRECTION_COUNT; i++)
			if (question_is_answered(&exchange->answers[i]) && !is_wrong) {
				exchange->answers[i].parts = plain->answers[i].parts;
				exchange->answers[i].parts_rv = plain->answers[i].parts_rv;
			}
	} else if (begin_step(topic, exchange->question.kind, true)) {
		exchange_run_parts(exchange);
	} else {
		exchange->answers[FORTH].parts = exchange->answers[BACK].parts = PARTS_DIFFER;
	}
}

static void keep_answers(const struct topic *topic, const struct exchange *exchange)
{
	struct capabilities *found = topic->keys->survey->out;
	for (size_t i = 0; i < DIRECTION_COUNT; i++) {
		struct question question = exchange->question;
		struct question_answer answer = exchange->answers[i];
		question.use = i == FORTH ? question.use : topic->back_use;
		answer.id = question_id(&question);
		if (exchange->is_asked[i] &&
		    question_answers_set(&found->answers, &answer) != ERR_OK)
			found->is_doubtful = true;
	}
}

static void ask_once(struct topic *topic, enum question_case kind, struct exchange *exchange)
{
	*exchange = (struct exchange){
		.keys = topic->keys,
		.row = topic->row,
		.question = topic->question,
		.back_use = topic->back_use,
		.plain = kind == CASE_PLAIN ? NULL : &topic->plain,
		.is_asked = { list_cases(topic, FORTH) & CASE_BIT(kind),
		              list_cases(topic, BACK) & CASE_BIT(kind) },
	};
	exchange->question.kind = kind;

	if (question_has_set(topic->row) && topic->question.use == CKF_SIGN)
		exchange->signature = kind == CASE_PLAIN ? &topic->keys->plain_signature
		                                         : &topic->keys->other_signature;

	CK_RV rv = find_keys(topic, exchange);
	if (rv != CKR_OK) {
		set_answers(exchange, OUTCOME_REFUSED, rv);
	} else if (!begin_step(topic, kind, false)) {
		set_answers(exchange, OUTCOME_CRASHED, CKR_OK);
	} else {
		exchange_run(exchange);
		if (topic->keeps_answers && may_have_parts(topic))
			add_parts(topic, exchange);
	}

	ERR_clear_error();
}

/* Returns true if the test's results could come from a one-time fault of an otherwise correct
 * token, so that the test is worth repeating. */
static bool is_surprising(const struct exchange *exchange)
{
	for (size_t i = 0; i < DIRECTION_COUNT; i++)
		if (exchange->answers[i].outcome == OUTCOME_OTHER ||
		    exchange->answers[i].parts == PARTS_DIFFER)
			return true;

	if (CASE_BIT(exchange->question.kind) & CASES_WRONG)
		return false;
	if (exchange->replies[FORTH].rv == CKR_OK)
		return !exchange->works;

	/* The token has failed to encrypt or wrap, so it was given a ciphertext from OpenSSL to
	 * decrypt or unwrap. That ciphertext is correct, so the test is repeated if the token has
	 * called it invalid. */
	CK_RV rv = exchange->answers[BACK].rv;
	return rv == CKR_ENCRYPTED_DATA_INVALID || rv == CKR_WRAPPED_KEY_INVALID;
}

static bool is_same_answer(const struct question_answer *a, const struct question_answer *b)
{
	return a->outcome == b->outcome && a->meaning == b->meaning && a->parts == b->parts;
}

/* Tests one variation of a call, such as an empty input. The results decide which calls this member
 * serves, so a one-time fault of the token must not determine them. If a result looks like such a
 * fault, the keys are imported again and the test is repeated. That goes on until two results in a
 * row agree, or REPETITIONS_MAX is reached. */
static void ask_case(struct topic *topic, enum question_case kind, struct exchange *exchange)
{
	ask_once(topic, kind, exchange);

	for (int i = 0; i < REPETITIONS_MAX && is_surprising(exchange); i++) {
		const struct question_answer forth = exchange->answers[FORTH];
		const struct question_answer back = exchange->answers[BACK];
		question_keys_retire(topic->keys, exchange->key);
		question_keys_retire(topic->keys, exchange->target);

		ask_once(topic, kind, exchange);
		if (is_same_answer(&forth, &exchange->answers[FORTH]) &&
		    is_same_answer(&back, &exchange->answers[BACK]))
			return;
	}
}

/* ---- one mechanism */

/* Logs that the mechanism's basic test has failed. If the failure may be transient, it also marks
 * the survey's results as unreliable. It does not do so for a mechanism that is missing from the
 * table of mechanisms. The test keys and parameters may not suit such a mechanism, so its failure
 * says nothing about the token. */
static void note_refusal(const struct topic *topic)
{
	const struct exchange *plain = &topic->plain;
	CK_RV rv = plain->replies[FORTH].rv != CKR_OK ? plain->replies[FORTH].rv
	                                              : plain->replies[BACK].rv;
	if (topic->row.facts)
		survey_note_repeated_failure(topic->keys->survey, rv);

	log_debug("backend",
	          "mechanism failed in probe mechanism=%s type=0x%x uses=0x%lx key=\"%s\" "
	          "reason=\"%s\"",
	          topic->row.facts ? topic->row.facts->name : "?", topic->question.mechanism,
	          topic->question.use | topic->back_use, topic->keys->kind->name,
	          answer_describe(rv).text);
}

/* Tests each variation of the call in `cases`, a mask of CASE_ bits, and returns true if any of
 * them works. If the results are not being recorded (`keeps_answers`), it stops at the first that
 * works. */
static bool ask_cases(struct topic *topic, uint64_t cases)
{
	bool works = false;
	for (; cases && !topic->has_crashed && (topic->keeps_answers || !works);
	     cases &= cases - 1) {
		ask_case(topic, (enum question_case)__builtin_ctzll(cases), &topic->other);
		if (topic->keeps_answers)
			keep_answers(topic, &topic->other);
		works = works || topic->other.works;
	}
	return works;
}

/* Tests the mechanism with the hash or KDF `variant`, and returns true if it works. Only if it
 * works are all variations of the call tested, such as an empty input. A refusal is not recorded
 * for a mechanism that is missing from the table of mechanisms. Such a mechanism is tried with
 * every key type, so most refusals only mean that the key does not suit it. */
static bool ask_variant(struct topic *topic, uint8_t variant)
{
	topic->question.variant = variant;
	uint64_t cases = (list_cases(topic, FORTH) | list_cases(topic, BACK)) & ~BIT(PLAIN);

	ask_case(topic, CASE_PLAIN, &topic->plain);
	bool works = topic->plain.works, is_usual = is_first_question(topic, CASE_PLAIN),
	     keeps_answers = topic->keeps_answers;

	if (!works && is_usual) {
		topic->keeps_answers = false;
		works = ask_cases(topic, cases & CASES_USUAL);
		topic->keeps_answers = keeps_answers;
	}
	if (!works && is_usual)
		note_refusal(topic);

	if (keeps_answers && (works || (is_usual && topic->row.facts)))
		keep_answers(topic, &topic->plain);
	if (keeps_answers && works)
		ask_cases(topic, cases);
	return works;
}

/* Tests the mechanism with each of its hashes or KDFs, and returns true if any works. With
 * `uses_sample`, the key is one that the token has generated. The results are then not recorded, so
 * the tests stop at the first hash or KDF that works. */
static bool ask_variants(struct topic *topic, bool uses_sample)
{
	size_t count;
	const struct question_variant *variants = question_variants(topic->row, &count);
	uint8_t usual = question_usual_variant(topic->row);
	topic->uses_sample = uses_sample;
	topic->keeps_answers = !uses_sample;

	bool works = ask_variant(topic, usual);
	for (size_t i = 0; i < count && !topic->has_crashed && !(uses_sample && works); i++)
		if (variants[i].number != usual)
			works = ask_variant(topic, variants[i].number) || works;
	return works;
}

/* Returns true if the results of this mechanism's tests with this test key are recorded. They are
 * recorded for only one test key of each key type and curve, such as the largest AES key. Tests
 * with the other keys only decide whether the mechanism is offered. */
static bool has_questions(const struct topic *topic)
{
	const struct trial_key *kind = topic->keys->kind;
	return question_key_type(topic->row, kind->key_type) == kind->key_type &&
	       question_find_key(kind->key_type, topic->question.curve)->name == kind->name;
}

/* Repeats the mechanism's basic test with the key that the token has generated (the sample), after
 * the mechanism has failed with that key. Records the results if the token refuses either of the
 * two operations. */
static void keep_sample_refusal(struct topic *topic)
{
	topic->question.variant = question_usual_variant(topic->row);
	ask_case(topic, CASE_PLAIN, &topic->plain);
	if (topic->keys->kind->is_pair && is_surprising(&topic->plain))
		topic->keys->survey->doubts_pair = true;
	if (!question_is_answered(&topic->plain.answers[FORTH]) ||
	    !question_is_answered(&topic->plain.answers[BACK]))
		keep_answers(topic, &topic->plain);
}

/* Tests one mechanism with one pair of operations, such as signing and verifying, and returns true
 * if they are to be offered. The tests use imported keys of known value, and the sample: a key that
 * the token has generated, sealed and unsealed. If the sample is tried first and fails, only that
 * refusal is recorded, even if an imported key would work. A mechanism that works only with the
 * sample is offered. But its failures with imported keys are recorded, so its calls go to other
 * members as long as one of them does better. */
static bool ask_topic(struct topic *topic, bool *is_usable)
{
	const Craton__MechanismInfo *offered = capabilities_find(topic->keys->survey->out,
	                                                         topic->question.mechanism);
	if (*is_usable && !has_questions(topic) && offered &&
	    (offered->flags & topic->question.use))
		return true;

	bool tries_sample_first = !*is_usable || !has_questions(topic) || !topic->row.facts;
	if (tries_sample_first && !ask_variants(topic, true)) {
		if (has_questions(topic) && topic->row.facts)
			keep_sample_refusal(topic);
		return false;
	}

	*is_usable = true;
	if (!has_questions(topic))
		return true;
	return ask_variants(topic, false) || tries_sample_first ||
	       (!topic->has_crashed && ask_variants(topic, true));
}

/* Returns the table's entry for the mechanism `type`. A vendor's number for AES key wrap with
 * padding (RFC 5649) gets the entry of CKM_AES_KEY_WRAP_KWP, and so the same tests. */
static struct mechanism_row find_row(const struct question_keys *keys, CK_MECHANISM_TYPE type)
{
	struct mechanism_row row = mechanism_find(type);
	bool is_key_wrap = !row.form && keys->kind->key_type == CKK_AES &&
	                   type == token_traits(domain_token(keys->survey->domain)).key_wrap;
	return is_key_wrap ? mechanism_find(CKM_AES_KEY_WRAP_KWP) : row;
}

static CK_FLAGS ask_mechanism(struct question_keys *keys, struct topic *topic,
                              CK_MECHANISM_TYPE type, CK_FLAGS uses, bool *is_usable)
{
	const struct key_request *sample = &keys->sample->request;
	CK_FLAGS working = 0;
	for (size_t i = 0; i < sizeof use_pairs / sizeof *use_pairs; i++) {
		const struct use_pair *pair = &use_pairs[i];
		CK_FLAGS needed = pair->forth == CKF_WRAP ? CKF_WRAP : pair->forth | pair->back;
		if ((uses & needed) != needed)
			continue;

		*topic = (struct topic){
			.keys = keys,
			.row = find_row(keys, type),
			.back_use = uses & pair->back,
			.question = { .mechanism = (uint32_t)type,
			              .use = pair->forth,
			              .key_type = (uint8_t)sample->type,
			              .curve = sample->curve },
		};
		if (ask_topic(topic, is_usable))
			working |= pair->forth | topic->back_use;
	}
	return working;
}

CK_RV question_run(struct survey *survey, const struct trial_key *kind, CK_FLAGS uses,
                   const Craton__Object *object, const Craton__Object *public_object,
                   bool *is_usable)
{
	struct question_keys keys;
	struct topic *topic = malloc(sizeof *topic);
	CK_RV rv = question_keys_init(&keys, survey, kind, uses, object, public_object);
	*is_usable = false;

	for (size_t i = 0; topic && rv == CKR_OK && i < survey->offered_count; i++) {
		CK_MECHANISM_TYPE type = survey->offered[i].type;
		CK_FLAGS working = type <= UINT32_MAX
		                           ? ask_mechanism(&keys, topic, type,
		                                           survey_uses(survey, type, kind),
		                                           is_usable)
		                           : 0;
		if (working)
			survey_offer(survey, type, working, kind);
	}

	question_keys_finish(&keys);
	rv = topic ? rv : CKR_HOST_MEMORY;
	free(topic);
	return rv;
}
