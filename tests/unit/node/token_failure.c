/* A token fails a call that it was given: for a moment, for good, or because of the input. */
#include "node/crypt/crypt.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/key_asks.h"
#include <string.h>

#define ALWAYS 1000000
#define TAG_SIZE 16

enum function {
	AT_NONE,
	AT_ENCRYPT,
	AT_DECRYPT,
	AT_ENCRYPT_UPDATE,
	AT_ENCRYPT_FINAL,
	AT_DECRYPT_FINAL,
	AT_UNWRAP,
	AT_GENERATE
};

static CK_FUNCTION_LIST real;
static struct key key;
static struct {
	enum function function;
	CK_RV rv;
	unsigned skipped, count; /* calls that succeed first; calls that fail then */
	unsigned calls;
} failure;

static void fail_at(enum function function, CK_RV rv, unsigned count)
{
	memset(&failure, 0, sizeof failure);
	failure.function = function;
	failure.rv = rv;
	failure.count = count;
}

static bool take_failure(enum function function)
{
	if (function != failure.function)
		return false;
	failure.calls++;
	return failure.calls > failure.skipped && failure.calls - failure.skipped <= failure.count;
}

#define FAILING(function, call) (take_failure(function) ? failure.rv : real.call)

static CK_RV patch_encrypt(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, CK_BYTE *out,
                           CK_ULONG *out_size)
{
	return FAILING(AT_ENCRYPT, C_Encrypt(session, data, size, out, out_size));
}

static CK_RV patch_decrypt(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, CK_BYTE *out,
                           CK_ULONG *out_size)
{
	return FAILING(AT_DECRYPT, C_Decrypt(session, data, size, out, out_size));
}

static CK_RV patch_encrypt_update(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size,
                                  CK_BYTE *out, CK_ULONG *out_size)
{
	return FAILING(AT_ENCRYPT_UPDATE, C_EncryptUpdate(session, data, size, out, out_size));
}

static CK_RV patch_encrypt_final(CK_SESSION_HANDLE session, CK_BYTE *out, CK_ULONG *out_size)
{
	return FAILING(AT_ENCRYPT_FINAL, C_EncryptFinal(session, out, out_size));
}

static CK_RV patch_decrypt_final(CK_SESSION_HANDLE session, CK_BYTE *out, CK_ULONG *out_size)
{
	return FAILING(AT_DECRYPT_FINAL, C_DecryptFinal(session, out, out_size));
}

static CK_RV patch_unwrap(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE with,
                          CK_BYTE *wrapped, CK_ULONG size, CK_ATTRIBUTE *list, CK_ULONG count,
                          CK_OBJECT_HANDLE *out)
{
	return FAILING(AT_UNWRAP,
	               C_UnwrapKey(session, mechanism, with, wrapped, size, list, count, out));
}

static CK_RV patch_generate(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_ATTRIBUTE *list,
                            CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	return FAILING(AT_GENERATE, C_GenerateKey(session, mechanism, list, count, out));
}

CK_FUNCTION_LIST *__real_p11_kit_module_load(const char *path, int flags);
CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags);

CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags)
{
	CK_FUNCTION_LIST *p11 = __real_p11_kit_module_load(path, flags);
	if (!p11)
		return NULL;
	real = *p11;
	p11->C_Encrypt = patch_encrypt;
	p11->C_Decrypt = patch_decrypt;
	p11->C_EncryptUpdate = patch_encrypt_update;
	p11->C_EncryptFinal = patch_encrypt_final;
	p11->C_DecryptFinal = patch_decrypt_final;
	p11->C_UnwrapKey = patch_unwrap;
	p11->C_GenerateKey = patch_generate;
	return p11;
}

static bool are_tokens_unlike;

bool __wrap_proofs_are_tokens_unlike(const struct node *node);

bool __wrap_proofs_are_tokens_unlike(const struct node *node)
{
	(void)node;
	return are_tokens_unlike;
}

