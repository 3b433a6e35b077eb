#include "backend/key/resident/source_key.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/messages/bytes.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

/* After a test has failed with a code that may be transient, the node pauses before the next test.
 * The pause doubles from PAUSE_FIRST_MS up to PAUSE_LAST_MS. Once it has reached PAUSE_LASTING_MS,
 * the key counts as absent. */
#define PAUSE_FIRST_MS 50
#define PAUSE_LASTING_MS 5000
#define PAUSE_LAST_MS 30000

/* The factor by which the pause between two tests of a key grows if the token went out of service
 * during the test. The normal factor is 2. The test itself may have caused the outage, and each
 * restart of the token interrupts the use of its other keys. */
#define PAUSE_FACTOR_AFTER_OUTAGE 16

/* The time in milliseconds after which a key in the token is tested again, if it has the label and
 * id that the cluster has recorded for a key, but a test has shown it to be a different key. */
#define MISFIT_LIFE_MS 600000

/* A public key, its SubjectPublicKeyInfo, and the hash of that. */
struct public_identity {
	EVP_PKEY *key;
	struct buf info;
	uint8_t hash[RESIDENT_IDENTITY_SIZE];
};

/* The cached outcome of one test operation that shows which key this is. */
struct test_result {
	/* The hash by which this result is found in the cache. It covers the test's number, its
	 * input and the expected public key (hash_question). */
	uint8_t question[SHA256_SIZE];

	/* The hash by which the key is recognised: that of its public key, or of a secret key's
	 * output. It is all zeros if the test has given none. */
	uint8_t identity[RESIDENT_IDENTITY_SIZE];
};

struct source_key {
	struct found_key found;
	bool is_in_second_token, is_private, is_refused;
	CK_KEY_TYPE type;

	/* The public key according to the token's attributes, which no test has confirmed. Its
	 * `key` is NULL if the attributes give none. */
	struct public_identity claimed;

	/* The public key that a test has shown. It is written once, before `has_proved` is set. */
	struct public_identity proved;

	_Atomic size_t references;
	_Atomic bool is_dropped, has_proved, was_tested;
	struct option_results option_results;

	/* The code of the last test failure that may be transient, the length of the resulting
	 * pause before the next test, and the end of that pause. */
	_Atomic CK_RV failure;
	_Atomic int64_t pause_ms;
	_Atomic deadline_ms retry_at;

	/* The time from which source_key_is_retest_due is true. */
	_Atomic deadline_ms retest_at;

	/* The lock for the fields below. It is held during a test of the key, so that other threads
	 * which need the same test wait for it and reuse its result. */
	pthread_mutex_t test_lock;

	struct test_result *results;
	size_t result_count;
	int64_t tested_ms;

	/* The position, in the list of test mechanisms, of the one that has worked for this private
	 * key. key_test_private_again tries that mechanism first. */
	size_t method_position;
};

/* ---- Public keys */

static void finish_identity(struct public_identity *identity)
{
	EVP_PKEY_free(identity->key);
	buf_finish(&identity->info);
	identity->key = NULL;
}

/* Fills `out` with the public `key`, its encoding and its hash. Takes ownership of `key`, which may
 * be NULL. `out->key` is NULL after a failure. */
static void make_identity(EVP_PKEY *key, struct public_identity *out)
{
	out->key = key;
	buf_init(&out->info, KEY_SOURCE_VALUE_SIZE_MAX);

	if (openssl_key_write_info(key, &out->info) && !out->info.failed)
		sha256(&(struct bytes){ out->info.data, out->info.size }, 1, out->hash);
	else
		finish_identity(out);
}

/* Returns the public key according to the private key's own attributes, or else according to the
 * public keys and certificates with its id or label. Returns NULL if there is none, or if those
 * objects disagree with each other. */
static EVP_PKEY *read_claim(const struct found_key *found)
{
	EVP_PKEY *claim = owner_object_make_public_key(&found->attributes);
	if (claim || !found->companions.named_count)
		return claim;

	claim = owner_object_make_public_key(&found->companions.list[0]);
	for (size_t i = 1; claim && i < found->companions.named_count; i++) {
		EVP_PKEY *other = owner_object_make_public_key(&found->companions.list[i]);
		if (other && EVP_PKEY_eq(claim, other) != 1) {
			EVP_PKEY_free(claim);
			claim = NULL;
		}
		EVP_PKEY_free(other);
	}

	ERR_clear_error();
	return claim;
}

