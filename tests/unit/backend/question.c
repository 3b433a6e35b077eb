/* The survey's questions without a token: names, the questions of real calls, and packed
 * answers. */
#include "backend/survey/question/question_answers.h"
#include "backend/survey/question/question_input.h"
#include "tests/check.h"

static const uint8_t p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
static const uint8_t p384[] = { 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x22 };
static const uint8_t brainpool256[] = { 0x06, 0x09, 0x2b, 0x24, 0x03, 0x03,
	                                0x02, 0x08, 0x01, 0x01, 0x07 };
static uint8_t zeros[128];

struct key {
	CK_KEY_TYPE type;
	size_t size; /* bytes of a secret or a modulus, or the parameter set */
	struct bytes curve;
};
static const struct key aes = { CKK_AES, 32, { NULL, 0 } }, aes128 = { CKK_AES, 16, { NULL, 0 } },
			rsa = { CKK_RSA, 256, { NULL, 0 } };
static const struct key ec = { CKK_EC, 0, { p256, sizeof p256 } };
#define SECRET(size) ((struct key){ CKK_GENERIC_SECRET, size, { NULL, 0 } })

static struct attribute_list describe_key(const struct key *key)
{
	struct attribute_list list = { 0 };
	bool has_set = key_type_find(key->type)->layout == KEY_LAYOUT_PARAMETER_SET,
	     is_pair = has_set || key->type == CKK_RSA || key->curve.size;
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_CLASS,
	                                     is_pair ? CKO_PRIVATE_KEY : CKO_SECRET_KEY),
	            ERR_OK);
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_KEY_TYPE, key->type), ERR_OK);
	if (key->curve.size)
		CHECK_EQUAL(
			attribute_list_set(&list, CKA_EC_PARAMS, key->curve.data, key->curve.size),
			ERR_OK);
	else if (has_set)
		CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_PARAMETER_SET, key->size), ERR_OK);
	else if (key->size)
		CHECK_EQUAL(attribute_list_set_ulong(&list,
		                                     is_pair ? CKA_MODULUS_BITS : CKA_VALUE_LEN,
		                                     is_pair ? 8 * key->size : key->size),
		            ERR_OK);
	return list;
}

/* The names of a call's questions, separated by spaces. */
static const char *classify(CK_MECHANISM mechanism, CK_FLAGS use, struct key key, struct key other,
                            size_t input_size)
{
	static char names[1024];
	struct attribute_list keys[] = { describe_key(&key), describe_key(&other) };
	Craton__Mechanism *wire = NULL;
	struct question_set set;
	CU_ASSERT_EQUAL_FATAL(mechanism_to_wire(&mechanism, false, &wire), CKR_OK);
	question_classify(&(struct question_call){ mechanism_find(wire->type), wire, use, &keys[0],
	                                           &keys[1], input_size },
	                  &set);
	for (size_t i = 0, size = 0; i < set.count; i++)
		size += (size_t)snprintf(names + size, sizeof names - size, "%s%s", i ? " " : "",
		                         question_name(set.ids[i]).text);
	craton__mechanism__free_unpacked(wire, NULL);
	attribute_list_finish(&keys[0]);
	attribute_list_finish(&keys[1]);
	return names;
}
#define WITH(type, parameter) ((CK_MECHANISM){ type, &(parameter), sizeof(parameter) })
#define BARE(type) ((CK_MECHANISM){ type, NULL, 0 })

static void usual_call_depends_on_the_plain_question(void)
{
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_ECDSA), CKF_SIGN, ec, aes, 32),
	                       "CKM_ECDSA/sign/EC-P-256");
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_RSA_PKCS), CKF_VERIFY, rsa, aes, 51),
	                       "CKM_RSA_PKCS/verify");
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_SHA256_HMAC), CKF_SIGN, SECRET(32), aes, 7),
	                       "CKM_SHA256_HMAC/sign");
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_AES_KEY_WRAP_PAD), CKF_WRAP, aes, aes, 0),
	                       "CKM_AES_KEY_WRAP_PAD/wrap");
}

