/* The self-test finds out whether a token still computes correctly. It repeats the usual call of
 * each mechanism from the survey (backend/survey/question/question.h), and compares the result with
 * OpenSSL's. It makes no call that this token has refused or crashed in. Except in a few basic
 * mechanisms, it expects only results that the token has once given. It also looks for repeated
 * random bytes, keys and nonces.
 *
 * All its keys are session objects of its own, and none stays in the token after a round. No input
 * of a client takes part. An error code is no wrong result, unless it rejects a correct signature,
 * ciphertext or seal. One thread at a time may use a self-test, and it must hold no session. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "backend/selftest/algorithm.h"
#include "backend/survey/capabilities.h"

struct self_test;

/* Creates the self-test of a token with the survey's results `found`, which must outlive it. If the
 * token's memory is full, it evicts keys from `cache`. Returns NULL if memory runs out. */
struct self_test *self_test_create(struct domain *domain, const struct capabilities *found,
                                   struct key_cache *cache);

/* Accepts NULL. */
void self_test_destroy(struct self_test *test);

/* Begins a round of the tests of this set of `algorithms`. The previous round must have ended. */
void self_test_begin(struct self_test *test, uint64_t algorithms);

/* Runs the round's next test. It repeats the test several times if a result is wrong or the
 * algorithm is failing. Adds the wrong results to *wrong_count. Returns false at the round's end.
 */
bool self_test_step(struct self_test *test, int64_t now_ms, unsigned *wrong_count);

/* Returns the set of algorithms that the token fails (test_record.h). */
uint64_t self_test_get_failing(const struct self_test *test);

/* Returns true if the survey lacks a basic mechanism, or has a wrong result for one. The token may
 * have been faulty while it ran. */
bool self_test_doubts_survey(const struct self_test *test);
