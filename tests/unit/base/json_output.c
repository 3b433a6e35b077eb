/* JSON that any parser takes, that keeps its numbers, and that drives no terminal. */
#include "common/base/text/json_output.h"
#include "tests/check.h"
#include <stdlib.h>

static void check_written(json_t *document, const char *expected)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);
	CU_ASSERT_TRUE(json_write(out, document, JSON_ENCODE_ANY));
	fclose(out);
	CU_ASSERT_STRING_EQUAL(text, expected);
	free(text);
}

static void text_with_quotes_and_lines_stays_one_string(void)
{
	check_written(json_from_text("say \"ja\"\\\nnext\t\x1b/"),
	              "\"say \\\"ja\\\"\\\\\\u000anext\\u0009\\u001b/\"\n");
}

static void other_bytes_and_controls_are_escaped(void)
{
	check_written(
		json_from_text(
			"ü \xfc\x9b \x7f\xc2\x9b\xe2\x80\x8f\xe2\x80\xa9 \xed\xa0\x80\xe2\x82"),
		"\"ü \\\\xfc\\\\x9b \\u007f\\u009b\\u200f\\u2029 "
		"\\\\xed\\\\xa0\\\\x80\\\\xe2\\\\x82\"\n");
}

static void members_keep_their_order_on_one_line(void)
{
	json_t *document = json_object();
	json_put_text(document, "z\xff", "b");
	json_put_bool(document, "a", true);
	json_put(document, "m", json_from_bytes((const uint8_t[]){ 0x0a, 0xff }, 2));
	json_put(document, "l", json_from_texts((char *[]){ "x", "" }, 2));
	check_written(document,
	              "{\"z\\\\xff\":\"b\",\"a\":true,\"m\":\"0aff\",\"l\":[\"x\",\"\"]}\n");
}

static void numbers_of_64_bits_are_exact(void)
{
	json_t *document = json_object();
	json_put_unsigned(document, "a", UINT64_MAX);
	json_put_unsigned(document, "b", (uint64_t)INT64_MAX + 1);
	json_put_signed(document, "c", INT64_MIN);
	check_written(document, "{\"a\":18446744073709551615,\"b\":9223372036854775808,\"c\":-"
	                        "9223372036854775808}\n");
}

static void text_never_becomes_a_number(void)
{
	check_written(json_from_text("\\u00001\"\\u00002"), "\"\\\\u00001\\\"\\\\u00002\"\n");
}

static void document_with_a_missing_part_is_not_written(void)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);
	json_t *document = json_object();
	json_put_text(json_put(document, "lost", NULL), "name", "a");
	CU_ASSERT_FALSE(json_write(out, document, 0));
	fclose(out);
	CHECK_EQUAL(size, 0);
	free(text);
	check_written(json_object(), "{}\n");
}

TESTS("base json_output", SAY(text_with_quotes_and_lines_stays_one_string),
      SAY(other_bytes_and_controls_are_escaped), SAY(members_keep_their_order_on_one_line),
      SAY(numbers_of_64_bits_are_exact), SAY(text_never_becomes_a_number),
      SAY(document_with_a_missing_part_is_not_written))
