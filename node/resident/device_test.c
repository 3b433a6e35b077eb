/* The node's own test of the token with the resident keys. It uses a key, because a module can
 * answer any other call from memory. It runs only after a failure, because an HSM's own log counts
 * each use. */
#include "backend/token/answer.h"
#include "common/base/routine.h"
#include "common/base/wait.h"
#include "common/cryptoki/openssl_key.h"
#include "node/health/health.h"
#include "node/object/object.h"
#include "node/resident/residents_private.h"
#include "store/resident.h"
#include <openssl/evp.h>
#include <stdlib.h>

/* The number of keys that must fail before the token counts as failing. One key may have a fault of
 * its own, which must not stop the others. */
#define TESTED_KEYS_MAX 3

/* The number of unused tests that are saved up, so that a few wrong inputs need not wait. */
#define TESTS_SAVED_MAX 10

/* ---- After a client's call has failed */

/* Returns false at the deadline. `*has_passed` tells whether another thread has tested `key` in the
 * meantime. If not, it is the caller's turn. */
static bool await_test_locked(struct residents *residents, const struct source_key *key,
                              deadline_ms deadline, bool *has_passed)
{
	struct call_tests *tests = &residents->call_tests;
	uint64_t begun_before = tests->begun;

	for (;;) {
		*has_passed = tests->passed_key == key && tests->passed > begun_before;
		if (*has_passed || (!tests->is_running && deadline_passed(tests->next_at)))
			return true;
		if (deadline_passed(deadline) || residents->is_stopping)
			return false;

		bool awaits_pause = !tests->is_running && tests->next_at < deadline;
		wait_until(&residents->changed, &residents->lock,
		           awaits_pause ? tests->next_at : deadline);
	}
}

static deadline_ms plan_next_test(deadline_ms planned_at)
{
	deadline_ms earliest = clock_ms() - ((int64_t)TESTS_SAVED_MAX * RECOVERY_TEST_PAUSE_MS);
	return (planned_at > earliest ? planned_at : earliest) + RECOVERY_TEST_PAUSE_MS;
}

bool residents_test_key(struct residents *residents, struct source_key *key,
                        const Craton__Object *object, deadline_ms deadline)
{
	struct call_tests *tests = &residents->call_tests;
	bool has_passed;

	pthread_mutex_lock(&residents->lock);
	bool is_turn = await_test_locked(residents, key, deadline, &has_passed) && !has_passed &&
	               source_key_is_current(key);
	if (is_turn) {
		tests->is_running = true;
		tests->begun++;
	}
	pthread_mutex_unlock(&residents->lock);
	if (!is_turn)
		return has_passed;

	has_passed = residents_prove_again(residents, key, object, 0);

	pthread_mutex_lock(&residents->lock);
	tests->is_running = false;
	tests->passed = tests->begun;
	tests->passed_key = has_passed ? key : NULL;
	tests->next_at = plan_next_test(tests->next_at);
	pthread_cond_broadcast(&residents->changed);
	pthread_mutex_unlock(&residents->lock);
	return has_passed;
}

/* ---- The recovery of a second token */

/* The result of another key is good enough here, because the device has computed it. The proof
 * before the key's next use finds that out. */
static CK_RV use_key(const struct found_key *key, const Craton__ResidentRecord *record)
{
	if (record->test_input.len == PROOF_SEED_SIZE) {
		enum key_test test = (enum key_test)record->test;
		uint8_t identity[RESIDENT_IDENTITY_SIZE];
		return key_test_secret(key, &test, record->test_input.data, identity);
	}

	EVP_PKEY *expected = openssl_key_from_info(bytes_of_field(record->public_key), true);
	EVP_PKEY *shown = NULL;
	CK_RV rv = key_test_private(key, expected, &shown);
	EVP_PKEY_free(expected);
	EVP_PKEY_free(shown);
	return rv == CKR_SIGNATURE_INVALID ? CKR_OK : rv;
}

/* Returns false if `entry` has never been proved for a key that is still attached. */
static bool test_entry(struct residents *residents, const struct catalog_entry *entry, CK_RV *rv)
{
	Craton__Object *object = NULL;
	uint64_t version;
	if (id_is_zero(&entry->proved.object) ||
	    directory_object(residents->node->directory, entry->proved.slot, &entry->proved.object,
	                     &object, &version) != ERR_OK)
		return false;

	Craton__ResidentRecord *record = resident_record_unpack(object);
	if (record) {
		struct attribute_list attributes = object_list(object);
		*rv = use_key(source_key_get_found(entry->key), record);
		residents_count_proof(residents, object->slot, &object->id, &attributes, *rv);
	}

	craton__resident_record__free_unpacked(record, NULL);
	object_destroy(object);
	return record != NULL;
}

static uint64_t get_generation(const struct residents *residents)
{
	return residents->source->ops->get_generation(residents->source);
}

/* Returns false if the token has no key that has ever worked. Each test continues with the key
 * after the last one, so that even a key that crashes the module is passed over. */
static bool test_keys(struct residents *residents, CK_RV *rv)
{
	const struct key_catalog *catalog = residents->catalog;
	size_t tested = 0;

	for (size_t i = 0; i < catalog->count && tested < TESTED_KEYS_MAX; i++) {
		size_t index = residents->next_tested++ % catalog->count;
		if (!test_entry(residents, &catalog->entries[index], rv))
			continue;

		tested++;
		if (*rv == CKR_OK || *rv == CKR_SESSION_COUNT ||
		    get_generation(residents) != catalog->generation)
			break;
	}
	return tested > 0;
}

/* Without a key that is known to work, the search has to stand for the test. A key that has never
 * worked may be unusable for good, so each of its failed proofs costs only one new process. */
static CK_RV test_device(struct residents *residents, uint64_t generation, bool is_recovering)
{
	CK_RV rv = residents->search_rv;
	if (generation != residents->catalog->generation || test_keys(residents, &rv))
		return rv;

	if (rv == CKR_OK && !is_recovering)
		rv = key_catalog_find_failure(residents->catalog);
	return rv;
}

bool device_test_run(struct residents *residents)
{
	struct second_token *token = residents->second;
	uint64_t generation = get_generation(residents);
	struct token_recovery recovery = second_token_get_recovery(token);
	struct recovery_plan plan = token_recovery_plan(&recovery);

	if (plan.step != RECOVERY_TEST || plan.at_ms == DEADLINE_NEVER)
		return true;
	if (!deadline_passed(plan.at_ms) || generation != residents->searched_generation)
		return false;

	CK_RV rv = test_device(residents, generation, recovery.failures > 0);
	if (rv == CKR_OK)
		second_token_confirm(token, generation);
	else if (rv != CKR_SESSION_COUNT)
		second_token_restart(token, generation, second_token_describe_code(rv).text);
	return rv != CKR_SESSION_COUNT;
}

void residents_suspect_token(struct residents *residents)
{
	if (residents->second) {
		second_token_suspect(residents->second);
		routine_wake(residents->routine);
	} else {
		health_tell(residents->node->health);
	}
}
