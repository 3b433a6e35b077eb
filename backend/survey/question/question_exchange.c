/* Runs one test of a mechanism in both directions, such as signing and verifying, and judges the
 * token's replies. The results are the token's answers (question_answers.h). */
#include "backend/survey/question/question_exchange.h"
#include "backend/key/physical.h"
#include "backend/survey/option.h"
#include "backend/survey/question/question_reference.h"
#include <string.h>

static bool is_wrong_input(const struct exchange *exchange)
{
	return CASE_BIT(exchange->question.kind) & CASES_WRONG;
}

static bool is_signature(const struct exchange *exchange)
{
	return exchange->question.use == CKF_SIGN || exchange->question.use == CKF_SIGN_RECOVER;
}

/* Returns true if the keys have known values, so that OpenSSL can check the token's results. */
static bool is_judged(const struct exchange *exchange)
{
	return exchange->key->is_fixed && (!exchange->target || exchange->target->is_fixed);
}

static bool wraps_private_key(const struct exchange *exchange)
{
	return exchange->target && object_class(exchange->target->object) == CKO_PRIVATE_KEY;
}

/* Returns true if correct results of this test may differ from each other. That includes a wrapped
 * private key, because tokens encode the same private key differently. */
static bool is_randomised(const struct exchange *exchange)
{
	if (is_signature(exchange))
		return question_signs_randomly(exchange->row);
	return exchange->question.use != CKF_DERIVE &&
	       (exchange->key->public_object || wraps_private_key(exchange));
}

/* ---- meanings */

/* Returns a 32-bit digest of `before` and `result` for question_answer.meaning, by which tokens'
 * results are compared. It never equals one of the MEANING_ constants. */
static uint32_t digest_meaning(uint32_t before, const struct blob *result)
{
	const uint8_t prefix[] = { (uint8_t)(before >> 24), (uint8_t)(before >> 16),
		                   (uint8_t)(before >> 8), (uint8_t)before };
	uint8_t digest[SHA256_SIZE];
	sha256((const struct bytes[]){ { prefix, sizeof prefix }, { result->data, result->size } },
	       2, digest);

	struct cursor cursor = cursor_over(digest, sizeof digest);
	uint32_t meaning = cursor_u32(&cursor);
	return meaning > MEANING_NAMED_MAX ? meaning : ~meaning;
}

static struct question_answer make_answer(enum question_outcome outcome, uint32_t meaning)
{
	return (struct question_answer){ .outcome = (uint8_t)outcome, .meaning = meaning };
}

static struct question_answer make_refusal(const struct token_reply *reply)
{
	return (struct question_answer){ .outcome = reply->disables_token ? OUTCOME_CRASHED
		                                                          : OUTCOME_REFUSED,
		                         .rv = (uint32_t)reply->rv };
}

/* Builds the record of a test call's `result`, on which OpenSSL has given `verdict`. The record
 * normally has a digest of the result, by which tokens are compared. A randomised result differs
 * each time, so its bytes are not digested. If it is wrong, its length is digested instead, which
 * may at least distinguish one token's mistake from another's. */
static struct question_answer judge_result(const struct exchange *exchange, enum verdict verdict,
                                           const struct blob *result)
{
	static const struct blob nothing;
	enum question_outcome outcome = verdict == VERDICT_RIGHT   ? OUTCOME_STANDARD
	                                : verdict == VERDICT_WRONG ? OUTCOME_OTHER
	                                                           : OUTCOME_NOT_JUDGED;
	if (!is_randomised(exchange))
		return make_answer(outcome, digest_meaning(0, result));
	if (verdict == VERDICT_WRONG)
		return make_answer(outcome, digest_meaning((uint32_t)result->size, &nothing));
	return make_answer(outcome, verdict == VERDICT_RIGHT ? MEANING_STANDARD : MEANING_UNKNOWN);
}

/* ---- the standard's results */

/* Returns the plaintext with the zeros that the mechanism adds. Raw RSA puts zeros in front, and a
 * wrapping mechanism without padding appends them up to a whole block. */
static struct blob pad_plaintext(const struct exchange *exchange)
{
	const struct mechanism_facts *facts = exchange->row.facts;
	const struct blob *data = &exchange->input.data;
	struct attribute_list key = object_list(exchange->key->object);
	struct blob padded = { 0 };
	size_t modulus_size = exchange->row.type == CKM_RSA_X_509 ? key_modulus_size(&key) : 0;
	size_t block_size = exchange->target && facts && facts->result != RESULT_PADDED
	                            ? facts->block_size
	                            : 0;

