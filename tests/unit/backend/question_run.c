/* The survey's answers on the stand-in, with the habits of other tokens. */
#include "backend/key/held.h"
#include "backend/key/trial.h"
#include "backend/survey/option.h"
#include "backend/survey/question/question_fixed.h"
#include "backend/survey/sample.h"
#include "tests/unit/backend/house.h"
#include <openssl/crypto.h>
#include <openssl/evp.h>

/* Few mechanisms keep the surveys short. */
#define LACKS_PAIRS "lacks=0x0+0x10+0x20+0x2000+0x2001+0x1055"

static struct house house;
static struct capabilities found;
static CK_FUNCTION_LIST real;

static CK_FUNCTION_LIST *open_token(const char *rules)
{
	setenv("CRATON_STANDIN", rules, 1);
	house_open(&house, 1);
	real = *token_functions(house.tokens[0]);
	return token_functions(house.tokens[0]);
}

static void survey_and_close(void)
{
	static const struct survey_settings settings = { .node_generated = HELD_ED25519 |
		                                                           HELD_ED448 };
	capabilities_finish(&found);
	CHECK_EQUAL(survey_token(house.domains[0], &settings, &found), ERR_OK);
	*token_functions(house.tokens[0]) = real;
	house_close(&house);
}

static void survey_with(const char *rules)
{
	open_token(rules);
	survey_and_close();
}

/* Its outcome is OUTCOME_COUNT if there is none. */
static struct question_answer find_answer(const char *name)
{
	for (size_t i = 0; i < found.answers.count; i++)
		if (strcmp(question_name(found.answers.list[i].id).text, name) == 0)
			return found.answers.list[i];
	return (struct question_answer){ .outcome = OUTCOME_COUNT };
}

static bool has_answer(CK_MECHANISM_TYPE mechanism, CK_FLAGS use)
{
	for (size_t i = 0; i < found.answers.count; i++) {
		struct question question = question_from_id(found.answers.list[i].id);
		if (question.mechanism == mechanism && question.use == use &&
		    question_is_answered(&found.answers.list[i]))
			return true;
	}
	return false;
}

static void check_offers_have_answers(void)
{
	for (size_t i = 0; i < found.count; i++) {
		const struct mechanism_facts *facts = mechanism_facts(found.list[i].type);
		for (CK_FLAGS use = 1; use <= CKF_DERIVE; use <<= 1)
			if (found.list[i].flags & use & QUESTION_USES)
				CHECK_EQUAL(
					has_answer(facts->is_split ? facts->raw : facts->type, use)
						? 0
						: facts->type,
					0);
	}
}

/* From OpenSSL 3.2 on, a wrong PKCS #1 v1.5 padding decrypts to random bytes, and SoftHSM passes
 * them on. */
static bool is_rejected_implicitly(const char *name)
{
	return OpenSSL_version_num() >= 0x30200000 &&
	       (strcmp(name, "CKM_RSA_PKCS/decrypt/wrong-padding") == 0 ||
	        strcmp(name, "CKM_RSA_PKCS/unwrap/damaged-key") == 0);
}

static void check_ignored(const char *name, bool is_ignored)
{
	struct question_answer answer = find_answer(name);
	bool is_so = answer.id && option_is_ignored(&answer, &found.answers) == is_ignored;
	CU_ASSERT_STRING_EQUAL(is_so ? name : "", name);
}

/* Releases up to 0.5.0 published the same results without judging them. */
static bool is_ignored_eddsa_option(struct question_answer answer)
{
	answer.outcome = OUTCOME_NOT_JUDGED;
	return question_from_id(answer.id).mechanism == CKM_EDDSA &&
	       option_is_ignored(&answer, &found.answers);
}

