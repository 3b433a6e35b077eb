/* The survey in a worker, whose module crashes, hangs or is killed at one mechanism. That process
 * is this program, too: its token is the same. */
#include "backend/domain/domain_private.h"
#include "backend/survey/survey_worker.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/backend/house.h"
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* what happens at TROUBLED, in the other process: a word of act() */
#define TROUBLE "CRATON_TEST_TROUBLE"
#define TROUBLED CKM_DSA /* which one kind of key has, and that has others */

static void act(const char *trouble)
{
	signal(SIGSEGV, SIG_DFL); /* sanitizers make a report of it */
	if (strcmp(trouble, "crash") == 0)
		raise(SIGSEGV);
	if (strcmp(trouble, "exit") == 0)
		_exit(3);
	if (strcmp(trouble, "kill") == 0)
		raise(SIGKILL);
	while (strcmp(trouble, "hang") == 0)
		pause();
}

static CK_FUNCTION_LIST real;

static CK_RV begin_signing(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	const char *trouble = mechanism->mechanism == TROUBLED ? getenv(TROUBLE) : NULL;
	if (trouble)
		act(trouble);
	return real.C_SignInit(session, mechanism, key);
}

CK_FUNCTION_LIST *__real_p11_kit_module_load(const char *path, int flags);
CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags);
CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags)
{
	CK_FUNCTION_LIST *p11 = __real_p11_kit_module_load(path, flags);
	if (p11 && p11->C_SignInit != begin_signing) {
		real = *p11;
		p11->C_SignInit = begin_signing;
	}
	return p11;
}

__attribute__((constructor)) static void become_worker(int argc, char **argv)
{
	if (survey_is_worker(argc, argv))
		exit(survey_worker_main());
}

/* ---- this process */

static struct house house;
static struct token_config config;
static struct survey_settings wishes;
static struct capabilities expected; /* what this process finds */
static bool is_unwanted;

static bool is_wanted(void *context)
{
	(void)context;
	return !is_unwanted;
}

/* Time passes only in the step that hangs, however long the others take. */
static void pass_time_there(void *context, const struct survey_progress *progress)
{
	(void)context;
	stepped_clock_expire_waits(progress->step.mechanism == TROUBLED);
}

/* Ends the process while it is at the mechanism. */
static void stop_there(void *context, const struct survey_progress *progress)
{
	pass_time_there(context, progress);
	is_unwanted = progress->step.mechanism == TROUBLED;
}

static void hear_nothing(void *context, const struct survey_progress *progress)
{
	(void)context, (void)progress;
}

static void begin(const char *trouble)
{
	setenv(TROUBLE, trouble, 1);
	is_unwanted = false;
	wishes = (struct survey_settings){ 0 };
}

static void set_up(void)
{
	house_open(&house, 1);
	config = softhsm_config(&house.softhsm, 0);
	unsetenv(TROUBLE);
	CU_ASSERT_EQUAL_FATAL(survey_token(house.domains[0], NULL, &expected), ERR_OK);
	token_shut(house.tokens[0]);
	CU_ASSERT_EQUAL_FATAL(token_stop(house.tokens[0]), ERR_OK);
}

static enum err run(void (*tell)(void *context, const struct survey_progress *progress),
                    struct capabilities *out, struct complaint *why)
{
	const struct survey_job job = {
		.token = &config, .settings = &wishes, .is_wanted = is_wanted, .tell = tell
	};
	enum err err = survey_run(&job, out, why);
	stepped_clock_expire_waits(false);
	return err;
}

static bool is_same(const Craton__MechanismInfo *a, const Craton__MechanismInfo *b)
{
	return b && a->flags == b->flags && a->key_size_min == b->key_size_min &&
	       a->key_size_max == b->key_size_max;
}

/* All that is expected, and TROUBLED only if it `works`. */
static void is_found(const struct capabilities *found, bool works)
{
	for (size_t i = 0; i < expected.count; i++) {
		const Craton__MechanismInfo *info = &expected.list[i];
		if (info->type != TROUBLED || works)
			CU_ASSERT_TRUE(is_same(info, capabilities_find(found, info->type)));
	}
	CU_ASSERT_EQUAL(found->sample_count, expected.sample_count);
	CU_ASSERT_EQUAL(found->count, expected.count - !works);
	CU_ASSERT_EQUAL(capabilities_find(found, TROUBLED) != NULL, works);
}

static void another_process_finds_what_this_one_does(void)
{
	struct capabilities found = { 0 };
	struct complaint why = { "" };
	begin("none");
	CU_ASSERT_EQUAL_FATAL(run(hear_nothing, &found, &why), ERR_OK);
	is_found(&found, true);
	CU_ASSERT_EQUAL(found.exclusion_count, 0);
	capabilities_finish(&found);
}

