/* Values that go into a token or come back from it, with two tokens of one domain. One is SoftHSM,
 * which pads what it wraps. The other is the stand-in with the rules of strict HSMs, or the token
 * that tests/support/with-token names. */
#include "backend/key/length.h"
#include "backend/key/make/plan.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include "backend/key/wrap.h"
#include "common/base/array.h"
#include "tests/unit/backend/workshop.h"
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#define STRICT_RULES \
	"only-true=sensitive,sensitive-with=0x12,no-clear-secrets=0xd1,unwrap-refuses=ec-params," \
	"secret-max=800"
#define GENERIC(...) ((struct kind){ CKO_SECRET_KEY, CKK_GENERIC_SECRET, __VA_ARGS__ })

enum member { SOFTHSM, OTHER, MEMBER_COUNT };

static struct softhsm softhsm;
static struct token_config configs[MEMBER_COUNT];
static struct secret *other_pin;
static struct token *token;
static struct workshop shop;
static uint8_t pattern[ATTRIBUTE_SIZE_MAX];
static const struct bytes text = { "some text", 9 };

static bool is_standin(void)
{
	return !getenv("MODULE");
}

static void leave_member(void)
{
	key_cache_destroy(shop.key_cache);
	domain_close(shop.domain);
	token_close(token);
	shop = (struct workshop){ .domain = NULL };
	token = NULL;
}

