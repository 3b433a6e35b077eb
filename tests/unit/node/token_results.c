/* A node whose token gives wrong results on command (tests/fault/token/wrong.h). The tests run the
 * self-test themselves. */
#include "backend/key/wrap.h"
#include "backend/selftest/raw_unwrap.h"
#include "backend/selftest/reversal.h"
#include "backend/selftest/self_test.h"
#include "backend/survey/question/question_keys.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/messages/bytes.h"
#include "node/health/health_private.h"
#include "tests/unit/node/key_asks.h"
#include <stdio.h>
#include <string.h>

#define SIGN CRATON__CRYPT_KIND__SIGN
#define ENCRYPT CRATON__CRYPT_KIND__ENCRYPT
#define DECRYPT CRATON__CRYPT_KIND__DECRYPT
#define LASTING 0

static void write_control(const char *text)
{
	struct path path = path_join(house.softhsm.folder, "shim.conf");
	CHECK_EQUAL(file_write(path.text, text, strlen(text), 0600), ERR_OK);
}

/* A `mechanism` of 0 stands for all. */
static void falsify(const char *effect, const char *function, CK_MECHANISM_TYPE mechanism,
                    int count)
{
	static unsigned serial;
	char text[256];
	snprintf(text, sizeof text,
	         "; %u\nwrong = %s\nwrong_function = %s\nwrong_count = %d\n%swrong_mechanism = "
	         "%lu\n",
	         serial++, effect, function, count, mechanism ? "" : ";", mechanism);
	write_control(text);
}

static uint64_t count_wrong_results(void)
{
	return damage_get_token(&house.node->damage).wrong_results;
}

/* ---- Results for a client */

static struct key generate_private_key(CK_MECHANISM_TYPE type, bool is_token)
{
	struct template public_half = { .count = 0 }, private_half = { .count = 0 };
	if (type == CKM_EC_KEY_PAIR_GEN)
		template_bytes(&public_half, CKA_EC_PARAMS,
		               "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07", 10);
	else
		template_number(&public_half, CKA_MODULUS_BITS, 1024);
	template_bool(&public_half, CKA_TOKEN, is_token);
	template_bool(&private_half, CKA_TOKEN, is_token);
	template_bool(&private_half, CKA_SIGN, true);
	template_bool(&private_half, CKA_DECRYPT, type != CKM_EC_KEY_PAIR_GEN);

	Craton__Mechanism mechanism = mechanism_of(type);
	Craton__GenerateKeyPair body = CRATON__GENERATE_KEY_PAIR__INIT;
	body.mechanism = &mechanism;
	body.public_attributes = public_half.list;
	body.n_public_attributes = public_half.count;
	body.private_attributes = private_half.list;
	body.n_private_attributes = private_half.count;
	REQUEST(GENERATE_KEY_PAIR, generate_key_pair, body);

	struct key key = { talk_ask(&talk, &request), CRATON__OBJECT_REF__INIT };
	CU_ASSERT_EQUAL_FATAL(key.reply->body_case, CRATON__REPLY__BODY_CREATED);
	key.ref.carried = is_token ? NULL : key.reply->created->carried[1];
	key.ref.id = is_token ? key.reply->created->list[1]->id : key.ref.carried->id;
	return key;
}

/* Returns CKR_FUNCTION_FAILED for a fault. A reply without success must have no body. */
static CK_RV send_request(Craton__Request *request)
{
	Craton__Reply *reply = talk_ask(&talk, request);
	CK_RV rv = reply->fault ? CKR_FUNCTION_FAILED : (CK_RV)reply->rv;
	CHECK_EQUAL(reply->body_case != CRATON__REPLY__BODY__NOT_SET, rv == CKR_OK);
	CHECK_EQUAL(reply->may_differ, rv == CKR_DEVICE_ERROR);
	reply_free(reply);
	return rv;
}

