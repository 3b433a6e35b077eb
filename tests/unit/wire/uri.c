/* PKCS#11 URIs: the released spellings, and the attributes that do not apply. */
#include "common/cryptoki/uri/uri.h"
#include "tests/check.h"
#include <string.h>

static struct uri uri;
static struct complaint why;

static void check_value(enum uri_syntax syntax, const char *text, enum uri_attribute attribute,
                        const char *expected)
{
	CU_ASSERT_EQUAL(uri_parse(text, syntax, &uri, &why), ERR_OK);
	CU_ASSERT_STRING_EQUAL(uri.values[attribute].data, expected);
}

static void check_skipped(enum uri_syntax syntax, const char *text, const char *expected)
{
	const struct uri_target target = {
		"/absent/libmaker-pkcs11.so.1",
		&(CK_INFO){ .manufacturerID = "lm",
		            .libraryDescription = "ld",
		            .libraryVersion = { 2, 6 } },
		&(CK_SLOT_ID){ 7 },
		&(CK_SLOT_INFO){ .slotDescription = "sd", .manufacturerID = "sm" },
		&(CK_TOKEN_INFO){
			.label = "t  ", .manufacturerID = "tm", .model = "m", .serialNumber = "s" },
	};
	CU_ASSERT_EQUAL(uri_parse(text, syntax, &uri, &why), ERR_OK);

	enum err err = uri_check_skipped(&uri, uri_compare(&uri, &target), URI_UNCOMPARED, &why);
	CU_ASSERT_STRING_EQUAL(err == ERR_OK ? "" : strchr(why.text, ':') + 2, expected);
}

static void each_syntax_keeps_its_released_spellings(void)
{
	check_value(URI_SYNTAX_KEY, "PKCS11:Object=root ca;TYPE=Private", URI_OBJECT, "root ca");
	check_value(URI_SYNTAX_KEY, "pkcs11:;module-path=/m?id=1;object=a", URI_OBJECT, "a");
	check_value(URI_SYNTAX_SETTING, "pkcs11: token = a b;", URI_TOKEN, "ab");
	check_value(URI_SYNTAX_SETTING, "pkcs11:token=a;token=b?token=c", URI_TOKEN, "b");
	check_value(URI_SYNTAX_SETTING, "pkcs11:;token=a", URI_TOKEN, "");
	check_value(URI_SYNTAX_SETTING, "pkcs11:object-type=secretkey;pinfile=|p", URI_PIN_SOURCE,
	            "|p");
}

static void each_attribute_is_compared(void)
{
	static const char *const right[][2] = {
		{ "token", "t" },
		{ "serial", "s" },
		{ "manufacturer", "tm" },
		{ "model", "m" },
		{ "slot-id", "7" },
		{ "slot-description", "sd" },
		{ "slot-manufacturer", "sm" },
		{ "library-description", "ld" },
		{ "library-manufacturer", "lm" },
		{ "library-version", "2.6" },
		{ "module-name", "maker" },
		{ "module-name", "maker-pkcs11" },
		{ "module-path", "/other/libmaker-pkcs11.so" },
	};
	for (size_t i = 0; i < sizeof right / sizeof *right; i++) {
		const char *name = right[i][0];
		check_skipped(URI_SYNTAX_KEY, path_format("pkcs11:%s=%s", name, right[i][1]).text,
		              "");
		check_skipped(URI_SYNTAX_KEY, path_format("pkcs11:%s=2", name).text,
		              path_format("%s (does not match)", name).text);
	}
}

static void attribute_without_effect_is_reported(void)
{
	check_skipped(URI_SYNTAX_KEY, "pkcs11:model=x;model=m", "model (repeated)");
	check_skipped(URI_SYNTAX_KEY, "pkcs11:model=m;model=%6d", "");
	check_skipped(URI_SYNTAX_KEY, "pkcs11:model=5%", "model (malformed)");
	check_skipped(URI_SYNTAX_SETTING, "pkcs11:token=t;;serial=x", "serial (after the path)");
	check_skipped(URI_SYNTAX_SETTING, "pkcs11:object=a?\033=1",
	              "\\x1b (unknown), object (not used here)");
}

static void no_message_shows_a_pin(void)
{
	static const char *const texts[] = { "pkcs11:pin-value=hush", "pkcs11:?PIN-VALUE=hush",
		                             "pkcs11:?pin-value:hush=" };
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		CU_ASSERT_EQUAL(uri_parse(texts[i], URI_SYNTAX_SETTING, &uri, &why), ERR_CONFIG);
		CU_ASSERT_PTR_NULL(strstr(why.text, "hush"));
	}
	CU_ASSERT_STRING_EQUAL(uri_redact("pkcs11:token=a&pin-value=hush").text,
	                       "pkcs11:token=a&pin-value=...");
}

TESTS("wire: uri", SAY(each_syntax_keeps_its_released_spellings), SAY(each_attribute_is_compared),
      SAY(attribute_without_effect_is_reported), SAY(no_message_shows_a_pin))
