/* Declarations that the files of the self-test share. */
#pragma once
#include "backend/selftest/repeats.h"
#include "backend/selftest/self_test.h"
#include "backend/selftest/test_record.h"
#include "backend/survey/question/question_exchange.h"

/* One test. Its run returns CKR_OK if the token's results are right, CKR_WRONG_RESULT if one is
 * wrong, and any other code if it shows nothing. */
struct token_test {
	unsigned algorithm;

	/* The survey's answers in both directions. The second may be NULL. Both are NULL for an
	 * algorithm below ALGORITHM_FIRST_WITH_KEY. */
	const struct question_answer *answers[DIRECTION_COUNT];

	/* The index of the test's key in trial_keys(). */
	size_t kind;

	/* `has_passed` is true once the test has passed. `was_wrong` is true from a wrong result
	 * until the test passes again. */
	bool has_passed, was_wrong;
};

struct self_test {
	/* The context of the survey's functions. They may write to `found`, which is a shallow
	 * copy with its own list of answers. */
	struct survey survey;
	struct capabilities found;

	/* The result of self_test_doubts_survey. */
	bool doubts_survey;

	/* The cache of the applications' keys, and one for the keys that own_tests.c generates. */
	struct key_cache *node_cache, *own_cache;

	struct repeats repeats;

	/* The keys of each kind, which are made when they are first needed. */
	struct question_keys keys[TRIAL_KEYS_MAX];

	/* The tests, sorted by their kinds of keys. */
	struct token_test *list;
	size_t count;

	struct test_record records[ALGORITHM_COUNT];

	/* The number of rounds that have ended. */
	size_t rounds;

	/* The round's next test, its algorithms, and those for which a test has passed in it. */
	size_t next;
	uint64_t chosen, passed;

	/* Working memory for the usual call and for one with a wrong signature. */
	struct exchange plain, forged;
};

/* ---- known_answer.c */

/* Returns true, and fills `out`, if the survey's `answer` makes a test with keys of this `kind`. */
bool known_answer_choose(const struct capabilities *found, const struct question_answer *answer,
                         size_t kind, struct token_test *out);

/* Adds answers to self->found for the basic mechanisms that the survey has dropped, so that they
 * get a test too. */
enum err known_answer_add_basic(struct self_test *self);

CK_RV known_answer_run(struct self_test *self, const struct token_test *test);

/* ---- own_tests.c */

/* Runs the test of an algorithm below ALGORITHM_FIRST_WITH_KEY. */
CK_RV own_tests_run(struct self_test *self, unsigned algorithm);

/* ---- test_keys.c */

/* Returns the survey's sample of a closed key of this `kind`, or NULL if the token has none. */
const Craton__Object *test_keys_find_sample(const struct capabilities *found, size_t kind);

/* Lets the token generate a key like the sample of this `kind`. The caller frees both objects, also
 * after a failure. */
CK_RV test_keys_generate(struct self_test *self, size_t kind, CK_FLAGS uses,
                         Craton__Object **object, Craton__Object **public_object);

/* Sets the keys of `exchange` for its question, and makes them if necessary. */
CK_RV test_keys_provide(struct self_test *self, const struct token_test *test,
                        struct exchange *exchange);

/* Removes the keys from the token, and keeps their seals. */
void test_keys_unload(struct question_keys *keys);

/* Frees the keys, so that the next test makes them again. */
void test_keys_discard(struct question_keys *keys);