static void call_depends_on_each_respect_in_which_it_differs(void)
{
	CK_GCM_PARAMS gcm = { zeros, 16, 128, zeros, 3, 96 };
	CK_RSA_PKCS_OAEP_PARAMS oaep = { CKM_SHA256, CKG_MGF1_SHA1, CKZ_DATA_SPECIFIED, zeros, 4 };
	CU_ASSERT_STRING_EQUAL(classify(WITH(CKM_AES_GCM, gcm), CKF_DECRYPT, aes128, aes, 12),
	                       "CKM_AES_GCM/decrypt/empty CKM_AES_GCM/decrypt/16-byte-key "
	                       "CKM_AES_GCM/decrypt/long-iv CKM_AES_GCM/decrypt/short-tag "
	                       "CKM_AES_GCM/decrypt/aad");
	CU_ASSERT_PTR_NOT_NULL(strstr(classify(WITH(CKM_AES_GCM, gcm), CKF_ENCRYPT, aes, aes, 12),
	                              "CKM_AES_GCM/encrypt/zero-iv"));
	CU_ASSERT_STRING_EQUAL(classify(WITH(CKM_RSA_PKCS_OAEP, oaep), CKF_DECRYPT, rsa, aes, 256),
	                       "CKM_RSA_PKCS_OAEP/decrypt/SHA256/label "
	                       "CKM_RSA_PKCS_OAEP/decrypt/SHA256/other-mgf");
}

static void input_length_selects_the_case(void)
{
	CK_AES_CTR_PARAMS ctr = { .ulCounterBits = 8, .cb = { [15] = 0xfe } };
	CU_ASSERT_STRING_EQUAL(classify(WITH(CKM_AES_CTR, ctr), CKF_ENCRYPT, aes, aes, 32),
	                       "CKM_AES_CTR/encrypt/narrow-counter");
	CU_ASSERT_STRING_EQUAL(
		classify(WITH(CKM_AES_CTR, ctr), CKF_ENCRYPT, aes, aes, 33),
		"CKM_AES_CTR/encrypt/partial-block CKM_AES_CTR/encrypt/counter-overflow");
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_AES_ECB), CKF_ENCRYPT, aes, aes, 17),
	                       "CKM_AES_ECB/encrypt/wrong-length");
	CU_ASSERT_STRING_EQUAL(
		classify(BARE(CKM_AES_ECB), CKF_ENCRYPT, aes, aes, QUESTION_SIZE_UNKNOWN),
		"CKM_AES_ECB/encrypt");
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_ECDSA), CKF_SIGN, ec, aes, 64),
	                       "CKM_ECDSA/sign/EC-P-256/long-input");
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_RSA_X_509), CKF_SIGN, rsa, aes, 20),
	                       "CKM_RSA_X_509/sign/short-input");
}

static void second_key_selects_the_case(void)
{
	CK_ECDH1_DERIVE_PARAMS ecdh = { CKD_NULL, 0, NULL, 65, zeros };
	CU_ASSERT_STRING_EQUAL(classify(WITH(CKM_ECDH1_DERIVE, ecdh), CKF_DERIVE, ec, aes128, 0),
	                       "CKM_ECDH1_DERIVE/derive/EC-P-256/truncated-aes");
	CU_ASSERT_STRING_EQUAL(
		classify(WITH(CKM_ECDH1_DERIVE, ecdh), CKF_DERIVE, ec, aes, 0),
		"CKM_ECDH1_DERIVE/derive/EC-P-256 CKM_ECDH1_DERIVE/derive/EC-P-256/leading-zero");
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_AES_KEY_WRAP_KWP), CKF_WRAP, aes, SECRET(20), 0),
	                       "CKM_AES_KEY_WRAP_KWP/wrap/odd-secret");
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_AES_KEY_WRAP_KWP), CKF_UNWRAP, aes, ec, 144),
	                       "CKM_AES_KEY_WRAP_KWP/unwrap/private-key");
}

static void untried_curve_counts_as_the_first_of_its_type(void)
{
	CU_ASSERT_STRING_EQUAL(classify(BARE(CKM_ECDSA), CKF_SIGN,
	                                (struct key){ CKK_EC, 0, { p384, sizeof p384 } }, aes, 48),
	                       "CKM_ECDSA/sign/EC-P-384");
	CU_ASSERT_STRING_EQUAL(
		classify(BARE(CKM_ECDSA), CKF_SIGN,
	                 (struct key){ CKK_EC, 0, { brainpool256, sizeof brainpool256 } }, aes, 32),
		"CKM_ECDSA/sign/EC-P-256");
}