/* The stand-in's rules hold for the whole process, so one token is open at a time. */
static void use_member_with(enum member member, const char *rules)
{
	struct complaint complaint = { "" };
	leave_member();
	setenv("CRATON_STANDIN", rules, 1);
	CU_ASSERT_EQUAL_FATAL(token_open(&configs[member], &token, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_open(token, &shop.domain, &complaint), ERR_OK);
	shop.key_cache = key_cache_create(shop.domain, 20);
}

static void use_member(enum member member)
{
	use_member_with(member, member == OTHER ? STRICT_RULES : "");
}

static const char *get_variable(const char *name)
{
	const char *value = getenv(name);
	return value ? value : "";
}

static void describe_given_token(struct token_config *config)
{
	static char uri[80], arguments[512];
	const char *label = get_variable("LABEL"), *pin = get_variable("PIN"),
		   *given = get_variable("ARGS");
	snprintf(uri, sizeof uri, "pkcs11:token=%s", label);
	snprintf(arguments, sizeof arguments, *given ? "%s FIPSTokenDescription='%s'" : "%s", given,
	         label);
	other_pin = secret_create(pin, strlen(pin));
	*config = (struct token_config){
		.module = getenv("MODULE"),
		.entry_point = getenv("ENTRY_POINT"),
		.uri = uri,
		.init_arguments = arguments,
		.pin = other_pin,
		.sessions_max = 4,
	};
}

/* Only SoftHSM holds the domain's RSA pair. */
static void create_domain(void)
{
	static const char *const labels[] = { "a", "b" };
	struct complaint complaint = { "" };
	for (size_t i = 0; i < sizeof pattern; i++)
		pattern[i] = (uint8_t)(1 + i % 251);
	setenv("CRATON_STANDIN", "", 1);
	softhsm_start(&softhsm, labels, MEMBER_COUNT);
	for (size_t i = 0; i < MEMBER_COUNT; i++)
		configs[i] = softhsm_config(&softhsm, i);
	if (!is_standin())
		describe_given_token(&configs[OTHER]);
	enum err err = domain_create(&configs[SOFTHSM], NULL, &complaint);
	if (err == ERR_OK)
		err = house_enrol(&configs[SOFTHSM], &configs[OTHER], NULL, &complaint);
	if (err == ERR_OK)
		err = domain_add_pair(&configs[SOFTHSM], NULL, &complaint);
	if (err != ERR_OK)
		fprintf(stderr, "no domain to test with: %s\n", complaint.text);
	CHECK_EQUAL(err, ERR_OK);
}

static void remove_domain(void)
{
	leave_member();
	secret_destroy(other_pin);
	softhsm_stop(&softhsm);
}

/* ---- helpers */

static CK_RV import_value(Craton__Object *object, size_t size)
{
	struct attribute_list secret = { 0 };
	CU_ASSERT_EQUAL_FATAL(attribute_list_set(&secret, CKA_VALUE, pattern, size), ERR_OK);
	CK_RV rv = seal_import(shop.domain, &secret, object);
	attribute_list_finish(&secret);
	return rv;
}

static Craton__Object *import_pattern(struct kind kind, size_t size)
{
	Craton__Object *object = object_new(kind);
	CK_RV rv = import_value(object, size);
	CHECK_EQUAL(rv, CKR_OK);
	CU_ASSERT_FATAL(rv == CKR_OK);
	return object;
}

static void check_attribute(const Craton__Object *object, CK_ATTRIBUTE_TYPE type,
                            const void *expected, size_t size)
{
	struct buf read;
	buf_init(&read, ATTRIBUTE_SIZE_MAX);
	CHECK_EQUAL(unseal_value(shop.domain, object, type, &read), CKR_OK);
	CHECK_EQUAL(read.size, size);
	CU_ASSERT(read.size == size && (size == 0 || memcmp(read.data, expected, size) == 0));
	buf_finish(&read);
}

static void check_hmac(const Craton__Object *key, const void *value, size_t size)
{
	uint8_t expected[SHA256_SIZE];
	struct buf mac;
	buf_init(&mac, RESULT_MAX);
	hmac_sha256(value, size, &text, 1, expected);
	CHECK_EQUAL(sign_with(shop.domain, key, CKM_SHA256_HMAC, text, &mac), CKR_OK);
	CU_ASSERT(mac.size == sizeof expected && memcmp(mac.data, expected, sizeof expected) == 0);
	buf_finish(&mac);
}

/* ---- private data */

static const struct kind data_kind = { CKO_DATA, 0, CLOSED_KEY };

static void data_of_any_size_opens_on_both_tokens(void)
{
	static const size_t sizes[] = { 0, 1, 300, 5000, ATTRIBUTE_SIZE_MAX };
	Craton__Object *objects[COUNT(sizes)];
	for (enum member maker = SOFTHSM; maker < MEMBER_COUNT; maker++) {
		use_member(maker);
		for (size_t i = 0; i < COUNT(sizes); i++)
			objects[i] = import_pattern(data_kind, sizes[i]);
		use_member(maker == SOFTHSM ? OTHER : SOFTHSM);
		for (size_t i = 0; i < COUNT(sizes); i++) {
			check_attribute(objects[i], CKA_VALUE, pattern, sizes[i]);
			object_free(objects[i]);
		}
	}
}

static void equal_data_is_encrypted_under_different_keys(void)
{
	use_member(SOFTHSM);
	Craton__Object *first = import_pattern(data_kind, 64),
		       *second = import_pattern(data_kind, 64);
	const ProtobufCBinaryData *a = &first->sealed->wrapped, *b = &second->sealed->wrapped;
	CU_ASSERT_PTR_NULL(memmem(a->data, a->len, pattern, 8));
	CU_ASSERT_PTR_NULL(memmem(a->data, a->len, b->data + b->len - 8, 8));
	object_free(first);
	object_free(second);
}

/* Seals data as the releases up to 0.2.0 did. */
static Craton__Object *wrap_data(size_t size)
{
	Craton__Object *object = object_new(data_kind);
	CK_SESSION_HANDLE session;
	CU_ASSERT_EQUAL_FATAL(token_borrow(token, &session), CKR_OK);
	CHECK_EQUAL(seal_value(shop.domain, session, SEAL_OPEN, &(struct bytes){ pattern, size },
	                       object),
	            CKR_OK);
	token_return(token, session, CKR_OK);
	return object;
}

static void short_data_of_the_older_format_opens_on_both_tokens(void)
{
	static const size_t sizes[] = { 0, 5, 16, 237 };
	Craton__Object *objects[COUNT(sizes)];
	for (enum member maker = SOFTHSM; maker < MEMBER_COUNT; maker++) {
		use_member(maker);
		for (size_t i = 0; i < COUNT(sizes); i++)
			objects[i] = wrap_data(sizes[i]);
		use_member(maker == SOFTHSM ? OTHER : SOFTHSM);
		for (size_t i = 0; i < COUNT(sizes); i++) {
			CHECK_EQUAL(objects[i]->sealed->format, SEAL_KEY_WRAP);
			check_attribute(objects[i], CKA_VALUE, pattern, sizes[i]);
			object_free(objects[i]);
		}
	}
}

/* ---- readable keys */

static void imported_secret_is_read_and_used_on_both_tokens(void)
{
	static const size_t sizes[] = { 32, 33, 70, 239 };
	Craton__Object *keys[COUNT(sizes)];
	for (enum member maker = SOFTHSM; maker < MEMBER_COUNT; maker++) {
		use_member(maker);
		for (size_t i = 0; i < COUNT(sizes); i++)
			keys[i] = import_pattern(GENERIC(OPEN_KEY), sizes[i]);
		use_member(maker == SOFTHSM ? OTHER : SOFTHSM);
		for (size_t i = 0; i < COUNT(sizes); i++) {
			CHECK_EQUAL(number_of(keys[i], CKA_VALUE_LEN), sizes[i]);
			check_attribute(keys[i], CKA_VALUE, pattern, sizes[i]);
			check_hmac(keys[i], pattern, sizes[i]);
			object_free(keys[i]);
		}
	}
}

static void generated_secret_is_read_from_a_strict_token(void)
{
	use_member(OTHER);
	for (size_t size = 32; size <= 33; size++) {
		Craton__Object *key;
		struct buf value;
		buf_init(&value, RESULT_MAX);
		CU_ASSERT_EQUAL_FATAL(secret_key(shop.domain, CKM_GENERIC_SECRET_KEY_GEN,
		                                 GENERIC(OPEN_KEY), size, &key),
		                      CKR_OK);
		read_value(&shop, key, &value);
		CHECK_EQUAL(value.size, size);
		check_hmac(key, value.data, value.size);
		buf_finish(&value);
		object_free(key);
	}
}

/* With the curve's base point as the peer's value and 1 as the private one, the shared secret is
 * the base point's x. */
static void ec_key_is_imported_and_its_shared_secret_is_read(void)
{
	static uint8_t base_point[] =
		"\x04\x6b\x17\xd1\xf2\xe1\x2c\x42\x47\xf8\xbc\xe6\xe5\x63\xa4\x40\xf2\x77\x03\x7d"
		"\x81\x2d\xeb\x33\xa0\xf4\xa1\x39\x45\xd8\x98\xc2\x96"
		"\x4f\xe3\x42\xe2\xfe\x1a\x7f\x9b\x8e\xe7\xeb\x4a\x7c\x0f\x9e\x16\x2b\xce\x33\x57"
		"\x6b\x31\x5e\xce\xcb\xb6\x40\x68\x37\xbf\x51\xf5";
	static const uint8_t one[32] = { [31] = 1 };
	CK_ECDH1_DERIVE_PARAMS parameter = { CKD_NULL, 0, NULL, 65, base_point };
	struct attribute_list secret = { 0 };
	use_member(OTHER);
	Craton__Object *key = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_EC, OPEN_KEY }),
		       *shared = object_new(GENERIC(OPEN_KEY));
	object_set_bytes(key, CKA_EC_PARAMS, curve_p256.data, curve_p256.size);
	object_set_number(shared, CKA_VALUE_LEN, 32);
	CU_ASSERT_EQUAL_FATAL(attribute_list_set(&secret, CKA_VALUE, one, sizeof one), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(seal_import(shop.domain, &secret, key), CKR_OK);
	check_attribute(key, CKA_VALUE, one, sizeof one);
	struct loaded_key *base = take(&shop, key);
	CHECK_EQUAL(derive_key(shop.domain,
	                       &(CK_MECHANISM){ CKM_ECDH1_DERIVE, &parameter, sizeof parameter },
	                       base, shared),
	            CKR_OK);
	key_cache_return(shop.key_cache, base);
	check_attribute(shared, CKA_VALUE, base_point + 1, 32);
	attribute_list_finish(&secret);
	object_free(key);
	object_free(shared);
}