static CK_SESSION_HANDLE *taken_after_check; /* as by another request */

CK_RV __real_domain_probe(struct domain *domain);
CK_RV __wrap_domain_probe(struct domain *domain);

CK_RV __wrap_domain_probe(struct domain *domain)
{
	CK_RV rv = __real_domain_probe(domain);
	if (taken_after_check)
		CHECK_EQUAL(token_borrow(house.node->token, taken_after_check), CKR_OK);
	taken_after_check = NULL;
	return rv;
}

/* ---- requests */

struct result {
	CK_RV rv;
	Craton__Fault fault;
	bool may_differ;
	uint8_t data[128];
	size_t size;
};

static CK_MECHANISM_TYPE cipher;
static size_t iv_size = 12; /* of GCM */
static uint8_t plain[48] = "forty-eight bytes of text, or nearly so many";

/* Output is added to that of the earlier requests. */
static void send_request(Craton__Request *request, struct result *result)
{
	Craton__Reply *reply = talk_ask(&talk, request);
	result->rv = (CK_RV)reply->rv;
	result->fault = reply->fault;
	result->may_differ = reply->may_differ;
	if (reply->body_case == CRATON__REPLY__BODY_CRYPT && reply->crypt->data.len) {
		CU_ASSERT_FATAL(reply->crypt->data.len <= sizeof result->data - result->size);
		memcpy(result->data + result->size, reply->crypt->data.data,
		       reply->crypt->data.len);
		result->size += reply->crypt->data.len;
	}
	reply_free(reply);
}

static void send_stage(Craton__CryptKind kind, Craton__CryptStage stage, ProtobufCBinaryData data,
                       struct result *result)
{
	static uint8_t iv[16] = { 7 };
	Craton__GcmParameter gcm = CRATON__GCM_PARAMETER__INIT;
	Craton__Mechanism mechanism = mechanism_of(cipher);
	Craton__Crypt body = CRATON__CRYPT__INIT;
	gcm.iv = (ProtobufCBinaryData){ iv_size, iv };
	gcm.iv_bits = 8 * iv_size;
	gcm.tag_bits = 8 * (uint64_t)TAG_SIZE;
	mechanism.parameter_case = cipher == CKM_AES_GCM ? CRATON__MECHANISM__PARAMETER_GCM
	                                                 : CRATON__MECHANISM__PARAMETER_RAW;
	if (cipher == CKM_AES_GCM)
		mechanism.gcm = &gcm;
	else
		mechanism.raw = (ProtobufCBinaryData){ sizeof iv, iv };
	body.kind = kind;
	body.stage = stage;
	body.data = data;
	if (stage == CRATON__CRYPT_STAGE__WHOLE || stage == CRATON__CRYPT_STAGE__FIRST) {
		body.key = &key.ref;
		body.mechanism = &mechanism;
	}
	REQUEST(CRYPT, crypt, body);
	send_request(&request, result);
}

static struct result run_whole(Craton__CryptKind kind, uint8_t *data, size_t size)
{
	struct result result = { .size = 0 };
	send_stage(kind, CRATON__CRYPT_STAGE__WHOLE, (ProtobufCBinaryData){ size, data }, &result);
	return result;
}

/* Parts of 16 bytes. */
static struct result run_in_parts(Craton__CryptKind kind, uint8_t *data, size_t size)
{
	struct result result = { .size = 0 };
	for (size_t at = 0;
	     at <= size && result.rv == CKR_OK && result.fault == CRATON__FAULT__FAULT_NONE;
	     at += 16) {
		Craton__CryptStage stage = !at         ? CRATON__CRYPT_STAGE__FIRST
		                           : at < size ? CRATON__CRYPT_STAGE__PART
		                                       : CRATON__CRYPT_STAGE__LAST;
		send_stage(kind, stage, (ProtobufCBinaryData){ at < size ? 16 : 0, data + at },
		           &result);
	}
	return result;
}

