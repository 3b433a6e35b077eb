/* ML-DSA, ML-KEM and SLH-DSA keys between two stand-in tokens of one domain. The first takes and
 * shows values in the clear. The second does neither, and refuses CKA_PARAMETER_SET when it
 * unwraps. */
#include "backend/key/format/key_info.h"
#include "backend/key/format/pkcs8.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/use/usable.h"
#include "backend/key/wrap.h"
#include "backend/token/module.h"
#include "common/base/array.h"
#include "tests/unit/backend/workshop.h"
#include <stdlib.h>
#include <string.h>

#define PRIVATE_KEY(set, ...) ((struct kind){ CKO_PRIVATE_KEY, (set)->key_type, __VA_ARGS__ })

enum { MEMBER_COUNT = 2 };
enum key_form { FORM_SEED = 1, FORM_VALUE = 2, FORM_BOTH = 3 };

static const char *const member_rules[MEMBER_COUNT] = {
	"post-quantum",
	"post-quantum,only-true=sensitive,no-clear-secrets=0xd1,unwrap-refuses=parameter-set",
};
static const char *const set_names[] = { "ML-DSA-87", "ML-KEM-512", "SLH-DSA-SHA2-128f" };
static const uint8_t wrapping_value[RFC5649_KEY_SIZE] = { 1, 2, 3 };
static const struct bytes text = { "some text", 9 };

static struct softhsm softhsm;
static struct token_config configs[MEMBER_COUNT];
static struct token *token;
static struct workshop shop;

/* A readable pair of the first member for each name. */
static struct known_pair {
	const struct parameter_set *set;
	struct pair pair;
	struct buf seed, value;
} known[COUNT(set_names)];

static void leave_member(void)
{
	key_cache_destroy(shop.key_cache);
	domain_close(shop.domain);
	token_close(token);
	shop = (struct workshop){ .domain = NULL };
	token = NULL;
}

