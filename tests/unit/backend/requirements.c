/* Single tests of `cratond domain check`, run as by a worker that continues another one's work. The
 * survey's results are given. */
#include "backend/survey/requirements.h"
#include "backend/key/trial.h"
#include "common/base/array.h"
#include "tests/unit/backend/house.h"

static struct requirements_report report;

__typeof__(survey_open_and_run) __wrap_survey_open_and_run;
enum err __wrap_survey_open_and_run(const struct token_config *config, bool has_domain,
                                    const struct survey_settings *settings,
                                    struct capabilities *found, struct complaint *why)
{
	(void)config, (void)has_domain, (void)settings, (void)found, (void)why;
	return ERR_OK;
}

/* All other requirements count as met. */
static void try_alone(enum requirement_id id, struct capabilities *found)
{
	const struct token_config token = { .module = "/nonexistent/module.so",
		                            .uri = "pkcs11:token=a",
		                            .sessions_max = 4 };
	memset(&report, 0, sizeof report);
	for (size_t i = 0; i < REQUIREMENT_COUNT; i++)
		report.findings[i].result = i == id ? FINDING_NONE : FINDING_MET;

	requirements_try(&(struct requirements_task){ .token = &token, .found = found }, &report);
}

static void module_that_no_longer_loads_is_not_called(void)
{
	for (enum requirement_id id = 0; id < REQUIREMENT_KEYS; id++) {
		try_alone(id, NULL);
		CU_ASSERT_FALSE(finding_is_met(report.findings[id].result));
	}
}

static bool is_served(const char *name)
{
	for (size_t i = 0; i < report.served_count; i++)
		if (strcmp(report.served[i], name) == 0)
			return true;
	return false;
}

static void fail_x25519(struct capabilities *found, CK_MECHANISM_TYPE generation)
{
	size_t count;
	const struct trial_key *keys = trial_keys(&count);
	for (size_t i = 0; i < count; i++)
		if (keys[i].generation == generation && strcmp(keys[i].name, "X25519") == 0)
			found->shortfalls[i].why = CKR_CURVE_NOT_SUPPORTED;
}

static void curve_is_served_if_one_of_its_key_types_works(void)
{
	Craton__MechanismInfo offered[] = { { .type = CKM_EC_EDWARDS_KEY_PAIR_GEN },
		                            { .type = CKM_EC_MONTGOMERY_KEY_PAIR_GEN } };
	for (size_t first = 0; first < COUNT(offered); first++) {
		struct capabilities found = { .list = offered, .count = COUNT(offered) };
		fail_x25519(&found, offered[first].type);
		try_alone(REQUIREMENT_KEYS, &found);
		CU_ASSERT_TRUE(is_served("X25519"));

		fail_x25519(&found, offered[1 - first].type);
		try_alone(REQUIREMENT_KEYS, &found);
		CU_ASSERT_FALSE(is_served("X25519"));
	}
}

TESTS("backend: requirements", SAY(module_that_no_longer_loads_is_not_called),
      SAY(curve_is_served_if_one_of_its_key_types_works))
