/* One wrong result while a token is opened or surveyed must not change what the node learns about
 * it. SURVEY_FAULTS is the number of surveys for each function. */
#include "backend/survey/sample.h"
#include "backend/survey/survey.h"
#include "backend/token/module.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "tests/unit/backend/workshop.h"
#include <stdlib.h>
#include <unistd.h>

static struct workshop shop;
static struct path fault;

static const char *const functions[] = { "C_WrapKey",           "C_UnwrapKey", "C_CreateObject",
	                                 "C_GetAttributeValue", "C_Sign",      "C_Verify",
	                                 "C_Encrypt",           "C_Decrypt",   "C_DeriveKey",
	                                 "C_GenerateKeyPair" };

static void write_orders(const char *orders)
{
	struct path path = path_join(shop.house.softhsm.folder, "shim.conf");
	CHECK_EQUAL(file_write(path.text, orders, strlen(orders), 0600), ERR_OK);
}

static void falsify(const char *function, unsigned nth)
{
	fault = path_format("%s %u", function, nth);
	write_orders(
		path_format(
			"wrong = result\nwrong_function = %s\nwrong_nth = %u\nwrong_count = 1\n",
			function, nth)
			.text);
}

/* Returns true if a result was wrong. */
static bool end_fault(void)
{
	write_orders("");
	return unlink(path_join(shop.house.softhsm.folder, "shim.conf.wrong").text) == 0;
}

static void name_fault_after_failure(void)
{
	static unsigned failures;
	if (CU_get_number_of_failures() != failures)
		fprintf(stderr, "the wrong result was: %s\n", fault.text);
	failures = CU_get_number_of_failures();
}

static void wrong_result_changes_no_trait(void)
{
	struct token *token = domain_token(shop.domain);
	const struct traits right = token_traits(token);
	unsigned struck = 0;
	CK_SESSION_HANDLE session;
	CU_ASSERT_EQUAL_FATAL(token_borrow(token, &session), CKR_OK);

	for (size_t i = 0; i < COUNT(functions); i++) {
		for (unsigned nth = 1;; nth++, struck++) {
			struct traits found;
			falsify(functions[i], nth);
			CHECK_EQUAL(traits_find(token_module(token), session, 0, &found, NULL),
			            ERR_OK);
			CU_ASSERT(traits_are_equal(&found, &right));
			name_fault_after_failure();
			if (!end_fault())
				break;
		}
	}

	CU_ASSERT_NOT_EQUAL(struck, 0);
	token_return(token, session, CKR_OK);
}

static void compare_surveys(const struct capabilities *found, const struct capabilities *right)
{
	CHECK_EQUAL(found->count, right->count);
	for (size_t i = 0; i < found->count && i < right->count; i++)
		CHECK_EQUAL(found->list[i].flags, right->list[i].flags);

	for (size_t i = 0; i < right->answers.count; i++) {
		const struct question_answer *expected = &right->answers.list[i];
		const struct question_answer *answer = question_answers_find(&found->answers,
		                                                             expected->id);
		if (!answer || answer->outcome != expected->outcome ||
		    answer->meaning != expected->meaning || answer->parts != expected->parts) {
			fprintf(stderr, "%s\n", question_name(expected->id).text);
			CU_FAIL("an answer differs");
			break;
		}
	}

	CHECK_EQUAL(found->sample_count, right->sample_count);
	for (size_t i = 0; i < found->sample_count; i++) {
		bool is_final;
		CHECK_EQUAL(sample_open(shop.domain, right, found->samples[i], &is_final), CKR_OK);
	}
}

static void wrong_result_changes_no_survey(void)
{
	const char *setting = getenv("SURVEY_FAULTS");
	unsigned long faults = setting ? strtoul(setting, NULL, 10) : 1;
	struct capabilities right = { 0 };
	CHECK_EQUAL(survey_token(shop.domain, NULL, &right), ERR_OK);

	for (size_t i = 0; i < COUNT(functions); i++) {
		bool has_struck = true;
		for (unsigned round = 0, nth = 1; has_struck && round < faults;
		     round++, nth += 1 + nth / 2) {
			struct capabilities found = { 0 };
			falsify(functions[i], nth);
			CHECK_EQUAL(survey_token(shop.domain, NULL, &found), ERR_OK);
			has_struck = end_fault();

			CU_ASSERT(has_struck || round > 0);
			compare_surveys(&found, &right);
			name_fault_after_failure();
			capabilities_finish(&found);
		}
	}
	capabilities_finish(&right);
}

static void open_token(void)
{
	workshop_open(&shop);
}

static void close_token(void)
{
	workshop_close(&shop);
}

TESTS_WITH("token survey", open_token, close_token, SAY(wrong_result_changes_no_trait),
           SAY(wrong_result_changes_no_survey))