static void parameter_set_context_and_hedging_select_the_question(void)
{
	const struct key ml_dsa = { CKK_ML_DSA, CKP_ML_DSA_87, { NULL, 0 } },
			 slh_dsa = { CKK_SLH_DSA, CKP_SLH_DSA_SHAKE_256S, { NULL, 0 } };
	CK_SIGN_ADDITIONAL_CONTEXT context = { CKH_DETERMINISTIC_REQUIRED, zeros, 1 };
	CK_HASH_SIGN_ADDITIONAL_CONTEXT hashed = { CKH_HEDGE_PREFERRED, zeros, 1, CKM_SHA256 };
	CU_ASSERT_STRING_EQUAL(classify(WITH(CKM_ML_DSA, context), CKF_SIGN, ml_dsa, aes, 0),
	                       "CKM_ML_DSA/sign/ML-DSA-87/empty CKM_ML_DSA/sign/ML-DSA-87/context "
	                       "CKM_ML_DSA/sign/ML-DSA-87/deterministic");
	CU_ASSERT_STRING_EQUAL(classify(WITH(CKM_HASH_ML_DSA, hashed), CKF_VERIFY, ml_dsa, aes, 32),
	                       "CKM_HASH_ML_DSA/verify/ML-DSA-87/SHA256 "
	                       "CKM_HASH_ML_DSA/verify/ML-DSA-87/SHA512/context");
	CU_ASSERT_STRING_EQUAL(
		classify(BARE(CKM_SLH_DSA), CKF_SIGN, slh_dsa, aes, QUESTION_SIZE_UNKNOWN),
		"CKM_SLH_DSA/sign/SLH-DSA-SHAKE-128f");
}

/* ---- the whole list */

static struct attribute_list describe_request(struct key_request request, bool states_size)
{
	const struct key_example *example = question_find_key(request.type, request.curve);
	size_t size = request.size             ? request.size
	              : example->parameter_set ? example->parameter_set
	                                       : example->size;
	struct key key = { request.type,
		           !states_size              ? 0
		           : request.type == CKK_RSA ? size / 8
		                                     : size,
		           example->curve };
	struct attribute_list list = describe_key(&key);
	if (request.type == CKK_DSA || request.type == CKK_DH) {
		CHECK_EQUAL(attribute_list_set(&list, CKA_PRIME, zeros, 128), ERR_OK);
		CHECK_EQUAL(attribute_list_set(&list, CKA_SUBPRIME, zeros, 20), ERR_OK);
	}
	return list;
}

static bool is_classified_as(const struct question_call *call, uint64_t id)
{
	struct question_set set;
	question_classify(call, &set);
	while (set.count && set.ids[set.count - 1] != id)
		set.count--;
	return set.count;
}

/* The call of a question can travel, and depends on that question. */
static void check_question(struct mechanism_row row, const struct question *question)
{
	static struct question_input input;
	static struct fixed_peer peers[2];
	const struct key_example *example = question_find_key(question->key_type, question->curve);
	size_t field = (example->size + 7) / 8;
	peers[0].value.size = peers[1].value.size = question->key_type == CKK_EC ? 2 * field + 1
	                                                                         : field;
	struct attribute_list key = describe_request(question_request_key(row, question), true),
			      other;
	question_input_init(&input, row, question, &key, peers);
	if (question->use == CKF_DERIVE)
		other = describe_key(&(struct key){ input.new_type, input.new_size, { NULL, 0 } });
	else
		other = describe_request(question_request_target(question), true);
	CK_MECHANISM *native = NULL;
	uint64_t id = question_id(question);
	bool is_right = mechanism_from_wire(row, &input.mechanism, false, &(CK_OBJECT_HANDLE){ 1 },
	                                    &native) == CKR_OK &&
	                question_is_known(id) &&
	                is_classified_as(&(struct question_call){ row, &input.mechanism,
	                                                          question->use, &key, &other,
	                                                          input.data.size },
	                                 id);
	CU_ASSERT_STRING_EQUAL(is_right ? "" : question_name(id).text, "");
	free(native);
	attribute_list_finish(&key);
	attribute_list_finish(&other);
}