/* The stand-in's rules hold for the whole process, so one token is open at a time. */
static void use_member(size_t member)
{
	struct complaint complaint = { "" };
	leave_member();
	setenv("CRATON_STANDIN", member_rules[member], 1);
	CU_ASSERT_EQUAL_FATAL(token_open(&configs[member], &token, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_open(token, &shop.domain, &complaint), ERR_OK);
	shop.key_cache = key_cache_create(shop.domain, 20);
}

static struct pair generate_pair(const struct parameter_set *set, struct kind kind)
{
	static const CK_MECHANISM mechanisms[] = { { CKM_ML_KEM_KEY_PAIR_GEN, NULL, 0 },
		                                   { CKM_ML_DSA_KEY_PAIR_GEN, NULL, 0 },
		                                   { CKM_SLH_DSA_KEY_PAIR_GEN, NULL, 0 } };
	struct pair pair = { object_new((struct kind){ CKO_PUBLIC_KEY, set->key_type, OPEN_KEY }),
		             object_new(kind) };
	object_set_number(pair.public, CKA_PARAMETER_SET, set->value);
	CK_RV rv = generate_key_pair(shop.domain, &mechanisms[set->key_type - CKK_ML_KEM],
	                             pair.public, pair.private);
	CHECK_EQUAL(rv, CKR_OK);
	CU_ASSERT_FATAL(rv == CKR_OK);
	return pair;
}

static struct buf read_secret(const Craton__Object *object, CK_ATTRIBUTE_TYPE type)
{
	struct buf value;
	buf_init(&value, ATTRIBUTE_SIZE_MAX);
	CHECK_EQUAL(unseal_value(shop.domain, object, type, &value), CKR_OK);
	return value;
}

static void create_domain(void)
{
	static const char *const labels[] = { "a", "b" };
	struct complaint complaint = { "" };
	setenv("CRATON_STANDIN", "", 1);
	softhsm_start(&softhsm, labels, MEMBER_COUNT);
	for (size_t i = 0; i < MEMBER_COUNT; i++)
		configs[i] = softhsm_config(&softhsm, i);
	CHECK_EQUAL(domain_create(&configs[0], NULL, &complaint), ERR_OK);
	CHECK_EQUAL(house_enrol(&configs[0], &configs[1], NULL, &complaint), ERR_OK);
	use_member(0);
	for (size_t i = 0; i < COUNT(known); i++) {
		known[i].set = parameter_set_find_name(set_names[i]);
		known[i].pair = generate_pair(known[i].set, PRIVATE_KEY(known[i].set, OPEN_KEY));
		known[i].seed = read_secret(known[i].pair.private, CKA_SEED);
		known[i].value = read_secret(known[i].pair.private, CKA_VALUE);
	}
}

static void remove_domain(void)
{
	for (size_t i = 0; i < COUNT(known); i++) {
		pair_free(&known[i].pair);
		buf_finish(&known[i].seed);
		buf_finish(&known[i].value);
	}
	leave_member();
	softhsm_stop(&softhsm);
}

/* ---- helpers */

static bool is_same(struct bytes a, struct bytes b)
{
	return a.size == b.size && (!a.size || memcmp(a.data, b.data, a.size) == 0);
}

static struct bytes get_bytes(const Craton__Object *object, CK_ATTRIBUTE_TYPE type)
{
	const Craton__Attribute *attribute = object_get(object, type);
	return attribute ? (struct bytes){ attribute->value.data, attribute->value.len }
	                 : (struct bytes){ NULL, 0 };
}

static void check_secret(const Craton__Object *object, CK_ATTRIBUTE_TYPE type,
                         struct bytes expected)
{
	struct buf value = read_secret(object, type);
	CU_ASSERT(is_same((struct bytes){ value.data, value.size }, expected));
	buf_finish(&value);
}

static void check_shared_secret(const Craton__Object *public, const Craton__Object *private)
{
	const struct kind kind = { CKO_SECRET_KEY, CKK_GENERIC_SECRET, OPEN_KEY };
	CK_MECHANISM mechanism = { CKM_ML_KEM, NULL, 0 };
	struct loaded_key *keys[] = { take(&shop, public), take(&shop, private) };
	Craton__Object *sent = object_new(kind), *received = object_new(kind);
	struct buf ciphertext;
	buf_init(&ciphertext, RESULT_MAX);
	CHECK_EQUAL(encapsulate_key(shop.domain, &mechanism, keys[0], sent, &ciphertext), CKR_OK);
	CHECK_EQUAL(decapsulate_key(shop.domain, &mechanism, keys[1],
	                            (struct bytes){ ciphertext.data, ciphertext.size }, received),
	            CKR_OK);
	struct buf value = read_secret(sent, CKA_VALUE);
	check_secret(received, CKA_VALUE, (struct bytes){ value.data, value.size });
	buf_finish(&value);
	buf_finish(&ciphertext);
	object_free(sent);
	object_free(received);
	key_cache_return(shop.key_cache, keys[0]);
	key_cache_return(shop.key_cache, keys[1]);
}

static void check_signature(const struct parameter_set *set, const Craton__Object *public,
                            const Craton__Object *private)
{
	CK_MECHANISM_TYPE mechanism = set->key_type == CKK_ML_DSA ? CKM_ML_DSA : CKM_SLH_DSA;
	struct buf signature;
	buf_init(&signature, RESULT_MAX);
	CHECK_EQUAL(sign_with(shop.domain, private, mechanism, text, &signature), CKR_OK);
	CHECK_EQUAL(signature.size, set->signature_size);
	CHECK_EQUAL(verify_with(shop.domain, public, mechanism, text,
	                        (struct bytes){ signature.data, signature.size }),
	            CKR_OK);
	buf_finish(&signature);
}

static void check_pair(const struct parameter_set *set, const Craton__Object *public,
                       const Craton__Object *private)
{
	CHECK_EQUAL(number_of(private, CKA_PARAMETER_SET), set->value);
	CU_ASSERT(!object_get(private, CKA_VALUE) && !object_get(private, CKA_SEED));
	if (set->ciphertext_size)
		check_shared_secret(public, private);
	else
		check_signature(set, public, private);
}

/* The stand-in tells no public key of a private one, and ML-DSA's is not part of the value. */
static void check_key_info(const struct known_pair *it, const Craton__Object *private)
{
	struct bytes info = get_bytes(private, CKA_PUBLIC_KEY_INFO);
	CU_ASSERT(info.size || it->set->key_type == CKK_ML_DSA);
	CU_ASSERT(!info.size || is_same(key_info_find_public_value(it->set, info),
	                                get_bytes(it->pair.public, CKA_VALUE)));
}

static void check_arrived(const struct known_pair *it, enum key_form form,
                          const Craton__Object *private)
{
	check_pair(it->set, it->pair.public, private);
	check_key_info(it, private);
	check_secret(private, CKA_VALUE, (struct bytes){ it->value.data, it->value.size });
	check_secret(private, CKA_SEED,
	             (struct bytes){ it->seed.data, form & FORM_SEED ? it->seed.size : 0 });
}

/* The second member is slow, so it gets one set. */
static void check_each_form(void (*check)(const struct known_pair *it, enum key_form form))
{
	for (size_t member = 0; member < MEMBER_COUNT; member++) {
		use_member(member);
		for (size_t i = 0; i < (member ? 1 : COUNT(known)); i++)
			for (enum key_form form = FORM_SEED; form <= FORM_BOTH; form++) {
				unsigned failures = CU_get_number_of_failures();
				if (known[i].set->seed_size || form == FORM_VALUE)
					check(&known[i], form);
				if (CU_get_number_of_failures() != failures)
					fprintf(stderr, "with %s in form %d on member %zu\n",
					        set_names[i], form, member);
			}
	}
}

static CK_RV import_form(const struct known_pair *it, enum key_form form, Craton__Object *object)
{
	struct attribute_list secret = { 0 };
	object_set_number(object, CKA_PARAMETER_SET, it->set->value);
	if (form & FORM_SEED)
		CHECK_EQUAL(attribute_list_set(&secret, CKA_SEED, it->seed.data, it->seed.size),
		            ERR_OK);
	if (form & FORM_VALUE)
		CHECK_EQUAL(attribute_list_set(&secret, CKA_VALUE, it->value.data, it->value.size),
		            ERR_OK);
	CK_RV rv = seal_import(shop.domain, &secret, object);
	attribute_list_finish(&secret);
	return rv;
}

static struct buf wrap_form(const struct known_pair *it, enum key_form form)
{
	CK_KEY_TYPE type = it->set->key_type;
	CK_ULONG set = it->set->value;
	const CK_ATTRIBUTE parts[] = {
		{ CKA_KEY_TYPE, &type, sizeof type },
		{ CKA_PARAMETER_SET, &set, sizeof set },
		{ CKA_SEED, it->seed.data, form & FORM_SEED ? it->seed.size : 0 },
		{ CKA_VALUE, it->value.data, form & FORM_VALUE ? it->value.size : 0 },
	};
	struct secret *encoded = NULL, *key = secret_create(wrapping_value, sizeof wrapping_value);
	struct buf wrapped;
	buf_init(&wrapped, RESULT_MAX);
	CU_ASSERT_EQUAL_FATAL(
		pkcs8_encode(parts, COUNT(parts), (struct bytes){ NULL, 0 }, &encoded), CKR_OK);
	CHECK_EQUAL(rfc5649_wrap(key, (struct bytes){ encoded->data, encoded->size }, &wrapped),
	            CKR_OK);
	secret_destroy(encoded);
	secret_destroy(key);
	return wrapped;
}

static CK_RV unwrap_form(const struct known_pair *it, enum key_form form, Craton__Object *object)
{
	CK_MECHANISM mechanism = { token_module(token)->traits.key_wrap, NULL, 0 };
	Craton__Object *unwrapping = secret_of(&shop, CKK_AES, wrapping_value,
	                                       sizeof wrapping_value);
	struct loaded_key *key = take(&shop, unwrapping);
	struct buf wrapped = wrap_form(it, form);
	CK_RV rv = unwrap_key(shop.domain, &mechanism, key, wrapped.data, wrapped.size, object);
	key_cache_return(shop.key_cache, key);
	buf_finish(&wrapped);
	object_free(unwrapping);
	return rv == CKR_OK ? usable_check(shop.domain, object, ORIGIN_UNWRAPPED) : rv;
}

/* ---- tests */

static void closed_key_of_one_token_works_on_the_other(void)
{
	for (size_t member = 0; member < MEMBER_COUNT; member++) {
		struct pair pairs[COUNT(known)];
		use_member(member);
		for (size_t i = 0; i < COUNT(known); i++)
			pairs[i] = generate_pair(known[i].set,
			                         PRIVATE_KEY(known[i].set, CLOSED_KEY));
		use_member(1 - member);
		for (size_t i = 0; i < COUNT(known); i++) {
			struct bytes value = key_info_find_public_value(
				known[i].set, get_bytes(pairs[i].private, CKA_PUBLIC_KEY_INFO));
			CU_ASSERT(value.size &&
			          is_same(value, get_bytes(pairs[i].public, CKA_VALUE)));
			CHECK_EQUAL(pairs[i].private->sealed->kind, SEAL_CLOSED);
			check_pair(known[i].set, pairs[i].public, pairs[i].private);
			pair_free(&pairs[i]);
		}
	}
}

static void check_import(const struct known_pair *it, enum key_form form)
{
	Craton__Object *object = object_new(PRIVATE_KEY(it->set, OPEN_KEY));
	CHECK_EQUAL(import_form(it, form, object), CKR_OK);
	if (object->sealed)
		check_arrived(it, form, object);
	object_free(object);
}

static void key_is_imported_from_seed_value_or_both(void)
{
	check_each_form(check_import);
}

static void check_unwrap(const struct known_pair *it, enum key_form form)
{
	Craton__Object *object = object_new(PRIVATE_KEY(it->set, OPEN_KEY));
	if (form == FORM_BOTH)
		object_set_number(object, CKA_PARAMETER_SET, it->set->value);
	CHECK_EQUAL(unwrap_form(it, form, object), CKR_OK);
	if (object->sealed)
		check_arrived(it, form, object);
	object_free(object);
}

static void key_is_unwrapped_from_each_form(void)
{
	check_each_form(check_unwrap);
}

static CK_C_SignInit sign_init;

static CK_RV refuse_ml_dsa_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                               CK_OBJECT_HANDLE key)
{
	return mechanism->mechanism == CKM_ML_DSA ? CKR_KEY_SIZE_RANGE
	                                          : sign_init(session, mechanism, key);
}

