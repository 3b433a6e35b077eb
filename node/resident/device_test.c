/* Tests whether the token with the resident keys still works. The test uses a key, because a module
 * can answer any other call from memory. It runs only after a failure, because an HSM's own log
 * counts each use of a key. */
#include "backend/token/answer.h"
#include "common/base/routine.h"
#include "common/base/wait.h"
#include "common/cryptoki/key/openssl_key.h"
#include "node/health/health.h"
#include "node/object/object.h"
#include "node/resident/residents_private.h"
#include "store/object/resident.h"
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

/* The number of keys that must fail before the token counts as failing. One key may have a fault of
 * its own, which must not stop the others. */
#define TESTED_KEYS_MAX 3

/* Tests are normally RECOVERY_TEST_PAUSE_MS apart. After a time without tests, this many may follow
 * each other without a pause. */
#define TEST_BURST 10

/* ---- After a client's call has failed */

/* A thread that waits for a test of its key. */
struct test_waiter {
	const struct source_key *key;

	/* The number of tests that had begun when the thread's call failed. */
	uint64_t begun_before;

	/* RETEST_NOT_RUN until a later test of the key has ended. */
	enum retest_verdict verdict;

	TAILQ_ENTRY(test_waiter) link;
};

/* Waits for the turn of `waiter`, and returns true if it is to run a test. Returns false if another
 * thread's test has given it a verdict, or if it must give up. */
static bool await_turn_locked(struct residents *residents, const struct test_waiter *waiter,
                              deadline_ms deadline)
{
	struct call_tests *tests = &residents->call_tests;

	while (waiter->verdict == RETEST_NOT_RUN && !residents->is_stopping) {
		bool is_next = !tests->is_running && TAILQ_FIRST(&tests->waiters) == waiter;
		if (is_next && deadline_passed(tests->next_at))
			return true;
		if (deadline_passed(deadline))
			return false;

		wait_until(&residents->changed, &residents->lock,
		           is_next && tests->next_at < deadline ? tests->next_at : deadline);
	}
	return false;
}

static void end_test_locked(struct call_tests *tests, const struct source_key *key,
                            enum retest_verdict verdict)
{
	deadline_ms earliest = clock_ms() - ((int64_t)TEST_BURST * RECOVERY_TEST_PAUSE_MS);
	if (tests->next_at < earliest)
		tests->next_at = earliest;
	tests->next_at += RECOVERY_TEST_PAUSE_MS;
	tests->is_running = false;

	for (struct test_waiter *waiter = TAILQ_FIRST(&tests->waiters); waiter;
	     waiter = TAILQ_NEXT(waiter, link))
		if (waiter->key == key && waiter->begun_before < tests->begun)
			waiter->verdict = verdict;
}

enum retest_verdict residents_test_key(struct residents *residents, struct source_key *key,
                                       const Craton__Object *object, deadline_ms deadline)
{
	struct call_tests *tests = &residents->call_tests;
	pthread_mutex_lock(&residents->lock);
	struct test_waiter waiter = { .key = key, .begun_before = tests->begun };
	TAILQ_INSERT_TAIL(&tests->waiters, &waiter, link);

	if (await_turn_locked(residents, &waiter, deadline)) {
		tests->is_running = true;
		tests->begun++;
		pthread_mutex_unlock(&residents->lock);

		bool works = source_key_is_current(key) &&
		             residents_prove_again(residents, key, object, 0);

		pthread_mutex_lock(&residents->lock);
		end_test_locked(tests, key, works ? RETEST_PASSED : RETEST_FAILED);
	}

	TAILQ_REMOVE(&tests->waiters, &waiter, link);
	pthread_cond_broadcast(&residents->changed);
	pthread_mutex_unlock(&residents->lock);
	return waiter.verdict;
}

/* ---- The recovery of a second token */

/* Uses `key` once, and returns the token's return code. A result that differs from the one that
 * `record` expects counts as success too, because the device has worked. A wrong key is refused
 * later, by the test that precedes its next use. */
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

/* Returns the catalog entry that is expected to hold the key of the directory's `object`, or NULL.
 * The entry must still be offered to the object's slot. It must also have passed a test as that key
 * before, or have the object's name or public values. */
static const struct catalog_entry *find_expected(const struct residents *residents,
                                                 const struct id *id, const Craton__Object *object,
                                                 const Craton__ResidentRecord *record)
{
	struct attribute_list attributes = object_list(object);
	for (size_t i = 0; i < residents->catalog->count; i++) {
		const struct catalog_entry *entry = &residents->catalog->entries[i];
		if (strcmp(entry->slot_serial, record->slot_serial) != 0)
			continue;

		bool is_expected = id_equal(&entry->proved, id) ||
		                   source_key_liken(entry->key, record, &attributes) >=
		                           LIKENESS_NAME;
		if (is_expected &&
		    key_catalog_is_offered_by_any(residents->catalog, entry, &residents->offers))
			return entry;
	}
	return NULL;
}

/* Uses the attached `key`, and stores the token's code in `*rv`. Returns false if the token is not
 * expected to have that key. */
static bool test_key(struct residents *residents, const struct resident_entry *key, CK_RV *rv)
{
	Craton__Object *object = NULL;
	uint64_t version;
	if (directory_object(residents->node->directory, key->slot, &key->id, &object, &version) !=
	    ERR_OK)
		return false;

	Craton__ResidentRecord *record = resident_record_unpack(object);
	const struct catalog_entry *entry = NULL;
	if (record)
		entry = find_expected(residents, &key->id, object, record);
	if (entry) {
		struct attribute_list attributes = object_list(object);
		*rv = use_key(source_key_get_found(entry->key), record);
		residents_count_proof(residents, object->slot, &object->id, &attributes, *rv);
	}

	craton__resident_record__free_unpacked(record, NULL);
	object_destroy(object);
	return entry != NULL;
}

static uint64_t get_generation(const struct residents *residents)
{
	return residents->source->ops->get_generation(residents->source);
}

/* Tests the token by using attached keys until one works or TESTED_KEYS_MAX have failed, and
 * returns the last return code. It begins with the key that passed the last test, or else with the
 * key after those that failed. Successive tests thus get past any number of broken keys, even if
 * they crash the module. If there is no key to use, it returns the result of the token's last
 * search. */
static CK_RV test_device(struct residents *residents, uint64_t generation)
{
	CK_RV rv = residents->search_rv;
	struct resident_entry *keys = NULL;
	size_t count = 0, failed = 0;
	if (generation != residents->catalog->generation || !residents->catalog->count ||
	    directory_resident_keys(residents->node->directory, &keys, &count) != ERR_OK)
		return rv;

	for (size_t i = 0; i < count && failed < TESTED_KEYS_MAX; i++) {
		bool is_tested = test_key(residents, &keys[residents->next_tested % count], &rv);
		if (is_tested && (rv == CKR_OK || rv == CKR_SESSION_COUNT))
			break;

		residents->next_tested++;
		failed += is_tested;
		if (get_generation(residents) != generation)
			break;
	}

	free(keys);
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

	CK_RV rv = test_device(residents, generation);
	if (rv == CKR_OK)
		second_token_confirm(token, generation);
	else if (rv != CKR_SESSION_COUNT)
		second_token_fail(token, generation, rv);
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