static CK_RV use_key(struct key *key, Craton__CryptKind kind, CK_MECHANISM_TYPE type,
                     bool is_in_parts)
{
	static uint8_t data[128] = "\0some data";
	Craton__Mechanism mechanism = mechanism_of(type);
	Craton__PssParameter pss = CRATON__PSS_PARAMETER__INIT;
	if (type == CKM_RSA_PKCS_PSS || type == CKM_SHA256_RSA_PKCS_PSS) {
		pss.hash = CKM_SHA256;
		pss.mgf = CKG_MGF1_SHA256;
		mechanism.parameter_case = CRATON__MECHANISM__PARAMETER_PSS;
		mechanism.pss = &pss;
	}

	Craton__Crypt body = CRATON__CRYPT__INIT;
	body.kind = kind;
	body.mechanism = &mechanism;
	body.key = &key->ref;
	body.data = (ProtobufCBinaryData){ kind == SIGN ? SHA256_SIZE : sizeof data, data };
	REQUEST(CRYPT, crypt, body);
	if (is_in_parts) {
		body.stage = CRATON__CRYPT_STAGE__FIRST;
		CHECK_EQUAL(send_request(&request), CKR_OK);
		body.stage = CRATON__CRYPT_STAGE__LAST;
	}
	return send_request(&request);
}

static void check_one_is_discarded(struct key *key, Craton__CryptKind kind, CK_MECHANISM_TYPE type)
{
	uint64_t before = count_wrong_results();
	CHECK_EQUAL(use_key(key, kind, type, false), CKR_OK);
	preinit_next(house.node->preinit, &talk.client.last_signature);

	falsify("result", "C_Sign C_Encrypt C_Decrypt", type, 1);
	CHECK_EQUAL(use_key(key, kind, type, false), CKR_OK);
	CHECK_EQUAL(count_wrong_results(), before + 1);
}

static void check_all_are_discarded(struct key *key, Craton__CryptKind kind, CK_MECHANISM_TYPE type)
{
	CHECK_EQUAL(use_key(key, kind, type, false), CKR_OK);
	check_one_is_discarded(key, kind, type);

	/* This looks like an inconsistent key, so it does not count against the token. */
	uint64_t before = count_wrong_results();
	falsify("result", kind == DECRYPT ? "C_Decrypt" : "C_Sign C_Encrypt", type, LASTING);
	CHECK_EQUAL(use_key(key, kind, type, false), CKR_DEVICE_ERROR);
	CHECK_EQUAL(count_wrong_results(), before);
	write_control("");
}

static void check_parts_are_discarded(struct key *key, Craton__CryptKind kind,
                                      CK_MECHANISM_TYPE type)
{
	falsify("result", "C_SignFinal C_EncryptUpdate", type, 1);
	CHECK_EQUAL(use_key(key, kind, type, true), CKR_FUNCTION_FAILED);
	CHECK_EQUAL(use_key(key, kind, type, true), CKR_OK);
}

static void check_part_is_repeated(struct key *key, Craton__CryptKind kind, CK_MECHANISM_TYPE type)
{
	uint64_t before = count_wrong_results();
	falsify("result", "C_SignFinal C_EncryptUpdate", type, 1);
	CHECK_EQUAL(use_key(key, kind, type, true), CKR_OK);
	CHECK_EQUAL(count_wrong_results(), before + 1);
}

static void wrong_rsa_result_never_leaves_the_node(void)
{
	begin();
	domain_set_checking(house.node->domain, false);
	for (int is_token = 0; is_token < 2; is_token++) {
		struct key key = generate_private_key(CKM_RSA_PKCS_KEY_PAIR_GEN, is_token);
		check_all_are_discarded(&key, SIGN, CKM_RSA_PKCS);
		check_all_are_discarded(&key, SIGN, CKM_RSA_PKCS_PSS);
		check_all_are_discarded(&key, SIGN, CKM_SHA1_RSA_PKCS);
		check_all_are_discarded(&key, SIGN, CKM_RSA_X_509);
		check_all_are_discarded(&key, DECRYPT, CKM_RSA_X_509);
		check_parts_are_discarded(&key, SIGN, CKM_SHA512_RSA_PKCS);
		check_parts_are_discarded(&key, SIGN, CKM_SHA256_RSA_PKCS_PSS);
		reply_free(key.reply);
	}
	CU_ASSERT_NOT_EQUAL(preinit_hits(house.node->preinit), 0);
	domain_set_checking(house.node->domain, true);
}

/* Bit n is set if the raw unwrap with the number n is to be wrong. */
static unsigned wrong_unwraps;

__typeof__(unwrap_key) __real_unwrap_key, __wrap_unwrap_key;