static size_t get_number(const EVP_PKEY *key, const char *name, uint8_t out[256])
{
	BIGNUM *number = NULL;
	CU_ASSERT_FATAL(EVP_PKEY_get_bn_param(key, name, &number) == 1);
	size_t size = (size_t)BN_bn2bin(number, out);
	BN_clear_free(number);
	return size;
}

static void rsa_key_is_imported_and_its_numbers_are_read(void)
{
	static const struct {
		CK_ATTRIBUTE_TYPE type;
		const char *name;
	} numbers[] = {
		{ CKA_PRIVATE_EXPONENT, OSSL_PKEY_PARAM_RSA_D },
		{ CKA_PRIME_1, OSSL_PKEY_PARAM_RSA_FACTOR1 },
		{ CKA_PRIME_2, OSSL_PKEY_PARAM_RSA_FACTOR2 },
		{ CKA_EXPONENT_1, OSSL_PKEY_PARAM_RSA_EXPONENT1 },
		{ CKA_EXPONENT_2, OSSL_PKEY_PARAM_RSA_EXPONENT2 },
		{ CKA_COEFFICIENT, OSSL_PKEY_PARAM_RSA_COEFFICIENT1 },
	};
	struct attribute_list secret = { 0 };
	uint8_t number[256];
	use_member(OTHER);
	EVP_PKEY *pair = EVP_RSA_gen(2048);
	Craton__Object *key = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_RSA, OPEN_KEY });
	object_set_bytes(key, CKA_MODULUS, number, get_number(pair, OSSL_PKEY_PARAM_RSA_N, number));
	object_set_bytes(key, CKA_PUBLIC_EXPONENT, number,
	                 get_number(pair, OSSL_PKEY_PARAM_RSA_E, number));
	for (size_t i = 0; i < COUNT(numbers); i++)
		CHECK_EQUAL(attribute_list_set(&secret, numbers[i].type, number,
		                               get_number(pair, numbers[i].name, number)),
		            ERR_OK);
	CU_ASSERT_EQUAL_FATAL(seal_import(shop.domain, &secret, key), CKR_OK);
	for (size_t i = 0; i < COUNT(numbers); i++)
		check_attribute(key, numbers[i].type, number,
		                get_number(pair, numbers[i].name, number));
	attribute_list_finish(&secret);
	object_free(key);
	EVP_PKEY_free(pair);
}

