/* Runs the token's self-test (backend/selftest/self_test.h) on the thread that checks the token's
 * health, between those checks. Publishes which algorithms fail. */
#include "backend/key/use/control.h"
#include "backend/survey/cache.h"
#include "backend/token/known_mac.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "node/health/health_private.h"
#include "node/restart.h"

/* This empty file is in the state folder while the token fails, so that a restart does not put the
 * token back into service untested. */
#define MARKER_FILE "self-test-failed"

/* A round of the self-test is interrupted after this time, so that a health check can run. */
#define SLICE_MS 500

static struct path get_marker(const struct health *health)
{
	return path_join(health->node->config->state_folder, MARKER_FILE);
}

uint64_t health_get_failing(const struct health *health)
{
	return health ? health->failing : 0;
}

struct repeats *health_get_repeats(struct health *health)
{
	return &health->repeats;
}

void health_ask_for_self_test(struct health *health)
{
	if (!atomic_exchange(&health->is_self_test_wanted, true))
		health_tell(health);
}

static void publish_failing(struct health *health)
{
	uint64_t failing = self_test_get_failing(health->self_test);
	uint64_t before = atomic_exchange(&health->failing, failing);
	if (failing == before)
		return;

	damage_set_failing(&health->node->damage, algorithm_describe(failing).text);
	if (failing & ~before)
		log_error("node",
		          "token fails self-test algorithms=\"%s\" do=\"repair or replace the "
		          "token\"",
		          algorithm_describe(failing & ~before).text);
	if (before & ~failing)
		log_info("node", "token passes self-test again algorithms=\"%s\"",
		         algorithm_describe(before & ~failing).text);

	/* A failure to write the marker file is ignored: a restarted node then finds the fault in
	 * its first periodic round. */
	if (!before)
		(void)file_write(get_marker(health).text, "", 0, 0600);
}

bool health_was_failing(const struct health *health)
{
	struct token_damage damage = damage_get_token(&health->node->damage);
	return *damage.failing.text || path_exists(get_marker(health));
}

enum err health_test_mac(struct health *health, struct complaint *why)
{
	bool is_wrong = control_finds_wrong_mac(health->node->token);
	uint64_t failing = health->failing | (is_wrong ? ALGORITHM_BIT(ALGORITHM_DOMAIN_MAC) : 0);
	damage_set_failing(&health->node->damage, algorithm_describe(failing).text);
	if (!is_wrong)
		return ERR_OK;

	health->is_self_test_wanted = true;
	if (!path_exists(get_marker(health)))
		/* As above, a restarted node finds the fault again. */
		(void)file_write(get_marker(health).text, "", 0, 0600);
	*why = (struct complaint){ "" };
	return complain(why, ERR_TOKEN, KNOWN_MAC_COMPLAINT);
}

static struct planned_round plan_round(const struct health *health)
{
	return test_schedule_next(&health->schedule, health->is_self_test_wanted,
	                          health->failing != 0);
}

static void begin_round(struct health *health, bool is_whole)
{
	struct node *node = health->node;
	if (!health->self_test)
		health->self_test = self_test_create(node->domain, &node->capabilities,
		                                     node->key_cache);
	if (!health->self_test)
		return;

	health->is_testing = true;
	health->schedule.begun_ms = clock_ms();
	if (is_whole) {
		health->schedule.whole_begun_ms = health->schedule.begun_ms;
		health->is_self_test_wanted = false;
	}
	self_test_begin(health->self_test, is_whole ? UINT64_MAX : health->failing);
}

static void end_round(struct health *health)
{
	health->schedule.ended_ms = clock_ms();
	log_debug("node", "self-test ended took_ms=%lld",
	          (long long)(health->schedule.ended_ms - health->schedule.begun_ms));

	if (health->failing || !path_exists(get_marker(health)))
		return;

	/* The token has recovered. If it may have been faulty while the node tested what it can do
	 * (the survey), restart the node to repeat those tests. The marker file is removed first,
	 * so each recovery causes only one restart. */
	if (file_unlink(get_marker(health).text) == ERR_OK &&
	    self_test_doubts_survey(health->self_test)) {
		log_warn("node", "restarting to repeat token probe");
		survey_cache_remove(health->node->survey_cache);
		restart_process();
	}
}

static void run_step(struct health *health)
{
	unsigned wrong_count = 0;
	health->is_testing = self_test_step(health->self_test, clock_ms(), &wrong_count);
	while (wrong_count--)
		damage_count_wrong_result(&health->node->damage);

	publish_failing(health);
	if (!health->is_testing)
		end_round(health);
}

static void continue_round(struct health *health, deadline_ms deadline)
{
	while (health->is_testing && !deadline_passed(deadline) &&
	       !token_is_shut(health->node->token) && health_rest(health, NULL, 0))
		run_step(health);
}

void health_start_self_tests(struct health *health)
{
	if (health->schedule.whole_begun_ms)
		return;

	health->schedule.interval_ms = health->node->config->self_test_ms;
	health->schedule.whole_begun_ms = clock_ms();
	if (health_was_failing(health)) {
		begin_round(health, true);
		continue_round(health, DEADLINE_NEVER);
	}
}

deadline_ms health_find_next_self_test(const struct health *health)
{
	return health->is_testing ? 0 : plan_round(health).at_ms;
}

void health_run_self_test(struct health *health)
{
	for (unsigned n = domain_take_wrong_results(health->node->domain); n; n--) {
		damage_count_wrong_result(&health->node->damage);
		log_warn("node", "wrong token result discarded slot=0");
		health->is_self_test_wanted = true;
	}

	if (!health->is_testing) {
		struct planned_round round = plan_round(health);
		if (deadline_passed(round.at_ms))
			begin_round(health, round.is_whole);
	}
	continue_round(health, deadline_in(SLICE_MS));
}