static void softhsm_gives_the_standards_results(void)
{
	survey_with("");
	check_offers_have_answers();
	for (size_t i = 0; i < found.answers.count; i++) {
		const struct question_answer *answer = &found.answers.list[i];
		if (answer->outcome == OUTCOME_OWN_KEY ||
		    (answer->outcome == OUTCOME_OTHER && !is_ignored_eddsa_option(*answer) &&
		     !is_rejected_implicitly(question_name(answer->id).text)))
			CU_ASSERT_STRING_EQUAL(question_name(answer->id).text, "");
	}
	const char *wrong_padding = "CKM_RSA_PKCS/decrypt/wrong-padding";
	CHECK_EQUAL(find_answer(wrong_padding).outcome,
	            is_rejected_implicitly(wrong_padding) ? OUTCOME_OTHER : OUTCOME_REFUSED);
	static const char *const judged[] = {
		"CKM_RSA_PKCS_PSS/sign/SHA384/no-salt",
		"CKM_RSA_X_509/sign/short-input",
		"CKM_RSA_PKCS_OAEP/unwrap/SHA1",
		"CKM_DSA/sign",
		"CKM_EDDSA/sign/Ed25519",
		"CKM_ECDSA/sign/EC-P-521/long-input",
		"CKM_ECDH1_DERIVE/derive/EC-P-384/des-key",
		"CKM_DH_PKCS_DERIVE/derive/leading-zero",
		"CKM_AES_GCM/decrypt/aad",
		"CKM_AES_KEY_WRAP_PAD/wrap/odd-secret",
		"CKM_AES_KEY_WRAP_PAD/unwrap/private-key",
		"CKM_SHA256_HMAC/sign/long-key",
	};
	for (size_t i = 0; i < sizeof judged / sizeof *judged; i++)
		CU_ASSERT_STRING_EQUAL(
			find_answer(judged[i]).outcome == OUTCOME_STANDARD ? judged[i] : "",
			judged[i]);
	CHECK_EQUAL(find_answer("CKM_AES_CBC/encrypt").parts, PARTS_SAME);
	CHECK_EQUAL(find_answer("CKM_RSA_PKCS_OAEP/encrypt/SHA1/label").outcome, OUTCOME_REFUSED);
	CHECK_EQUAL(find_answer("CKM_ECDSA/verify/EC-P-256/wrong-signature").rv,
	            CKR_SIGNATURE_INVALID);
	CHECK_EQUAL(find_answer("CKM_AES_GCM/decrypt/wrong-tag").outcome, OUTCOME_REFUSED);
	CHECK_EQUAL(found.is_doubtful, false);
	check_ignored("CKM_RSA_PKCS_OAEP/decrypt/SHA1/label", true);
	check_ignored("CKM_EDDSA/sign/Ed25519/context", true);
	check_ignored("CKM_EDDSA/verify/Ed448/prehash", true);
	check_ignored("CKM_EDDSA/sign/Ed448/parameter", false);
	/* Members of other releases compare these, so keys and inputs must never change. */
	CHECK_EQUAL(find_answer("CKM_RSA_PKCS/sign").meaning, 0xe506451f);
	CHECK_EQUAL(find_answer("CKM_AES_KEY_WRAP_PAD/wrap").meaning, 0xe381ee0);
	CHECK_EQUAL(find_answer("CKM_ECDH1_DERIVE/derive/EC-P-256").meaning, 0xdfd42c85);
}

static void key_wrap_has_its_meaning_under_any_number(void)
{
	survey_with(LACKS_PAIRS);
	struct question_answer standard = find_answer("CKM_AES_KEY_WRAP_PAD/wrap");
	survey_with(LACKS_PAIRS ",rfc5649=0x210B,pkcs7=0x210A");
	struct question_answer padded = find_answer("CKM_AES_KEY_WRAP_PAD/wrap");
	CHECK_EQUAL(find_answer("CKM_AES_KEY_WRAP_KWP/wrap").meaning, standard.meaning);
	CHECK_EQUAL(padded.outcome, OUTCOME_OTHER);
	CHECK_EQUAL(question_meanings_differ(&padded, &standard), true);
	CHECK_EQUAL(find_answer("CKM_AES_KEY_WRAP_PAD/unwrap").meaning, padded.meaning);
	survey_with(LACKS_PAIRS ",rfc5649=0x210B,pkcs7=0x210A,pkcs7-block=16");
	CU_ASSERT_NOT_EQUAL(find_answer("CKM_AES_KEY_WRAP_PAD/wrap").meaning, padded.meaning);
}

