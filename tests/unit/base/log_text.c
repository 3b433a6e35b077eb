#include "common/base/log/log_text.h"
#include "common/base/escape.h"
#include "tests/check.h"

__attribute__((format(printf, 1, 2))) static const char *format_text(const char *format, ...)
{
	static char text[LOG_TEXT_SIZE];
	va_list args;
	va_start(args, format);
	log_text_format(text, format, args);
	va_end(args);
	return text;
}

static void values_are_quoted_where_needed(void)
{
	CU_ASSERT_STRING_EQUAL(
		format_text("seen a=%s b=0x%lx c=%.*s d=%.1f", "x", 255UL, 2, "abc", 0.5),
		"seen a=x b=0xff c=ab d=0.5");
	CU_ASSERT_STRING_EQUAL(format_text("seen a=%s b=%s c=%s:%d", "", "x=y", "x y", 1),
	                       "seen a=\"\" b=\"x=y\" c=\"x y:1\"");
	CU_ASSERT_STRING_EQUAL(format_text("seen a=\"%s\" do=\"set x=%s now\"", "x", "y z"),
	                       "seen a=\"x\" do=\"set x=y z now\"");
}

static void value_cannot_forge_a_fact_or_a_line(void)
{
	CU_ASSERT_STRING_EQUAL(format_text("seen a=\"%s\" b=%s", "\" client=\"root", "\\"),
	                       "seen a=\"\\\" client=\\\"root\" b=\"\\\\\"");
	CU_ASSERT_STRING_EQUAL(format_text("seen a=%s", "\n\xc3\"\xc3\xa4\xe2\x80\xa8"),
	                       "seen a=\"\\x0a\\xc3\\\"\xc3\xa4\\xe2\\x80\\xa8\"");
}

static void long_value_is_shortened_and_later_facts_stay(void)
{
	static const char *const pairs[] = { "a ", "\\\\", "\"\"", "\xc3\xa4", "\xff\n" };
	static const char end[] = "...\" client=alice";
	static char value[6001];
	for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
		for (size_t at = 0; at < sizeof value - 1; at++)
			value[at] = pairs[i][at % 2];
		const char *text = format_text("seen a=%s b=\"%s\" client=%s", value, value,
		                               "alice");
		CU_ASSERT_PTR_NOT_NULL(strstr(text, "...\" b=\""));
		CU_ASSERT_PTR_NULL(strstr(text, "\\xc3"));
		CU_ASSERT_STRING_EQUAL(text + strlen(text) - strlen(end), end);
		CU_ASSERT(escape_is_utf8(text));
	}
}

TESTS("base/log/log_text", SAY(values_are_quoted_where_needed),
      SAY(value_cannot_forge_a_fact_or_a_line), SAY(long_value_is_shortened_and_later_facts_stay))