EVP_PKEY *source_key_get_public_key(const struct source_key *key)
{
	return key->has_proved ? key->proved.key : NULL;
}

const uint8_t *source_key_get_identity(const struct source_key *key)
{
	if (key->has_proved)
		return key->proved.hash;
	return key->claimed.key ? key->claimed.hash : NULL;
}

/* ---- The life of a source key */

static bool copy_found(const struct found_key *found, struct found_key *out)
{
	out->source = found->source;
	out->object = found->object;
	out->companions.count = found->companions.count;
	out->companions.named_count = found->companions.named_count;

	enum err err = attribute_list_set_all(&out->attributes, &found->attributes);
	for (size_t i = 0; err == ERR_OK && i < found->companions.count; i++)
		err = attribute_list_set_all(&out->companions.list[i], &found->companions.list[i]);
	return err == ERR_OK;
}

struct source_key *source_key_create(const struct found_key *found, bool is_in_second_token)
{
	struct source_key *key = calloc(1, sizeof *key);
	if (!key)
		return NULL;

	key->references = 1;
	key->retest_at = DEADLINE_NEVER;
	pthread_mutex_init(&key->test_lock, NULL);
	if (!copy_found(found, &key->found)) {
		source_key_release(key);
		return NULL;
	}

	const struct attribute_list *attributes = &found->attributes;
	key->is_in_second_token = is_in_second_token;
	key->is_private = attribute_list_ulong(attributes, CKA_CLASS, CKO_DATA) == CKO_PRIVATE_KEY;
	key->is_refused = key_test_explain_refusal(found) != NULL;
	key->type = attribute_list_ulong(attributes, CKA_KEY_TYPE, KEY_TYPE_NONE);
	if (key->is_private)
		make_identity(read_claim(found), &key->claimed);
	return key;
}

struct source_key *source_key_retain(struct source_key *key)
{
	key->references++;
	return key;
}

void source_key_release(struct source_key *key)
{
	if (!key || --key->references > 0)
		return;

	attribute_list_finish(&key->found.attributes);
	for (size_t i = 0; i < key->found.companions.count; i++)
		attribute_list_finish(&key->found.companions.list[i]);

	finish_identity(&key->claimed);
	finish_identity(&key->proved);
	pthread_mutex_destroy(&key->test_lock);
	free(key->results);
	free(key);
}

const struct found_key *source_key_get_found(const struct source_key *key)
{
	return &key->found;
}

bool source_key_is_in_second_token(const struct source_key *key)
{
	return key->is_in_second_token;
}

void source_key_drop(struct source_key *key)
{
	key->is_dropped = true;
}

bool source_key_is_dropped(const struct source_key *key)
{
	return key->is_dropped;
}

bool source_key_is_current(const struct source_key *key)
{
	struct key_source *source = key->found.source;
	return !key->is_dropped &&
	       source->ops->get_generation(source) == key->found.object.generation;
}

bool source_key_was_tested(const struct source_key *key)
{
	return key->was_tested;
}

bool source_key_is_retest_due(const struct source_key *key)
{
	return deadline_passed(key->retest_at);
}

bool source_key_is_paused(const struct source_key *key)
{
	return key->pause_ms > 0;
}

bool source_key_inherit_pause(struct source_key *key, const struct source_key *earlier)
{
	key->failure = earlier->failure;
	key->pause_ms = earlier->pause_ms;
	key->retry_at = earlier->retry_at;
	key->was_tested = key->pause_ms > 0;
	return key->pause_ms > 0;
}

/* ---- Comparing attributes */

bool source_key_has_fingerprint(const struct source_key *key)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_MODULUS, CKA_PUBLIC_KEY_INFO,
		                                   CKA_CHECK_VALUE, CKA_UNIQUE_ID };

	for (size_t i = 0; i < COUNT(types); i++)
		if (attribute_list_bytes(&key->found.attributes, types[i]).size)
			return true;
	return false;
}