static void excludes_one_step_at(const char *trouble)
{
	struct capabilities found = { 0 }, again = { 0 };
	struct complaint why = { "" };
	begin(trouble);
	wishes.limits_ms[TOKEN_WORK_SHORT] = 3000;
	CU_ASSERT_EQUAL_FATAL(
		run(strcmp(trouble, "hang") == 0 ? pass_time_there : hear_nothing, &found, &why),
		ERR_OK);
	is_found(&found, false);
	CU_ASSERT_EQUAL_FATAL(found.exclusion_count, 1);
	CU_ASSERT_EQUAL(found.exclusions[0].mechanism, TROUBLED);
	CU_ASSERT_EQUAL(found.exclusions[0].uses, CKF_SIGN | CKF_VERIFY);
	/* Remembered, it is not tried again: the process would end, and there would be another
	 * exclusion. */
	memcpy(again.exclusions, found.exclusions, sizeof again.exclusions);
	again.exclusion_count = 1;
	CU_ASSERT_EQUAL_FATAL(run(hear_nothing, &again, &why), ERR_OK);
	is_found(&again, false);
	CU_ASSERT_EQUAL(again.exclusion_count, 1);
	capabilities_finish(&found);
	capabilities_finish(&again);
}

static void crash_excludes_one_step(void)
{
	excludes_one_step_at("crash");
}

static void exit_of_the_module_excludes_one_step(void)
{
	excludes_one_step_at("exit");
}

static void hang_excludes_one_step(void)
{
	excludes_one_step_at("hang");
}

static void process_killed_from_outside_is_no_finding(void)
{
	struct capabilities found = { 0 };
	struct complaint why = { "" };
	begin("kill");
	CU_ASSERT_EQUAL(run(hear_nothing, &found, &why), ERR_TOKEN);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "signal 9"));
	CU_ASSERT_EQUAL(found.exclusion_count, 0);
	capabilities_finish(&found);
}

/* However long the step may take. */
static void unwanted_process_is_ended_at_once(void)
{
	struct capabilities found = { 0 };
	struct complaint why = { "" };
	begin("hang");
	CU_ASSERT_EQUAL(run(stop_there, &found, &why), ERR_CLOSED);
	CU_ASSERT_EQUAL(found.exclusion_count, 0);
	capabilities_finish(&found);
}

static void token_that_cannot_be_opened_is_a_failure(void)
{
	struct capabilities found = { 0 };
	struct complaint why = { "" };
	begin("none");
	config.uri = "pkcs11:token=missing";
	CU_ASSERT(run(hear_nothing, &found, &why) != ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "missing"));
	config.uri = house.softhsm.uris[0];
	capabilities_finish(&found);
}

static void mechanism_excluded_with_two_keys_is_excluded_with_all(void)
{
	struct capabilities found = {
		.exclusions = { { CKM_AES_CTR, CKF_ENCRYPT | CKF_DECRYPT, 1, 0 },
		                { CKM_AES_CTR, CKF_ENCRYPT | CKF_DECRYPT, 2, 0 },
		                { CKM_EC_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR, 1, 0 },
		                { CKM_EC_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR, 2, 0 } },
		.exclusion_count = 1,
	};
	const struct survey_step third = { CKM_AES_CTR, CKF_ENCRYPT | CKF_DECRYPT, 3, 0 },
				 other = { CKM_AES_CTR, CKF_SIGN, 1, 0 };
	CU_ASSERT_FALSE(capabilities_exclude(&found, &third));
	found.exclusion_count = 4;
	CU_ASSERT_TRUE(capabilities_exclude(&found, &third));
	CU_ASSERT_FALSE(capabilities_exclude(&found, &other));
	/* another question */
	CU_ASSERT_FALSE(capabilities_exclude(
		&found, &(struct survey_step){ CKM_AES_CTR, CKF_ENCRYPT | CKF_DECRYPT, 1, 7 }));
	/* another curve */
	CU_ASSERT_FALSE(capabilities_exclude(
		&found, &(struct survey_step){ CKM_EC_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR, 3, 0 }));
}

static void tear_down(void)
{
	capabilities_finish(&expected);
	house_close(&house);
}

TESTS_WITH("backend: survey_worker", set_up, tear_down,
           SAY(another_process_finds_what_this_one_does), SAY(crash_excludes_one_step),
           SAY(exit_of_the_module_excludes_one_step), SAY(hang_excludes_one_step),
           SAY(process_killed_from_outside_is_no_finding), SAY(unwanted_process_is_ended_at_once),
           SAY(token_that_cannot_be_opened_is_a_failure),
           SAY(mechanism_excluded_with_two_keys_is_excluded_with_all))
