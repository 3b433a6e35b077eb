/* The rules for keys with a parameter set, and the attributes of PKCS#11 3.2 on other keys. */
#include "tests/unit/node/rules_asks.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/cryptoki/key/parameter_set.h"
#include <openssl/evp.h>

static uint8_t value[PARAMETER_SET_PRIVATE_SIZE_MAX + 1];

static struct attribute_list describe_key(CK_OBJECT_CLASS class, const struct parameter_set *of)
{
	struct attribute_list key = of_class(class, CKA_KEY_TYPE, of->key_type);
	set_ulong(&key, CKA_PARAMETER_SET, of->value);
	return key;
}

static CK_RV create_with(CK_OBJECT_CLASS class, const struct parameter_set *of,
                         CK_ATTRIBUTE_TYPE type, size_t size)
{
	struct attribute_list key = describe_key(class, of);
	set(&key, type, value, size);
	return creating(&user, key);
}

/* For an ML-KEM private key in `value`. */
static void set_hash(const struct parameter_set *of)
{
	uint8_t *hash = value + of->private_size - 64;
	CU_ASSERT_EQUAL(EVP_Digest(hash - of->public_size, of->public_size, hash, NULL,
	                           EVP_sha3_256(), NULL),
	                1);
}

static void clear_value(const struct parameter_set *of)
{
	memset(value, 0, sizeof value);
	if (of->key_type == CKK_ML_KEM)
		set_hash(of);
}