/* NSS unwraps a truncated ML-DSA key, and answers so to each use. */
static void unwrapped_key_that_cannot_sign_is_refused(void)
{
	use_member(0);
	Craton__Object *object = object_new(PRIVATE_KEY(known[0].set, CLOSED_KEY));
	CK_FUNCTION_LIST *p11 = token_functions(token);
	sign_init = p11->C_SignInit;
	CHECK_EQUAL(unwrap_form(&known[0], FORM_VALUE, object), CKR_OK);
	p11->C_SignInit = refuse_ml_dsa_key;
	CHECK_EQUAL(usable_check(shop.domain, object, ORIGIN_UNWRAPPED), CKR_KEY_SIZE_RANGE);
	p11->C_SignInit = sign_init;
	object_free(object);
}

static void check_contradictions(const struct known_pair *it, struct bytes other_info)
{
	Craton__Object *object = object_new(PRIVATE_KEY(it->set, CLOSED_KEY));
	object_set_number(object, CKA_PARAMETER_SET, CKP_ML_KEM_768);
	CHECK_EQUAL(unwrap_form(it, FORM_BOTH, object), CKR_TEMPLATE_INCONSISTENT);
	it->seed.data[0] ^= 1;
	CHECK_EQUAL(import_form(it, FORM_BOTH, object), CKR_ATTRIBUTE_VALUE_INVALID);
	CU_ASSERT_NOT_EQUAL(unwrap_form(it, FORM_BOTH, object), CKR_OK);
	it->seed.data[0] ^= 1;
	object_set_bytes(object, CKA_PUBLIC_KEY_INFO, other_info.data, other_info.size);
	CHECK_EQUAL(import_form(it, FORM_SEED, object), CKR_ATTRIBUTE_VALUE_INVALID);
	struct bytes info = get_bytes(it->pair.public, CKA_PUBLIC_KEY_INFO);
	object_set_bytes(object, CKA_PUBLIC_KEY_INFO, info.data, info.size);
	CHECK_EQUAL(import_form(it, FORM_SEED, object), CKR_OK);
	object_free(object);
}