static void strict_token_gives_the_same_meanings(void)
{
	static const char *const names[] = { "CKM_AES_KEY_WRAP/unwrap",
		                             "CKM_ECDH1_DERIVE/derive/EC-P-256/truncated-aes",
		                             "CKM_AES_CMAC/sign" };
	uint32_t meanings[3];
	survey_with(LACKS_PAIRS);
	for (size_t i = 0; i < 3; i++)
		meanings[i] = find_answer(names[i]).meaning;
	survey_with("lacks=0x10+0x20+0x2000+0x2001+0x1055,only-true=sensitive,no-clear-secrets,"
	            "exact-length");
	for (size_t i = 0; i < 3; i++) {
		CHECK_EQUAL(find_answer(names[i]).outcome, OUTCOME_STANDARD);
		CHECK_EQUAL(find_answer(names[i]).meaning, meanings[i]);
	}
}

/* As openCryptoki, which takes no CKA_EXTRACTABLE when it unwraps. */
static void wrapping_is_offered_if_it_works_on_the_nodes_path(void)
{
	survey_with(LACKS_PAIRS ",unwrap-refuses=extractable");
	CU_ASSERT_PTR_NOT_NULL(capabilities_find(&found, CKM_AES_KEY_WRAP_PAD));
	CHECK_EQUAL(find_answer("CKM_AES_KEY_WRAP_PAD/unwrap").outcome, OUTCOME_STANDARD);
}

static void own_iv_and_missing_parts_are_answers(void)
{
	survey_with(LACKS_PAIRS ",own-iv,single-part=0x1082");
	CHECK_EQUAL(find_answer("CKM_AES_CBC/encrypt").parts, PARTS_REFUSED);
	CHECK_EQUAL(find_answer("CKM_AES_GCM/encrypt").outcome, OUTCOME_REFUSED);
	CHECK_EQUAL(find_answer("CKM_AES_GCM/encrypt/zero-iv").meaning, MEANING_OWN_IV);
	CHECK_EQUAL(find_answer("CKM_AES_GCM/decrypt").outcome, OUTCOME_STANDARD);
}

static void token_without_fixed_keys_agrees_with_itself(void)
{
	survey_with(LACKS_PAIRS ",no-clear-secrets,no-oaep-wrap");
	check_offers_have_answers();
	CHECK_EQUAL(find_answer("CKM_ECDSA/sign/EC-P-256").outcome, OUTCOME_OWN_KEY);
	CHECK_EQUAL(find_answer("CKM_ECDH1_DERIVE/derive/EC-P-256").outcome, OUTCOME_OWN_KEY);
	CHECK_EQUAL(find_answer("CKM_AES_CTR/decrypt/16-byte-key").outcome, OUTCOME_OWN_KEY);
	CHECK_EQUAL(find_answer("CKM_AES_KEY_WRAP/unwrap").outcome, OUTCOME_OWN_KEY);
}

static void ignored_options_are_found_with_and_without_fixed_keys(void)
{
	static const char *const tokens[] = { "obeys-eddsa", "no-clear-secrets,no-oaep-wrap" };
	for (size_t i = 0; i < 2; i++) {
		char rules[256];
		snprintf(rules, sizeof rules,
		         "%s,lacks=0x10+0x20+0x2000+0x2001+0x1040,ignores-label,ignores-mask,"
		         "ignores-tag-length",
		         tokens[i]);
		survey_with(rules);

		check_ignored("CKM_RSA_PKCS_OAEP/encrypt/SHA1/label", true);
		check_ignored("CKM_RSA_PKCS_OAEP/decrypt/SHA1/label", true);
		check_ignored("CKM_RSA_PKCS_PSS/sign/SHA256/other-mgf", true);
		check_ignored("CKM_RSA_PKCS_PSS/verify/SHA256/other-mgf", true);
		check_ignored("CKM_AES_GCM/encrypt/short-tag", true);
		check_ignored("CKM_AES_GCM/decrypt/tiny-tag", true);
		if (i == 0)
			check_ignored("CKM_EDDSA/sign/Ed25519/context", false);
	}
}

/* ---- habits that the stand-in lacks */

static CK_ATTRIBUTE *find_attribute(CK_ATTRIBUTE *list, CK_ULONG count, CK_ATTRIBUTE_TYPE type)
{
	for (CK_ULONG i = 0; i < count; i++)
		if (list[i].type == type)
			return &list[i];
	return NULL;
}

