#include "backend/selftest/selftest_private.h"
#include "backend/token/answer.h"
#include "common/base/log/log.h"
#include <openssl/err.h>
#include <stdlib.h>

/* A test normally runs once in a round of the self-test. It runs up to RUNS_IN_DOUBT times if it
 * has given a wrong result before. It runs RUNS_WHILE_FAILING times if it has not, but its
 * algorithm is marked as failing because of other tests. */
#define RUNS_IN_DOUBT 16
#define RUNS_WHILE_FAILING 4

/* Each mechanism is tested in every round with one key type, size or curve. Its tests with other
 * keys run only once in this many rounds. */
#define ROUNDS_PER_TURN 8

/* Writes the known-answer tests to `out`, unless that is NULL, and returns their number. */
static size_t list_known_answers(const struct capabilities *found, struct token_test *out)
{
	size_t count = 0;
	for (size_t kind = 0; kind < SAMPLE_KINDS_MAX; kind++) {
		if (!test_keys_find_sample(found, kind))
			continue;

		struct token_test unused;
		for (size_t i = 0; i < found->answers.count; i++)
			count += known_answer_choose(found, &found->answers.list[i], kind,
			                             out ? &out[count] : &unused);
	}
	return count;
}

struct self_test *self_test_create(struct domain *domain, const struct capabilities *found,
                                   struct key_cache *cache)
{
	struct self_test *test = calloc(1, sizeof *test);
	if (!test)
		return NULL;

	test->found = *found;
	if (question_answers_copy(&found->answers, &test->found.answers) != ERR_OK ||
	    known_answer_add_basic(test) != ERR_OK) {
		self_test_destroy(test);
		return NULL;
	}

	test->count = ALGORITHM_FIRST_WITH_KEY + list_known_answers(&test->found, NULL);
	test->list = calloc(test->count, sizeof *test->list);
	test->own_cache = key_cache_create(domain, 1);
	if (!test->list || !test->own_cache) {
		self_test_destroy(test);
		return NULL;
	}

	test->survey =
		(struct survey){ .domain = domain, .out = &test->found, .is_self_test = true };
	test->node_cache = cache;
	for (unsigned i = 0; i < ALGORITHM_FIRST_WITH_KEY; i++)
		test->list[i].algorithm = i;
	list_known_answers(&test->found, test->list + ALGORITHM_FIRST_WITH_KEY);
	return test;
}

void self_test_destroy(struct self_test *test)
{
	if (!test)
		return;

	for (size_t kind = 0; kind < TRIAL_KEYS_MAX; kind++)
		test_keys_discard(&test->keys[kind]);
	key_cache_destroy(test->own_cache);
	question_answers_finish(&test->found.answers);
	free(test->list);
	free(test);
}

/* ---- One test */

static CK_RV run_once(struct self_test *self, const struct token_test *test)
{
	if (!test->answers[FORTH])
		return own_tests_run(self, test->algorithm);

	CK_RV rv = known_answer_run(self, test);
	ERR_clear_error();
	if (rv != CKR_OK)
		log_debug("backend", "self-test call failed question=%s rv=%s",
		          question_name(test->answers[FORTH]->id).text, answer_name(rv).text);

	/* A transient fault may have damaged a test key. Discard the keys, so that a damaged one
	 * does not make the later runs fail too. */
	if (rv == CKR_WRONG_RESULT)
		test_keys_discard(&self->keys[test->kind]);
	return rv;
}

/* Runs `test` once. If the token is out of memory, this evicts some of the applications' keys and
 * runs the test again. */
static CK_RV run_with_memory(struct self_test *self, const struct token_test *test)
{
	CK_RV rv = run_once(self, test);
	if (rv == CKR_DEVICE_MEMORY && key_cache_make_room_after(self->node_cache, rv))
		rv = run_once(self, test);
	return rv;
}