/* SoftHSM does not unwrap by raw RSA, so this decrypts and imports. */
CK_RV __wrap_unwrap_key(struct domain *domain, CK_MECHANISM *mechanism,
                        const struct loaded_key *key, const void *wrapped, size_t size,
                        Craton__Object *object)
{
	if (mechanism->mechanism != CKM_RSA_X_509)
		return __real_unwrap_key(domain, mechanism, key, wrapped, size, object);

	struct buf block;
	buf_init(&block, size);
	CK_RV rv = operate(house.node->token, DECRYPT, mechanism, key, wrapped, size, NULL, 0,
	                   &block);
	CU_ASSERT_EQUAL_FATAL(rv, CKR_OK);
	block.data[size - 1] ^= wrong_unwraps & 1;
	wrong_unwraps >>= 1;

	struct attribute_list secret = { 0 };
	CHECK_EQUAL(attribute_list_set(&secret, CKA_VALUE, block.data + size - 16, 16), ERR_OK);
	rv = seal_import(domain, &secret, object);
	attribute_list_finish(&secret);
	buf_finish(&block);
	return rv;
}

static void wrong_raw_unwrap_is_discarded(void)
{
	static const uint8_t wrapped[128] = "\0a wrapped key";
	begin();
	struct key key = generate_private_key(CKM_RSA_PKCS_KEY_PAIR_GEN, true);
	CHECK_EQUAL(use_key(&key, DECRYPT, CKM_RSA_X_509, false), CKR_OK);

	struct id id;
	id_from_bytes(&id, key.ref.id.data, key.ref.id.len);
	struct loaded_key *loaded = key_cache_borrow(house.node->key_cache, &id);
	static const unsigned faults[] = { 0, 1, 4, 7 };
	for (size_t i = 0; i < COUNT(faults); i++) {
		Craton__Object *object = question_create_template(CKK_AES, 16);
		wrong_unwraps = faults[i];
		CK_RV rv = raw_unwrap_key(house.node->domain, house.node->key_cache, loaded,
		                          (struct bytes){ wrapped, sizeof wrapped }, object);
		CHECK_EQUAL(rv, faults[i] ? CKR_WRONG_RESULT : CKR_OK);
		craton__object__free_unpacked(object, NULL);
	}

	key_cache_return(house.node->key_cache, loaded);
	reply_free(key.reply);
}

static void other_results_are_checked_by_default(void)
{
	begin();
	struct key ec = generate_private_key(CKM_EC_KEY_PAIR_GEN, true);
	struct key aes = make_key(true, FLAGS({ CKA_ENCRYPT, true }, { CKA_DECRYPT, true },
	                                      { CKA_SIGN, true }, { CKA_VERIFY, false }));

	check_all_are_discarded(&ec, SIGN, CKM_ECDSA);
	check_one_is_discarded(&aes, SIGN, CKM_AES_CMAC);
	check_one_is_discarded(&aes, ENCRYPT, CKM_AES_ECB);
	check_one_is_discarded(&aes, DECRYPT, CKM_AES_ECB);
	check_part_is_repeated(&aes, SIGN, CKM_AES_CMAC);
	check_part_is_repeated(&aes, ENCRYPT, CKM_AES_ECB);

	reply_free(ec.reply);
	reply_free(aes.reply);
}

static struct loaded_key *borrow_key(struct key *key)
{
	struct id id;
	CHECK_EQUAL(use_key(key, ENCRYPT, CKM_AES_ECB, false), CKR_OK);
	id_from_bytes(&id, key->ref.id.data, key->ref.id.len);
	return key_cache_borrow(house.node->key_cache, &id);
}

/* No token here wraps with an IV of its own, so the check is called with AES key wrap. The wrapping
 * key has no right to unwrap. */
static void wrapped_key_must_unwrap_to_its_key(void)
{
	begin();
	struct key master = make_key(
		true, FLAGS({ CKA_ENCRYPT, true }, { CKA_WRAP, true }, { CKA_UNWRAP, false }));
	struct key data = make_key(true, FLAGS({ CKA_ENCRYPT, true }, { CKA_EXTRACTABLE, true }));
	struct loaded_key *wrapping = borrow_key(&master), *key = borrow_key(&data);
	CK_MECHANISM mechanism = { CKM_AES_KEY_WRAP, NULL, 0 };

	static const char *const effects[] = { "none", "result", "key", "short" };
	for (size_t i = 0; i < COUNT(effects); i++) {
		struct buf wrapped;
		buf_init(&wrapped, 1 << 16);
		if (i)
			falsify(effects[i], "C_WrapKey", 0, 1);
		CHECK_EQUAL(wrap_key(house.node->domain, &mechanism, wrapping, key, &wrapped),
		            CKR_OK);

		CK_RV rv = reversal_check_wrapped(house.node->domain, &mechanism, wrapping, key,
		                                  bytes_of_buf(&wrapped));
		CHECK_EQUAL(rv, i ? CKR_WRONG_RESULT : CKR_OK);
		buf_finish(&wrapped);
	}

	key_cache_return(house.node->key_cache, wrapping);
	key_cache_return(house.node->key_cache, key);
	reply_free(master.reply);
	reply_free(data.reply);
}