/* Makes a key of 16 bytes from the beginning of the shared secret. */
static CK_RV derive_leading_bytes(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                  CK_OBJECT_HANDLE base, CK_ATTRIBUTE *list, CK_ULONG count,
                                  CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE *length = find_attribute(list, count, CKA_VALUE_LEN);
	if (mechanism->mechanism != CKM_ECDH1_DERIVE || !length ||
	    *(CK_ULONG *)length->pValue != 16)
		return real.C_DeriveKey(session, mechanism, base, list, count, out);
	CK_BYTE secret[66];
	CK_ATTRIBUTE value = { CKA_VALUE, secret, sizeof secret }, stated = *length;
	struct physical whole = { .count = 0 };
	physical_number(&whole, CKA_CLASS, CKO_SECRET_KEY);
	physical_number(&whole, CKA_KEY_TYPE, CKK_GENERIC_SECRET);
	physical_flag(&whole, CKA_EXTRACTABLE, true);
	CK_RV rv = real.C_DeriveKey(session, mechanism, base, whole.list, whole.count, out);
	if (rv != CKR_OK)
		return rv;
	real.C_GetAttributeValue(session, *out, &value, 1);
	real.C_DestroyObject(session, *out);
	*length = (CK_ATTRIBUTE){ CKA_VALUE, secret, 16 };
	rv = real.C_CreateObject(session, list, count, out);
	*length = stated;
	return rv;
}

static void truncation_at_the_wrong_end_is_another_meaning(void)
{
	open_token(LACKS_PAIRS)->C_DeriveKey = derive_leading_bytes;
	survey_and_close();
	CHECK_EQUAL(find_answer("CKM_ECDH1_DERIVE/derive/EC-P-256").outcome, OUTCOME_STANDARD);
	CHECK_EQUAL(find_answer("CKM_ECDH1_DERIVE/derive/EC-P-256/truncated-aes").outcome,
	            OUTCOME_OTHER);
	CHECK_EQUAL(find_answer("CKM_ECDH1_DERIVE/derive/EC-P-256/truncated-aes").meaning,
	            MEANING_LEADING_BYTES);
}

static CK_RV refuse_eddsa(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	return mechanism->mechanism == CKM_EDDSA ? CKR_DEVICE_ERROR
	                                         : real.C_SignInit(session, mechanism, key);
}

static void unusable_key_is_a_lasting_refusal(void)
{
	open_token("lacks=0x0+0x10+0x20+0x2000+0x2001")->C_SignInit = refuse_eddsa;
	survey_and_close();
	CU_ASSERT_PTR_NULL(capabilities_find(&found, CKM_EDDSA));
	CHECK_EQUAL(find_answer("CKM_EDDSA/sign/Ed25519").rv, CKR_DEVICE_ERROR);
	CHECK_EQUAL(found.is_doubtful, false);
}

/* As NSS in FIPS mode: after one kind of call, all fail until the module is initialised again. */
static uint64_t disabled_generation;

static CK_RV sign_unless_disabled(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                  CK_OBJECT_HANDLE key)
{
	return disabled_generation == token_generation(house.tokens[0])
	               ? CKR_DEVICE_ERROR
	               : real.C_SignInit(session, mechanism, key);
}

static CK_RV disable_on_aad(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                            CK_OBJECT_HANDLE key)
{
	if (mechanism->mechanism != CKM_AES_GCM ||
	    !((CK_GCM_PARAMS *)mechanism->pParameter)->ulAADLen)
		return real.C_EncryptInit(session, mechanism, key);
	disabled_generation = token_generation(house.tokens[0]);
	return CKR_DEVICE_ERROR;
}

static void question_that_disables_the_token_costs_no_other_answer(void)
{
	CK_FUNCTION_LIST *p11 = open_token(LACKS_PAIRS);
	disabled_generation = UINT64_MAX;
	p11->C_SignInit = sign_unless_disabled;
	p11->C_EncryptInit = disable_on_aad;
	survey_and_close();
	CHECK_EQUAL(find_answer("CKM_AES_GCM/encrypt/aad").outcome, OUTCOME_CRASHED);
	CHECK_EQUAL(find_answer("CKM_AES_GCM/encrypt/odd-tag").outcome, OUTCOME_STANDARD);
	CHECK_EQUAL(find_answer("CKM_SHA256_HMAC/sign").outcome, OUTCOME_STANDARD);
	CHECK_EQUAL(found.is_doubtful, false);
}

