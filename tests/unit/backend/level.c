/* Tokens that can't hold the domain keys at level trusted: the stand-in's, each with one habit of
 * other makers' tokens. */
#include "tests/unit/backend/house.h"
#include <stdlib.h>
#include <string.h>

static const char *const one[] = { "a" };

/* The domain is refused with the reason and the way out, and no key is left; at level user it is
 * made. */
static void check_habit(const char *habit, const char *reason)
{
	struct softhsm softhsm;
	struct complaint complaint = { "" };
	enum domain_level level = DOMAIN_TRUSTED;
	setenv("CRATON_STANDIN", "", 1);
	softhsm_start(&softhsm, one, 1);
	setenv("CRATON_STANDIN", habit, 1);
	struct token_config config = softhsm_config(&softhsm, 0);
	CU_ASSERT_EQUAL(domain_create(&config, softhsm.so_pin, &complaint), ERR_CONFIG);
	bool is_told = strstr(complaint.text, reason) && strstr(complaint.text, "--level user");
	if (!is_told)
		fprintf(stderr, "%s: %s\n", habit, complaint.text);
	CU_ASSERT_TRUE(is_told);
	CU_ASSERT_EQUAL(domain_look(&config, &level, &complaint), ERR_NOT_FOUND);
	CU_ASSERT_EQUAL(domain_create(&config, NULL, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(domain_look(&config, &level, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(level, DOMAIN_USER);
	setenv("CRATON_STANDIN", "", 1);
	softhsm_stop(&softhsm);
}

static void trusted_is_refused_without_so(void)
{
	check_habit("no-so-login", "has no SO");
}

static void trusted_is_refused_without_templates(void)
{
	check_habit("refuses=unwrap-template", "can't make the domain keys");
}

static void trusted_is_refused_if_unwrapped_keys_are_readable(void)
{
	check_habit("readable-keys", "unwraps as sensitive can be read");
}

static void trusted_is_refused_if_templates_have_no_effect(void)
{
	check_habit("ignores=unwrap-template", "unwraps keys that can be read");
}

TESTS("backend: level", SAY(trusted_is_refused_without_so),
      SAY(trusted_is_refused_without_templates),
      SAY(trusted_is_refused_if_unwrapped_keys_are_readable),
      SAY(trusted_is_refused_if_templates_have_no_effect))