static struct result encrypt_plain(void)
{
	return run_whole(CRATON__CRYPT_KIND__ENCRYPT, plain, sizeof plain);
}

static struct result decrypt_result(struct result encrypted)
{
	return run_whole(CRATON__CRYPT_KIND__DECRYPT, encrypted.data, encrypted.size);
}

static struct result generate_stored_key(void)
{
	struct result result = { .size = 0 };
	struct template template_;
	Craton__Mechanism mechanism = mechanism_of(CKM_AES_KEY_GEN);
	Craton__GenerateKey body = CRATON__GENERATE_KEY__INIT;
	aes_key(&template_, true, NULL, 0);
	template_bytes(&template_, CKA_LABEL, "stored", 6);
	body.mechanism = &mechanism;
	body.attributes = template_.list;
	body.n_attributes = template_.count;
	REQUEST(GENERATE_KEY, generate_key, body);
	send_request(&request, &result);
	return result;
}

#define CHECK_RESULT(expression, wanted_rv, wanted_may_differ) \
	do { \
		struct result checked = (expression); \
		CHECK_EQUAL(checked.fault, CRATON__FAULT__FAULT_NONE); \
		CHECK_EQUAL(checked.rv, wanted_rv); \
		CHECK_EQUAL(checked.may_differ, wanted_may_differ); \
	} while (0)

static void check_same_output(struct result got, struct result wanted)
{
	CHECK_RESULT(got, CKR_OK, false);
	CHECK_EQUAL(got.size, wanted.size);
	CHECK_EQUAL(memcmp(got.data, wanted.data, wanted.size), 0);
}

static uint64_t count_token_errors(void)
{
	return counter_value(&house.node->counters, COUNTER_TOKEN_ERRORS);
}

static void begin_with_key(void)
{
	fail_at(AT_NONE, CKR_OK, 0);
	are_tokens_unlike = false;
	cipher = CKM_AES_GCM;
	reply_free(key.reply);
	begin();
	key = make_key(true, FLAGS({ CKA_ENCRYPT, true }, { CKA_DECRYPT, true }, { CKA_WRAP, true },
	                           { CKA_UNWRAP, true }));
	CHECK_RESULT(encrypt_plain(), CKR_OK, false); /* loads the key */
}

/* ---- a passing fault, and the operation's own error */

static const CK_RV doubtful_codes[] = {
	CKR_DEVICE_ERROR,
	CKR_DEVICE_REMOVED,
	CKR_SESSION_HANDLE_INVALID,
	CKR_USER_NOT_LOGGED_IN,
	CKR_OPERATION_NOT_INITIALIZED,
	CKR_KEY_HANDLE_INVALID,
	CKR_GENERAL_ERROR,
	CKR_VENDOR_DEFINED + 7,
};

static void passing_fault_is_no_error(void)
{
	begin_with_key();
	struct result wanted = encrypt_plain();
	for (size_t i = 0; i < sizeof doubtful_codes / sizeof *doubtful_codes; i++) {
		uint64_t errors = count_token_errors();
		fail_at(AT_ENCRYPT, doubtful_codes[i], 1);
		check_same_output(encrypt_plain(), wanted);
		CHECK_EQUAL(count_token_errors(), errors + 1);
		fail_at(AT_GENERATE, doubtful_codes[i], 1);
		CHECK_RESULT(generate_stored_key(), CKR_OK, false);
		CHECK_EQUAL(count_of("stored"), i + 1);
	}
}

