/* The table of key types, by itself and beside the table of mechanisms; the DER of keys. */
#include "common/cryptoki/der.h"
#include "common/cryptoki/key/key_types.h"
#include "tests/check.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/cryptoki/key/parameter_set.h"

#define CKK_UNASSIGNED 0x7777UL

static void each_type_has_one_row(void)
{
	size_t count;
	const struct key_type *types = key_types_all(&count);
	for (size_t i = 0; i < count; i++)
		CU_ASSERT_PTR_EQUAL(key_type_find(types[i].type), &types[i]);
	CU_ASSERT_PTR_NULL(key_type_find(CKK_UNASSIGNED));
	CU_ASSERT_PTR_NULL(key_type_find(CK_UNAVAILABLE_INFORMATION));
	CHECK_EQUAL(key_type_find(CKK_VENDOR_DEFINED | 5)->layout, KEY_LAYOUT_OPAQUE);
}

/* Otherwise a key would be loaded without the attribute that the mechanism needs. */
static void check_uses(const struct mechanism_facts *facts, CK_KEY_TYPE key_type)
{
	CK_FLAGS uses = facts->uses &
	                ~(CK_FLAGS)(CKF_GENERATE | CKF_GENERATE_KEY_PAIR | CKF_DIGEST);
	if (key_type == KEY_TYPE_NONE)
		return;
	const struct key_type *type = key_type_find(key_type);
	CU_ASSERT_PTR_NOT_NULL_FATAL(type);
	if (facts->type != CKM_ECDH_AES_KEY_WRAP) /* a trait of the token */
		CU_ASSERT_STRING_EQUAL(uses & ~type->uses ? facts->name : "", "");
}

static void each_mechanism_has_a_key_type_with_its_uses(void)
{
	size_t count;
	const struct mechanism_facts *all = mechanism_facts_all(&count);
	for (size_t i = 0; i < count; i++) {
		check_uses(&all[i], all[i].key_type);
		check_uses(&all[i], all[i].key_type_also[0]);
		check_uses(&all[i], all[i].key_type_also[1]);
	}
}

static void check_examples(const struct key_type *type)
{
	const struct mechanism_facts *generation = mechanism_facts(type->generation);
	if (generation) { /* the token alone judges the mechanisms of Camellia, ARIA and SEED */
		CHECK_EQUAL(generation->key_type, type->type);
		CHECK_EQUAL(generation->uses,
		            key_type_is_pair(type) ? CKF_GENERATE_KEY_PAIR : CKF_GENERATE);
	}
	CU_ASSERT(type->main_uses && !(type->main_uses & ~type->uses));
	CU_ASSERT(!type->repeatable || mechanism_takes_key_type(type->repeatable, type->type));
	for (const struct key_example *example = type->examples;
	     example < type->examples + KEY_EXAMPLES_MAX && example->name; example++) {
		CHECK_EQUAL(example->curve.size > 0, type->layout == KEY_LAYOUT_CURVE);
		const struct parameter_set *set = parameter_set_find(type->type,
		                                                     example->parameter_set);
		CU_ASSERT_PTR_EQUAL(parameter_set_find_name(example->name), set);
		CHECK_EQUAL(set != NULL, type->layout == KEY_LAYOUT_PARAMETER_SET);
		CU_ASSERT(!example->curve.size ||
		          curve_find_oid(example->curve).size == example->curve.size);
		CU_ASSERT(type->layout != KEY_LAYOUT_SIZED_SECRET ||
		          key_type_takes_size(type, example->size));
	}
}

static void each_example_can_be_generated_and_used(void)
{
	size_t count;
	const struct key_type *types = key_types_all(&count);
	for (size_t i = 0; i < count; i++)
		if (types[i].examples[0].name)
			check_examples(&types[i]);
}

static void secrets_have_the_sizes_of_their_type(void)
{
	CU_ASSERT_TRUE(key_type_takes_size(key_type_find(CKK_AES), 24));
	CU_ASSERT_FALSE(key_type_takes_size(key_type_find(CKK_AES), 20));
	CU_ASSERT_FALSE(key_type_takes_size(key_type_find(CKK_DES), 0));
	CU_ASSERT_TRUE(key_type_takes_size(key_type_find(CKK_GENERIC_SECRET), 20));
	CU_ASSERT_FALSE(key_type_takes_size(key_type_find(CKK_GENERIC_SECRET), 0));
}