CK_RV source_key_compare(struct source_key *key)
{
	const struct attribute_list *known = &key->found.attributes;
	struct key_source *source = key->found.source;
	CK_ATTRIBUTE_TYPE types[KEY_SOURCE_TYPES_MAX];
	for (size_t i = 0; i < known->count; i++)
		types[i] = known->items[i]->type;

	struct attribute_list now = { NULL, 0 };
	CK_RV rv = source->ops->read(source, key->found.object, types, known->count, &now);
	if (answer_classify(rv) == ANSWER_KEY)
		rv = CKR_KEY_CHANGED;

	for (size_t i = 0; rv == CKR_OK && i < known->count; i++) {
		struct bytes value = attribute_list_bytes(&now, types[i]);
		if (!bytes_equal(value, attribute_bytes(known->items[i])))
			rv = CKR_KEY_CHANGED;
	}
	attribute_list_finish(&now);

	if (rv == CKR_KEY_CHANGED)
		source_key_drop(key);
	return rv;
}

static bool has_name_of(const struct source_key *key, const Craton__ResidentRecord *record)
{
	const struct attribute_list *own = &key->found.attributes;
	return bytes_equal(attribute_list_bytes(own, CKA_ID), bytes_of_field(record->key_id)) &&
	       bytes_equal(attribute_list_bytes(own, CKA_LABEL), bytes_of_field(record->label));
}

/* Returns true if the token's `key` may be the AES key that `record` describes. A token may report
 * an AES key as a generic secret, so a generic secret with the size and uses of an AES key may
 * qualify. But most tokens let a real HMAC key encrypt too. So a generic secret that may also
 * compute HMACs qualifies only if it has the record's label and id. */
static bool may_be_aes_key_of(const struct source_key *key, const Craton__ResidentRecord *record)
{
	const struct attribute_list *own = &key->found.attributes;
	if (key->type == CKK_AES)
		return true;
	if (!proof_key_may_be_aes(own))
		return false;

	bool may_compute_hmac = attribute_list_bool(own, CKA_SIGN, false) &&
	                        key_allows_mechanism(own, CKM_SHA256_HMAC);
	return !may_compute_hmac || has_name_of(key, record);
}

/* Returns true if the type of the token's `key` fits the cluster's key that has these `attributes`.
 * Private keys must have the same type. Tokens report different types for the same HMAC key, so
 * secret keys are only divided into AES keys and all others. */
static bool has_type_of(const struct source_key *key, const Craton__ResidentRecord *record,
                        const struct attribute_list *attributes)
{
	CK_KEY_TYPE type = attribute_list_ulong(attributes, CKA_KEY_TYPE, KEY_TYPE_NONE);
	if (key->is_private || record->public_key.len)
		return key->type == type;
	return type == CKK_AES ? may_be_aes_key_of(key, record) : key->type != CKK_AES;
}

/* Returns how closely the token's `key` resembles the key that `record` describes, judging by
 * attributes alone. A key with the record's label and id remains a candidate even if its public key
 * or check value differs. The public key may have been read from an object that is left over from
 * another key, and some tokens compute check values in their own way. Only an RSA key is ruled out
 * by a different public key, because the private key itself has the modulus. */
enum key_likeness source_key_liken(struct source_key *key, const Craton__ResidentRecord *record,
                                   const struct attribute_list *attributes)
{
	if (key->is_refused || !has_type_of(key, record, attributes))
		return LIKENESS_NONE;

	const uint8_t *identity = source_key_get_identity(key);
	struct bytes own = { identity, identity ? RESIDENT_IDENTITY_SIZE : 0 };
	struct bytes wanted = bytes_of_field(record->identity);
	if (!key->is_private) {
		own = attribute_list_bytes(&key->found.attributes, CKA_CHECK_VALUE);
		wanted = attribute_list_bytes(attributes, CKA_CHECK_VALUE);
	}

	bool is_comparable = own.size && wanted.size;
	if (is_comparable && bytes_equal(own, wanted))
		return LIKENESS_VALUE;
	if (is_comparable && key->type == CKK_RSA)
		return LIKENESS_NONE;
	if (has_name_of(key, record))
		return LIKENESS_NAME;
	return is_comparable ? LIKENESS_NONE : LIKENESS_TYPE;
}

/* ---- Testing whether a key in the token is the one that the cluster has recorded */