	if (modulus_size > data->size && modulus_size <= sizeof padded.data)
		padded.size = modulus_size - data->size;
	blob_add(&padded, data->data, data->size);
	if (block_size)
		padded.size += (block_size - padded.size % block_size) % block_size;
	return padded;
}

static bool make_standard_ciphertext(const struct exchange *exchange, struct blob *out)
{
	struct blob plaintext = pad_plaintext(exchange);
	return is_judged(exchange) && !is_signature(exchange) && !question_has_set(exchange->row) &&
	       (plaintext.size || !exchange->target) &&
	       reference_encrypt(&exchange->input, &exchange->key->fixed, &plaintext, out);
}

static enum verdict check_ciphertext(const struct exchange *exchange, const struct blob *ciphertext)
{
	struct blob standard, opened, plaintext = pad_plaintext(exchange);
	if (!make_standard_ciphertext(exchange, &standard))
		return VERDICT_NONE;

	if (!is_randomised(exchange))
		return blob_equal(&standard, ciphertext) ? VERDICT_RIGHT : VERDICT_WRONG;

	if (!reference_decrypt(&exchange->input, &exchange->key->fixed, ciphertext, &opened))
		return VERDICT_WRONG;
	bool is_right = wraps_private_key(exchange)
	                        ? reference_holds_private_key(&exchange->target->fixed, &opened)
	                        : blob_equal(&opened, &plaintext);
	return is_right ? VERDICT_RIGHT : VERDICT_WRONG;
}

static struct question_answer judge_derived_key(const struct exchange *exchange,
                                                const struct blob *value)
{
	struct blob standard, leading;
	if (!reference_derive(&exchange->input, &exchange->key->fixed, &standard, &leading))
		return judge_result(exchange, VERDICT_NONE, value);

	if (!blob_equal(value, &standard) && leading.size && blob_equal(value, &leading))
		return make_answer(OUTCOME_OTHER, MEANING_LEADING_BYTES);
	return judge_result(exchange, blob_equal(value, &standard) ? VERDICT_RIGHT : VERDICT_WRONG,
	                    value);
}

/* ---- the first direction */

/* Judges the result of the test's first operation, such as signing or wrapping. Wrapped private
 * keys cannot be compared between tokens, because tokens encode them differently. So if OpenSSL
 * does not confirm a wrapped private key, and has not confirmed the mechanism's basic test with a
 * secret key either, the outcome and digest of that basic test are returned. */
static struct question_answer judge_forth(const struct exchange *exchange)
{
	const struct token_reply *reply = &exchange->replies[FORTH];
	const struct question_answer *plain = exchange->plain ? &exchange->plain->answers[FORTH]
	                                                      : NULL;
	if (reply->rv != CKR_OK)
		return make_refusal(reply);
	if (!is_judged(exchange) || reply->is_sealed)
		return make_answer(OUTCOME_OWN_KEY, MEANING_UNKNOWN);

	if (exchange->question.use == CKF_DERIVE)
		return judge_derived_key(exchange, &reply->output);
	if (exchange->question.use == CKF_ENCAPSULATE)
		return judge_result(exchange,
		                    reference_check_encapsulation(&exchange->key->fixed,
		                                                  &reply->output,
		                                                  &exchange->input.data),
		                    &reply->output);

	if (exchange->signature)
		return judge_result(exchange,
		                    reference_check_set_signature(&exchange->input,
		                                                  &exchange->key->fixed,
		                                                  exchange->signature),
		                    &reply->output);
	if (is_signature(exchange))
		return judge_result(exchange,
		                    reference_check_signature(&exchange->input,
		                                              &exchange->key->fixed,
		                                              &reply->output),
		                    &reply->output);

	enum verdict verdict = check_ciphertext(exchange, &reply->output);
	if (verdict != VERDICT_RIGHT && wraps_private_key(exchange) && plain &&
	    question_is_answered(plain) && plain->outcome != OUTCOME_STANDARD)
		return make_answer(plain->outcome, plain->meaning);
	return judge_result(exchange, verdict, &reply->output);
}

/* Makes the test's first or second operation again, as `direction` selects. Returns true if it
 * succeeds with the same output as before. */
