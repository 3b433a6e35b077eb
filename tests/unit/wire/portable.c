/* Reading an object's attributes from modules with faults, and the template that follows. */
#include "common/cryptoki/attribute/portable.h"
#include "tests/check.h"
#include "tools/keys/slot.h"
#include <string.h>

static struct {
	struct attribute_list object;
	bool stops_early;

	/* The attribute that gives CKR_GENERAL_ERROR, and the one that is too long, or 0. */
	CK_ATTRIBUTE_TYPE broken, huge;
} token;

static CK_RV get_values(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template,
                        CK_ULONG count)
{
	CK_RV rv = CKR_OK;
	CHECK_EQUAL(session, 1);
	CHECK_EQUAL(object, 2);

	for (size_t i = 0; i < count && (rv == CKR_OK || !token.stops_early); i++) {
		const Craton__Attribute *value = attribute_list_get(&token.object,
		                                                    template[i].type);
		if (token.broken && template[i].type == token.broken)
			return CKR_GENERAL_ERROR;

		if (token.huge && template[i].type == token.huge) {
			template[i].ulValueLen = ATTRIBUTE_SIZE_MAX + 1;
		} else if (value) {
			CHECK_EQUAL(attribute_to_application(value, &template[i]), CKR_OK);
		} else {
			template[i].ulValueLen = CK_UNAVAILABLE_INFORMATION;
			rv = CKR_ATTRIBUTE_TYPE_INVALID;
		}
	}
	return rv;
}

static void create_key(void)
{
	CK_ATTRIBUTE inner[] = { KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, true) };
	CK_ATTRIBUTE outer[] = { KEY_ATTRIBUTE_TEXT(CKA_LABEL, ""),
		                 KEY_ATTRIBUTE(CKA_WRAP_TEMPLATE, inner) };
	CK_ATTRIBUTE key[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES),
		KEY_ATTRIBUTE_TEXT(CKA_VALUE, "0123456789abcdef"),
		KEY_ATTRIBUTE_TEXT(CKA_LABEL, ""),
		KEY_ATTRIBUTE_BOOL(CKA_COPYABLE, true),
		KEY_ATTRIBUTE_BOOL(CKA_LOCAL, true),
		KEY_ATTRIBUTE_BOOL(CKA_TRUSTED, true),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP, false),
		KEY_ATTRIBUTE(CKA_UNWRAP_TEMPLATE, outer),
	};

	attribute_list_finish(&token.object);
	memset(&token, 0, sizeof token);
	CHECK_EQUAL(attributes_from_template(KEY_TEMPLATE(key), &token.object), CKR_OK);
}

static void check_reading(CK_RV expected, bool loses_date)
{
	CK_FUNCTION_LIST functions = { .C_GetAttributeValue = get_values };
	const struct portable_source source = { &functions, 1, 2 };
	struct attribute_list copy;
	CK_ATTRIBUTE_TYPE type = 0;
	bool has_lost_date = !loses_date;

	CHECK_EQUAL(portable_read(&source, &copy, &has_lost_date), expected);
	CHECK_EQUAL(has_lost_date, loses_date);
	CU_ASSERT_PTR_NULL(attribute_list_get(&copy, CKA_VALUE));
	if (expected == CKR_OK) {
		CHECK_EQUAL(copy.count, token.object.count - 1);
		CU_ASSERT_FALSE(portable_find_difference(&token.object, &copy, &type));
	}
	attribute_list_finish(&copy);
}

static void all_but_the_secret_is_read_also_if_the_module_stops_early(void)
{
	create_key();
	check_reading(CKR_OK, false);
	token.stops_early = true;
	check_reading(CKR_OK, false);
}

static void unreadable_restriction_is_an_error_unlike_a_date(void)
{
	create_key();
	token.broken = CKA_END_DATE;
	check_reading(CKR_OK, true);
	token.broken = CKA_ALLOWED_MECHANISMS;
	check_reading(CKR_GENERAL_ERROR, false);
	token.huge = CKA_LABEL;
	check_reading(CKR_DATA_LEN_RANGE, false);
}

static void template_omits_defaults_but_a_changed_default_differs(void)
{
	struct attribute_list template;
	CK_ATTRIBUTE_TYPE type = 0;

	create_key();
	CHECK_EQUAL(portable_make_template(&token.object, &template), CKR_OK);
	CHECK_EQUAL(template.count, 4);
	CU_ASSERT_FALSE(portable_find_difference(&token.object, &template, &type));

	CHECK_EQUAL(attribute_list_set_bool(&template, CKA_COPYABLE, false), ERR_OK);
	CU_ASSERT_TRUE(portable_find_difference(&token.object, &template, &type));
	CHECK_EQUAL(type, CKA_COPYABLE);
	attribute_list_finish(&template);
}

TESTS("wire: portable", SAY(all_but_the_secret_is_read_also_if_the_module_stops_early),
      SAY(unreadable_restriction_is_an_error_unlike_a_date),
      SAY(template_omits_defaults_but_a_changed_default_differs))