static void lasting_error_of_a_healthy_token_is_the_result(void)
{
	begin_with_key();
	uint64_t errors = count_token_errors(), generation = token_generation(house.node->token);
	for (size_t i = 0; i < sizeof doubtful_codes / sizeof *doubtful_codes; i++) {
		CK_RV rv = doubtful_codes[i],
		      wanted = rv == CKR_GENERAL_ERROR || rv > CKR_VENDOR_DEFINED
		                       ? rv
		                       : CKR_DEVICE_ERROR;
		fail_at(AT_ENCRYPT, rv, ALWAYS);
		CHECK_RESULT(encrypt_plain(), wanted, true);
		CHECK_EQUAL(failure.calls, 2);
		fail_at(AT_GENERATE, rv, ALWAYS);
		CHECK_RESULT(generate_stored_key(), wanted, true);
	}
	CHECK_EQUAL(count_token_errors(), errors);
	CHECK_EQUAL(token_generation(house.node->token), generation);
}

static void loss_of_all_idle_sessions_is_no_error(void)
{
	CK_SESSION_HANDLE sessions[4];
	begin_with_key();
	for (size_t i = 0; i < 4; i++)
		CU_ASSERT_EQUAL_FATAL(token_borrow(house.node->token, &sessions[i]), CKR_OK);
	for (size_t i = 0; i < 4; i++) {
		CHECK_EQUAL(real.C_CloseSession(sessions[i]), CKR_OK);
		token_return(house.node->token, sessions[i], CKR_OK);
	}
	CK_SESSION_HANDLE taken = 0;
	taken_after_check = &taken;
	for (size_t i = 0; i < 4; i++)
		CHECK_RESULT(generate_stored_key(), CKR_OK, false);
	CHECK_EQUAL(taken_after_check == NULL, true);
	token_return(house.node->token, taken, CKR_OK);
}

static void refusal_has_the_standards_code_and_may_differ(void)
{
	begin_with_key();
	fail_at(AT_ENCRYPT, CKR_ARGUMENTS_BAD, ALWAYS);
	CHECK_RESULT(encrypt_plain(), CKR_MECHANISM_PARAM_INVALID, true);
	CHECK_EQUAL(failure.calls, 1);
}

static void set_gcm_answers(enum question_case kind, enum question_outcome outcome, CK_RV rv)
{
	struct question_answers *answers = &house.node->capabilities.answers;
	for (size_t i = 0; i < answers->count; i++) {
		struct question question = question_from_id(answers->list[i].id);
		if (question.mechanism != CKM_AES_GCM || question.kind != kind)
			continue;
		answers->list[i].outcome = (uint8_t)outcome;
		answers->list[i].rv = (uint32_t)rv;
	}
}

static void odd_code_for_a_refused_parameter_becomes_the_standards(void)
{
	begin_with_key();
	iv_size = 8;
	set_gcm_answers(CASE_SHORT_IV, OUTCOME_REFUSED, CKR_FUNCTION_FAILED);
	fail_at(AT_ENCRYPT, CKR_FUNCTION_FAILED, ALWAYS);
	CHECK_EQUAL(encrypt_plain().rv, CKR_MECHANISM_PARAM_INVALID);
	iv_size = 12;
	CHECK_EQUAL(encrypt_plain().rv, CKR_FUNCTION_FAILED);
	set_gcm_answers(CASE_SHORT_IV, OUTCOME_STANDARD, CKR_OK);
}

static CK_RV answer_with_device_error(struct context *context)
{
	return token_failure_doubt(context, CKR_DEVICE_ERROR);
}

static Craton__Fault fail_request(Craton__Request__BodyCase body)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply reply = CRATON__REPLY__INIT;
	struct context context = { .node = house.node, .request = &request, .reply = &reply };
	request.body_case = body;
	token_failure_run(&context, answer_with_device_error);

	Craton__Fault fault = reply.fault;
	context_clear_fault(&context);
	return fault;
}

static void lasting_device_error_sends_an_administrator_to_another_member(void)
{
	begin_with_key();
	CHECK_EQUAL(fail_request(BODY(SLOT_CREATE)), CRATON__FAULT__FAULT_NOT_SERVING);
	CHECK_EQUAL(fail_request(BODY(INIT_TOKEN)), CRATON__FAULT__FAULT_NONE);
}

/* ---- verdicts */

