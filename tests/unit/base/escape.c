#include "common/base/escape.h"
#include "tests/check.h"
#include <string.h>

static void shows(const char *text, const char *expected)
{
	char out[64];
	escape_controls(out, sizeof out, text);
	if (strcmp(out, expected) != 0)
		printf("\n  wanted: %s\n  got:    %s\n", expected, out);
	CU_ASSERT_STRING_EQUAL(out, expected);
}

static void text_stays_text(void)
{
	shows("", "");
	shows("Zürich 東京 \xf0\x9f\x98\x80 \\x", "Zürich 東京 \xf0\x9f\x98\x80 \\x");
}

static void control_characters_are_escaped(void)
{
	shows("a\nb\x1b[31m\x7f", "a\\x0ab\\x1b[31m\\x7f");
	shows("\xc2\x9b"
	      "1m",
	      "\\xc2\\x9b1m"); /* CSI in the second row */
	/* right-to-left override */
	static const char reversed[] = {
		(char)0xe2, (char)0x80, (char)0xae, 'f', 'n', 'o', 'c', 0
	};
	shows(reversed, "\\xe2\\x80\\xae"
	                "fnoc");
}

static void bytes_that_are_no_utf_8_are_escaped(void)
{
	shows("gr\xfc\xdf"
	      "e",
	      "gr\\xfc\\xdf"
	      "e");
	shows("\x9b"
	      "1m\xe2\x82",
	      "\\x9b1m\\xe2\\x82");
	/* overlong, surrogate, too large */
	shows("\xc0\x8a\xed\xa0\x80\xf4\x90\x80\x80",
	      "\\xc0\\x8a\\xed\\xa0\\x80\\xf4\\x90\\x80\\x80");
}

static void what_does_not_fit_is_cut_between_characters(void)
{
	char out[6];
	escape_controls(out, sizeof out, "abcdé");
	CU_ASSERT_STRING_EQUAL(out, "abcd");
	escape_controls(out, sizeof out, "ab\x1b");
	CU_ASSERT_STRING_EQUAL(out, "ab");
}

TESTS("base/escape", SAY(text_stays_text), SAY(control_characters_are_escaped),
      SAY(bytes_that_are_no_utf_8_are_escaped), SAY(what_does_not_fit_is_cut_between_characters))