static CK_ULONG count_objects(void)
{
	CK_FUNCTION_LIST *p11 = token_functions(token);
	CK_OBJECT_HANDLE found[64];
	CK_SESSION_HANDLE session;
	CK_ULONG count = 0;
	CU_ASSERT_EQUAL_FATAL(token_borrow(token, &session), CKR_OK);
	CHECK_EQUAL(p11->C_FindObjectsInit(session, NULL, 0), CKR_OK);
	CHECK_EQUAL(p11->C_FindObjects(session, found, COUNT(found), &count), CKR_OK);
	CHECK_EQUAL(p11->C_FindObjectsFinal(session), CKR_OK);
	token_return(token, session, CKR_OK);
	return count;
}

static void transfer_leaves_no_key_in_the_token(void)
{
	use_member(OTHER);
	CK_ULONG before = count_objects();
	Craton__Object *key = import_pattern(GENERIC(OPEN_KEY), 240);
	check_attribute(key, CKA_VALUE, pattern, 240);
	CHECK_EQUAL(count_objects(), before);
	object_free(key);
}

static void sensitive_key_is_not_read_from_a_strict_token(void)
{
	const struct kind kinds[] = { GENERIC(CLOSED_KEY), GENERIC(true, true),
		                      GENERIC(false, false) };
	use_member(OTHER);
	for (size_t i = 0; i < COUNT(kinds); i++) {
		struct buf read;
		buf_init(&read, RESULT_MAX);
		Craton__Object *key = import_pattern(kinds[i], 32);
		CHECK_EQUAL(unseal_value(shop.domain, key, CKA_VALUE, &read),
		            CKR_ATTRIBUTE_SENSITIVE);
		check_hmac(key, pattern, 32);
		buf_finish(&read);
		object_free(key);
	}
}

/* ---- lengths */

static Craton__Object *import_wrapping_key(void)
{
	Craton__Object *key = object_new((struct kind){ CKO_SECRET_KEY, CKK_AES, CLOSED_KEY });
	object_set_bool(key, CKA_ENCRYPT, false);
	CU_ASSERT_EQUAL_FATAL(import_value(key, RFC5649_KEY_SIZE), CKR_OK);
	return key;
}

/* By OpenSSL: the first `size` bytes of the pattern and `zeros` zeros, under the key of
 * import_wrapping_key. */
static void wrap_pattern(size_t size, size_t zeros, struct buf *out)
{
	uint8_t value[128] = { 0 };
	struct secret *key = secret_create(pattern, RFC5649_KEY_SIZE);
	memcpy(value, pattern, size);
	buf_init(out, RESULT_MAX);
	CHECK_EQUAL(rfc5649_wrap(key, (struct bytes){ value, size + zeros }, out), CKR_OK);
	secret_destroy(key);
}

static void check_wrapping(const Craton__Object *wrapping_key, const Craton__Object *key,
                           size_t size)
{
	CK_MECHANISM mechanism = { token_traits(token).key_wrap, NULL, 0 };
	struct loaded_key *wrapping = take(&shop, wrapping_key), *target = take(&shop, key);
	struct buf wrapped, expected;
	buf_init(&wrapped, RESULT_MAX);
	wrap_pattern(size, 0, &expected);
	CHECK_EQUAL(wrap_key(shop.domain, &mechanism, wrapping, target, &wrapped), CKR_OK);
	CU_ASSERT(wrapped.size == expected.size &&
	          memcmp(wrapped.data, expected.data, expected.size) == 0);
	key_cache_return(shop.key_cache, wrapping);
	key_cache_return(shop.key_cache, target);
	buf_finish(&wrapped);
	buf_finish(&expected);
}

static void odd_secret_is_wrapped_exactly_on_both_tokens(void)
{
	static const size_t sizes[] = { 5, 20, 70 };
	for (size_t i = 0; i < COUNT(sizes); i++) {
		use_member(i % 2 ? OTHER : SOFTHSM);
		Craton__Object *wrapping_key = import_wrapping_key(),
			       *key = import_pattern(GENERIC(true, true), sizes[i]);
		for (enum member member = SOFTHSM; member < MEMBER_COUNT; member++) {
			use_member(member);
			check_wrapping(wrapping_key, key, sizes[i]);
		}
		object_free(wrapping_key);
		object_free(key);
	}
}

