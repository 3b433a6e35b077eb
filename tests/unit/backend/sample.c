/* Samples of one token, opened by another of the domain. */
#include "backend/survey/sample.h"
#include "backend/domain/domain_private.h"
#include "backend/key/held.h"
#include "backend/key/physical.h"
#include "backend/survey/survey.h"
#include "tests/unit/backend/house.h"
#include <string.h>

static struct house house;
static struct capabilities offered;

static void set_up(void)
{
	static const struct survey_settings wishes = { .node_generated = HELD_ED25519 };
	house_open(&house, 2);
	CU_ASSERT_EQUAL_FATAL(survey_token(house.domains[0], &wishes, &offered), ERR_OK);
}

static Craton__KeySample *find(const char *name)
{
	for (size_t i = 0; i < offered.sample_count; i++)
		if (strcmp(sample_kind_name(sample_kind(offered.samples[i]->object)), name) == 0)
			return offered.samples[i];
	CU_FAIL_FATAL("no sample");
	return NULL;
}

static void each_kind_that_is_offered_has_a_sample(void)
{
	static const char *const names[] = { "RSA",     "EC P-256", "EC P-384",       "EC P-521",
		                             "DSA",     "DH",       "AES-128",        "AES-192",
		                             "AES-256", "DES3",     "generic secret", "Ed25519" };
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		CU_ASSERT_EQUAL(find(names[i])->object->slot, 0);
	unsigned aes_ways = 0;
	for (size_t i = 0; i < offered.sample_count; i++)
		if (sample_proves_domain_keys(sample_kind(offered.samples[i]->object)))
			aes_ways |= 1u << sample_way(offered.samples[i]->object);
	CU_ASSERT_EQUAL(aes_ways, 1u << SAMPLE_CLOSED | 1u << SAMPLE_OPEN);
	CU_ASSERT_EQUAL(find("Ed25519")->object->sealed->kind, SEAL_VALUE);
	CU_ASSERT(find("RSA")->result.len && find("AES-256")->result.len &&
	          find("generic secret")->result.len);
}

static void another_token_of_the_domain_opens_them(void)
{
	bool is_final;
	domain_set_held(house.domains[1], HELD_ED25519, HELD_ED25519);
	for (size_t i = 0; i < offered.sample_count; i++) {
		CK_RV rv = sample_open(house.domains[1], &offered, offered.samples[i], &is_final);
		if (rv != CKR_OK)
			printf("\n\t%s: 0x%lx",
			       sample_kind_name(sample_kind(offered.samples[i]->object)), rv);
		CU_ASSERT_EQUAL(rv, CKR_OK);
		CU_ASSERT(is_final);
	}
}

static void a_kind_that_the_operator_does_not_allow_stays_closed(void)
{
	bool is_final;
	domain_set_held(house.domains[1], 0, 0);
	CU_ASSERT_EQUAL(sample_open(house.domains[1], &offered, find("Ed25519"), &is_final),
	                CKR_KEY_FUNCTION_NOT_PERMITTED);
	CU_ASSERT(is_final);
}

/* As where two tokens read a mechanism in two ways: what comes out is a key, and another one. */
static void another_key_is_noticed(void)
{
	bool is_final;
	Craton__KeySample *sample = find("AES-256");
	sample->result.data[0] ^= 1;
	CU_ASSERT_EQUAL(sample_open(house.domains[1], &offered, sample, &is_final),
	                CKR_WRAPPED_KEY_INVALID);
	CU_ASSERT(is_final);
	sample->result.data[0] ^= 1;
}

/* The survey used these keys for more. */
static void samples_have_only_the_main_uses(void)
{
	const Craton__Object *rsa = find("RSA")->object, *aes = find("AES-256")->object;
	CU_ASSERT_TRUE(object_flag(rsa, CKA_SIGN, false));
	CU_ASSERT_FALSE(object_flag(rsa, CKA_DECRYPT, false) ||
	                object_flag(rsa, CKA_UNWRAP, false));
	CU_ASSERT_TRUE(object_flag(aes, CKA_ENCRYPT, false));
	CU_ASSERT_FALSE(object_flag(aes, CKA_WRAP, false) || object_flag(aes, CKA_DERIVE, false));
}

/* The node opens samples in its own process. */
static void sample_is_refused_if_unsealing_its_kind_crashed_the_survey(void)
{
	bool is_final;
	struct capabilities crashed = offered;
	crashed.exclusions[crashed.exclusion_count++] =
		sample_unseal_step(sample_kind(find("EC P-384")->object), SAMPLE_CLOSED);
	CU_ASSERT_EQUAL(sample_open(house.domains[1], &crashed, find("EC P-384"), &is_final),
	                CKR_FUNCTION_NOT_SUPPORTED);
	CU_ASSERT(is_final);
	CU_ASSERT_EQUAL(sample_open(house.domains[1], &crashed, find("EC P-256"), &is_final),
	                CKR_OK);
}

static void a_token_that_is_out_proves_nothing(void)
{
	bool is_final;
	token_shut(house.tokens[1]);
	CU_ASSERT(sample_open(house.domains[1], &offered, offered.samples[0], &is_final) != CKR_OK);
	CU_ASSERT(!is_final);
	token_admit(house.tokens[1]);
}

static void tokens_of_one_model_have_one_digest(void)
{
	uint8_t digests[2][SHA256_SIZE];
	for (size_t i = 0; i < 2; i++)
		sample_model(house.tokens[i], &offered, digests[i]);
	CU_ASSERT_EQUAL(memcmp(digests[0], digests[1], SHA256_SIZE), 0);
	offered.count--;
	sample_model(house.tokens[1], &offered, digests[1]);
	CU_ASSERT_NOT_EQUAL(memcmp(digests[0], digests[1], SHA256_SIZE), 0);
	offered.count++;
}

static void tear_down(void)
{
	capabilities_finish(&offered);
	house_close(&house);
}

TESTS_WITH("backend: sample", set_up, tear_down, SAY(each_kind_that_is_offered_has_a_sample),
           SAY(another_token_of_the_domain_opens_them),
           SAY(a_kind_that_the_operator_does_not_allow_stays_closed), SAY(another_key_is_noticed),
           SAY(samples_have_only_the_main_uses),
           SAY(sample_is_refused_if_unsealing_its_kind_crashed_the_survey),
           SAY(a_token_that_is_out_proves_nothing), SAY(tokens_of_one_model_have_one_digest))