static CK_RV unwrap_rv(const ProtobufCBinaryData *wrapped)
{
	return rv_of(unwrap(&key.ref, wrapped, NULL, 0));
}

static void fault_of_the_device_is_no_invalid_wrapped_key(void)
{
	begin_with_key();
	struct key loose = loose_key(false);
	Craton__Reply *wrapped = wrap(&key.ref, &loose.ref);
	fail_at(AT_UNWRAP, CKR_GENERAL_ERROR, 1);
	CHECK_EQUAL(unwrap_rv(&wrapped->crypt->data), CKR_OK);
	fail_at(AT_UNWRAP, CKR_GENERAL_ERROR, ALWAYS);
	CHECK_EQUAL(unwrap_rv(&wrapped->crypt->data), CKR_GENERAL_ERROR);
	fail_at(AT_NONE, CKR_OK, 0);
	wrapped->crypt->data.data[0] ^= 1;
	CHECK_EQUAL(unwrap_rv(&wrapped->crypt->data), CKR_WRAPPED_KEY_INVALID);
	reply_free(wrapped);
	reply_free(loose.reply);
}

/* SoftHSM gives CKR_GENERAL_ERROR for a wrong tag, and the survey has seen that. */
static void odd_code_for_a_wrong_tag_becomes_the_standards(void)
{
	begin_with_key();
	uint64_t errors = count_token_errors();
	struct result encrypted = encrypt_plain();
	encrypted.data[encrypted.size - 1] ^= 1;
	CHECK_RESULT(decrypt_result(encrypted), CKR_ENCRYPTED_DATA_INVALID, false);
	CHECK_RESULT(run_in_parts(CRATON__CRYPT_KIND__DECRYPT, encrypted.data, encrypted.size),
	             CKR_ENCRYPTED_DATA_INVALID, false);
	CHECK_EQUAL(count_token_errors(), errors);
}

static void fault_of_the_device_is_no_wrong_tag(void)
{
	begin_with_key();
	struct result encrypted = encrypt_plain();
	fail_at(AT_DECRYPT, CKR_GENERAL_ERROR, 2);
	CHECK_RESULT(decrypt_result(encrypted), CKR_OK, false);
	fail_at(AT_DECRYPT, CKR_GENERAL_ERROR, ALWAYS);
	CHECK_RESULT(decrypt_result(encrypted), CKR_GENERAL_ERROR, true);
	fail_at(AT_DECRYPT, CKR_DEVICE_ERROR, 2); /* not this token's code for a wrong tag */
	CHECK_RESULT(decrypt_result(encrypted), CKR_DEVICE_ERROR, true);
}

static void input_shorter_than_its_tag_has_the_wrong_length(void)
{
	begin_with_key();
	CHECK_RESULT(run_whole(CRATON__CRYPT_KIND__DECRYPT, plain, TAG_SIZE - 1),
	             CKR_ENCRYPTED_DATA_LEN_RANGE, false);
	are_tokens_unlike = true;
	fail_at(AT_DECRYPT, CKR_OK, ALWAYS); /* a token that accepts anything */
	CHECK_RESULT(run_whole(CRATON__CRYPT_KIND__DECRYPT, plain, TAG_SIZE - 1),
	             CKR_ENCRYPTED_DATA_LEN_RANGE, false);
}

/* The token leaves the length of the output as it was given. */
static void plaintext_longer_than_its_ciphertext_is_not_passed_on(void)
{
	begin_with_key();
	fail_at(AT_DECRYPT, CKR_OK, ALWAYS);
	CHECK_RESULT(run_whole(CRATON__CRYPT_KIND__DECRYPT, plain, sizeof plain),
	             CKR_ENCRYPTED_DATA_INVALID, false);
}