/* `length` 0: the template names none. */
static Craton__Object *unwrap_pattern(struct kind kind, size_t size, size_t zeros, size_t length)
{
	CK_MECHANISM mechanism = { token_traits(token).key_wrap, NULL, 0 };
	Craton__Object *wrapping_key = import_wrapping_key(), *key = object_new(kind);
	struct loaded_key *unwrapping = take(&shop, wrapping_key);
	struct buf wrapped;
	wrap_pattern(size, zeros, &wrapped);
	if (length)
		object_set_number(key, CKA_VALUE_LEN, length);
	CU_ASSERT_EQUAL_FATAL(
		unwrap_key(shop.domain, &mechanism, unwrapping, wrapped.data, wrapped.size, key),
		CKR_OK);
	key_cache_return(shop.key_cache, unwrapping);
	buf_finish(&wrapped);
	object_free(wrapping_key);
	return key;
}

static void unwrapped_secret_has_its_exact_length(void)
{
	for (enum member member = SOFTHSM; member < MEMBER_COUNT; member++) {
		use_member(member);
		Craton__Object *key = unwrap_pattern(GENERIC(OPEN_KEY), 20, 0, 0);
		CHECK_EQUAL(number_of(key, CKA_VALUE_LEN), 20);
		check_attribute(key, CKA_VALUE, pattern, 20);
		object_free(key);
	}
}

/* HMAC hashes a key of more than 64 bytes, so padding would show. The stand-in pads too, and has no
 * RSA pair to seal such a key when it is closed. */
static void padded_wrapping_is_cut_to_the_length_in_the_template(void)
{
	for (enum member member = SOFTHSM; member < MEMBER_COUNT; member++) {
		use_member(member);
		bool seals_closed = member == SOFTHSM || !is_standin();
		Craton__Object *zeros = unwrap_pattern(GENERIC(true, !seals_closed), 70, 2, 70),
			       *other_bytes = unwrap_pattern(GENERIC(CLOSED_KEY), 40, 0, 35);
		CHECK_EQUAL(number_of(zeros, CKA_VALUE_LEN), 70);
		check_hmac(zeros, pattern, 70);
		check_hmac(other_bytes, pattern, 35);
		object_free(zeros);
		object_free(other_bytes);
	}
}

/* The size of the loaded key in the token, whose user can read closed keys at level user. 0 if it
 * is marked as padded. */
