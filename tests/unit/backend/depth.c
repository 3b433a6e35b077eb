/* The limit on one client's calls, beside a model of a token under a load that never ends. */
#include "backend/queue/depth.h"
#include "tests/check.h"

#define SESSIONS 16
#define CALL_US 10000

/* A token that works on `parallel` calls at once. Further calls queue inside it. */
struct token_model {
	struct call_depth depth;
	size_t parallel;
	int64_t call_us, now_us;

	/* The number of callers, if that is less than SESSIONS. */
	size_t threads;

	/* The calls in the token, as a ring by their number. */
	struct depth_call calls[SESSIONS];
	size_t begun, ended;
};

static void begin_call(struct token_model *model)
{
	int64_t start_us = model->now_us;
	if (model->begun - model->ended >= model->parallel)
		start_us = model->calls[(model->begun - model->parallel) % SESSIONS].ended_us;

	model->calls[model->begun++ % SESSIONS] = (struct depth_call){
		.begun_us = model->now_us,
		.ended_us = start_us + model->call_us,
		.has_waiters = true,
	};
	depth_enter(&model->depth, model->now_us);
}

/* Ends `count` calls. Returns the mean number of calls that were in the token. */
static size_t run_calls(struct token_model *model, size_t count)
{
	size_t sum = 0;
	for (size_t i = 0; i < count; i++) {
		size_t limit = depth_get_limit(&model->depth, model->now_us);
		size_t threads = model->threads ? model->threads : SESSIONS;
		while (model->depth.inside < limit && model->depth.inside < threads)
			begin_call(model);
		sum += model->depth.inside;

		struct depth_call *call = &model->calls[model->ended++ % SESSIONS];
		if (call->ended_us < model->now_us)
			call->ended_us = model->now_us;
		model->now_us = call->ended_us;
		depth_leave(&model->depth, call);
	}
	return sum / count;
}

static struct token_model make_warm_model(size_t parallel, int64_t call_us)
{
	struct token_model model = { .parallel = parallel, .call_us = call_us };
	begin_call(&model);
	depth_leave(&model.depth, &model.calls[model.ended++]);
	model.now_us = call_us;

	run_calls(&model, 200);
	return model;
}

/* Returns the share of the token's time for which it works during many calls, in percent. */
static int64_t measure_use(struct token_model *model)
{
	const int64_t count = 10000, begun_us = model->now_us;
	run_calls(model, (size_t)count);
	return 100 * count * model->call_us / (int64_t)model->parallel / (model->now_us - begun_us);
}

static void narrow_token_keeps_its_pace_with_few_calls(void)
{
	for (size_t parallel = 1; parallel <= 4; parallel++) {
		struct token_model model = make_warm_model(parallel, CALL_US);
		CU_ASSERT(run_calls(&model, 10 * (size_t)DEPTH_AGE_CALLS) <= 2 * parallel);
		CU_ASSERT(measure_use(&model) >= 95);
	}
}

static void failed_limits_cost_a_partly_parallel_token_little(void)
{
	for (size_t parallel = 2; parallel < SESSIONS; parallel++) {
		for (int64_t call_us = CALL_US / 5; call_us <= 1000000; call_us *= 2) {
			struct token_model model = make_warm_model(parallel, call_us);
			CU_ASSERT(measure_use(&model) >= 95);

			model.depth.shared_until_us = INT64_MAX;
			CU_ASSERT(measure_use(&model) >= 87);
		}
	}
}

static void parallel_or_fast_token_gets_no_limit(void)
{
	struct token_model parallel = make_warm_model(SESSIONS, CALL_US);
	struct token_model fast = make_warm_model(1, DEPTH_PACE_MIN_US - 1);
	CHECK_EQUAL(run_calls(&parallel, 1000), SESSIONS);
	CHECK_EQUAL(run_calls(&fast, 1000), SESSIONS);
}

static void limit_is_one_while_processes_compete(void)
{
	struct token_model model = make_warm_model(1, CALL_US);
	depth_note_process(&model.depth, 1, model.now_us);
	depth_note_process(&model.depth, 1, model.now_us);
	CHECK_EQUAL(depth_get_limit(&model.depth, model.now_us), 2);

	depth_note_process(&model.depth, 2, model.now_us);
	CHECK_EQUAL(depth_get_limit(&model.depth, model.now_us), 1);
	CHECK_EQUAL(depth_get_limit(&model.depth, model.now_us + DEPTH_SHARED_US), 2);
}

static void limit_is_lifted_when_the_work_becomes_parallel(void)
{
	static const int64_t calls_us[] = { CALL_US / 2, CALL_US, 2 * (int64_t)CALL_US,
		                            10 * (int64_t)CALL_US };
	for (size_t i = 0; i < sizeof calls_us / sizeof *calls_us; i++) {
		struct token_model model = make_warm_model(1, CALL_US);
		model.parallel = SESSIONS;
		model.call_us = calls_us[i];

		run_calls(&model, DEPTH_AGE_CALLS);
		CU_ASSERT(measure_use(&model) >= 95);
	}
}