/* Computes the hash under which the result of testing a key against `record` is cached. It covers
 * the record's test number, test input and public key. So for a secret key, one result serves all
 * records with the same test and input. A failed test of a private key applies only to the records
 * with the public key that was tried. */
static void hash_question(const Craton__ResidentRecord *record, uint8_t out[SHA256_SIZE])
{
	const struct bytes parts[] = {
		{ &record->test, sizeof record->test },
		bytes_of_field(record->test_input),
		bytes_of_field(record->public_key),
	};
	sha256(parts, COUNT(parts), out);
}

/* Returns the cached hash that identifies this key, from an earlier test that applies to `record`.
 * Returns NULL if there is none, so that a test is needed. */
static const uint8_t *find_result_locked(const struct source_key *key,
                                         const Craton__ResidentRecord *record)
{
	if (key->has_proved)
		return key->proved.hash;

	uint8_t question[SHA256_SIZE];
	hash_question(record, question);
	for (size_t i = 0; i < key->result_count; i++)
		if (memcmp(key->results[i].question, question, SHA256_SIZE) == 0)
			return key->results[i].identity;
	return NULL;
}

/* Caches the result of a test. If it contradicts an earlier result, the handle now refers to
 * another key. The source key is then dropped, and CKR_KEY_CHANGED is returned. */
static CK_RV keep_result_locked(struct source_key *key, const Craton__ResidentRecord *record,
                                struct test_result result)
{
	const uint8_t *earlier = find_result_locked(key, record);
	if (earlier && memcmp(earlier, result.identity, RESIDENT_IDENTITY_SIZE) != 0) {
		source_key_drop(key);
		return CKR_KEY_CHANGED;
	}

	hash_question(record, result.question);
	if (!earlier && !ARRAY_APPEND(key->results, key->result_count, result))
		return CKR_HOST_MEMORY;

	key->tested_ms = clock_ms();
	key->pause_ms = key->retry_at = 0;
	return CKR_OK;
}

static CK_RV test_private_locked(struct source_key *key, EVP_PKEY *likely,
                                 uint8_t identity[RESIDENT_IDENTITY_SIZE])
{
	EVP_PKEY *public_key;
	CK_RV rv = key_test_private_again(&key->found, likely, &key->method_position, &public_key);
	if (rv != CKR_OK)
		return rv;

	struct public_identity shown;
	make_identity(public_key, &shown);
	if (!shown.key)
		return CKR_HOST_MEMORY;
	memcpy(identity, shown.hash, RESIDENT_IDENTITY_SIZE);

	if (key->has_proved) {
		finish_identity(&shown);
	} else {
		key->proved = shown;
		key->has_proved = true;
	}
	return CKR_OK;
}

static CK_RV run_test_locked(struct source_key *key, const Craton__ResidentRecord *record,
                             uint8_t identity[RESIDENT_IDENTITY_SIZE])
{
	if (key->is_private) {
		EVP_PKEY *expected = openssl_key_from_info(bytes_of_field(record->public_key),
		                                           true);
		CK_RV rv = test_private_locked(key, expected, identity);
		EVP_PKEY_free(expected);
		return rv;
	}

	enum key_test test = (enum key_test)record->test;
	if (test == KEY_TEST_ANY || record->test_input.len != PROOF_SEED_SIZE)
		return CKR_ARGUMENTS_BAD;
	return key_test_secret(&key->found, &test, record->test_input.data, identity);
}

static void begin_pause_locked(struct source_key *key, CK_RV rv)
{
	int64_t factor = source_key_is_current(key) ? 2 : PAUSE_FACTOR_AFTER_OUTAGE;

	key->failure = rv;
	key->pause_ms = key->pause_ms ? factor * key->pause_ms : PAUSE_FIRST_MS;
	if (key->pause_ms > PAUSE_LAST_MS)
		key->pause_ms = PAUSE_LAST_MS;
	key->retry_at = deadline_in(key->pause_ms);
}

/* Sets the time at which the key is tested again if this test has not matched `record`. If the
 * token has refused the test, the delay is PAUSE_LAST_MS, because a refusal may end, as when a
 * locked PIN is unlocked. Otherwise a new test is due only for a key with the record's label and
 * id, after the longer MISFIT_LIFE_MS. The token's owner may put the right key under the same
 * handle. */