static bool is_repeated(struct exchange *exchange, enum direction direction,
                        const struct blob *data)
{
	struct token_reply again;
	exchange_call(exchange, direction == FORTH ? exchange->question.use : exchange->back_use,
	              data, &again);
	return again.rv == CKR_OK &&
	       blob_equal(&again.output, &exchange->replies[direction].output);
}

/* Returns true if a deterministic signature changes when it is repeated, or a hedged (randomised)
 * one does not. */
static bool ignores_hedging(struct exchange *exchange)
{
	enum question_case kind = exchange->question.kind;
	return (kind == CASE_DETERMINISTIC || kind == CASE_HEDGED) &&
	       is_repeated(exchange, FORTH, &exchange->input.data) == (kind == CASE_HEDGED);
}

/* Returns true if the token also verifies its post-quantum signature with another context, and so
 * ignores the context. This check works even if OpenSSL lacks the algorithm. */
static bool ignores_context(struct exchange *exchange)
{
	struct token_reply reply;
	if (!exchange->signature || exchange->question.kind != CASE_CONTEXT || !exchange->works)
		return false;

	exchange->input.text[0] ^= 0x01;
	exchange_call(exchange, CKF_VERIFY, &exchange->given, &reply);
	exchange->input.text[0] ^= 0x01;
	return reply.rv == CKR_OK;
}

/* Makes the test's first operation, such as signing, and judges the result. A result that should be
 * deterministic is computed again unless OpenSSL has confirmed it. Its digest is used to compare
 * tokens, and so must be the same in each survey. If the result changes, the digest is dropped. A
 * derived key that changes is useless, so that derivation counts as refused. */
static void ask_forth(struct exchange *exchange)
{
	struct question_answer *answer = &exchange->answers[FORTH];
	struct token_reply *reply = &exchange->replies[FORTH];
	bool derives = exchange->question.use == CKF_DERIVE;

	exchange_call(exchange, exchange->question.use, &exchange->input.data, reply);
	*answer = judge_forth(exchange);

	if (reply->rv != CKR_OK || answer->outcome == OUTCOME_STANDARD || is_randomised(exchange) ||
	    exchange->has_own_iv)
		return;
	if ((derives || answer->meaning != MEANING_UNKNOWN) &&
	    !is_repeated(exchange, FORTH, &exchange->input.data))
		*answer = derives ? make_refusal(&(struct token_reply){ .rv = CKR_FUNCTION_FAILED })
		                  : make_answer(answer->outcome, MEANING_UNKNOWN);
}

/* ---- the second direction */

/* Returns true if `reply`, from the test's second operation, has verified the signature or restored
 * the original data or key. Unless `is_exact` is set, an unwrapped key may also have the zeros that
 * wrapping has appended. */
static bool is_undone(const struct exchange *exchange, const struct token_reply *reply,
                      bool is_exact)
{
	const struct question_key *target = exchange->target;
	if (reply->rv != CKR_OK || exchange->back_use == CKF_VERIFY || wraps_private_key(exchange))
		return reply->rv == CKR_OK;

	if (target && reply->is_sealed) {
		const ProtobufCBinaryData *seal = &target->object->sealed->wrapped;
		return seal->len == reply->output.size &&
		       memcmp(seal->data, reply->output.data, seal->len) == 0;
	}

	struct blob padded = pad_plaintext(exchange);
	if (!target)
		return blob_equal(&reply->output, &padded);
	return blob_equal(&reply->output, &exchange->input.data) ||
	       (!is_exact && !exchange->input.new_size && blob_equal(&reply->output, &padded));
}

/* Lets the token decrypt or unwrap a standard ciphertext that OpenSSL has made. A token may accept
 * that even if its own ciphertexts differ from the standard. In that case, its decryption or
 * unwrapping is recorded as standard. */
static void open_standard_ciphertext(struct exchange *exchange)
{
	struct blob ciphertext;
	struct token_reply reply;
	if (!make_standard_ciphertext(exchange, &ciphertext))
		return;

	exchange_call(exchange, exchange->back_use, &ciphertext, &reply);
	if (!is_undone(exchange, &reply, false)) {
		if (exchange->replies[FORTH].rv != CKR_OK && reply.rv != CKR_OK)
			exchange->answers[BACK] = make_refusal(&reply);
		return;
	}

	exchange->given = ciphertext;
	exchange->replies[BACK] = reply;
	exchange->answers[BACK] = judge_result(exchange, VERDICT_RIGHT, &ciphertext);
}

/* Returns true if the token accepts a damaged raw RSA signature of empty data. Some tokens compare
 * only as many bytes of the RSA block as the data has. */