static void every_wrong_padding_has_one_code(void)
{
	static const uint8_t endings[][3] = { { 1, 1, 0 },    { 1, 1, 2 },    { 2, 3, 3 },
		                              { 17, 17, 17 }, { 16, 16, 16 }, { 255, 255, 255 } };
	uint8_t block[16] = { 0 };
	begin_with_key();
	for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
		memcpy(block + 13, endings[i], 3);
		cipher = CKM_AES_CBC;
		struct result encrypted = run_whole(CRATON__CRYPT_KIND__ENCRYPT, block,
		                                    sizeof block);
		cipher = CKM_AES_CBC_PAD;
		fail_at(AT_DECRYPT, CKR_OK, 0);
		CHECK_RESULT(decrypt_result(encrypted), CKR_ENCRYPTED_DATA_INVALID, false);
		CHECK_EQUAL(failure.calls, 2); /* no more work than for a right one */
	}
	CHECK_RESULT(decrypt_result((struct result){ .size = 0 }), CKR_ENCRYPTED_DATA_LEN_RANGE,
	             false);
	for (size_t size = 0; size <= 17; size++) {
		struct result wanted = { .size = size };
		memcpy(wanted.data, plain, size);
		check_same_output(
			decrypt_result(run_whole(CRATON__CRYPT_KIND__ENCRYPT, plain, size)),
			wanted);
	}
}

/* ---- keys that could not be used */

static Craton__Reply *generate_secret(uint64_t size)
{
	struct template template_ = { .count = 0 };
	template_number(&template_, CKA_VALUE_LEN, size);
	template_bool(&template_, CKA_EXTRACTABLE, true);
	return generate_by(CKM_GENERIC_SECRET_KEY_GEN, &template_);
}

static void secret_of_an_impossible_size_is_not_unwrapped_as_a_cipher_key(void)
{
	begin_with_key();
	Craton__Reply *secret = generate_secret(40);
	Craton__ObjectRef ref = made_in(secret);
	Craton__Reply *wrapped = wrap(&key.ref, &ref);
	CHECK_EQUAL(unwrap_rv(&wrapped->crypt->data), CKR_WRAPPED_KEY_INVALID);
	reply_free(wrapped);
	reply_free(secret);
}

static void key_that_the_token_cannot_load_again_is_not_created(void)
{
	begin_with_key();
	fail_at(AT_UNWRAP, CKR_TEMPLATE_INCONSISTENT, ALWAYS);
	Craton__Reply *reply = generate_secret(512);
	CU_ASSERT_TRUE(reply->may_differ);
	CHECK_EQUAL(rv_of(reply), CKR_ATTRIBUTE_VALUE_INVALID);
}

/* ---- in parts */

static void check_parts_give(struct result wanted, enum function function, CK_RV rv,
                             unsigned skipped, unsigned count)
{
	fail_at(function, rv, count);
	failure.skipped = skipped;
	check_same_output(run_in_parts(CRATON__CRYPT_KIND__ENCRYPT, plain, sizeof plain), wanted);
	CU_ASSERT(failure.calls > skipped);
}

static void parts_are_buffered_where_only_a_single_part_works(void)
{
	begin_with_key();
	uint64_t errors = count_token_errors();
	struct result wanted = encrypt_plain();
	check_parts_give(wanted, AT_ENCRYPT_UPDATE, CKR_OPERATION_NOT_INITIALIZED, 0, ALWAYS);
	check_parts_give(wanted, AT_ENCRYPT_UPDATE, CKR_FUNCTION_NOT_SUPPORTED, 0, ALWAYS);
	check_parts_give(wanted, AT_ENCRYPT_UPDATE, CKR_DATA_LEN_RANGE, 2, ALWAYS);
	check_parts_give(wanted, AT_ENCRYPT_FINAL, CKR_DEVICE_ERROR, 0, ALWAYS);
	CHECK_EQUAL(count_token_errors(), errors);
}

static void set_gcm_parts_answers(enum question_parts parts)
{
	struct question_answers *answers = &house.node->capabilities.answers;
	for (size_t i = 0; i < answers->count; i++)
		if (question_from_id(answers->list[i].id).mechanism == CKM_AES_GCM)
			answers->list[i].parts = (uint8_t)parts;
}