static void one_very_short_call_costs_a_parallel_token_little(void)
{
	struct token_model model = { .parallel = SESSIONS, .call_us = CALL_US / 100 };
	begin_call(&model);
	model.call_us = CALL_US;
	CU_ASSERT(measure_use(&model) >= 95);
}

static void limit_returns_soon_after_a_pause_has_spoilt_its_trial(void)
{
	struct token_model model = { .parallel = 1, .call_us = CALL_US };
	while (!model.depth.limit)
		run_calls(&model, 1);

	model.call_us = 100 * (int64_t)CALL_US;
	while (model.depth.inside > 1)
		run_calls(&model, 1);
	run_calls(&model, 1);
	model.call_us = CALL_US;
	run_calls(&model, 2);
	CHECK_EQUAL(model.depth.limit, 0);

	run_calls(&model, 2 * (size_t)DEPTH_TRIAL_CALLS);
	CHECK_EQUAL(run_calls(&model, 500), 2);
}

static void light_load_sets_no_limit_for_a_heavy_one(void)
{
	struct token_model model = { .parallel = SESSIONS, .call_us = 1, .threads = 2 };
	begin_call(&model);
	model.call_us = CALL_US;
	run_calls(&model, 200);
	CHECK_EQUAL(model.depth.limit, 0);
}

static void pause_does_not_make_a_fast_token_seem_slow(void)
{
	struct token_model model = make_warm_model(1, DEPTH_PACE_MIN_US / 5);
	model.call_us = 50000;
	run_calls(&model, 1);

	model.call_us = DEPTH_PACE_MIN_US / 5;
	size_t limits = 0;
	for (int i = 0; i < 2000; i++) {
		run_calls(&model, 1);
		limits += model.depth.limit;
	}
	CHECK_EQUAL(limits, 0);
}

static void limit_returns_each_time_that_the_token_has_become_slower(void)
{
	struct token_model model = make_warm_model(1, CALL_US);
	for (int i = 0; i < 8; i++) {
		model.call_us *= 3;
		run_calls(&model, DEPTH_TRIAL_CALLS);
		CHECK_EQUAL(run_calls(&model, DEPTH_TRIAL_CALLS), 2);
	}
}

/* Slower work looks like a cost of the limit, but a higher limit would not make it faster. */
static void slightly_slower_work_lifts_the_limit_only_for_one_measurement(void)
{
	for (int64_t percent = 115; percent <= 200; percent += 5) {
		struct token_model model = make_warm_model(1, CALL_US);
		model.depth.shared_until_us = INT64_MAX;
		model.call_us = CALL_US * percent / 100;

		size_t calls_beyond_one = 0;
		for (int i = 0; i < DEPTH_AGE_CALLS / 2; i++) {
			run_calls(&model, 1);
			calls_beyond_one += model.depth.limit != 1;
		}
		CU_ASSERT(calls_beyond_one <= SESSIONS);
	}
}

/* A parallel token on which the least limit has failed many times. */
static struct token_model make_model_in_backoff(void)
{
	struct token_model model = { .parallel = SESSIONS, .call_us = 1 };
	begin_call(&model);
	model.call_us = 10 * (int64_t)CALL_US;
	for (int i = 0; i < 10000 && model.depth.backoff_left < 2000; i++)
		run_calls(&model, 1);

	run_calls(&model, 200);
	CU_ASSERT(model.depth.backoff_left > 1500);
	return model;
}

static void backoff_ends_only_with_a_very_different_pace(void)
{
	struct token_model similar = make_model_in_backoff();
	similar.call_us *= 2;
	CHECK_EQUAL(run_calls(&similar, 500), SESSIONS);
	CU_ASSERT(similar.depth.backoff_left > 1000);

	struct token_model slower = make_model_in_backoff();
	slower.parallel = 1;
	run_calls(&slower, DEPTH_TRIAL_CALLS);
	CHECK_EQUAL(run_calls(&slower, DEPTH_TRIAL_CALLS), 2);

	struct token_model faster = make_model_in_backoff();
	faster.parallel = 1;
	faster.call_us = CALL_US / 10;
	run_calls(&faster, 500);
	CHECK_EQUAL(run_calls(&faster, DEPTH_TRIAL_CALLS), 2);
}

TESTS("backend: depth", SAY(backoff_ends_only_with_a_very_different_pace),
      SAY(narrow_token_keeps_its_pace_with_few_calls), SAY(parallel_or_fast_token_gets_no_limit),
      SAY(limit_is_one_while_processes_compete),
      SAY(limit_is_lifted_when_the_work_becomes_parallel),
      SAY(one_very_short_call_costs_a_parallel_token_little),
      SAY(limit_returns_soon_after_a_pause_has_spoilt_its_trial),
      SAY(pause_does_not_make_a_fast_token_seem_slow),
      SAY(limit_returns_each_time_that_the_token_has_become_slower),
      SAY(slightly_slower_work_lifts_the_limit_only_for_one_measurement),
      SAY(failed_limits_cost_a_partly_parallel_token_little),
      SAY(light_load_sets_no_limit_for_a_heavy_one))
