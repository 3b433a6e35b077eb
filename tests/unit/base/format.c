#include "common/base/text/format.h"
#include "tests/check.h"
#include <string.h>

static void hex_is_written_in_both_cases(void)
{
	char text[8] = "???????";
	CU_ASSERT_STRING_EQUAL(hex_write(text, "\x00\x9a\xff", 3), "009aff");
	CU_ASSERT_STRING_EQUAL(hex_write_upper(text, "\x00\x9a\xff", 3), "009AFF");
	CU_ASSERT_STRING_EQUAL(hex_write(text, NULL, 0), "");
}

static void hex_format_leaves_out_bytes_beyond_its_limit(void)
{
	const uint8_t bytes[HEX_BYTES_MAX + 1] = { [HEX_BYTES_MAX - 1] = 0xab,
		                                   [HEX_BYTES_MAX] = 0xcd };
	struct hex_text hex = hex_format(bytes, sizeof bytes);
	CU_ASSERT_STRING_EQUAL(hex.text + sizeof hex.text - 5, "00ab");
}

static void hex_parse_takes_only_digits_of_either_case(void)
{
	static const char *const wrong[] = { "",   "0",  "0g", "G0", "0:",
		                             "/0", "@0", "`0", " 0", "0\xe9" };
	uint8_t bytes[3];
	CU_ASSERT_TRUE(hex_parse(bytes, sizeof bytes, "09aFAf and more"));
	CHECK_EQUAL(memcmp(bytes, "\x09\xaf\xaf", sizeof bytes), 0);
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
		CU_ASSERT_FALSE(hex_parse(bytes, 1, wrong[i]));
}

static void date_is_in_utc_or_the_fallback(void)
{
	struct date_text date = date_format(INT64_C(1709251199999), "%Y-%m-%dT%H:%M:%SZ", "?");
	CU_ASSERT_STRING_EQUAL(date.text, "2024-02-29T23:59:59Z");
	date = date_format(0, "%F %T %F %T %F %T", "too long");
	CU_ASSERT_STRING_EQUAL(date.text, "too long");
}

static void byte_order_mark_counts_only_when_whole_and_first(void)
{
	CHECK_EQUAL(bom_size(BOM_UTF8 "x", 4), 3);
	CHECK_EQUAL(bom_size(BOM_UTF8, 3), 3);
	CHECK_EQUAL(bom_size(BOM_UTF8, 2), 0);
	CHECK_EQUAL(bom_size("x" BOM_UTF8, 4), 0);
	CU_ASSERT_TRUE(bom_is_utf16("\xff\xfe", 2));
	CU_ASSERT_TRUE(bom_is_utf16("\xfe\xff", 2));
	CU_ASSERT_FALSE(bom_is_utf16("\xff\xfe", 1));
	CU_ASSERT_FALSE(bom_is_utf16("\xff\xff", 2));
}

TESTS("base: format", SAY(hex_is_written_in_both_cases),
      SAY(hex_format_leaves_out_bytes_beyond_its_limit),
      SAY(hex_parse_takes_only_digits_of_either_case), SAY(date_is_in_utc_or_the_fallback),
      SAY(byte_order_mark_counts_only_when_whole_and_first))
