/* The parts of the self-test that repeat no test call of the survey. They check random bytes, key
 * generation, and the seals and MACs of the domain keys. */
#include "backend/domain/domain_private.h"
#include "backend/key/physical.h"
#include "backend/selftest/result_check.h"
#include "backend/selftest/selftest_private.h"
#include "backend/survey/sample.h"
#include "backend/token/answer.h"

#define RANDOM_SIZE 32
#define SIGNATURE_SIZE_MAX 256

/* Returns the index in trial_keys() of the first test key of this `type` that the token has
 * generated and sealed without a failure in the survey. Returns SAMPLE_KIND_NONE if there is
 * none. */
static size_t find_kind(const struct capabilities *found, CK_KEY_TYPE type)
{
	for (size_t kind = 0; kind < SAMPLE_KINDS_MAX; kind++) {
		const Craton__Object *sample = test_keys_find_sample(found, kind);
		if (sample && object_key_type(sample) == type &&
		    sample_way(sample) == SAMPLE_CLOSED && found->shortfalls[kind].why == CKR_OK)
			return kind;
	}
	return SAMPLE_KIND_NONE;
}

static CK_RV test_random(struct self_test *self)
{
	struct token *token = domain_token(self->survey.domain);
	if (!(token_info(token).flags & CKF_RNG))
		return CKR_RANDOM_NO_RNG;

	uint8_t bytes[RANDOM_SIZE];
	CK_RV rv = CKR_OK;
	for (int i = 0; rv == CKR_OK && i < 2; i++)
		rv = repeats_draw_random(&self->repeats, token, bytes, sizeof bytes);
	return rv;
}

/* Signs with the private EC key `object`, and verifies the signature in software with the key's
 * CKA_PUBLIC_KEY_INFO. */
static CK_RV sign_and_verify(struct self_test *self, const Craton__Object *object)
{
	static const uint8_t digest[SHA256_SIZE] = { 1 };
	struct question_keys keys = { .survey = &self->survey, .cache = self->own_cache };
	struct loaded_key *key;
	CK_RV rv = question_keys_borrow(&keys, object, &key);
	if (rv != CKR_OK)
		return rv;

	struct token *token = domain_token(self->survey.domain);
	struct token_result result = {
		.kind = CRATON__CRYPT_KIND__SIGN,
		.mechanism = &(CK_MECHANISM){ CKM_ECDSA, NULL, 0 },
		.key = key,
		.input = { digest, sizeof digest },
	};
	struct buf signature;
	buf_init(&signature, SIGNATURE_SIZE_MAX);
	rv = operate(token, result.kind, result.mechanism, key, digest, sizeof digest, NULL, 0,
	             &signature);
	result.output = bytes_of_buf(&signature);
	if (rv == CKR_OK)
		rv = result_check(token, &result);

	buf_finish(&signature);
	key_cache_return(keys.cache, key);
	question_keys_unload(keys.cache, object);
	return rv;
}

/* Returns true if the new private `key` does not match its public key. That is the case if its
 * signature fails to verify twice, while the test key from the survey signs correctly in between.
 * If the survey's key fails too, the fault is in signing and not in key generation, and another
 * test reports it. */
static bool is_pair_mismatched(struct self_test *self, size_t kind, const Craton__Object *key)
{
	return capabilities_find(&self->found, CKM_ECDSA) &&
	       sign_and_verify(self, key) == CKR_WRONG_RESULT &&
	       sign_and_verify(self, test_keys_find_sample(&self->found, kind)) == CKR_OK &&
	       sign_and_verify(self, key) == CKR_WRONG_RESULT;
}

/* Generates a key of this `type`. Sets *out to the secret key, or to the public key of a pair. The
 * caller frees *out, also after a failure. */
static CK_RV generate_of_type(struct self_test *self, CK_KEY_TYPE type, Craton__Object **out)
{
	size_t kind = find_kind(&self->found, type);
	Craton__Object *public_object = NULL;
	*out = NULL;
	if (kind == SAMPLE_KIND_NONE)
		return CKR_MECHANISM_INVALID;

	CK_RV rv = test_keys_generate(self, kind, key_type_find(type)->main_uses, out,
	                              &public_object);
	if (rv == CKR_OK && public_object && is_pair_mismatched(self, kind, *out))
		rv = CKR_WRONG_RESULT;

	if (public_object) {
		craton__object__free_unpacked(*out, NULL);
		*out = public_object;
	}
	return rv;
}

/* Generates two keys of this `type`, and checks that neither repeats an earlier key. */
static CK_RV test_generation(struct self_test *self, CK_KEY_TYPE type)
{
	static const CK_MECHANISM without_parameter;
	CK_RV rv = CKR_OK;

	for (int i = 0; rv == CKR_OK && i < 2; i++) {
		Craton__Object *key;
		rv = generate_of_type(self, type, &key);
		if (rv == CKR_OK)
			rv = repeats_check_key(&self->repeats, &without_parameter, key);
		craton__object__free_unpacked(key, NULL);
	}
	return rv;
}

static CK_RV test_secret_generation(struct self_test *self)
{
	CK_RV rv = test_generation(self, CKK_GENERIC_SECRET);
	return rv == CKR_WRONG_RESULT ? rv : test_generation(self, CKK_AES);
}

/* Checks that the newly sealed `key` can be unsealed. Tokens reject a damaged seal with all kinds
 * of codes. So the seal counts as wrong if it fails twice with the same code, while the survey's
 * sample key can be unsealed in between. */
static CK_RV open_new_seal(struct self_test *self, const Craton__Object *key)
{
	struct domain *domain = self->survey.domain;
	CK_RV rv = sample_unseal(domain, key);
	if (rv == CKR_OK || answer_classify(rv) == ANSWER_MEMORY)
		return rv;

	const Craton__Object *sample = test_keys_find_sample(&self->found, sample_kind(key));
	if (sample && sample_unseal(domain, sample) == CKR_OK && sample_unseal(domain, key) == rv)
		return CKR_WRONG_RESULT;
	return rv;
}

static CK_RV test_seals(struct self_test *self)
{
	Craton__Object *key;
	CK_RV rv = generate_of_type(self, CKK_AES, &key);
	if (rv == CKR_OK)
		rv = open_new_seal(self, key);

	craton__object__free_unpacked(key, NULL);
	return rv;
}

/* Verifies the MACs of up to two of the survey's sample keys. One correct MAC is enough to pass,
 * because the token may have computed the other one wrongly during the survey. */
static CK_RV test_domain_mac(struct self_test *self)
{
	CK_RV rv = CKR_KEY_NEEDED;
	for (size_t i = 0; i < self->found.sample_count && i < 2; i++) {
		rv = seal_check(self->survey.domain, self->found.samples[i]->object);
		if (rv != CKR_ENCRYPTED_DATA_INVALID)
			return rv;
		rv = CKR_WRONG_RESULT;
	}
	return rv;
}

CK_RV own_tests_run(struct self_test *self, unsigned algorithm)
{
	switch (algorithm) {
	case ALGORITHM_RANDOM:
		return test_random(self);
	case ALGORITHM_SECRET_GENERATION:
		return test_secret_generation(self);
	case ALGORITHM_PAIR_GENERATION:
		return test_generation(self, CKK_EC);
	case ALGORITHM_SEALS:
		return test_seals(self);
	default:
		return test_domain_mac(self);
	}
}