static void crash_in_one_case_leaves_the_mechanism_offered(void)
{
	static const struct survey_settings settings = { .node_generated = 0 };
	size_t count;
	const struct trial_key *kinds = trial_keys(&count);
	uint32_t aes = 0;
	while (strcmp(kinds[aes].name, "AES-256") != 0)
		aes++;
	open_token(LACKS_PAIRS);
	capabilities_finish(&found);
	found.exclusions[found.exclusion_count++] = (struct survey_step){ CKM_AES_CTR,
		                                                          CKF_ENCRYPT | CKF_DECRYPT,
		                                                          aes, CASE_PARTIAL_BLOCK };
	CHECK_EQUAL(survey_token(house.domains[0], &settings, &found), ERR_OK);
	house_close(&house);
	CU_ASSERT_PTR_NOT_NULL(capabilities_find(&found, CKM_AES_CTR));
	CHECK_EQUAL(find_answer("CKM_AES_CTR/encrypt/partial-block").outcome, OUTCOME_CRASHED);
	CHECK_EQUAL(find_answer("CKM_AES_CTR/encrypt/short-input").outcome, OUTCOME_STANDARD);
}

/* ---- post-quantum keys */

#define ML_DSA_AND_KEM "post-quantum," LACKS_PAIRS "+0x1040+0x2d"

static Craton__KeySample *find_sample(const char *name)
{
	size_t i = 0;
	while (i < found.sample_count &&
	       strcmp(sample_kind_name(sample_kind(found.samples[i]->object)), name) != 0)
		i++;
	CU_ASSERT_FATAL(i < found.sample_count);
	return found.samples[i];
}

static void check_sample_is_compared(const char *name)
{
	static const struct capabilities none;
	Craton__KeySample *sample = find_sample(name);
	bool is_final;
	CU_ASSERT_FATAL(sample->result.len > 0);
	CHECK_EQUAL(sample_open(house.domains[0], &found, sample, &is_final), CKR_OK);
	CHECK_EQUAL(sample_open(house.domains[0], &none, sample, &is_final), CKR_MECHANISM_INVALID);
	sample->result.data[0] ^= 1;
	CHECK_EQUAL(sample_open(house.domains[0], &found, sample, &is_final),
	            CKR_WRAPPED_KEY_INVALID);
}

static void each_parameter_set_has_its_answers_and_its_sample(void)
{
	EVP_KEYMGMT *algorithm = EVP_KEYMGMT_fetch(digest_context(), "ML-DSA-65", NULL);
	enum question_outcome right = algorithm ? OUTCOME_STANDARD : OUTCOME_OWN_KEY;
	EVP_KEYMGMT_free(algorithm);
	open_token(ML_DSA_AND_KEM ",lacks-sets=3");
	capabilities_finish(&found);
	CHECK_EQUAL(survey_token(house.domains[0], NULL, &found), ERR_OK);
	check_sample_is_compared("ML-DSA-65");
	check_sample_is_compared("ML-KEM-512");
	house_close(&house);
	CHECK_EQUAL(found.is_doubtful, false);
	CU_ASSERT_PTR_NOT_NULL_FATAL(capabilities_find(&found, CKM_ML_KEM));
	CHECK_EQUAL(capabilities_find(&found, CKM_ML_KEM)->flags,
	            CKF_ENCAPSULATE | CKF_DECAPSULATE);
	CHECK_EQUAL(capabilities_find(&found, CKM_ML_KEM)->key_size_min, 800);
	CHECK_EQUAL(find_answer("CKM_ML_KEM/decapsulate/ML-KEM-768").outcome, right);
	CHECK_EQUAL(find_answer("CKM_ML_DSA/verify/ML-DSA-44/context").outcome, right);
	CHECK_EQUAL(find_answer("CKM_ML_DSA/sign/ML-DSA-65/deterministic").outcome, right);
	CHECK_EQUAL(find_answer("CKM_ML_DSA/sign/ML-DSA-65/hedged").outcome, right);
	CHECK_EQUAL(find_answer("CKM_ML_DSA/sign/ML-DSA-65").parts, PARTS_SAME);
	CHECK_EQUAL(find_answer("CKM_ML_DSA/verify/ML-DSA-65/damaged-signature").rv,
	            CKR_SIGNATURE_INVALID);
	CHECK_EQUAL(find_answer("CKM_ML_DSA/sign/ML-DSA-87").outcome, OUTCOME_COUNT);
}