static bool accepts_any_signature(struct exchange *exchange)
{
	struct blob other = exchange->given;
	struct token_reply reply;
	if (exchange->back_use != CKF_VERIFY || exchange->row.type != CKM_RSA_X_509 ||
	    exchange->question.kind != CASE_EMPTY || !other.size)
		return false;

	other.data[other.size - 1] ^= 0x02;
	exchange_call(exchange, CKF_VERIFY, &other, &reply);
	return reply.rv == CKR_OK;
}

static struct question_answer judge_back(struct exchange *exchange)
{
	const struct question_answer *forth = &exchange->answers[FORTH];
	const struct token_reply *reply = &exchange->replies[BACK];
	if (reply->rv != CKR_OK)
		return make_refusal(reply);
	if (accepts_any_signature(exchange))
		return make_answer(OUTCOME_OTHER, digest_meaning(forth->meaning, &reply->output));
	if (is_undone(exchange, reply, false))
		return make_answer(forth->outcome, forth->meaning);

	if (!is_judged(exchange) || reply->is_sealed)
		return make_answer(OUTCOME_OWN_KEY, MEANING_UNKNOWN);

	bool is_stable = forth->meaning > MEANING_NAMED_MAX || forth->outcome == OUTCOME_STANDARD;
	is_stable = is_stable && is_repeated(exchange, BACK, &exchange->given);
	return make_answer(OUTCOME_OTHER, is_stable ? digest_meaning(forth->meaning, &reply->output)
	                                            : MEANING_UNKNOWN);
}

static void ask_back(struct exchange *exchange)
{
	const struct token_reply *forth = &exchange->replies[FORTH];
	exchange->answers[BACK] = make_refusal(forth);
	exchange->replies[BACK].rv = forth->rv;

	if (forth->rv == CKR_OK) {
		exchange->given = forth->output;
		exchange_call(exchange, exchange->back_use, &exchange->given,
		              &exchange->replies[BACK]);
		exchange->answers[BACK] = judge_back(exchange);
	}

	exchange->works = is_undone(exchange, &exchange->replies[BACK], true);
	if (exchange->answers[FORTH].outcome != OUTCOME_STANDARD)
		open_standard_ciphertext(exchange);
}

/* ---- options */

static bool accepts_input(struct exchange *exchange, const struct blob *input)
{
	struct token_reply reply;
	exchange_call(exchange, exchange->back_use, input, &reply);
	return reply.rv == CKR_OK;
}

/* Returns true if the token's verification, decryption or unwrapping ignores the option under test,
 * such as an OAEP label. Either of two things shows that. The token accepts a signature or
 * ciphertext that was made without the option. Or it accepts one that was made with the option,
 * after the label, context or tag has been changed. */
static bool is_option_unchecked(struct exchange *exchange)
{
	enum question_case kind = exchange->question.kind;
	const struct exchange *plain = exchange->plain;
	if (plain->replies[BACK].rv == CKR_OK && accepts_input(exchange, &plain->given))
		return true;
	if (exchange->replies[BACK].rv != CKR_OK || !exchange->given.size ||
	    kind == CASE_OTHER_MGF || kind == CASE_PREHASH)
		return false;

	uint8_t *changed = &exchange->given.data[exchange->given.size - 1];
	if (kind == CASE_LABEL || kind == CASE_CONTEXT)
		changed = exchange->input.text;

	*changed ^= 0x01;
	bool is_accepted = accepts_input(exchange, &exchange->given);
	*changed ^= 0x01;
	return is_accepted;
}

/* Returns true if the result that was made with the option also verifies or decrypts without it. */
static bool is_result_plain(struct exchange *exchange)
{
	Craton__Mechanism own = exchange->input.mechanism;
	exchange->input.mechanism = exchange->plain->input.mechanism;
	bool is_plain = accepts_input(exchange, &exchange->replies[FORTH].output);
	exchange->input.mechanism = own;
	return is_plain;
}

/* Marks the test's results as wrong if the token ignores the option under test, such as an OAEP
 * label (option.h). Only the token's own results are compared, so this needs neither OpenSSL nor a
 * key of known value. The digest (`meaning`) of a successful call is left unchanged, because
 * existing clusters may have recorded it for comparing their tokens. Post-quantum signatures are
 * checked by ignores_context instead. */
