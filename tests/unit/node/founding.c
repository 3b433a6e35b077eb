#include "node/reconcile/founding.h"
#include "tests/check.h"

static void level_and_grace_period_are_agreed_before_the_cluster_id(void)
{
	struct founding_view view = { .knows_domain = true };
	CHECK_EQUAL(founding_next(&view), FOUNDING_PROPOSES_LEVEL);
	view.has_level = true;
	CHECK_EQUAL(founding_next(&view), FOUNDING_PROPOSES_GRACE);
	view.has_grace = true;
	CHECK_EQUAL(founding_next(&view), FOUNDING_PROPOSES_CLUSTER);
	view.has_cluster = true;
	CHECK_EQUAL(founding_next(&view), FOUNDING_PROPOSES_DOMAIN);
	view.has_domain = true;
	CHECK_EQUAL(founding_next(&view), FOUNDING_IS_DONE);
}

static void cluster_of_the_first_release_gets_no_founding_level(void)
{
	struct founding_view view = { .has_cluster = true, .knows_domain = true };
	CHECK_EQUAL(founding_next(&view), FOUNDING_PROPOSES_DOMAIN);
	view.has_domain = true;
	CHECK_EQUAL(founding_next(&view), FOUNDING_IS_DONE);
}

static void only_the_domain_waits_for_the_token(void)
{
	struct founding_view view = { .has_level = true, .has_grace = true };
	CHECK_EQUAL(founding_next(&view), FOUNDING_PROPOSES_CLUSTER);
	view.has_cluster = true;
	CHECK_EQUAL(founding_next(&view), FOUNDING_WAITS_FOR_TOKEN);
}

TESTS("node/founding", SAY(level_and_grace_period_are_agreed_before_the_cluster_id),
      SAY(cluster_of_the_first_release_gets_no_founding_level),
      SAY(only_the_domain_waits_for_the_token))