static void ignored_context_is_another_result(void)
{
	survey_with(ML_DSA_AND_KEM "+0xf,lacks-sets=2+3,ignores-context,single-part=0x1d");
	CHECK_EQUAL(find_answer("CKM_ML_DSA/sign/ML-DSA-44/context").outcome, OUTCOME_OTHER);
	CHECK_EQUAL(find_answer("CKM_ML_DSA/verify/ML-DSA-44/context").outcome, OUTCOME_OTHER);
	CHECK_EQUAL(find_answer("CKM_ML_DSA/sign/ML-DSA-44").parts, PARTS_REFUSED);
}

/* Computes the answer of a token that wraps the survey's fixed keys with an IV of zeros. */
static void check_wrap_without_iv(uint32_t mechanism, uint8_t key_type, size_t key_size, bool pads)
{
	static const uint8_t zeros[16];
	struct fixed_key key, target;
	CU_ASSERT_FATAL(fixed_key_init(&key, key_type_find(key_type), NULL, key_size, "key", NULL));
	CU_ASSERT_FATAL(fixed_key_init(&target, key_type_find(CKK_AES), NULL, 16, "target", NULL));

	/* Triple DES with a repeated key is DES2 or single DES. */
	uint8_t value[32], wrapped[32], digest[SHA256_SIZE];
	for (size_t i = 0; i < sizeof value; i++)
		value[i] = key.value.data[i % key_size];

	const EVP_CIPHER *cipher = key_type == CKK_AES ? EVP_aes_256_cbc() : EVP_des_ede3_cbc();
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	int size = 0, padding = 0;
	CU_ASSERT(EVP_EncryptInit(context, cipher, value, zeros) &&
	          EVP_EncryptUpdate(context, wrapped, &size, target.value.data, 16) &&
	          (!pads || EVP_EncryptFinal(context, wrapped + size, &padding)));
	EVP_CIPHER_CTX_free(context);
	fixed_key_finish(&key);
	fixed_key_finish(&target);

	sha256((const struct bytes[]){ { zeros, 4 }, { wrapped, (size_t)size + (size_t)padding } },
	       2, digest);
	struct cursor cursor = cursor_over(digest, sizeof digest);
	struct question question = { .mechanism = mechanism,
		                     .use = CKF_WRAP,
		                     .key_type = key_type };
	struct question_answer answer = { .id = question_id(&question),
		                          .outcome = OUTCOME_OTHER,
		                          .meaning = cursor_u32(&cursor) };
	CU_ASSERT(option_is_ignored(&answer, &found.answers));

	/* Any other result is a format of the token's own. */
	answer.meaning++;
	CU_ASSERT_FALSE(option_is_ignored(&answer, &found.answers));
}

static void wrap_without_its_iv_is_known_for_each_cipher(void)
{
	for (int pads = 0; pads <= 1; pads++) {
		check_wrap_without_iv(pads ? CKM_AES_CBC_PAD : CKM_AES_CBC, CKK_AES, 32, pads);
		check_wrap_without_iv(pads ? CKM_DES3_CBC_PAD : CKM_DES3_CBC, CKK_DES3, 24, pads);
		check_wrap_without_iv(pads ? CKM_DES3_CBC_PAD : CKM_DES3_CBC, CKK_DES2, 16, pads);
		check_wrap_without_iv(pads ? CKM_DES_CBC_PAD : CKM_DES_CBC, CKK_DES, 8, pads);
	}
}

static void tear_down(void)
{
	capabilities_finish(&found);
}

TESTS_WITH(
	"backend: question_run", NULL, tear_down, SAY(softhsm_gives_the_standards_results),
	SAY(key_wrap_has_its_meaning_under_any_number), SAY(strict_token_gives_the_same_meanings),
	SAY(wrapping_is_offered_if_it_works_on_the_nodes_path),
	SAY(own_iv_and_missing_parts_are_answers), SAY(token_without_fixed_keys_agrees_with_itself),
	SAY(ignored_options_are_found_with_and_without_fixed_keys),
	SAY(truncation_at_the_wrong_end_is_another_meaning), SAY(unusable_key_is_a_lasting_refusal),
	SAY(question_that_disables_the_token_costs_no_other_answer),
	SAY(crash_in_one_case_leaves_the_mechanism_offered),
	SAY(each_parameter_set_has_its_answers_and_its_sample),
	SAY(ignored_context_is_another_result), SAY(wrap_without_its_iv_is_known_for_each_cipher))
