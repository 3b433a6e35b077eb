/* Fingerprints that an operator types. */
#include "common/base/crypto/fingerprint.h"
#include "tests/check.h"
#include <string.h>

static const uint8_t hash[32] = {
	0x01, 0x23, 0x45, 0x67, 0x89, 0xab, 0xcd, 0xef, 0x10, [31] = 0x5a
};
#define WHOLE \
	"0123456789abcdef" \
	"1000000000000000" \
	"0000000000000000" \
	"000000000000005a"

static bool matches(const char *text)
{
	struct fingerprint typed;
	struct complaint complaint = { "" };
	CU_ASSERT_EQUAL_FATAL(fingerprint_parse(text, &typed, &complaint), ERR_OK);
	return fingerprint_matches(&typed, hash, sizeof hash);
}

static void a_fingerprint_matches_from_16_digits_on(void)
{
	CU_ASSERT_TRUE(matches("0123456789abcdef"));
	CU_ASSERT_TRUE(matches("0123456789abcdef1"));
	CU_ASSERT_TRUE(matches(WHOLE));
}

static void blanks_colons_and_case_are_ignored(void)
{
	CU_ASSERT_TRUE(matches(" 01:23:45:67 89:AB:CD:EF\t10\n"));
	CU_ASSERT_TRUE(matches("01234567\u00a089abcdef\u202f10\u200b"));
}

static void each_digit_counts(void)
{
	for (size_t i = 0; i < strlen(WHOLE); i++) {
		char text[] = WHOLE;
		text[i] = text[i] == '7' ? '8' : '7';
		CU_ASSERT_FALSE(matches(text));
	}
}

static void what_is_no_fingerprint_is_refused(void)
{
	static const char *const texts[] = { "",
		                             "0123456789abcde",
		                             "0:1:2:3:4:5:6:7:8:9:a:b:c:d:e",
		                             "0123456789abcdeg",
		                             "0x0123456789abcdef",
		                             WHOLE "0" };
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		struct fingerprint typed;
		struct complaint complaint = { "" };
		CU_ASSERT_EQUAL(fingerprint_parse(texts[i], &typed, &complaint), ERR_CONFIG);
		CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "the fingerprint has"));
	}
}

static void nothing_matches_a_hash_of_another_size(void)
{
	struct fingerprint typed, none = { .count = 0 };
	struct complaint complaint;
	CU_ASSERT_EQUAL(fingerprint_parse("0123456789abcdef", &typed, &complaint), ERR_OK);
	CU_ASSERT_FALSE(fingerprint_matches(&typed, hash, 8));
	CU_ASSERT_FALSE(fingerprint_matches(&typed, hash, 0));
	CU_ASSERT_FALSE(fingerprint_matches(&none, hash, sizeof hash));
}

TESTS("base: fingerprint", SAY(a_fingerprint_matches_from_16_digits_on),
      SAY(blanks_colons_and_case_are_ignored), SAY(each_digit_counts),
      SAY(what_is_no_fingerprint_is_refused), SAY(nothing_matches_a_hash_of_another_size))
