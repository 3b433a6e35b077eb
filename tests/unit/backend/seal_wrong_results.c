/* Lasting results on a token that computes wrongly. A sweep falsifies each result of one piece of
 * work in turn. The work must then ask for a repetition, or have the right outcome. */
#include "backend/domain/domain_list.h"
#include "backend/key/check/opening.h"
#include "backend/key/check_value.h"
#include "backend/key/convert/seal_conversion.h"
#include "backend/key/extract/placement.h"
#include "backend/key/held.h"
#include "backend/key/seal_private.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/messages/bytes.h"
#include "tests/unit/backend/workshop.h"
#include <unistd.h>

#define FALSIFIED_FUNCTIONS \
	"C_WrapKey C_UnwrapKey C_DeriveKey C_CreateObject C_CopyObject C_GenerateKeyPair " \
	"C_GetAttributeValue C_Sign C_Encrypt C_DigestFinal"

static struct workshop shop;
static uint8_t pattern[128];
static const struct bytes message = { pattern, 32 };

/* The kind of key or value in the present sweep. */
static struct subject {
	struct kind kind;
	size_t size;
	bool lacks_uses, lacks_check_value;
	struct bytes curve;
} subject;

#define AES(...) { CKO_SECRET_KEY, CKK_AES, __VA_ARGS__ }
#define GENERIC(...) { CKO_SECRET_KEY, CKK_GENERIC_SECRET, __VA_ARGS__ }

/* These cover each format of a seal, and each way to prove one. */
static const struct subject secrets[] = {
	{ AES(CLOSED_KEY), .size = 32 },
	{ AES(OPEN_KEY), .size = 16, .lacks_uses = true },
	{ AES(CLOSED_KEY), .size = 32, .lacks_check_value = true },
	{ AES(false, false), .size = 32 },
	{ GENERIC(OPEN_KEY), .size = 70 },
	{ GENERIC(CLOSED_KEY), .size = 21, .lacks_uses = true },
	{ GENERIC(CLOSED_KEY), .size = 70, .lacks_check_value = true },
};

/* The input and the output of the present work. */
static Craton__Object *source;
static struct loaded_key *base;
static struct buf wrapped;
static struct pair made;

/* ---- Faults */