static size_t measure_loaded(const Craton__Object *object)
{
	struct loaded_key *key = take(&shop, object);
	struct secret *value = NULL;
	CK_SESSION_HANDLE session;
	CU_ASSERT_EQUAL_FATAL(token_borrow(token, &session), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(
		transfer_read_value(token_module(token), session, key->handle, CKA_VALUE, &value),
		CKR_OK);
	token_return(token, session, CKR_OK);
	CU_ASSERT_EQUAL(memcmp(value->data, pattern, number_of(object, CKA_VALUE_LEN)), 0);
	size_t size = key->is_padded ? 0 : value->size;
	secret_destroy(value);
	key_cache_return(shop.key_cache, key);
	return size;
}

static Craton__Object *allow_derive_later(bool has_pair)
{
	use_member(SOFTHSM);
	domain_allow_pair(shop.domain, has_pair);
	Craton__Object *before = object_new(GENERIC(CLOSED_KEY));
	object_set_bool(before, CKA_DERIVE, false);
	CU_ASSERT_EQUAL_FATAL(import_value(before, 35), CKR_OK);
	Craton__Object *after = object_copy(before);
	object_set_bool(after, CKA_DERIVE, true);
	CU_ASSERT_EQUAL_FATAL(reseal_key(shop.domain, before, after), CKR_OK);
	object_free(before);
	return after;
}

static CK_RV change_flag(const Craton__Object *before, CK_ATTRIBUTE_TYPE type, bool value)
{
	Craton__Object *after = object_copy(before);
	object_set_bool(after, type, value);
	CK_RV rv = reseal_key(shop.domain, before, after);
	object_free(after);
	return rv;
}

static void use_with_which_the_key_would_not_load_is_refused(void)
{
	use_member(SOFTHSM);
	Craton__Object *key = object_new(GENERIC(CLOSED_KEY));
	Craton__Object *unloadable = object_new(GENERIC(CLOSED_KEY));
	object_set_bool(key, CKA_DERIVE, false);
	object_set_bool(key, CKA_VERIFY, false);
	object_set_bool(unloadable, CKA_VERIFY, false);
	CU_ASSERT_EQUAL_FATAL(import_value(key, 32), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(import_value(unloadable, 32), CKR_OK);

	use_member_with(SOFTHSM, "unwrap-refuses=derive");
	CHECK_EQUAL(change_flag(key, CKA_DERIVE, true), CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(change_flag(key, CKA_VERIFY, true), CKR_OK);
	CHECK_EQUAL(change_flag(unloadable, CKA_VERIFY, true), CKR_FUNCTION_NOT_SUPPORTED);
	CHECK_EQUAL(change_flag(unloadable, CKA_SIGN, false), CKR_OK);
	object_free(key);
	object_free(unloadable);
}

static void closed_secret_is_exact_when_derive_is_allowed_later(void)
{
	Craton__Object *key = allow_derive_later(true);
	CHECK_EQUAL(measure_loaded(key), 35);
	use_member(OTHER); /* without the RSA pair */
	check_hmac(key, pattern, 35);
	object_free(key);
}

static bool has_mechanism(CK_MECHANISM_TYPE type)
{
	CK_MECHANISM_INFO info;
	return token_functions(token)->C_GetMechanismInfo(token_slot(token), type, &info) == CKR_OK;
}

/* It cuts a secret to the template's CKA_VALUE_LEN; the other tokens that were tried can't cut. */
static bool is_nss(void)
{
	return strstr(get_variable("MODULE"), "softokn") != NULL;
}

static void secret_that_was_sealed_padded_is_cut_or_marked(void)
{
	Craton__Object *key = allow_derive_later(false);
	CHECK_EQUAL(measure_loaded(key), 0);
	check_hmac(key, pattern, 35);
	use_member(OTHER);
	CHECK_EQUAL(measure_loaded(key), is_nss() ? 35 : 0);
	check_hmac(key, pattern, 35);
	object_free(key);
}

static CK_MECHANISM_TYPE only_derivation;

static CK_RV unwrap_without_length(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                   CK_OBJECT_HANDLE key, CK_BYTE *wrapped, CK_ULONG size,
                                   CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	count -= list[count - 1].type == CKA_VALUE_LEN;
	return token_functions(token)->C_UnwrapKey(session, mechanism, key, wrapped, size, list,
	                                           count, out);
}

static CK_RV tell_only_derivation(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *info)
{
	return type == only_derivation
	               ? token_functions(token)->C_GetMechanismInfo(slot, type, info)
	               : CKR_MECHANISM_INVALID;
}

static void check_cut(const struct module *module, CK_SESSION_HANDLE session,
                      const struct unwrap_source *from, const struct physical *template_)
{
	struct secret *value = NULL;
	CK_OBJECT_HANDLE key;
	bool can_cut = has_mechanism(only_derivation);
	CU_ASSERT_EQUAL_FATAL(
		unwrap_key_as(module, session, from, template_->list, template_->count, &key),
		CKR_OK);
	CHECK_EQUAL(length_cut(module, session, from, template_, 35, &key),
	            can_cut ? CKR_OK : CKR_FUNCTION_NOT_SUPPORTED);
	CU_ASSERT_EQUAL_FATAL(
		transfer_read_value(token_module(token), session, key, CKA_VALUE, &value), CKR_OK);
	CHECK_EQUAL(value->size, can_cut ? 35 : 40);
	CU_ASSERT_EQUAL(memcmp(value->data, pattern, 35), 0);
	CHECK_EQUAL(module->p11->C_DestroyObject(session, key), CKR_OK);
	secret_destroy(value);
}

static void token_that_ignores_the_length_cuts_by_each_derivation_it_has(void)
{
	static const CK_MECHANISM_TYPE derivations[] = { CKM_EXTRACT_KEY_FROM_KEY,
		                                         CKM_CONCATENATE_BASE_AND_DATA };
	struct physical template_ = { .count = 0 };
	struct buf wrapped;
	CK_SESSION_HANDLE session;
	use_member(OTHER);
	struct module module = *token_module(token);
	CK_FUNCTION_LIST functions = *module.p11;
	functions.C_UnwrapKey = unwrap_without_length;
	functions.C_GetMechanismInfo = tell_only_derivation;
	module.p11 = &functions;
	Craton__Object *wrapping_key = import_wrapping_key(),
		       *key = object_new(GENERIC(CLOSED_KEY));
	struct loaded_key *unwrapping = take(&shop, wrapping_key);
	object_set_bool(key, CKA_DERIVE, false);
	plan_new_key(&template_, &(struct plan_token){ .traits = module.traits }, key);
	wrap_pattern(35, 5, &wrapped);
	const struct unwrap_source from = { &(CK_MECHANISM){ module.traits.key_wrap, NULL, 0 },
		                            unwrapping->handle,
		                            { wrapped.data, wrapped.size },
		                            0 };
	CU_ASSERT_EQUAL_FATAL(token_borrow(token, &session), CKR_OK);
	for (size_t i = 0; i < COUNT(derivations); i++) {
		only_derivation = derivations[i];
		check_cut(&module, session, &from, &template_);
	}
	token_return(token, session, CKR_OK);
	key_cache_return(shop.key_cache, unwrapping);
	buf_finish(&wrapped);
	object_free(wrapping_key);
	object_free(key);
}

static void padding_matters_to_all_but_hmac(void)
{
	static const CK_MECHANISM_TYPE unaffected[] = { CKM_SHA_1_HMAC, CKM_SHA512_HMAC_GENERAL,
		                                        CKM_SP800_108_COUNTER_KDF };
	static const CK_MECHANISM_TYPE affected[] = { CKM_HKDF_DERIVE, CKM_CONCATENATE_BASE_AND_KEY,
		                                      CKM_SHA256_KEY_DERIVATION, CKM_SSL3_SHA1_MAC,
		                                      0x80000001 };
	for (size_t i = 0; i < COUNT(unaffected) + COUNT(affected); i++) {
		struct mechanism_row row = mechanism_find(
			i < COUNT(unaffected) ? unaffected[i] : affected[i - COUNT(unaffected)]);
		CHECK_EQUAL(length_matters_to(&row), i >= COUNT(unaffected));
	}
}

/* ---- attributes that only some tokens tell */

static bool has_attribute(const Craton__Object *object, CK_ATTRIBUTE_TYPE type,
                          const void *expected, size_t size)
{
	const Craton__Attribute *attribute = object_get(object, type);
	return attribute && attribute->value.len == size &&
	       memcmp(attribute->value.data, expected, size) == 0;
}

static void check_value_is_the_same_on_both_tokens(void)
{
	uint8_t digest[EVP_MAX_MD_SIZE];
	CU_ASSERT_FATAL(EVP_Q_digest(NULL, "SHA1", NULL, pattern, 35, digest, NULL) == 1);
	use_member(SOFTHSM);
	Craton__Object *reference = import_wrapping_key();
	/* SoftHSM's own */
	const uint8_t *aes_check = object_get(reference, CKA_CHECK_VALUE)->value.data;
	for (enum member member = SOFTHSM; member < MEMBER_COUNT; member++) {
		use_member(member);
		Craton__Object *keys[4] = {
			import_wrapping_key(),
			unwrap_pattern((struct kind){ CKO_SECRET_KEY, CKK_AES, CLOSED_KEY }, 32, 0,
			               0),
			import_pattern(GENERIC(CLOSED_KEY), 35),
			unwrap_pattern(GENERIC(CLOSED_KEY), 35, 5, 35),
		};
		for (size_t i = 0; i < 4; i++) {
			CU_ASSERT_TRUE(has_attribute(keys[i], CKA_CHECK_VALUE,
			                             i < 2 ? aes_check : digest, 3));
			CHECK_EQUAL(seal_check(shop.domain, keys[i]), CKR_OK);
			object_free(keys[i]);
		}
	}
	object_free(reference);
}

static void des_key_gets_its_parity_bits(void)
{
	uint8_t corrected[24];
	for (size_t i = 0; i < sizeof corrected; i++)
		corrected[i] = (uint8_t)((pattern[i] & 0xfe) |
		                         !__builtin_parity(pattern[i] & 0xfeu));
	CU_ASSERT_FATAL(memcmp(corrected, pattern, sizeof corrected) != 0);
	use_member(SOFTHSM);
	Craton__Object *des = import_pattern((struct kind){ CKO_SECRET_KEY, CKK_DES3, OPEN_KEY },
	                                     sizeof corrected);
	Craton__Object *aes = import_pattern((struct kind){ CKO_SECRET_KEY, CKK_AES, OPEN_KEY },
	                                     sizeof corrected);
	CHECK_EQUAL(parity_set(shop.domain, des), CKR_OK);
	CHECK_EQUAL(parity_set(shop.domain, aes), CKR_OK);
	check_attribute(des, CKA_VALUE, corrected, sizeof corrected);
	check_attribute(aes, CKA_VALUE, pattern, sizeof corrected);
	object_free(des);
	object_free(aes);
}

static void derived_aes_key_has_the_check_value_of_its_value(void)
{
	CK_KEY_DERIVATION_STRING_DATA data = { pattern, 32 };
	struct attribute_list secret = { 0 };
	struct buf value;
	use_member(SOFTHSM);
	buf_init(&value, RESULT_MAX);
	const struct kind kind = { CKO_SECRET_KEY, CKK_AES, OPEN_KEY };
	Craton__Object *base_key = import_pattern(kind, 32), *derived = object_new(kind),
		       *imported = object_new(kind);
	struct loaded_key *base = take(&shop, base_key);
	object_set_number(derived, CKA_VALUE_LEN, 32);
	CU_ASSERT_EQUAL_FATAL(
		derive_key(shop.domain,
	                   &(CK_MECHANISM){ CKM_AES_ECB_ENCRYPT_DATA, &data, sizeof data }, base,
	                   derived),
		CKR_OK);
	read_value(&shop, derived, &value);
	CHECK_EQUAL(attribute_list_set(&secret, CKA_VALUE, value.data, value.size), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(seal_import(shop.domain, &secret, imported), CKR_OK);
	CU_ASSERT_TRUE(has_attribute(derived, CKA_CHECK_VALUE,
	                             object_get(imported, CKA_CHECK_VALUE)->value.data, 3));
	key_cache_return(shop.key_cache, base);
	attribute_list_finish(&secret);
	buf_finish(&value);
	object_free(base_key);
	object_free(derived);
	object_free(imported);
}

static void wrong_check_value_is_refused_on_both_tokens(void)
{
	for (enum member member = SOFTHSM; member < MEMBER_COUNT; member++) {
		use_member(member);
		Craton__Object *key =
			object_new((struct kind){ CKO_SECRET_KEY, CKK_AES, CLOSED_KEY });
		object_set_bytes(key, CKA_CHECK_VALUE, "abc", 3);
		CHECK_EQUAL(import_value(key, 32), CKR_ATTRIBUTE_VALUE_INVALID);
		object_free(key);
	}
}

static Craton__Object *unwrap_ec_key(const EVP_PKEY *pair)
{
	CK_MECHANISM mechanism = { token_traits(token).key_wrap, NULL, 0 };
	Craton__Object *wrapping_key = import_wrapping_key(),
		       *key = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_EC, CLOSED_KEY });
	struct secret *value = secret_create(pattern, RFC5649_KEY_SIZE);
	PKCS8_PRIV_KEY_INFO *info = EVP_PKEY2PKCS8(pair);
	unsigned char *encoded = NULL;
	size_t size = (size_t)i2d_PKCS8_PRIV_KEY_INFO(info, &encoded);
	struct buf wrapped;
	buf_init(&wrapped, RESULT_MAX);
	CHECK_EQUAL(rfc5649_wrap(value, (struct bytes){ encoded, size }, &wrapped), CKR_OK);
	struct loaded_key *unwrapping = take(&shop, wrapping_key);
	CU_ASSERT_EQUAL_FATAL(
		unwrap_key(shop.domain, &mechanism, unwrapping, wrapped.data, wrapped.size, key),
		CKR_OK);
	key_cache_return(shop.key_cache, unwrapping);
	buf_finish(&wrapped);
	OPENSSL_free(encoded);
	PKCS8_PRIV_KEY_INFO_free(info);
	secret_destroy(value);
	object_free(wrapping_key);
	return key;
}

static void unwrapped_ec_key_has_its_public_key_and_signs_on_both_tokens(void)
{
	static const char *const curves[] = { "P-256", "P-384", "P-521" };
	for (size_t i = 0; i < MEMBER_COUNT * COUNT(curves); i++) {
		EVP_PKEY *pair = EVP_EC_gen(curves[i / MEMBER_COUNT]);
		unsigned char *info = NULL;
		size_t size = (size_t)i2d_PUBKEY(pair, &info);
		struct buf signature;
		buf_init(&signature, RESULT_MAX);
		use_member(i % 2 ? OTHER : SOFTHSM);
		Craton__Object *key = unwrap_ec_key(pair);
		CU_ASSERT_TRUE(has_attribute(key, CKA_PUBLIC_KEY_INFO, info, size));
		use_member(i % 2 ? SOFTHSM : OTHER);
		CHECK_EQUAL(sign_with(shop.domain, key, CKM_ECDSA, (struct bytes){ pattern, 32 },
		                      &signature),
		            CKR_OK);
		buf_finish(&signature);
		object_free(key);
		OPENSSL_free(info);
		EVP_PKEY_free(pair);
	}
}

TESTS_WITH("backend: values", create_domain, remove_domain,
           SAY(data_of_any_size_opens_on_both_tokens),
           SAY(equal_data_is_encrypted_under_different_keys),
           SAY(short_data_of_the_older_format_opens_on_both_tokens),
           SAY(imported_secret_is_read_and_used_on_both_tokens),
           SAY(generated_secret_is_read_from_a_strict_token),
           SAY(ec_key_is_imported_and_its_shared_secret_is_read),
           SAY(rsa_key_is_imported_and_its_numbers_are_read),
           SAY(transfer_leaves_no_key_in_the_token),
           SAY(sensitive_key_is_not_read_from_a_strict_token),
           SAY(odd_secret_is_wrapped_exactly_on_both_tokens),
           SAY(unwrapped_secret_has_its_exact_length),
           SAY(padded_wrapping_is_cut_to_the_length_in_the_template),
           SAY(closed_secret_is_exact_when_derive_is_allowed_later),
           SAY(secret_that_was_sealed_padded_is_cut_or_marked),
           SAY(token_that_ignores_the_length_cuts_by_each_derivation_it_has),
           SAY(padding_matters_to_all_but_hmac), SAY(check_value_is_the_same_on_both_tokens),
           SAY(des_key_gets_its_parity_bits), SAY(derived_aes_key_has_the_check_value_of_its_value),
           SAY(wrong_check_value_is_refused_on_both_tokens),
           SAY(use_with_which_the_key_would_not_load_is_refused),
           SAY(unwrapped_ec_key_has_its_public_key_and_signs_on_both_tokens))