static void judge_option(struct exchange *exchange)
{
	struct question_answer *forth = &exchange->answers[FORTH], *back = &exchange->answers[BACK];
	if (!exchange->plain || !exchange->back_use || exchange->signature ||
	    back->outcome == OUTCOME_CRASHED ||
	    option_list(&exchange->input.mechanism) ==
	            option_list(&exchange->plain->input.mechanism))
		return;

	bool is_unchecked = is_option_unchecked(exchange);
	if (is_unchecked && question_is_answered(back))
		back->outcome = OUTCOME_OTHER;
	else if (is_unchecked)
		back->meaning = MEANING_OPTION_IGNORED;

	bool is_open = forth->outcome == OUTCOME_NOT_JUDGED || forth->outcome == OUTCOME_OWN_KEY;
	if (is_open && (is_unchecked || is_result_plain(exchange)))
		forth->outcome = OUTCOME_OTHER;
}

/* ---- wrong inputs */

static void ask_wrong_input(struct exchange *exchange, enum direction direction,
                            const struct blob *data)
{
	struct token_reply *reply = &exchange->replies[direction];
	exchange_call(exchange, direction == FORTH ? exchange->question.use : exchange->back_use,
	              data, reply);
	if (reply->rv != CKR_OK) {
		exchange->answers[direction] = make_refusal(reply);
		return;
	}

	bool has_digest = is_judged(exchange) && !reply->is_sealed &&
	                  is_repeated(exchange, direction, data);
	exchange->answers[direction] = make_answer(
		OUTCOME_OTHER, has_digest ? digest_meaning(0, &reply->output) : MEANING_UNKNOWN);
}

static void init_input(struct exchange *exchange, CK_FLAGS use)
{
	struct attribute_list key = object_list(exchange->key->public_object
	                                                ? exchange->key->public_object
	                                                : exchange->key->object);
	struct question question = exchange->question;
	question.use = use;
	question_input_init(&exchange->input, exchange->row, &question, &key,
	                    exchange->key->fixed.peers);
}

/* Tests whether the module survives unwrapping a long damaged key. openCryptoki 3.27 writes eight
 * bytes past its buffer when the integrity check of RFC 5649 fails. The key is long because the
 * allocator notices that overflow only if the buffer is large and has no spare bytes at its end.
 * The token's return code is ignored unless the token stops working. */
static void unwrap_long_damage(struct exchange *exchange)
{
	enum { LONG_DAMAGE_SIZE = 2048 };
	const struct mechanism_facts *facts = exchange->row.facts;
	struct token_reply *reply = &exchange->replies[BACK];
	if (exchange->question.kind != CASE_DAMAGED_KEY || !facts ||
	    facts->result != RESULT_WRAPPED)
		return;

	exchange->given = (struct blob){ .size = LONG_DAMAGE_SIZE };
	exchange_call(exchange, CKF_UNWRAP, &exchange->given, reply);
	if (reply->disables_token)
		exchange->answers[BACK] = make_refusal(reply);
}

/* Copies the correct post-quantum signature from the mechanism's basic test, and shortens or
 * damages the copy if this test calls for that. question_input_spoil does the same for other
 * results, which are small enough for a struct blob. */
static void spoil_signature(struct exchange *exchange)
{
	const struct buf *right = exchange->plain->signature;
	struct buf *wrong = exchange->signature;
	buf_reset(wrong);
	buf_add(wrong, right->data,
	        right->size -
	                (right->size && exchange->question.kind == CASE_WRONG_SIGNATURE_LENGTH));
	if (wrong->size && exchange->question.kind == CASE_DAMAGED_SIGNATURE)
		wrong->data[0] ^= 0x01;
}

/* Runs a test with a deliberately wrong input. Each of the two operations, such as signing and
 * verifying, is tested only if it has worked with a correct input (exchange->plain). The second
 * operation gets a damaged copy of the signature or ciphertext that it accepted then. */
static void ask_wrong_inputs(struct exchange *exchange)
{
	const struct exchange *plain = exchange->plain;
	exchange->is_asked[FORTH] = exchange->is_asked[FORTH] && plain->replies[FORTH].rv == CKR_OK;
	exchange->is_asked[BACK] = exchange->is_asked[BACK] && plain->replies[BACK].rv == CKR_OK;

	if (exchange->is_asked[FORTH])
		ask_wrong_input(exchange, FORTH, &exchange->input.data);
	if (!exchange->is_asked[BACK])
		return;

	init_input(exchange, exchange->back_use);
	memcpy(exchange->input.iv, plain->input.iv, sizeof exchange->input.iv);
	exchange->given = plain->given;
	question_input_spoil(&exchange->input, &exchange->given);
	if (exchange->signature)
		spoil_signature(exchange);

	ask_wrong_input(exchange, BACK, &exchange->given);
	unwrap_long_damage(exchange);
}

