/* The decisions of `craton key rotate --due`: two timers in every interleaving, and single cases.
 */
#include "tools/cli/key/period/period.h"
#include "tests/check.h"

#define MODEL_VERSIONS_MAX 4
#define MODEL_TIMERS 2

/* ---- a slot whose version 1 is due, and timers on hosts with separate escrow folders */

struct due_model {
	struct {
		enum version_state state;
		uint32_t number;
		size_t maker;
		bool is_gone;
	} versions[MODEL_VERSIONS_MAX];
	size_t count;
	bool has_escrow;

	struct due_model_timer {
		bool has_step, has_ended;
		enum version_action action;
		uint32_t goal;
		size_t target;
	} timers[MODEL_TIMERS];
};

static void decide_step(struct due_model *model, size_t timer)
{
	struct key_version list[MODEL_VERSIONS_MAX];
	struct key_versions versions = { .list = list, .renames = true };
	for (size_t i = 0; i < model->count; i++) {
		bool is_verified = !model->has_escrow || model->versions[i].maker == timer;
		if (!model->versions[i].is_gone)
			list[versions.count++] = (struct key_version){
				.handle = i,
				.number = model->versions[i].number,
				.state = model->versions[i].state,
				.is_renamed = model->versions[i].state == VERSION_OFF,
				.is_generated = true,
				.is_escrowed = model->has_escrow,
				.is_trusted = is_verified,
				.is_suitable = is_verified,
			};
	}

	const struct due_facts facts = { .is_due = version_find_newest(&versions)->number == 1,
		                         .backup_state = CK_CRATON_BACKUP_HAS };
	struct version_step step;
	bool proceeds = due_next(&versions, &facts, &step) == DUE_PROCEED;
	model->timers[timer] = (struct due_model_timer){
		.has_step = proceeds,
		.has_ended = !proceeds,
		.action = step.action,
		.goal = step.goal,
		.target = step.version ? step.version->handle : 0,
	};
}

static void advance_timer(struct due_model *model, size_t index)
{
	struct due_model_timer *timer = &model->timers[index];
	if (!timer->has_step) {
		decide_step(model, index);
		return;
	}

	timer->has_step = false;
	if (timer->action == VERSION_MAKE) {
		CU_ASSERT_FATAL(model->count < MODEL_VERSIONS_MAX);
		model->versions[model->count].number = timer->goal;
		model->versions[model->count++].maker = index;
	} else if (timer->action == VERSION_DESTROY) {
		CU_ASSERT_EQUAL_FATAL(model->versions[timer->target].state, VERSION_PENDING);
		model->versions[timer->target].is_gone = true;
	} else if (timer->action == VERSION_SWITCH_ON) {
		model->versions[timer->target].state = VERSION_ON;
	} else {
		CU_ASSERT_EQUAL_FATAL(timer->action, VERSION_SWITCH_OFF);
		model->versions[timer->target].state = VERSION_OFF;
	}
}

static void check_one_new_version(const struct due_model *model)
{
	CU_ASSERT_EQUAL_FATAL(model->versions[0].state, VERSION_OFF);
	CU_ASSERT_EQUAL_FATAL(model->versions[1].state, VERSION_ON);
	for (size_t i = 0; i < model->count; i++)
		CU_ASSERT_EQUAL_FATAL(model->versions[i].is_gone, i > 1);
}

