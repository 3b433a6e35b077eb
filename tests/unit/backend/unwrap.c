/* Templates for C_UnwrapKey, for tokens that differ. */
#include "backend/token/unwrap.h"
#include "tests/check.h"

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static const CK_ATTRIBUTE closed[] = { { CKA_SENSITIVE, &yes, 1 },
	                               { CKA_EXTRACTABLE, &yes, 1 },
	                               { CKA_SIGN, &no, 1 },
	                               { CKA_PRIVATE, &yes, 1 } };
static const CK_ATTRIBUTE open_[] = { { CKA_SENSITIVE, &no, 1 },
	                              { CKA_EXTRACTABLE, &no, 1 },
	                              { CKA_PRIVATE, &yes, 1 } };

static void template_stays_for_a_token_that_heeds_it(void)
{
	const struct traits traits = { .unwraps_named_open = true, .unwraps_sensitive = true };
	struct adapted template_;
	CHECK_EQUAL(unwrap_adapt_template(&template_, &traits, closed, 4), false);
	CHECK_EQUAL(template_.count, 4);
}

/* openCryptoki refuses CKA_EXTRACTABLE true and CKA_SENSITIVE false, and forgets CKA_SENSITIVE
 * true. */
static void open_flags_are_left_out_where_they_are_refused(void)
{
	const struct traits traits = { .unwraps_named_open = false, .unwraps_sensitive = false };
	struct adapted template_;
	CHECK_EQUAL(unwrap_adapt_template(&template_, &traits, closed, 4), true);
	CHECK_EQUAL(template_.count, 3);
	CHECK_EQUAL(template_.list[0].type, CKA_SENSITIVE);
	CHECK_EQUAL(template_.list[1].type, CKA_SIGN);
	CHECK_EQUAL(unwrap_adapt_template(&template_, &traits, open_, 3), false);
	CHECK_EQUAL(template_.count, 2);
	CHECK_EQUAL(template_.list[0].type, CKA_EXTRACTABLE);
}

TESTS("backend: unwrap", SAY(template_stays_for_a_token_that_heeds_it),
      SAY(open_flags_are_left_out_where_they_are_refused))
