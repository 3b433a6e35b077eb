/* PIN files as editors save them. */
#include "common/base/secret_text.h"
#include "tests/check.h"

#define BYTES(text) (&(struct secret){ .data = (uint8_t[]){ text }, .size = sizeof(text) - 1 })
#define VARIABLE "CRATON_TEST_PIN"

static void expect_trimmed(const struct secret *raw, const char *expected, const char *addition)
{
	char text[64];
	struct secret *trimmed = secret_text_trim(raw);
	snprintf(text, sizeof text, "%.*s", (int)trimmed->size, (const char *)trimmed->data);
	CU_ASSERT_STRING_EQUAL(text, expected);
	CHECK_EQUAL(trimmed->size, strlen(expected));
	CU_ASSERT_STRING_EQUAL(secret_text_find_addition(raw), addition);
	secret_destroy(trimmed);
}

static void expect_unchanged(const struct secret *raw)
{
	struct secret *trimmed = secret_text_trim(raw);
	CU_ASSERT(secret_equal(trimmed->data, trimmed->size, raw->data, raw->size));
	CU_ASSERT_PTR_NULL(secret_text_find_addition(raw));
	secret_destroy(trimmed);
}

static void line_ends_and_byte_order_mark_are_removed(void)
{
	expect_trimmed(BYTES("1234\r"), "1234", "a carriage return (CRLF line end)");
	expect_trimmed(BYTES("\n1234\n \t\n"), "1234", "blank lines (more than one line end)");
	expect_trimmed(BYTES("\xef\xbb\xbf 12 34 \r\n\r"), " 12 34 ", "a byte-order mark");
}

static void utf16_becomes_utf8(void)
{
	static const char marked[] = "a byte-order mark and the encoding UTF-16";
	expect_trimmed(BYTES("\xff\xfep\0\xe4\0\xac\x20\x3d\xd8\x11\xdd\r\0\n\0"),
	               "p\xc3\xa4\xe2\x82\xac\xf0\x9f\x94\x91", marked);
	/* the last byte, 0x0a, is gone by now */
	expect_trimmed(BYTES("\xfe\xff\0p\0i\0n\0"), "pin", marked);
	expect_trimmed(BYTES("p\0i\0n\0"), "pin", "the encoding UTF-16");
}

static void anything_but_one_line_of_text_is_unchanged(void)
{
	expect_unchanged(BYTES(" 1234 "));
	expect_unchanged(BYTES("12\r\n34\r"));
	expect_unchanged(BYTES("\x01\x80\xfe\r"));
	expect_unchanged(BYTES("\xff\xfe\x3d\xd8p\0"));
	expect_unchanged(BYTES("\r\n\r\n"));
	expect_unchanged(BYTES("\0\0\0\0"));
}

static void limits_apply_to_the_text_alone(void)
{
	struct complaint complaint = { "" };
	struct secret *secret = NULL;
	setenv(VARIABLE, "\xef\xbb\xbfpins\r\n\r\n", 1);
	CU_ASSERT_EQUAL_FATAL(secret_text_load(NULL, VARIABLE, NULL, 4, 4, &secret, &complaint),
	                      ERR_OK);
	CU_ASSERT(secret_equal(secret->data, secret->size, "pins", 4));
	secret_destroy(secret);
	setenv(VARIABLE, "pin\r\n", 1);
	CHECK_EQUAL(secret_text_load(NULL, VARIABLE, NULL, 4, 9, &secret, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(complaint.text, "holds 3 bytes apart from a carriage return"));
}

TESTS("secret text", SAY(line_ends_and_byte_order_mark_are_removed), SAY(utf16_becomes_utf8),
      SAY(anything_but_one_line_of_text_is_unchanged), SAY(limits_apply_to_the_text_alone))