static void repeated_random_bytes_are_discarded(void)
{
	begin();
	Craton__Random body = CRATON__RANDOM__INIT;
	REQUEST(RANDOM, random, body);

	for (body.size = 1; body.size <= 512; body.size *= 8) {
		falsify("stuck", "C_GenerateRandom", 0, LASTING);
		CHECK_EQUAL(send_request(&request), CKR_DEVICE_ERROR);

		write_control("");
		for (int i = 0; i < 100; i++)
			CHECK_EQUAL(send_request(&request), CKR_OK);
	}
}

static CK_RV generate_secret(CK_MECHANISM_TYPE type, uint64_t size)
{
	struct template template_ = { .count = 0 };
	template_number(&template_, CKA_VALUE_LEN, size);

	Craton__Mechanism mechanism = mechanism_of(type);
	Craton__GenerateKey body = CRATON__GENERATE_KEY__INIT;
	body.mechanism = &mechanism;
	body.attributes = template_.list;
	body.n_attributes = template_.count;
	REQUEST(GENERATE_KEY, generate_key, body);
	return send_request(&request);
}

static void repeated_keys_are_discarded(void)
{
	begin();
	for (int i = 0; i < 3; i++)
		CHECK_EQUAL(generate_secret(CKM_GENERIC_SECRET_KEY_GEN, 20), CKR_OK);

	falsify("stuck", "C_GenerateKey", 0, LASTING);
	CHECK_EQUAL(generate_secret(CKM_AES_KEY_GEN, 32), CKR_DEVICE_ERROR);

	/* Without the control key, only the first key of a stuck generator passes. */
	domain_set_checking(house.node->domain, false);
	CHECK_EQUAL(generate_secret(CKM_AES_KEY_GEN, 32), CKR_OK);
	CHECK_EQUAL(generate_secret(CKM_AES_KEY_GEN, 32), CKR_DEVICE_ERROR);
	domain_set_checking(house.node->domain, true);

	/* A sound token may repeat a short key. */
	for (int i = 0; i < 2; i++)
		CHECK_EQUAL(generate_secret(CKM_GENERIC_SECRET_KEY_GEN, 8), CKR_OK);

	uint64_t before = count_wrong_results();
	falsify("stuck", "C_GenerateKeyPair", 0, 2);
	reply_free(generate_private_key(CKM_EC_KEY_PAIR_GEN, false).reply);
	CHECK_EQUAL(count_wrong_results(), before + 1);
}

/* ---- The self-test */

static struct self_test *create_self_test(void)
{
	return self_test_create(house.node->domain, &house.node->capabilities,
	                        house.node->key_cache);
}

/* Returns the number of wrong results. */
static unsigned run_round(struct self_test *test, uint64_t algorithms)
{
	unsigned wrong_count = 0;
	self_test_begin(test, algorithms);
	while (self_test_step(test, 0, &wrong_count))
		;
	return wrong_count;
}

static uint64_t find_algorithm(const char *name)
{
	for (unsigned i = 0; i < ALGORITHM_COUNT; i++)
		if (strcmp(algorithm_describe(ALGORITHM_BIT(i)).text, name) == 0)
			return ALGORITHM_BIT(i);
	return 0;
}