static void check_length(CK_OBJECT_CLASS class, const struct parameter_set *of,
                         CK_ATTRIBUTE_TYPE type, size_t size)
{
	CHECK_EQUAL(create_with(class, of, type, size), CKR_OK);
	CHECK_EQUAL(create_with(class, of, type, size - 1), CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(create_with(class, of, type, size + 1), CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(create_with(class, of, type, 0), CKR_ATTRIBUTE_VALUE_INVALID);
}

static void values_of_each_set_have_one_length(void)
{
	size_t count;
	const struct parameter_set *all = parameter_sets_all(&count);
	for (const struct parameter_set *of = all; of < all + count; of++) {
		clear_value(of);
		check_length(CKO_PUBLIC_KEY, of, CKA_VALUE, of->public_size);
		check_length(CKO_PRIVATE_KEY, of, CKA_VALUE, of->private_size);
		if (of->seed_size)
			check_length(CKO_PRIVATE_KEY, of, CKA_SEED, of->seed_size);
		else
			CHECK_EQUAL(create_with(CKO_PRIVATE_KEY, of, CKA_SEED, 32),
			            CKR_ATTRIBUTE_TYPE_INVALID);
		CHECK_EQUAL(creating(&user, describe_key(CKO_PRIVATE_KEY, of)),
		            CKR_TEMPLATE_INCOMPLETE);
		CU_ASSERT_PTR_EQUAL(parameter_set_find(of->key_type, of->value), of);
		CU_ASSERT_PTR_EQUAL(parameter_set_find_oid(of->oid, sizeof of->oid), of);
	}
}

static void import_needs_a_known_set(void)
{
	struct attribute_list key = of_class(CKO_PRIVATE_KEY, CKA_KEY_TYPE, CKK_ML_DSA);
	set(&key, CKA_SEED, value, 32);
	CHECK_EQUAL(creating(&user, key), CKR_TEMPLATE_INCOMPLETE);
	CHECK_EQUAL(create_with(CKO_PRIVATE_KEY,
	                        &(struct parameter_set){ .key_type = CKK_ML_DSA, .value = 4 },
	                        CKA_SEED, 32),
	            CKR_PARAMETER_SET_NOT_SUPPORTED);
}

static void empty_seed_beside_a_value_counts_as_absent(void)
{
	const struct parameter_set *of = parameter_set_find_name("ml-kem-768");
	struct attribute_list key = describe_key(CKO_PRIVATE_KEY, of);
	clear_value(of);
	set(&key, CKA_SEED, value, 0);
	set(&key, CKA_VALUE, value, of->private_size);
	CHECK_EQUAL(creating(&user, key), CKR_OK);
}

static void ml_kem_key_needs_reduced_coefficients_and_its_hash(void)
{
	const struct parameter_set *of = parameter_set_find_name("ml-kem-768");
	uint8_t *last = value + of->public_size - 34; /* 12 bits that end at the seed */
	clear_value(of);
	last[1] = 0xd0; /* 3328 */
	CHECK_EQUAL(create_with(CKO_PUBLIC_KEY, of, CKA_VALUE, of->public_size), CKR_OK);
	CHECK_EQUAL(create_with(CKO_PRIVATE_KEY, of, CKA_VALUE, of->private_size), CKR_OK);
	last[0] = 0x10;
	CHECK_EQUAL(create_with(CKO_PUBLIC_KEY, of, CKA_VALUE, of->public_size),
	            CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(create_with(CKO_PRIVATE_KEY, of, CKA_VALUE, of->private_size),
	            CKR_ATTRIBUTE_VALUE_INVALID);
	clear_value(of);
	value[of->private_size - 33] ^= 1;
	CHECK_EQUAL(create_with(CKO_PRIVATE_KEY, of, CKA_VALUE, of->private_size),
	            CKR_ATTRIBUTE_VALUE_INVALID);
}

static void ml_dsa_key_needs_short_secret_vectors(void)
{
	static const struct {
		const char *name;
		size_t end;                 /* where s2 ends */
		uint8_t largest, too_large; /* its last byte */
	} cases[] = { { "ML-DSA-44", 896, 4 << 5, 5 << 5 },
		      { "ML-DSA-65", 1536, 8 << 4, 9 << 4 },
		      { "ML-DSA-87", 1568, 4 << 5, 5 << 5 } };
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const struct parameter_set *of = parameter_set_find_name(cases[i].name);
		memset(value, 0xff, sizeof value);
		memset(value + 128, 0, cases[i].end - 128);
		value[cases[i].end - 1] = cases[i].largest;
		CHECK_EQUAL(create_with(CKO_PRIVATE_KEY, of, CKA_VALUE, of->private_size), CKR_OK);
		value[cases[i].end - 1] = cases[i].too_large;
		CHECK_EQUAL(create_with(CKO_PRIVATE_KEY, of, CKA_VALUE, of->private_size),
		            CKR_ATTRIBUTE_VALUE_INVALID);
	}
}

/* 0: that template names no set. */
static CK_RV generate_with_sets(uint64_t public_set, uint64_t private_set)
{
	struct attribute_list wanted[2] = { { 0 }, { 0 } }, out[2];
	if (public_set)
		set_ulong(&wanted[0], CKA_PARAMETER_SET, public_set);
	if (private_set)
		set_ulong(&wanted[1], CKA_PARAMETER_SET, private_set);
	CK_RV rv = rules_generate_pair(&user, CKM_ML_KEM_KEY_PAIR_GEN, &wanted[0], &id, &wanted[1],
	                               &other_id, &out[0], &out[1]);
	if (rv == CKR_OK) {
		CHECK_EQUAL(attribute_list_ulong(&out[1], CKA_PARAMETER_SET, 0), public_set);
		CU_ASSERT(is_true(&out[0], CKA_ENCAPSULATE) && is_true(&out[1], CKA_DECAPSULATE));
		CHECK_EQUAL(changing(&user, &out[1], CKA_PARAMETER_SET, "\1\0\0\0\0\0\0\0", 8),
		            CKR_ATTRIBUTE_READ_ONLY);
		CHECK_EQUAL(changing(&user, &out[1], CKA_DECAPSULATE_TEMPLATE, "", 0),
		            CKR_ATTRIBUTE_READ_ONLY);
		CHECK_EQUAL(changing(&user, &out[0], CKA_ENCAPSULATE_TEMPLATE, "", 0),
		            CKR_ATTRIBUTE_READ_ONLY);
	}
	for (size_t i = 0; i < 2; i++) {
		attribute_list_finish(&wanted[i]);
		attribute_list_finish(&out[i]);
	}
	return rv;
}

static void generation_takes_the_set_of_the_public_template(void)
{
	CHECK_EQUAL(generate_with_sets(CKP_ML_KEM_768, 0), CKR_OK);
	CHECK_EQUAL(generate_with_sets(CKP_ML_KEM_768, CKP_ML_KEM_768), CKR_OK);
	CHECK_EQUAL(generate_with_sets(CKP_ML_KEM_768, CKP_ML_KEM_512), CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(generate_with_sets(0, CKP_ML_KEM_768), CKR_TEMPLATE_INCOMPLETE);
	CHECK_EQUAL(generate_with_sets(4, 0), CKR_PARAMETER_SET_NOT_SUPPORTED);
}

static void other_keys_read_and_match_the_new_attributes_without_storing_them(void)
{
	struct attribute_list key = made(&user, ec_private_to_create()),
			      wanted = ec_private_to_create();
	const Craton__Attribute *read;
	CU_ASSERT(!has(&key, CKA_DECAPSULATE) && !has(&key, CKA_DECAPSULATE_TEMPLATE) &&
	          !has(&key, CKA_OBJECT_VALIDATION_FLAGS));
	CU_ASSERT_EQUAL_FATAL(rules_read(&key, CKA_DECAPSULATE, &read), CKR_OK);
	CU_ASSERT(read->value.len == 1 && !read->value.data[0] && attribute_matches(&key, read));
	CU_ASSERT_EQUAL_FATAL(rules_read(&key, CKA_OBJECT_VALIDATION_FLAGS, &read), CKR_OK);
	CU_ASSERT(read->value.len == 8 && memcmp(read->value.data, "\0\0\0\0\0\0\0\0", 8) == 0);
	CHECK_EQUAL(rules_read(&key, CKA_ENCAPSULATE, &read), CKR_ATTRIBUTE_TYPE_INVALID);
	CHECK_EQUAL(rules_read(&key, CKA_SEED, &read), CKR_ATTRIBUTE_TYPE_INVALID);
	set_ulong(&wanted, CKA_OBJECT_VALIDATION_FLAGS, 1);
	CHECK_EQUAL(creating(&user, wanted), CKR_ATTRIBUTE_VALUE_INVALID);
	attribute_list_finish(&key);
}

/* As 0.2.0 may have stored it: no set, no flag, and two attributes that it did not know. */
static void key_that_was_stored_as_opaque_is_usable_and_hides_its_seed(void)
{
	struct attribute_list key = of_class(CKO_PRIVATE_KEY, CKA_KEY_TYPE, CKK_ML_KEM);
	struct mechanism_row mechanism = { .type = CKM_ML_KEM,
		                           .facts = mechanism_facts(CKM_ML_KEM) };
	const Craton__Attribute *read;
	set(&key, CKA_SEED, value, 64);
	set(&key, CKA_VENDOR_DEFINED | 1, "x", 1);
	CHECK_EQUAL(rules_read(&key, CKA_VENDOR_DEFINED | 1, &read), CKR_OK);
	CHECK_EQUAL(rules_read(&key, CKA_SEED, &read), CKR_ATTRIBUTE_SENSITIVE);
	CHECK_EQUAL(changing(&user, &key, CKA_LABEL, "label", 5), CKR_OK);
	CHECK_EQUAL(rules_use(&user, &key, CKF_DECAPSULATE, mechanism), CKR_OK);
	set_bool(&key, CKA_DECAPSULATE, false);
	CHECK_EQUAL(rules_use(&user, &key, CKF_DECAPSULATE, mechanism),
	            CKR_KEY_FUNCTION_NOT_PERMITTED);
	attribute_list_finish(&key);
}

TESTS("node: rules_post_quantum", SAY(values_of_each_set_have_one_length),
      SAY(import_needs_a_known_set), SAY(empty_seed_beside_a_value_counts_as_absent),
      SAY(ml_kem_key_needs_reduced_coefficients_and_its_hash),
      SAY(ml_dsa_key_needs_short_secret_vectors),
      SAY(generation_takes_the_set_of_the_public_template),
      SAY(other_keys_read_and_match_the_new_attributes_without_storing_them),
      SAY(key_that_was_stored_as_opaque_is_usable_and_hides_its_seed))