/* Runs `test` as often as its history requires, and updates the record of its algorithm. Returns
 * the number of wrong results. */
static unsigned run_test(struct self_test *self, struct token_test *test, int64_t now_ms)
{
	struct test_record *record = &self->records[test->algorithm];
	unsigned runs = record->is_failing ? RUNS_WHILE_FAILING : 1;
	unsigned right = 0, wrong = 0;

	for (unsigned i = 0; i < (test->was_wrong ? RUNS_IN_DOUBT : runs); i++) {
		CK_RV rv = run_with_memory(self, test);
		right += rv == CKR_OK;
		if (rv != CKR_WRONG_RESULT)
			continue;

		wrong++;
		test->was_wrong = true;
		test_record_add_wrong(record, now_ms);
		if (record->is_failing)
			break;
	}

	/* If all results were wrong, mark the algorithm as failing at once. Normally that takes
	 * several wrong results. But more may never come, because the token may be too broken to
	 * import the test's keys again. */
	if (wrong && !right)
		test_record_fail(record);

	if (right && !wrong) {
		test->has_passed = true;
		test->was_wrong = false;
		self->passed |= ALGORITHM_BIT(test->algorithm);
	}
	return wrong;
}

/* ---- A round */

void self_test_begin(struct self_test *test, uint64_t algorithms)
{
	test->next = 0;
	test->chosen = algorithms;
	test->passed = 0;
}

static void end_round(struct self_test *self)
{
	self->rounds++;
	for (size_t i = 0; i < self->count; i++)
		if (self->list[i].was_wrong)
			self->passed &= ~ALGORITHM_BIT(self->list[i].algorithm);

	for (unsigned i = 0; i < ALGORITHM_COUNT; i++)
		if (self->passed & ALGORITHM_BIT(i))
			test_record_add_pass(&self->records[i]);
}

/* Returns true if `test` runs in this round. A known-answer test is skipped if an earlier test in
 * the list has passed with the same mechanism and operation. It still runs in the first round, once
 * in every ROUNDS_PER_TURN rounds, and after it has given a wrong result. */
static bool is_due(const struct self_test *self, const struct token_test *test)
{
	if (!(self->chosen & ALGORITHM_BIT(test->algorithm)))
		return false;
	if (!test->answers[FORTH] || test->was_wrong || !self->rounds ||
	    (self->rounds + test->kind) % ROUNDS_PER_TURN == 0)
		return true;

	struct question own = question_from_id(test->answers[FORTH]->id);
	for (size_t i = ALGORITHM_FIRST_WITH_KEY; &self->list[i] != test; i++) {
		const struct token_test *earlier = &self->list[i];
		struct question other = question_from_id(earlier->answers[FORTH]->id);
		if (other.mechanism == own.mechanism && other.use == own.use && earlier->has_passed)
			return false;
	}
	return true;
}

bool self_test_step(struct self_test *test, int64_t now_ms, unsigned *wrong_count)
{
	struct token_test *current = &test->list[test->next++];
	if (is_due(test, current)) {
		unsigned wrong = run_test(test, current, now_ms);
		*wrong_count += wrong;

		/* The algorithm fails in this round whatever its other tests give, so skip them. */
		if (wrong && test->records[current->algorithm].is_failing)
			test->chosen &= ~ALGORITHM_BIT(current->algorithm);
	}

	bool is_last = test->next == test->count;
	if (is_last || test->list[test->next].kind != current->kind)
		test_keys_unload(&test->keys[current->kind]);
	if (is_last)
		end_round(test);
	return !is_last;
}

uint64_t self_test_get_failing(const struct self_test *test)
{
	uint64_t failing = 0;
	for (unsigned i = 0; i < ALGORITHM_COUNT; i++)
		if (test->records[i].is_failing)
			failing |= ALGORITHM_BIT(i);
	return failing;
}

bool self_test_doubts_survey(const struct self_test *test)
{
	return test->doubts_survey;
}