static void value_is_a_part_of_public_keys_only(void)
{
	size_t count;
	const struct key_type *types = key_types_all(&count);
	for (size_t i = 0; i < count; i++) {
		CU_ASSERT_PTR_NULL(key_type_find_part(&types[i], CKO_PRIVATE_KEY, CKA_VALUE));
		CU_ASSERT_PTR_NULL(key_type_find_part(&types[i], CKO_SECRET_KEY, CKA_VALUE));
	}
	CU_ASSERT_PTR_NOT_NULL(
		key_type_find_part(key_type_find(CKK_X9_42_DH), CKO_PUBLIC_KEY, CKA_VALUE));
	CU_ASSERT_PTR_NOT_NULL(
		key_type_find_part(key_type_find(CKK_EC_MONTGOMERY), CKO_PUBLIC_KEY, CKA_EC_POINT));
	CU_ASSERT_PTR_NOT_NULL(key_type_find_part(key_type_find(CKK_VENDOR_DEFINED), CKO_PUBLIC_KEY,
	                                          CKA_EC_POINT));
	CU_ASSERT_PTR_NULL(
		key_type_find_part(key_type_find(CKK_RSA), CKO_PUBLIC_KEY, CKA_EC_POINT));
}

static void der_values_read_back_with_each_size_of_length(void)
{
	static const struct {
		size_t contents, header;
	} sizes[] = {
		{ 0, 2 }, { 0x7f, 2 }, { 0x80, 3 }, { 0xff, 3 }, { 0x100, 4 }, { 0x10000, 5 }
	};
	static uint8_t contents[0x10000], space[0x10005];
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		size_t size = sizes[i].contents + sizes[i].header;
		struct der_writer exact = { space, size, false },
				  short_by_one = { space, size - 1, false };
		der_prepend_value(&short_by_one, DER_OCTETS,
		                  (struct bytes){ contents, sizes[i].contents });
		CHECK_EQUAL(der_get_written(&short_by_one, size - 1).size, 0);
		der_prepend_value(&exact, DER_OCTETS,
		                  (struct bytes){ contents, sizes[i].contents });
		CHECK_EQUAL(der_get_written(&exact, size).size, size);
		struct cursor whole = cursor_over(space, size), cut = cursor_over(space, size - 1),
			      other = whole;
		CHECK_EQUAL(der_take(&whole, DER_OCTETS).size, sizes[i].contents);
		CU_ASSERT_FALSE(whole.failed);
		CU_ASSERT_TRUE(der_take(&cut, DER_OCTETS).failed);
		CU_ASSERT_TRUE(der_take(&other, DER_BITS).failed);
	}
}

static void seed_is_exact_only_alone_and_with_the_shortest_length(void)
{
	static const uint8_t shortest[35] = { DER_SEED, 32 }, longer[35] = { DER_SEED, 0x81, 32 },
			     other_size[35] = { DER_SEED, 33 };
	const struct parameter_set *set = parameter_set_find(CKK_ML_DSA, CKP_ML_DSA_44);
	CU_ASSERT_TRUE(der_read_set_key(set, cursor_over(shortest, 34)).is_exact);
	CU_ASSERT_FALSE(der_read_set_key(set, cursor_over(shortest, 35)).is_exact);
	CU_ASSERT_FALSE(der_read_set_key(set, cursor_over(shortest, 0)).is_exact);
	CU_ASSERT_FALSE(der_read_set_key(set, cursor_over(longer, 35)).is_exact);
	CHECK_EQUAL(der_read_set_key(set, cursor_over(longer, 35)).seed.size, 32);
	CHECK_EQUAL(der_read_set_key(set, cursor_over(other_size, 35)).seed.size, 0);
}

TESTS("wire/key_types", SAY(each_type_has_one_row),
      SAY(each_mechanism_has_a_key_type_with_its_uses), SAY(each_example_can_be_generated_and_used),
      SAY(secrets_have_the_sizes_of_their_type), SAY(value_is_a_part_of_public_keys_only),
      SAY(der_values_read_back_with_each_size_of_length),
      SAY(seed_is_exact_only_alone_and_with_the_shortest_length))