static void set_seed_or_key_info_of_another_key_is_refused(void)
{
	const struct known_pair *it = &known[1];
	for (size_t member = 0; member < MEMBER_COUNT; member++) {
		use_member(member);
		struct pair other = generate_pair(it->set, PRIVATE_KEY(it->set, CLOSED_KEY));
		check_contradictions(it, get_bytes(other.public, CKA_PUBLIC_KEY_INFO));
		pair_free(&other);
	}
}

/* The first bytes are those of the examples in RFC 9881, appendix C. */
static void encodings_have_the_standard_headers(void)
{
	static const char info_start[] = "\x30\x82\x0a\x32\x30\x0b\x06\x09\x60\x86\x48\x01\x65\x03"
					 "\x04\x03\x13\x03\x82\x0a\x21\x00";
	static const char seed_start[] = "\x30\x34\x02\x01\x00\x30\x0b\x06\x09\x60\x86\x48\x01\x65"
					 "\x03\x04\x03\x13\x04\x22\x80\x20";
	struct bytes info = get_bytes(known[0].pair.public, CKA_PUBLIC_KEY_INFO);
	struct secret *key = secret_create(wrapping_value, sizeof wrapping_value), *encoded = NULL;
	struct buf wrapped = wrap_form(&known[0], FORM_SEED);
	CU_ASSERT(info.size == 2614 && memcmp(info.data, info_start, sizeof info_start - 1) == 0);
	CU_ASSERT_EQUAL_FATAL(
		rfc5649_unwrap(key, (struct bytes){ wrapped.data, wrapped.size }, &encoded),
		CKR_OK);
	CU_ASSERT(encoded->size == 54 &&
	          memcmp(encoded->data, seed_start, sizeof seed_start - 1) == 0);
	secret_destroy(encoded);
	secret_destroy(key);
	buf_finish(&wrapped);
}

TESTS_WITH("backend: post_quantum", create_domain, remove_domain,
           SAY(closed_key_of_one_token_works_on_the_other),
           SAY(key_is_imported_from_seed_value_or_both), SAY(key_is_unwrapped_from_each_form),
           SAY(unwrapped_key_that_cannot_sign_is_refused),
           SAY(set_seed_or_key_info_of_another_key_is_refused),
           SAY(encodings_have_the_standard_headers))