static void write_orders(const char *orders)
{
	static unsigned serial;
	FILE *file = fopen(path_format("%s/shim.conf", shop.house.softhsm.folder).text, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fprintf(file, "%s\n; %u\n", orders, serial++);
	fclose(file);
}

/* With an `nth` of 0, all results are wrong. */
static void falsify(const char *effect, const char *functions, unsigned nth)
{
	write_orders(
		path_format("wrong = %s\nwrong_function = %s\nwrong_nth = %u\nwrong_count = %d",
	                    effect, functions, nth, nth > 0)
			.text);
}

/* Returns true if a result was wrong. */
static bool end_fault(void)
{
	write_orders("");
	return unlink(path_format("%s/shim.conf.wrong", shop.house.softhsm.folder).text) == 0;
}

static void forget_made(void)
{
	pair_free(&made);
	made = (struct pair){ NULL, NULL };
	key_cache_remove_all(shop.key_cache);
	key_cache_clean(shop.key_cache);
}

static bool try_fault(CK_RV (*work)(void), void (*check)(void), const char *effect, unsigned nth)
{
	unsigned failures = CU_get_number_of_failures();
	falsify(effect, FALSIFIED_FUNCTIONS, nth);
	CK_RV rv = work();
	bool has_struck = end_fault();

	if (rv == CKR_OK)
		check();
	else if (!has_struck || !answer_is_transient(rv))
		CU_ASSERT_EQUAL(rv, CKR_OK);

	if (failures != CU_get_number_of_failures())
		fprintf(stderr, "wrong %s %u: type=%lx size=%zu sensitive=%d\n", effect, nth,
		        subject.kind.type, subject.size, subject.kind.sensitive);
	forget_made();
	return has_struck;
}

static void sweep(CK_RV (*work)(void), void (*check)(void))
{
	unsigned nth = 1;
	while (try_fault(work, check, "result", nth))
		nth++;
	CU_ASSERT(nth > 1);

	nth = 1;
	while (try_fault(work, check, "key", nth))
		nth++;
}

static void sweep_secrets(CK_RV (*work)(void), void (*check)(void))
{
	for (size_t i = 0; i < COUNT(secrets); i++) {
		subject = secrets[i];
		sweep(work, check);
	}
}

/* ---- Work */

static Craton__Object *describe_subject(void)
{
	Craton__Object *object = object_new(subject.kind);
	object_set_bool(object, CKA_TOKEN, true);
	if (subject.kind.class == CKO_SECRET_KEY)
		object_set_number(object, CKA_VALUE_LEN, subject.size);
	if (subject.lacks_check_value)
		object_set_bytes(object, CKA_CHECK_VALUE, "", 0);

	object_set_bool(object, CKA_ENCRYPT, !subject.lacks_uses);
	object_set_bool(object, CKA_SIGN, !subject.lacks_uses);
	object_set_bool(object, CKA_DERIVE, !subject.lacks_uses);
	return object;
}

static CK_RV generate_secret(void)
{
	CK_MECHANISM mechanism = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
	if (subject.kind.type == CKK_AES)
		mechanism.mechanism = CKM_AES_KEY_GEN;

	made.private = describe_subject();
	object_set_bool(made.private, CKA_LOCAL, true);
	return generate_key(shop.domain, &mechanism, made.private);
}

static CK_RV generate_pair(void)
{
	CK_MECHANISM mechanism = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
	made.private = describe_subject();
	made.public =
		object_new((struct kind){ .class = CKO_PUBLIC_KEY, .type = subject.kind.type });
	object_set_bool(made.private, CKA_LOCAL, true);
	object_set_bool(made.public, CKA_TOKEN, true);

	if (subject.kind.type == CKK_RSA) {
		mechanism.mechanism = CKM_RSA_PKCS_KEY_PAIR_GEN;
		object_set_number(made.public, CKA_MODULUS_BITS, subject.size);
	} else {
		object_set_bytes(made.public, CKA_EC_PARAMS, subject.curve.data,
		                 subject.curve.size);
	}
	return generate_key_pair(shop.domain, &mechanism, made.public, made.private);
}

static CK_RV import_pattern(void)
{
	Craton__Attribute value = { .type = CKA_VALUE, .value = { subject.size, pattern } };
	Craton__Attribute *items[] = { &value };
	made.private = describe_subject();
	return seal_import(shop.domain, &(struct attribute_list){ items, 1 }, made.private);
}

static CK_RV unwrap_pattern(void)
{
	made.private = describe_subject();
	return unwrap_key(shop.domain, &(CK_MECHANISM){ CKM_AES_KEY_WRAP_PAD, NULL, 0 }, base,
	                  wrapped.data, wrapped.size, made.private);
}

static CK_RV derive_pattern(void)
{
	CK_KEY_DERIVATION_STRING_DATA data = { wrapped.data, wrapped.size };
	made.private = describe_subject();
	return derive_key(shop.domain,
	                  &(CK_MECHANISM){ CKM_AES_ECB_ENCRYPT_DATA, &data, sizeof data }, base,
	                  made.private);
}

static CK_RV copy_source(void)
{
	made.private = describe_subject();
	return reseal_key(shop.domain, source, made.private);
}

static CK_RV load(const Craton__Object *object)
{
	struct loaded_key *key = NULL;
	CK_RV rv = key_cache_load(shop.key_cache, key_cache_epoch(shop.key_cache),
	                          object_copy(object), &key);
	key_cache_return(shop.key_cache, key);
	return rv;
}

static CK_RV load_source(void)
{
	made.private = object_copy(source);
	return load(source);
}

static CK_RV read_source(void)
{
	buf_reset(&wrapped);
	return unseal_value(shop.domain, source, CKA_VALUE, &wrapped);
}

static void make_source(CK_RV (*work)(void))
{
	CU_ASSERT_EQUAL_FATAL(work(), CKR_OK);
	object_free(source);
	source = object_copy(made.private);
	forget_made();
}

/* ---- Outcomes */

static enum seal_verdict verify(const Craton__Object *object)
{
	CK_RV rv;
	return opening_verify(shop.domain, object, &rv);
}

static CK_SESSION_HANDLE borrow_session(void)
{
	CK_SESSION_HANDLE session = 0;
	CU_ASSERT_EQUAL_FATAL(token_borrow(domain_token(shop.domain), &session), CKR_OK);
	return session;
}

static void close_session(CK_SESSION_HANDLE session)
{
	token_return(domain_token(shop.domain), session, CKR_FUNCTION_CANCELED);
}

static CK_RV use_key(CK_OBJECT_HANDLE key, Craton__CryptKind kind, CK_MECHANISM_TYPE type,
                     struct buf *out)
{
	CK_SESSION_HANDLE session = borrow_session();
	CK_RV rv = operate_on(token_functions(domain_token(shop.domain)), session, kind,
	                      &(CK_MECHANISM){ type, NULL, 0 }, key, &message, NULL, out);
	close_session(session);
	return rv;
}

static uint32_t digest_key(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key)
{
	uint32_t digest = 0;
	CU_ASSERT_EQUAL(check_value_digest_key(token_module(domain_token(shop.domain)), session,
	                                       key, (uint8_t *)&digest),
	                CKR_OK);
	return digest;
}

/* Returns a copy with the check value of the key that the seal's exact part holds. */
static Craton__Object *recompute_check_value(void)
{
	uint8_t check[CHECK_VALUE_SIZE] = { 0 };
	Craton__Object *copy = object_copy(made.private);
	object_set_bool(copy, CKA_DERIVE, true);
	CU_ASSERT_EQUAL(check_value_compute(shop.domain, copy, check), CKR_OK);
	object_set_bytes(copy, CKA_CHECK_VALUE, check, sizeof check);
	return copy;
}

static void check_secret(void)
{
	CK_SESSION_HANDLE session = borrow_session();
	CK_OBJECT_HANDLE key = 0;
	CU_ASSERT_EQUAL(unseal_key(shop.domain, session, made.private, &key), CKR_OK);
	struct loaded_key *cached = take(&shop, made.private);
	CU_ASSERT_EQUAL(digest_key(session, cached->handle), digest_key(session, key));
	key_cache_return(shop.key_cache, cached);
	close_session(session);

	Craton__Object *copy = recompute_check_value();
	struct bytes stored = attribute_bytes(object_get(made.private, CKA_CHECK_VALUE));
	CU_ASSERT(!stored.size ||
	          bytes_equal(stored, attribute_bytes(object_get(copy, CKA_CHECK_VALUE))));
	CU_ASSERT_EQUAL(number_of(made.private, CKA_VALUE_LEN), subject.size);
	object_free(copy);
}

static void check_pattern(void)
{
	check_secret();

	Craton__Object *copy = recompute_check_value();
	CU_ASSERT(check_value_fits(copy, (struct bytes){ pattern, subject.size }));
	object_free(copy);
}

static void check_read(void)
{
	CU_ASSERT(bytes_equal(bytes_of_buf(&wrapped), (struct bytes){ pattern, subject.size }));
}

static void check_data(void)
{
	buf_reset(&wrapped);
	CU_ASSERT_EQUAL(unseal_value(shop.domain, made.private, CKA_VALUE, &wrapped), CKR_OK);
	check_read();
}

static void check_signer(const Craton__Object *signer)
{
	CK_MECHANISM_TYPE type = subject.kind.type == CKK_RSA ? CKM_RSA_PKCS : CKM_ECDSA;
	if (subject.kind.type == CKK_EC_EDWARDS)
		type = CKM_EDDSA;

	struct loaded_key *key = take(&shop, signer);
	buf_reset(&wrapped);
	CU_ASSERT_EQUAL(use_key(key->handle, CRATON__CRYPT_KIND__SIGN, type, &wrapped), CKR_OK);
	CU_ASSERT_EQUAL(
		verify_with(shop.domain, made.public, type, message, bytes_of_buf(&wrapped)),
		CKR_OK);
	key_cache_return(shop.key_cache, key);
}

/* The copy has another id, so it comes from the seal and not from the cache. */
static void check_pair(void)
{
	if (!subject.lacks_uses)
		check_signer(made.private);

	Craton__Object *signer = object_copy(made.private);
	signer->id.data[0] ^= 1;
	object_set_bool(signer, CKA_SIGN, true);
	CU_ASSERT_EQUAL(seal_again(shop.domain, made.private, signer), CKR_OK);
	check_signer(signer);
	object_free(signer);
}

/* ---- Tests */

static void generated_secret_survives_any_wrong_result(void)
{
	sweep_secrets(generate_secret, check_secret);
}

static void imported_secret_keeps_its_value(void)
{
	sweep_secrets(import_pattern, check_pattern);
}

static CK_RV generate_and_load_pair(void)
{
	CK_RV rv = generate_pair();
	key_cache_remove_all(shop.key_cache);
	return rv == CKR_OK ? load(made.private) : rv;
}

static void generated_and_loaded_pair_fits_its_public_key(void)
{
	const struct subject pairs[] = {
		{ { CKO_PRIVATE_KEY, CKK_EC, CLOSED_KEY }, .curve = curve_p256 },
		{ { CKO_PRIVATE_KEY, CKK_EC, CLOSED_KEY },
		  .curve = curve_p256,
		  .lacks_uses = true },
		{ { CKO_PRIVATE_KEY, CKK_EC, false, false }, .curve = curve_p256 },
		{ { CKO_PRIVATE_KEY, CKK_RSA, CLOSED_KEY }, .size = 1024 },
		{ { CKO_PRIVATE_KEY, CKK_EC_EDWARDS, CLOSED_KEY },
		  .curve = { "\x06\x03\x2b\x65\x70", 5 } },
	};
	domain_set_held(shop.domain, HELD_ED25519, HELD_ED25519);

	for (size_t i = 0; i < COUNT(pairs); i++) {
		subject = pairs[i];
		sweep(generate_and_load_pair, check_pair);
	}
}

static void unwrapped_and_derived_keys_have_the_right_value(void)
{
	Craton__Object *object = secret_of(&shop, CKK_AES, pattern, 32);
	base = take(&shop, object);
	subject = secrets[0];

	buf_reset(&wrapped);
	CU_ASSERT_EQUAL(wrap_key(shop.domain, &(CK_MECHANISM){ CKM_AES_KEY_WRAP_PAD, NULL, 0 },
	                         base, base, &wrapped),
	                CKR_OK);
	sweep(unwrap_pattern, check_pattern);

	buf_reset(&wrapped);
	CU_ASSERT_EQUAL(use_key(base->handle, CRATON__CRYPT_KIND__DECRYPT, CKM_AES_ECB, &wrapped),
	                CKR_OK);
	sweep(derive_pattern, check_pattern);

	key_cache_return(shop.key_cache, base);
	object_free(object);
}

static void copied_and_closed_keys_keep_their_value(void)
{
	subject = (struct subject){ AES(OPEN_KEY), .size = 32 };
	make_source(import_pattern);
	sweep(copy_source, check_pattern);
	sweep(read_source, check_read);

	subject = secrets[0];
	sweep(copy_source, check_pattern);
}

static void damaged_session_key_is_not_stored_or_reported(void)
{
	object_free(source);
	subject = secrets[0];
	falsify("result", "C_WrapKey", 1);
	CU_ASSERT_EQUAL(secret_key(shop.domain, CKM_AES_KEY_GEN, subject.kind, 32, &source),
	                CKR_OK);
	CU_ASSERT(end_fault());

	CU_ASSERT_EQUAL(copy_source(), CKR_ENCRYPTED_DATA_INVALID);
	forget_made();

	source->sealed->mac.data[0] ^= 1;
	CU_ASSERT_EQUAL(load(source), CKR_ENCRYPTED_DATA_INVALID);
	CU_ASSERT_EQUAL(key_cache_list_damaged(shop.key_cache, NULL, 0), 0);
}

static void data_object_keeps_its_value(void)
{
	subject = (struct subject){ { .class = CKO_DATA }, .size = 40 };
	sweep(import_pattern, check_data);
	make_source(import_pattern);
	sweep(read_source, check_read);
}

static void cache_never_gets_a_wrong_key(void)
{
	for (size_t i = 0; i < COUNT(secrets); i++) {
		subject = secrets[i];
		make_source(import_pattern);
		sweep(load_source, check_pattern);
	}
}

static CK_RV convert_source(void)
{
	made.private = object_copy(source);
	return seal_convert(shop.domain, shop.domain, made.private, NULL) == ERR_OK
	               ? CKR_OK
	               : CKR_WRONG_RESULT;
}

static void conversion_keeps_a_key_without_check_value(void)
{
	subject = (struct subject){ GENERIC(CLOSED_KEY), .size = 70, .lacks_check_value = true };
	make_source(import_pattern);
	sweep(convert_source, check_pattern);
}

static CK_RV extract_source(void)
{
	struct extract_journal journal = { .fd = -1 };
	struct placement *placement = NULL;
	struct placement_result result = { .outcome = PLACEMENT_FAILED };
	if (placement_begin(shop.domain, &journal, false, &placement, NULL) == ERR_OK)
		CHECK_EQUAL(placement_add(placement, source, &result, NULL), ERR_OK);

	placement_end(placement);
	journal_close(&journal);
	return result.outcome == PLACEMENT_DONE ? CKR_OK : CKR_WRONG_RESULT;
}

static void extract_places_no_wrong_key(void)
{
	for (size_t i = 0; i < 2; i++) {
		subject = (struct subject){ AES(CLOSED_KEY), .size = 32 };
		make_source(import_pattern);
		Craton__Object *before = object_copy(source);
		object_set_bytes(source, CKA_LABEL, "placed", 6);
		object_set_bool(source, CKA_ENCRYPT, i == 0);
		object_set_bool(source, CKA_DECRYPT, false);
		object_set_bool(source, CKA_SIGN, false);
		CU_ASSERT_EQUAL(seal_again(shop.domain, before, source), CKR_OK);
		object_free(before);

		falsify("result", "C_UnwrapKey", 1);
		CU_ASSERT_EQUAL(extract_source(), CKR_WRONG_RESULT);
		CU_ASSERT(end_fault());
		CU_ASSERT_EQUAL(extract_source(), CKR_OK);
	}
}

static void lasting_fault_stores_nothing(void)
{
	static const char *const functions[] = { "C_WrapKey", "C_UnwrapKey", "C_Sign",
		                                 "C_CreateObject" };
	subject = secrets[0];

	for (size_t i = 0; i < COUNT(functions); i++) {
		falsify("result", functions[i], 0);
		CU_ASSERT_EQUAL(import_pattern(), CKR_WRONG_RESULT);
		CU_ASSERT(end_fault());
		forget_made();
	}
}

static void wrong_hmac_is_no_wrong_pin(void)
{
	uint8_t mac[SHA256_SIZE];
	CU_ASSERT_EQUAL(domain_mac(shop.domain, "pin", &message, 1, mac), CKR_OK);
	domain_take_wrong_results(shop.domain);

	falsify("result", "C_Sign", 1);
	CU_ASSERT_EQUAL(domain_mac_check(shop.domain, "pin", &message, 1, mac), CKR_OK);
	falsify("result", "C_Sign", 0);
	CU_ASSERT_EQUAL(domain_mac_check(shop.domain, "pin", &message, 1, mac), CKR_WRONG_RESULT);
	CU_ASSERT(end_fault());

	mac[0] ^= 1;
	CU_ASSERT_EQUAL(domain_mac_check(shop.domain, "pin", &message, 1, mac),
	                CKR_SIGNATURE_INVALID);
	CU_ASSERT_EQUAL(domain_take_wrong_results(shop.domain), 1);
}

/* Gives `source` a valid MAC, as an earlier release did after a wrong result. */
static void expect_verdict(enum seal_verdict verdict, size_t damaged_count)
{
	CK_SESSION_HANDLE session = borrow_session();
	CU_ASSERT_EQUAL(seal_set_mac(shop.domain, session, source), CKR_OK);
	close_session(session);

	CU_ASSERT_EQUAL(verify(source), verdict);
	load(source);
	CU_ASSERT_EQUAL(key_cache_list_damaged(shop.key_cache, NULL, 0), damaged_count);
}

static void damaged_key_is_told_from_unsupported_key(void)
{
	subject = (struct subject){ { CKO_PRIVATE_KEY, CKK_EC, CLOSED_KEY }, .curve = curve_p256 };
	make_source(generate_pair);
	source->sealed->wrapped.data[9] ^= 1;
	expect_verdict(SEAL_DAMAGED, 1);
	source->sealed->wrapped.data[9] ^= 1;
	expect_verdict(SEAL_SOUND, 0);

	forget_made();
	object_set_number(source, CKA_KEY_TYPE, CKK_KEA);
	expect_verdict(SEAL_UNSUPPORTED, 0);

	subject = secrets[0];
	make_source(generate_secret);
	object_set_bytes(source, CKA_CHECK_VALUE, pattern, CHECK_VALUE_SIZE);
	expect_verdict(SEAL_DAMAGED, 0);
}

static void sound_key_is_not_blamed_for_a_wrong_token(void)
{
	static const char *const functions[] = { "C_WrapKey", "C_UnwrapKey", "C_Sign",
		                                 "C_Encrypt" };
	subject = secrets[0];
	make_source(generate_secret);

	for (size_t i = 0; i < COUNT(functions); i++) {
		falsify("result", functions[i], 0);
		enum seal_verdict verdict = verify(source);
		CU_ASSERT(end_fault());
		CU_ASSERT(verdict == SEAL_SOUND || verdict == SEAL_TOKEN_FAILED);
	}
}

/* `function` falsifies the `nth` domain key on its way to the token "new". */
static enum err enrol_with_fault(bool takes_pair, const char *effect, const char *function,
                                 unsigned nth)
{
	struct token_config from = softhsm_config(&shop.house.softhsm, 0), to = from;
	struct enrolment *enrolment = NULL;
	struct complaint complaint = { "" };
	struct buf der;
	buf_init(&der, RESULT_MAX);
	buf_reset(&wrapped);
	to.uri = "pkcs11:token=new";
	CU_ASSERT_EQUAL_FATAL(enrolment_begin(&to, NULL, &enrolment, &der, &complaint), ERR_OK);

	falsify(effect, path_format("%s\nwrong_mechanism = %lu", function, CKM_RSA_PKCS_OAEP).text,
	        nth);
	enum err err = domain_admit(&from, NULL, der.data, der.size, takes_pair, &wrapped,
	                            &complaint);
	if (err == ERR_OK)
		err = enrolment_finish(enrolment, wrapped.data, wrapped.size, &complaint);
	end_fault();

	enrolment_destroy(enrolment);
	buf_finish(&der);
	return err;
}

static void enrolment_stores_no_wrong_domain_key(void)
{
	softhsm_add("new");
	for (unsigned nth = 1; nth <= 3; nth++) {
		CU_ASSERT_EQUAL(enrol_with_fault(true, "key", "C_WrapKey", nth), ERR_DAMAGED);
		CU_ASSERT_EQUAL(enrol_with_fault(false, "result", "C_UnwrapKey", nth), ERR_DAMAGED);
	}
	CU_ASSERT_EQUAL(enrol_with_fault(true, "result", "C_Decrypt", 1), ERR_OK);
}

static void open_token(void)
{
	struct complaint complaint = { "" };
	struct house *house = &shop.house;
	random_bytes(pattern, sizeof pattern);
	buf_init(&wrapped, RESULT_MAX);
	softhsm_start(&house->softhsm, (const char *const[]){ "a" }, 1);

	struct token_config config = softhsm_config(&house->softhsm, 0);
	if (domain_create(&config, NULL, &complaint) != ERR_OK ||
	    domain_add_pair(&config, NULL, &complaint) != ERR_OK ||
	    token_open(&config, &house->tokens[0], &complaint) != ERR_OK ||
	    domain_open(house->tokens[0], &house->domains[0], &complaint) != ERR_OK) {
		fprintf(stderr, "no domain to test with: %s\n", complaint.text);
		abort();
	}

	house->count = 1;
	shop.domain = house->domains[0];
	shop.key_cache = key_cache_create(shop.domain, 20);
}

static void close_token(void)
{
	object_free(source);
	buf_finish(&wrapped);
	workshop_close(&shop);
}

TESTS_WITH("seals/wrong_results", open_token, close_token,
           SAY(generated_secret_survives_any_wrong_result), SAY(imported_secret_keeps_its_value),
           SAY(generated_and_loaded_pair_fits_its_public_key),
           SAY(unwrapped_and_derived_keys_have_the_right_value),
           SAY(copied_and_closed_keys_keep_their_value),
           SAY(damaged_session_key_is_not_stored_or_reported), SAY(data_object_keeps_its_value),
           SAY(cache_never_gets_a_wrong_key), SAY(conversion_keeps_a_key_without_check_value),
           SAY(extract_places_no_wrong_key), SAY(lasting_fault_stores_nothing),
           SAY(wrong_hmac_is_no_wrong_pin), SAY(damaged_key_is_told_from_unsupported_key),
           SAY(sound_key_is_not_blamed_for_a_wrong_token),
           SAY(enrolment_stores_no_wrong_domain_key))