static void plan_retest(struct source_key *key, const Craton__ResidentRecord *record, CK_RV rv)
{
	if (rv != CKR_OK && rv != CKR_SIGNATURE_INVALID)
		key->retest_at = deadline_in(PAUSE_LAST_MS);
	else if (has_name_of(key, record))
		key->retest_at = deadline_in(MISFIT_LIFE_MS);
}

static CK_RV test_locked(struct source_key *key, const Craton__ResidentRecord *record,
                         bool *was_tested)
{
	struct test_result result = { .identity = { 0 } };

	if (deadline_passed(key->retry_at)) {
		*was_tested = true;
		key->was_tested = true;

		CK_RV rv = run_test_locked(key, record, result.identity);
		if (rv == CKR_SESSION_COUNT)
			return rv;
		if (answer_classify(rv) == ANSWER_CALL) {
			plan_retest(key, record, rv);
			return keep_result_locked(key, record, result);
		}
		begin_pause_locked(key, rv);
	}

	return key->pause_ms < PAUSE_LASTING_MS ? key->failure : CKR_KEY_CHANGED;
}

CK_RV source_key_prove(struct source_key *key, const Craton__ResidentRecord *record,
                       int64_t age_max_ms, bool *was_tested)
{
	CK_RV rv = CKR_OK;
	*was_tested = false;

	pthread_mutex_lock(&key->test_lock);
	bool is_due = key->pause_ms || clock_ms() - key->tested_ms >= age_max_ms;
	if (is_due || !find_result_locked(key, record))
		rv = test_locked(key, record, was_tested);

	struct bytes identity = { find_result_locked(key, record), RESIDENT_IDENTITY_SIZE };
	if (rv == CKR_OK && !bytes_equal(identity, bytes_of_field(record->identity)))
		rv = CKR_KEY_CHANGED;
	pthread_mutex_unlock(&key->test_lock);
	return rv;
}

/* Computes `identity`, a hash of the secret key's output for `input`. It does so twice, and returns
 * CKR_WRONG_RESULT if the results differ. The cluster records this hash, and each member must
 * reproduce it to show that it holds the key. With a wrong hash, no member ever could. */
static CK_RV identify_secret(const struct found_key *key, enum key_test *test,
                             const uint8_t input[PROOF_SEED_SIZE],
                             uint8_t identity[RESIDENT_IDENTITY_SIZE])
{
	uint8_t again[RESIDENT_IDENTITY_SIZE];
	CK_RV rv = key_test_secret(key, test, input, identity);
	if (rv == CKR_OK)
		rv = key_test_secret(key, test, input, again);
	if (rv == CKR_OK && !secret_equal(identity, sizeof again, again, sizeof again))
		return CKR_WRONG_RESULT;
	return rv;
}

static CK_RV identify_locked(struct source_key *key, const uint8_t input[PROOF_SEED_SIZE],
                             Craton__ResidentRecord *out)
{
	struct test_result result = { .identity = { 0 } };
	enum key_test test = KEY_TEST_ANY;
	CK_RV rv;
	if (key->is_private)
		rv = test_private_locked(key, key->has_proved ? key->proved.key : key->claimed.key,
		                         result.identity);
	else
		rv = identify_secret(&key->found, &test, input, result.identity);
	if (rv != CKR_OK)
		return rv;

	bool is_set;
	if (key->is_private)
		is_set = wire_set_bytes(&out->public_key, key->proved.info.data,
		                        key->proved.info.size);
	else
		is_set = wire_set_bytes(&out->test_input, input, PROOF_SEED_SIZE);
	if (!is_set || !wire_set_bytes(&out->identity, result.identity, sizeof result.identity))
		return CKR_HOST_MEMORY;

	out->test = test;
	return keep_result_locked(key, out, result);
}

CK_RV source_key_identify(struct source_key *key, const uint8_t input[PROOF_SEED_SIZE],
                          Craton__ResidentRecord *out)
{
	CK_RV rv = source_key_compare(key);
	if (rv != CKR_OK)
		return rv;

	pthread_mutex_lock(&key->test_lock);
	key->was_tested = true;
	rv = identify_locked(key, input, out);
	pthread_mutex_unlock(&key->test_lock);
	return rv;
}

struct option_results *source_key_get_option_results(struct source_key *key)
{
	return &key->option_results;
}