static void check_runs_after_kill(struct due_model model)
{
	for (size_t i = 0; i < MODEL_TIMERS; i++) {
		model.timers[i] = (struct due_model_timer){ .has_ended = false };
		while (!model.timers[i].has_ended)
			advance_timer(&model, i);
	}
	check_one_new_version(&model);
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the timers have steps */
static void explore_timers(const struct due_model *model)
{
	check_runs_after_kill(*model);
	if (model->timers[0].has_ended && model->timers[1].has_ended)
		check_one_new_version(model);

	for (size_t i = 0; i < MODEL_TIMERS; i++) {
		if (model->timers[i].has_ended)
			continue;

		struct due_model next = *model;
		advance_timer(&next, i);
		explore_timers(&next);
	}
}

static void two_timers_make_one_version_in_every_interleaving(void)
{
	struct due_model model = { .versions = { { .state = VERSION_ON, .number = 1 } },
		                   .count = 1 };
	explore_timers(&model);

	model.has_escrow = true;
	explore_timers(&model);
}

/* ---- single decisions */

static struct key_version case_list[2];
static struct key_versions case_versions;
static struct due_facts case_facts;

static void begin_with_due_key(void)
{
	case_list[0] =
		(struct key_version){ .state = VERSION_ON, .number = 2, .is_generated = true };
	case_versions = (struct key_versions){ .list = case_list, .count = 1, .renames = true };
	case_facts = (struct due_facts){ .is_due = true, .backup_state = CK_CRATON_BACKUP_HAS };
}

static void add_version(uint32_t number, enum version_state state)
{
	case_list[1] =
		(struct key_version){ .state = state, .number = number, .is_generated = true };
	case_versions.count = 2;
}

static enum due_verdict judge_case(void)
{
	struct version_step step;
	return due_next(&case_versions, &case_facts, &step);
}

static void due_key_waits_unless_a_backup_has_it(void)
{
	begin_with_due_key();
	CHECK_EQUAL(judge_case(), DUE_PROCEED);

	case_facts.backup_state = CK_CRATON_BACKUP_LACKS;
	CHECK_EQUAL(judge_case(), DUE_NO_BACKUP);
	case_facts.backup_state = CK_CRATON_BACKUP_OLDER;
	CHECK_EQUAL(judge_case(), DUE_PROCEED);
	case_facts.backup_state = CK_CRATON_BACKUP_UNKNOWN;
	CHECK_EQUAL(judge_case(), DUE_UNKNOWN_BACKUP);
}

static void timer_never_ends_an_escrow(void)
{
	begin_with_due_key();
	case_facts.escrow_obstacle = DUE_NEEDS_ESCROW;
	CHECK_EQUAL(judge_case(), DUE_PROCEED);
	case_list[0].is_escrowed = true;
	CHECK_EQUAL(judge_case(), DUE_NEEDS_ESCROW);
	case_facts.escrow_obstacle = DUE_PROCEED;
	CHECK_EQUAL(judge_case(), DUE_PROCEED);

	/* A rotation with `--escrow none` has left this version. */
	add_version(3, VERSION_PENDING);
	case_list[1].is_trusted = true;
	CHECK_EQUAL(judge_case(), DUE_OTHER_RUN);
}

static void timer_leaves_keys_whose_applications_would_break(void)
{
	begin_with_due_key();
	case_versions.renames = false;
	CHECK_EQUAL(judge_case(), DUE_SHARED_LABEL);
	add_version(1, VERSION_OFF);
	CHECK_EQUAL(judge_case(), DUE_PROCEED);

	begin_with_due_key();
	case_list[0].is_generated = false;
	case_list[0].is_extractable = true;
	CHECK_EQUAL(judge_case(), DUE_EXTRACTABLE);
	case_list[0].number = 0;
	CHECK_EQUAL(judge_case(), DUE_FOREIGN_KEY);
}

static void retired_key_gets_no_version(void)
{
	begin_with_due_key();
	case_list[0].state = VERSION_OFF;
	CHECK_EQUAL(judge_case(), DUE_SETTLED);
}

static void absurd_periods_are_refused(void)
{
	static const char *const texts[] = { "",   "0",      "0d",
		                             "90", "-1d",    "1.5d",
		                             "1y", "36501d", "99999999999999999999d" };
	struct complaint complaint;
	uint64_t period_s;
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		CHECK_EQUAL(period_parse(texts[i], &period_s, &complaint), ERR_CONFIG);

	CHECK_EQUAL(period_parse("36500d", &period_s, &complaint), ERR_OK);
	CHECK_EQUAL(period_s, KEY_PERIOD_S_MAX);
}

TESTS("cli key_due", SAY(two_timers_make_one_version_in_every_interleaving),
      SAY(due_key_waits_unless_a_backup_has_it), SAY(timer_never_ends_an_escrow),
      SAY(timer_leaves_keys_whose_applications_would_break), SAY(retired_key_gets_no_version),
      SAY(absurd_periods_are_refused))