/* No failure would show that the token's result in parts is wrong. */
static void parts_are_buffered_where_the_survey_got_another_result(void)
{
	begin_with_key();
	struct result wanted = encrypt_plain();
	set_gcm_parts_answers(PARTS_DIFFER);
	fail_at(AT_ENCRYPT_UPDATE, CKR_OK, 0);
	check_same_output(run_in_parts(CRATON__CRYPT_KIND__ENCRYPT, plain, sizeof plain), wanted);
	CHECK_EQUAL(failure.calls, 0);
	set_gcm_parts_answers(PARTS_SAME);
}

static void buffered_gcm_gives_output_with_each_part(void)
{
	static const size_t ends[] = { 5, 6, 32, 48 };
	struct result got = { .size = 0 };
	begin_with_key();
	struct result wanted = encrypt_plain();
	fail_at(AT_ENCRYPT_UPDATE, CKR_FUNCTION_NOT_SUPPORTED, ALWAYS);
	for (size_t i = 0, at = 0; i < sizeof ends / sizeof *ends; at = ends[i++]) {
		send_stage(CRATON__CRYPT_KIND__ENCRYPT,
		           i ? CRATON__CRYPT_STAGE__PART : CRATON__CRYPT_STAGE__FIRST,
		           (ProtobufCBinaryData){ ends[i] - at, plain + at }, &got);
		CHECK_EQUAL(got.size, ends[i]);
	}
	send_stage(CRATON__CRYPT_KIND__ENCRYPT, CRATON__CRYPT_STAGE__LAST,
	           (ProtobufCBinaryData){ 0, NULL }, &got);
	check_same_output(got, wanted);
}

static void operation_in_parts_survives_a_passing_fault(void)
{
	begin_with_key();
	struct result wanted = encrypt_plain();
	for (unsigned skipped = 0; skipped < 3; skipped++)
		check_parts_give(wanted, AT_ENCRYPT_UPDATE, CKR_SESSION_HANDLE_INVALID, skipped, 1);
	check_parts_give(wanted, AT_ENCRYPT_FINAL, CKR_DEVICE_ERROR, 0, 1);
	fail_at(AT_DECRYPT_FINAL, CKR_GENERAL_ERROR, 1);
	CHECK_RESULT(run_in_parts(CRATON__CRYPT_KIND__DECRYPT, wanted.data, wanted.size), CKR_OK,
	             false);
}

static void tear_down(void)
{
	reply_free(key.reply);
	key.reply = NULL;
	house_close(&house);
}

TESTS_WITH("node token_failure", NULL, tear_down, SAY(passing_fault_is_no_error),
           SAY(lasting_error_of_a_healthy_token_is_the_result),
           SAY(loss_of_all_idle_sessions_is_no_error),
           SAY(refusal_has_the_standards_code_and_may_differ),
           SAY(lasting_device_error_sends_an_administrator_to_another_member),
           SAY(fault_of_the_device_is_no_invalid_wrapped_key),
           SAY(input_shorter_than_its_tag_has_the_wrong_length),
           SAY(every_wrong_padding_has_one_code),
           SAY(secret_of_an_impossible_size_is_not_unwrapped_as_a_cipher_key),
           SAY(key_that_the_token_cannot_load_again_is_not_created),
           SAY(plaintext_longer_than_its_ciphertext_is_not_passed_on),
           SAY(odd_code_for_a_wrong_tag_becomes_the_standards),
           SAY(fault_of_the_device_is_no_wrong_tag),
           SAY(parts_are_buffered_where_the_survey_got_another_result),
           SAY(odd_code_for_a_refused_parameter_becomes_the_standards),
           SAY(parts_are_buffered_where_only_a_single_part_works),
           SAY(buffered_gcm_gives_output_with_each_part),
           SAY(operation_in_parts_survives_a_passing_fault))
