#include "common/base/crypto/join_code.h"
#include "tests/check.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

static const struct join_offer offer = {
	"b", "trusted", { "tls key", 7 }, { "transport key", 13 }
};
static struct secret *code;
static char text[JOIN_CODE_TEXT_SIZE];
static struct complaint complaint;

static void create_code(void)
{
	code = join_code_create(&offer);
	join_code_format(code, text);
}

static void destroy_code(void)
{
	secret_destroy(code);
}

/* ERR_REFUSED if it is another code. */
static enum err parse_text(const char *typed)
{
	struct secret *parsed = NULL;
	enum err err = join_code_parse(typed, strlen(typed), &parsed, &complaint);
	if (err == ERR_OK && !secret_equal(parsed->data, parsed->size, code->data, code->size))
		err = ERR_REFUSED;
	secret_destroy(parsed);
	return err;
}

static void code_survives_pasting(void)
{
	char pasted[4 * JOIN_CODE_TEXT_SIZE] = "\xef\xbb\xbf \"", *at = pasted + strlen(pasted);
	CHECK_EQUAL(strlen(text), 71);
	CHECK_EQUAL(parse_text(text), ERR_OK);
	for (const char *from = text; *from; from++)
		at += *from == '-' ? sprintf(at, "\r\n\t\xc2\xa0> \u2011\u202f")
		                   : sprintf(at, "%c",
		                             *from == '0'   ? 'o'
		                             : *from == '1' ? 'l'
		                                            : tolower(*from));
	sprintf(at, "\"\n\n");
	CHECK_EQUAL(parse_text(pasted), ERR_OK);
}

/* A fixed code, because a checksum of 24 bits lets one in millions of errors pass. */
static void every_wrong_digit_is_a_typing_error(void)
{
	char typed[JOIN_CODE_TEXT_SIZE];
	struct secret *fixed = secret_create(NULL, JOIN_CODE_SIZE);
	join_code_format(fixed, typed);
	secret_destroy(fixed);
	for (char *at = typed; *at; at++) {
		char right = *at;
		*at = right == 'Z' ? 'Y' : 'Z';
		CHECK_EQUAL(parse_text(typed), ERR_CONFIG);
		*at = right;
	}
	typed[20] = 'Z';
	CHECK_EQUAL(parse_text(typed), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "typing error"));
}

static void short_code_may_be_continued(void)
{
	char typed[JOIN_CODE_TEXT_SIZE + 1];
	CHECK_EQUAL(parse_text(""), ERR_NOT_YET);
	snprintf(typed, sizeof typed, "%.70s", text);
	CHECK_EQUAL(parse_text(typed), ERR_NOT_YET);
	snprintf(typed, sizeof typed, "%s7", text);
	CHECK_EQUAL(parse_text(typed), ERR_CONFIG);
	CHECK_EQUAL(parse_text("code: 7"), ERR_CONFIG);
}

static void code_commits_to_each_part_of_the_offer(void)
{
	const struct join_offer others[] = {
		{ "c", "trusted", offer.tls_key, offer.transport_key },
		{ "b", "user", offer.tls_key, offer.transport_key },
		{ "b", "trusted", { "other", 5 }, offer.transport_key },
		{ "b", "trusted", offer.tls_key, { NULL, 0 } },
		{ "bt", "rusted", offer.tls_key, offer.transport_key },
	};
	CU_ASSERT_TRUE(join_code_matches(code, &offer));
	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		CU_ASSERT_FALSE(join_code_matches(code, &others[i]));
}

static void each_code_has_a_new_secret(void)
{
	struct secret *next = join_code_create(&offer);
	CU_ASSERT_FALSE(secret_equal(next->data, 16, code->data, 16));
	secret_destroy(next);
}

TESTS_WITH("base: join_code", create_code, destroy_code, SAY(code_survives_pasting),
           SAY(every_wrong_digit_is_a_typing_error), SAY(short_code_may_be_continued),
           SAY(code_commits_to_each_part_of_the_offer), SAY(each_code_has_a_new_secret))