static void check_questions(struct mechanism_row row, CK_FLAGS use, CK_KEY_TYPE type,
                            const struct key_example *example)
{
	size_t count;
	const struct question_variant *variants = question_variants(row, &count);
	for (size_t i = 0; i < count; i++) {
		struct question question = { (uint32_t)row.type, use,
			                     (uint8_t)type,      question_curve_of(example),
			                     variants[i].number, CASE_PLAIN };
		for (uint64_t cases = question_cases(row, &question); cases; cases &= cases - 1) {
			question.kind = (enum question_case)__builtin_ctzll(cases);
			check_question(row, &question);
		}
	}
}

static void every_question_is_the_question_of_its_own_call(void)
{
	static const CK_FLAGS uses[] = { CKF_SIGN, CKF_ENCRYPT, CKF_WRAP, CKF_DERIVE,
		                         CKF_ENCAPSULATE };
	size_t count;
	const struct mechanism_facts *all = mechanism_facts_all(&count);
	for (size_t i = 0; i < count; i++) {
		struct mechanism_row row = mechanism_find(all[i].type);
		const struct key_type *type =
			key_type_find(question_key_type(row, all[i].key_type));
		for (size_t use = 0; use < sizeof uses / sizeof *uses; use++)
			for (size_t j = 0; (all[i].uses & uses[use]) && j < KEY_EXAMPLES_MAX &&
			                   type->examples[j].name;
			     j++)
				check_questions(row, uses[use], type->type, &type->examples[j]);
	}
}

/* Other members and recorded meanings rely on these numbers. */
static void ids_are_stable(void)
{
	CU_ASSERT_STRING_EQUAL(question_name(UINT64_C(0x00001050030790a6)).text,
	                       "CKM_ECDH1_DERIVE/derive/EC-P-256/truncated-aes");
	CU_ASSERT_STRING_EQUAL(question_name(UINT64_C(0x000000090000618a)).text,
	                       "CKM_RSA_PKCS_OAEP/decrypt/SHA256/label");
	CU_ASSERT_STRING_EQUAL(question_name(UINT64_C(0x0000001d4a021036)).text,
	                       "CKM_ML_DSA/sign/ML-DSA-65/deterministic");
	CU_ASSERT_STRING_EQUAL(question_name(UINT64_C(0x000000174903b000)).text,
	                       "CKM_ML_KEM/decapsulate/ML-KEM-1024");
}

static void packed_answers_lose_only_later_questions(void)
{
	uint64_t id = question_id(&(struct question){
		.mechanism = CKM_AES_CTR, .use = CKF_ENCRYPT, .key_type = CKK_AES });
	const struct question_answer given[] = {
		{ id | CASE_PARTIAL_BLOCK, 0, CKR_DATA_LEN_RANGE, CKR_VENDOR_DEFINED + 1,
		  OUTCOME_REFUSED, PARTS_REFUSED },
		{ id | 100, 7, 0, 0, OUTCOME_STANDARD, PARTS_SAME },
		{ id, 0xfedcba98, 0, 0, OUTCOME_STANDARD, PARTS_SAME },
	};
	struct question_answers answers = { 0 }, read;
	struct buf packed;
	buf_init(&packed, QUESTION_ANSWERS_SIZE_MAX);
	for (size_t i = 0; i < 3; i++)
		CHECK_EQUAL(question_answers_set(&answers, &given[i]), ERR_OK);
	question_answers_pack(&answers, &packed);
	CU_ASSERT_EQUAL_FATAL(question_answers_unpack(packed.data, packed.size, &read), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(read.count, 2);
	CHECK_EQUAL(question_answers_find(&read, id)->meaning, 0xfedcba98);
	CHECK_EQUAL(question_answers_find(&read, given[0].id)->parts_rv, CKR_VENDOR_DEFINED + 1);
	CHECK_EQUAL(question_is_answered(question_answers_find(&read, given[0].id)), false);
	question_answers_finish(&read);
	CHECK_EQUAL(question_answers_unpack(packed.data, packed.size - 1, &read), ERR_DAMAGED);
	question_answers_finish(&answers);
	buf_finish(&packed);
}

TESTS("question", SAY(usual_call_depends_on_the_plain_question),
      SAY(call_depends_on_each_respect_in_which_it_differs), SAY(input_length_selects_the_case),
      SAY(second_key_selects_the_case), SAY(untried_curve_counts_as_the_first_of_its_type),
      SAY(ids_are_stable), SAY(every_question_is_the_question_of_its_own_call),
      SAY(packed_answers_lose_only_later_questions),
      SAY(parameter_set_context_and_hedging_select_the_question))