static void self_test_names_each_lasting_fault(void)
{
	static const struct {
		const char *effect, *function;
		CK_MECHANISM_TYPE mechanism;
		const char *name;
	} faults[] = {
		{ "stuck", "C_GenerateRandom", 0, "random bytes" },
		{ "stuck", "C_GenerateKey", CKM_AES_KEY_GEN, "key generation" },
		{ "stuck", "C_GenerateKeyPair", 0, "key pair generation" },
		{ "result", "C_GenerateKeyPair", 0, "key pair generation" },
		{ "result", "C_WrapKey", 0, "sealing of keys" },
		{ "key", "C_WrapKey", 0, "AES key wrapping" },
		{ "result", "C_UnwrapKey", CKM_AES_KEY_WRAP, "AES key wrapping" },
		{ "result", "C_Sign", 0, "MACs of stored objects" },
		{ "result", "C_Sign", CKM_SHA256_HMAC, "HMAC" },
		{ "result", "C_SignFinal", 0, "HMAC" },
		{ "result", "C_Sign", CKM_RSA_PKCS_PSS, "RSA signatures" },
		{ "result", "C_Sign", CKM_ECDSA, "ECDSA signatures" },
		{ "result", "C_Sign", CKM_DSA, "DSA signatures" },
		{ "result", "C_Verify", CKM_AES_CMAC, "AES MACs" },
		{ "result", "C_Encrypt", 0, "AES encryption" },
		{ "result", "C_Decrypt", CKM_AES_GCM, "AES encryption" },
		{ "result", "C_Decrypt", CKM_RSA_PKCS_OAEP, "RSA encryption" },
		{ "result", "C_Encrypt", CKM_DES3_CBC, "other ciphers" },
		{ "result", "C_DeriveKey", 0, "ECDH" },
		{ "result", "C_DeriveKey", CKM_AES_ECB_ENCRYPT_DATA, "key derivation" },
	};
	begin();

	for (size_t i = 0; i < COUNT(faults); i++) {
		struct self_test *test = create_self_test();
		falsify(faults[i].effect, faults[i].function, faults[i].mechanism, LASTING);
		run_round(test, find_algorithm(faults[i].name));

		struct complaint failing = algorithm_describe(self_test_get_failing(test));
		CU_ASSERT_STRING_EQUAL(failing.text, faults[i].name);
		self_test_destroy(test);
	}
	write_control("");
}

static void token_fails_only_while_its_fault_lasts(void)
{
	begin();
	struct self_test *test = create_self_test();
	uint64_t aes = find_algorithm("AES encryption");

	/* With the checks, the import of the test's key would notice this fault first. */
	domain_set_checking(house.node->domain, false);
	falsify("key", "C_WrapKey", 0, 1);
	CHECK_EQUAL(run_round(test, aes), 1);
	domain_set_checking(house.node->domain, true);

	CHECK_EQUAL(run_round(test, UINT64_MAX), 0);
	write_control("error = 0x30\nerror_function = C_Encrypt\n");
	CHECK_EQUAL(run_round(test, aes), 0);
	CHECK_EQUAL(self_test_get_failing(test), 0);

	falsify("result", "C_Encrypt", CKM_AES_CTR, LASTING);
	run_round(test, UINT64_MAX);
	for (int i = 0; i < 3; i++)
		run_round(test, aes);

	write_control("");
	for (int i = 0; i < 3; i++) {
		CHECK_EQUAL(self_test_get_failing(test), aes);
		run_round(test, aes);
	}
	CHECK_EQUAL(self_test_get_failing(test), 0);
	self_test_destroy(test);
}

static void failing_token_serves_only_its_other_algorithms(void)
{
	begin();
	struct key aes = make_key(true, FLAGS({ CKA_ENCRYPT, true }, { CKA_SIGN, true }));

	house.node->health->failing = find_algorithm("AES encryption") |
	                              find_algorithm("random bytes");
	CHECK_EQUAL(use_key(&aes, ENCRYPT, CKM_AES_ECB, false), CKR_FUNCTION_FAILED);
	CHECK_EQUAL(generate_secret(CKM_AES_KEY_GEN, 32), CKR_FUNCTION_FAILED);
	CHECK_EQUAL(use_key(&aes, SIGN, CKM_AES_CMAC, false), CKR_OK);

	house.node->health->failing = 0;
	reply_free(aes.reply);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("token results", NULL, tear_down, SAY(wrong_rsa_result_never_leaves_the_node),
           SAY(wrong_raw_unwrap_is_discarded), SAY(other_results_are_checked_by_default),
           SAY(wrapped_key_must_unwrap_to_its_key), SAY(repeated_random_bytes_are_discarded),
           SAY(repeated_keys_are_discarded), SAY(self_test_names_each_lasting_fault),
           SAY(token_fails_only_while_its_fault_lasts),
           SAY(failing_token_serves_only_its_other_algorithms))
