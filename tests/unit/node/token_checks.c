/* The parts of a token's checks that need no token. */
#include "common/cryptoki/arithmetic/rsa_block.h"
#include "backend/selftest/test_record.h"
#include "backend/survey/question/question_fixed.h"
#include "node/health/test_schedule.h"
#include "tests/check.h"
#include <openssl/evp.h>
#include <openssl/rsa.h>

#define HOUR_MS INT64_C(3600000)

static struct fixed_key key;
static uint8_t digest[SHA256_SIZE] = "the digest of a message";
static uint8_t signature[256];

static void sign_digest(int padding, int salt_size)
{
	const struct key_type *type = key_type_find(CKK_RSA);
	fixed_key_finish(&key);
	CU_ASSERT_FATAL(fixed_key_init(&key, type, type->examples, 2048, "key", NULL));

	size_t size = sizeof signature;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key.pair, NULL);
	CHECK_EQUAL(EVP_PKEY_sign_init(context), 1);
	const EVP_MD *hash = padding == RSA_X931_PADDING ? EVP_sha256() : EVP_sha3_256();
	CHECK_EQUAL(EVP_PKEY_CTX_set_signature_md(context, hash), 1);
	CHECK_EQUAL(EVP_PKEY_CTX_set_rsa_padding(context, padding), 1);
	if (padding == RSA_PKCS1_PSS_PADDING) {
		CHECK_EQUAL(EVP_PKEY_CTX_set_rsa_mgf1_md(context, EVP_sha1()), 1);
		CHECK_EQUAL(EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt_size), 1);
	}
	CHECK_EQUAL(EVP_PKEY_sign(context, signature, &size, digest, sizeof digest), 1);
	EVP_PKEY_CTX_free(context);
}

static enum signature_verdict check_as(CK_MECHANISM_TYPE type)
{
	CK_RSA_PKCS_PSS_PARAMS pss = { CKM_SHA3_256, CKG_MGF1_SHA1, 0 };
	return rsa_block_check(rsa_numbers_of(&key.shared_parts),
	                       &(CK_MECHANISM){ type, &pss, sizeof pss },
	                       (struct bytes){ digest, sizeof digest },
	                       (struct bytes){ signature, sizeof signature });
}

static void check_flips_are_noticed(CK_MECHANISM_TYPE type, enum signature_verdict sound)
{
	CHECK_EQUAL(check_as(type), sound);
	for (size_t i = 0; i < sizeof signature; i++) {
		signature[i] ^= 0x10;
		CHECK_EQUAL(check_as(type), SIGNATURE_WRONG);
		signature[i] ^= 0x10;
	}

	digest[0] ^= 1;
	CHECK_EQUAL(check_as(type), SIGNATURE_WRONG);
}

static void flipped_bit_fails_each_rsa_padding(void)
{
	sign_digest(RSA_PKCS1_PADDING, 0);
	check_flips_are_noticed(CKM_SHA3_256_RSA_PKCS, SIGNATURE_RIGHT);
	sign_digest(RSA_PKCS1_PSS_PADDING, 0);
	check_flips_are_noticed(CKM_RSA_PKCS_PSS, SIGNATURE_RIGHT);
	sign_digest(RSA_PKCS1_PSS_PADDING, RSA_PSS_SALTLEN_MAX);
	check_flips_are_noticed(CKM_SHA3_256_RSA_PKCS_PSS, SIGNATURE_OTHER_SALT);
}

static void key_without_exponent_signs_and_reveals_no_prime(void)
{
	sign_digest(RSA_PKCS1_PADDING, 0);
	attribute_list_remove(&key.shared_parts, CKA_PUBLIC_EXPONENT);
	CHECK_EQUAL(check_as(CKM_SHA3_256_RSA_PKCS), SIGNATURE_RIGHT);

	BIGNUM *number = BN_bin2bn(signature, sizeof signature, NULL);
	BIGNUM *prime = BN_bin2bn(key.value.data, (int)key.value.size, NULL);
	CU_ASSERT(BN_sub(number, number, prime));
	BN_bn2binpad(number, signature, sizeof signature);
	BN_free(number);
	BN_free(prime);
	CHECK_EQUAL(check_as(CKM_SHA3_256_RSA_PKCS), SIGNATURE_WRONG);

	signature[9] ^= 1;
	CHECK_EQUAL(check_as(CKM_SHA3_256_RSA_PKCS), SIGNATURE_UNCHECKED);
}

static void signature_of_unknown_input_needs_its_padding(void)
{
	const struct bytes result = { signature, sizeof signature };
	for (uint8_t i = 0; i < 8; i++) {
		digest[0] = i;
		sign_digest(i ? RSA_X931_PADDING : RSA_PKCS1_PADDING, 0);
		CU_ASSERT(rsa_block_has_padding(rsa_numbers_of(&key.shared_parts), result));

		signature[100] ^= 1;
		CU_ASSERT_FALSE(rsa_block_has_padding(rsa_numbers_of(&key.shared_parts), result));
	}
}

static unsigned fail_and_count_rounds(struct test_record *record, int64_t now_ms)
{
	for (int i = 0; i < 3; i++)
		test_record_add_wrong(record, now_ms);

	unsigned rounds = 0;
	for (; record->is_failing; rounds++)
		test_record_add_pass(record);
	return rounds;
}

static void rare_wrong_results_fail_no_algorithm(void)
{
	struct test_record record = { 0 };
	for (int i = 0; i < 10; i++)
		test_record_add_wrong(&record, i * HOUR_MS);
	CU_ASSERT_FALSE(record.is_failing);
}

static void each_relapse_delays_the_return(void)
{
	struct test_record record = { 0 };
	CHECK_EQUAL(fail_and_count_rounds(&record, HOUR_MS), 3);
	CHECK_EQUAL(fail_and_count_rounds(&record, 2 * HOUR_MS), 12);
	CHECK_EQUAL(fail_and_count_rounds(&record, 3 * HOUR_MS), 48);
	CHECK_EQUAL(fail_and_count_rounds(&record, 30 * HOUR_MS), 3);
}

static void rounds_have_a_bounded_rate(void)
{
	struct test_schedule schedule = { 45000, 1000, 1000, 1100 };
	CHECK_EQUAL(test_schedule_next(&schedule, false, false).at_ms, 46000);
	CHECK_EQUAL(test_schedule_next(&schedule, true, false).at_ms, 6100);
	CU_ASSERT_FALSE(test_schedule_next(&schedule, false, true).is_whole);

	schedule.ended_ms = 5000;
	CHECK_EQUAL(test_schedule_next(&schedule, true, false).at_ms, 21000);
	schedule.interval_ms = 0;
	CHECK_EQUAL(test_schedule_next(&schedule, false, false).at_ms, DEADLINE_NEVER);
}

static void tear_down(void)
{
	fixed_key_finish(&key);
}

TESTS_WITH("token checks", NULL, tear_down, SAY(flipped_bit_fails_each_rsa_padding),
           SAY(key_without_exponent_signs_and_reveals_no_prime),
           SAY(signature_of_unknown_input_needs_its_padding),
           SAY(rare_wrong_results_fail_no_algorithm), SAY(each_relapse_delays_the_return),
           SAY(rounds_have_a_bounded_rate))