/* ---- the whole exchange */

/* Stores the value of the key to be wrapped as the exchange's input data. If the token has
 * generated that key, the value is read from the token. If that fails, is_undone compares seals
 * instead of values. */
static void take_target_value(struct exchange *exchange)
{
	const struct question_key *target = exchange->target;
	struct blob *data = &exchange->input.data;
	struct buf value;
	*data = target->fixed.value;
	if (wraps_private_key(exchange))
		reference_encode_private_key(&target->fixed, data);
	if (target->is_fixed)
		return;

	buf_init(&value, BLOB_SIZE_MAX);
	if (unseal_value(exchange->keys->survey->domain, target->object, CKA_VALUE, &value) ==
	            CKR_OK &&
	    value.size == data->size)
		memcpy(data->data, value.data, value.size);
	buf_finish(&value);
}

void exchange_run(struct exchange *exchange)
{
	init_input(exchange, exchange->question.use);
	if (exchange->target)
		take_target_value(exchange);

	if (is_wrong_input(exchange)) {
		ask_wrong_inputs(exchange);
		return;
	}

	ask_forth(exchange);
	const struct token_reply *forth = &exchange->replies[FORTH];
	size_t size = exchange->input.new_size;
	exchange->works = question_is_answered(&exchange->answers[FORTH]) &&
	                  (!size || forth->is_sealed || forth->output.size == size);

	if (exchange->back_use)
		ask_back(exchange);

	judge_option(exchange);
	if (ignores_context(exchange))
		exchange->answers[FORTH] = exchange->answers[BACK] = make_answer(OUTCOME_OTHER,
		                                                                 MEANING_UNKNOWN);
	if (forth->rv == CKR_OK && ignores_hedging(exchange))
		exchange->answers[FORTH] = make_answer(OUTCOME_OTHER, MEANING_UNKNOWN);
	if (exchange->has_own_iv && forth->rv == CKR_OK)
		exchange->answers[FORTH] = make_answer(OUTCOME_OTHER, MEANING_OWN_IV);
}

/* Returns true if the multi-part call agrees with the single-part call. A randomised signature or
 * ciphertext cannot be compared byte by byte, so it agrees if the token verifies or decrypts it. */
static bool is_same_in_parts(struct exchange *exchange, enum direction direction,
                             const struct token_reply *in_parts)
{
	struct token_reply back;
	if (exchange->replies[direction].rv != CKR_OK)
		return false;
	if (direction == BACK ||
	    (!is_randomised(exchange) && exchange->answers[FORTH].meaning != MEANING_OWN_IV))
		return blob_equal(&in_parts->output, &exchange->replies[direction].output);

	exchange_call(exchange, exchange->back_use, &in_parts->output, &back);
	return is_undone(exchange, &back, true);
}

static void ask_in_parts(struct exchange *exchange, enum direction direction)
{
	struct question_answer *answer = &exchange->answers[direction];
	struct token_reply reply;
	if (!exchange->is_asked[direction] ||
	    !(question_is_answered(answer) || is_wrong_input(exchange)))
		return;

	if (direction == FORTH)
		init_input(exchange, exchange->question.use);
	exchange_call_parts(exchange,
	                    direction == FORTH ? exchange->question.use : exchange->back_use,
	                    direction == FORTH ? &exchange->input.data : &exchange->given, &reply);

	if (reply.rv == CKR_OK)
		answer->parts = is_same_in_parts(exchange, direction, &reply) ? PARTS_SAME
		                                                              : PARTS_DIFFER;
	else
		answer->parts = reply.rv == answer->rv ? PARTS_SAME : PARTS_REFUSED;
	answer->parts_rv = answer->parts == PARTS_REFUSED ? (uint32_t)reply.rv : 0;
}

/* Repeats the test with multi-part calls. The second operation (BACK), such as decrypting, is
 * repeated first. Repeating the first operation resets the input, and would lose an IV that the
 * token has chosen and that the decryption needs. */
void exchange_run_parts(struct exchange *exchange)
{
	ask_in_parts(exchange, BACK);
	ask_in_parts(exchange, FORTH);
}
