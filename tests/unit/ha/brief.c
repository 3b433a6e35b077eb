#include "ha/cache/brief.h"
#include "tests/check.h"

static struct attribute_list key_attributes(uint64_t type)
{
	struct attribute_list list = { NULL, 0 };
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_CLASS, CKO_PRIVATE_KEY), ERR_OK);
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_KEY_TYPE, type), ERR_OK);
	CHECK_EQUAL(attribute_list_set(&list, CKA_EC_PARAMS, "parameters", 10), ERR_OK);
	CHECK_EQUAL(attribute_list_set(&list, CKA_ALLOWED_MECHANISMS, NULL, 0), ERR_OK);
	return list;
}

static struct brief *share(struct briefs *briefs, uint64_t hash, uint64_t type)
{
	struct attribute_list list = key_attributes(type);
	struct brief *brief = briefs_share(briefs, hash ? hash : brief_hash(list.items, list.count),
	                                   list.items, list.count);
	attribute_list_finish(&list);
	return brief;
}

static void equal_attributes_are_kept_once(void)
{
	struct briefs briefs = { 0 };
	struct brief *one = share(&briefs, 0, CKK_EC), *same = share(&briefs, 0, CKK_EC),
		     *other = share(&briefs, 0, CKK_RSA);
	CU_ASSERT_PTR_EQUAL(one, same);
	CU_ASSERT_PTR_NOT_EQUAL(one, other);
	CU_ASSERT_EQUAL(attribute_list_ulong(&one->attributes, CKA_KEY_TYPE, 0), CKK_EC);
	CU_ASSERT_EQUAL(attribute_list_ulong(&other->attributes, CKA_KEY_TYPE, 0), CKK_RSA);
	briefs_finish(&briefs);
	/* still held */
	CU_ASSERT_EQUAL(attribute_list_get(&one->attributes, CKA_EC_PARAMS)->value.len, 10);
	brief_release(one);
	brief_release(same);
	brief_release(other);
}

static void different_attributes_with_one_hash_are_told_apart(void)
{
	struct briefs briefs = { 0 };
	struct brief *one = share(&briefs, 1, CKK_EC), *other = share(&briefs, 1, CKK_RSA);
	CU_ASSERT_PTR_NOT_EQUAL(one, other);
	CU_ASSERT_EQUAL(briefs.by_hash.count, 1);
	CU_ASSERT_EQUAL(attribute_list_ulong(&other->attributes, CKA_KEY_TYPE, 0), CKK_RSA);
	brief_release(one);
	brief_release(other);
	briefs_finish(&briefs);
}

static void each_attribute_counts_for_the_hash(void)
{
	struct attribute_list list = key_attributes(CKK_EC);
	uint64_t before = brief_hash(list.items, list.count);
	CHECK_EQUAL(attribute_list_set(&list, CKA_EC_PARAMS, "parameterS", 10), ERR_OK);
	uint64_t after = brief_hash(list.items, list.count);
	CU_ASSERT_NOT_EQUAL(before, after);
	CU_ASSERT_NOT_EQUAL(brief_hash(list.items, list.count - 1), after);
	attribute_list_finish(&list);
}

static void many_different_briefs_are_not_all_kept(void)
{
	struct briefs briefs = { 0 };
	for (uint64_t type = 1; type <= 5000; type++)
		brief_release(share(&briefs, 0, type));
	CU_ASSERT(briefs.by_hash.count <= 1024);
	briefs_finish(&briefs);
}

static void attributes_of_a_wrong_form_make_no_brief(void)
{
	struct briefs briefs = { 0 };
	Craton__Attribute wrong = CRATON__ATTRIBUTE__INIT, *items[] = { &wrong };
	wrong.type = CKA_CLASS; /* without a value */
	CU_ASSERT_PTR_NULL(briefs_share(&briefs, 1, items, 1));
	CU_ASSERT_EQUAL(briefs.by_hash.count, 0);
	briefs_finish(&briefs);
}

TESTS("ha brief", SAY(equal_attributes_are_kept_once),
      SAY(different_attributes_with_one_hash_are_told_apart),
      SAY(each_attribute_counts_for_the_hash), SAY(many_different_briefs_are_not_all_kept),
      SAY(attributes_of_a_wrong_form_make_no_brief))
