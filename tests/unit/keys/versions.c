/* The protocol of versions in every interleaving, and its single decisions. */
#include "tools/keys/version.h"
#include "tests/check.h"
#include <stdlib.h>

/* ---- a model of a slot and of the runs that work on it. A run that is never scheduled again has
 * crashed. */

#define OBJECTS_MAX 8
#define RUNS_MAX 3
#define SEEN_SIZE (1u << 18)

enum phase { PHASE_SEARCH, PHASE_READ, PHASE_ACT, PHASE_END };

struct model_object {
	uint8_t number, state, maker, was_on, is_gone; /* maker: 1 + the run's index, or 0 */
	uint8_t is_planted;                            /* it looks like an escrowed version */
};

struct model_run {
	uint8_t is_rotation, escrow, goal, phase;
	uint8_t has_searched, found_first;
	uint8_t unread, found, states[OBJECTS_MAX]; /* the first two are sets of objects */
	uint8_t action, target;
};

struct model {
	struct model_object objects[OBJECTS_MAX];
	struct model_run runs[RUNS_MAX + 1]; /* the last one repairs what crashed runs have left */
	uint8_t object_count, run_count, reads_singly;
};

static uint64_t seen[SEEN_SIZE];
static size_t state_count, end_count;

static size_t count_objects(const struct model *model, enum version_state state)
{
	size_t count = 0;
	for (size_t i = 0; i < model->object_count; i++)
		count += !model->objects[i].is_gone && model->objects[i].state == state;
	return count;
}

/* -1: no version wraps. */
static int find_newest_number(const struct model *model)
{
	int newest = -1;
	for (size_t i = 0; i < model->object_count; i++)
		if (model->objects[i].state == VERSION_ON && model->objects[i].number > newest)
			newest = model->objects[i].number;
	return newest;
}

static struct model_run restart_run(const struct model_run *run)
{
	return (struct model_run){ run->is_rotation,  run->escrow,      run->goal,  PHASE_SEARCH,
		                   run->has_searched, run->found_first, .action = 0 };
}

static void decide_step(struct model *model, size_t index)
{
	static struct key_version list[OBJECTS_MAX];
	struct model_run *run = &model->runs[index];
	struct key_versions versions = { .list = list };
	for (size_t i = 0; i < model->object_count; i++) {
		const struct model_object *object = &model->objects[i];
		struct key_version *version = &list[versions.count];
		if (!(run->found & 1u << i))
			continue;
		version->handle = i;
		version->number = object->number;
		version->state = run->states[i];
		version->is_generated = object->number > 0;
		version->is_escrowed = object->is_planted ||
		                       (object->maker &&
		                        model->runs[object->maker - 1].escrow == ESCROW_WANTED);
		version->is_own = object->maker == index + 1;
		version->is_suitable = version->is_own || run->escrow != ESCROW_WANTED;
		version->is_trusted = !version->is_escrowed ||
		                      (run->has_searched && !(run->found_first & 1u << i));
		versions.count++;
	}
	struct version_step step = version_next(
		&(struct version_run){ run->is_rotation, run->escrow, run->goal }, &versions);
	*run = (struct model_run){ run->is_rotation,
		                   run->escrow,
		                   (uint8_t)step.goal,
		                   step.action >= VERSION_DONE ? PHASE_END : PHASE_ACT,
		                   true,
		                   run->has_searched ? run->found_first : run->found,
		                   .action = (uint8_t)step.action,
		                   .target = step.version ? (uint8_t)step.version->handle : 0 };
}

static void read_object(struct model *model, struct model_run *run)
{
	int i = __builtin_ctz(run->unread);
	run->unread &= (uint8_t)(run->unread - 1);
	run->states[i] = model->objects[i].state;
	if (model->objects[i].is_gone)
		*run = restart_run(run);
}

static void perform_action(struct model *model, size_t index)
{
	struct model_run *run = &model->runs[index];
	struct model_object *target = &model->objects[run->target];
	if (run->action == VERSION_MAKE) {
		CU_ASSERT_FATAL(model->object_count < OBJECTS_MAX);
		model->objects[model->object_count++] = (struct model_object){
			.number = run->goal, .state = VERSION_PENDING, .maker = (uint8_t)(index + 1)
		};
	} else if (run->action == VERSION_DESTROY) {
		target->is_gone = true;
	} else if (run->action == VERSION_ABANDON) {
		target->state = target->state == VERSION_PENDING ? VERSION_UNUSED : target->state;
	} else {
		target->state = run->action == VERSION_SWITCH_ON ? VERSION_ON : VERSION_OFF;
		target->was_on = true;
	}
	*run = restart_run(run);
}

static void advance_run(struct model *model, size_t index)
{
	struct model_run *run = &model->runs[index];
	if (run->phase == PHASE_ACT) {
		perform_action(model, index);
		return;
	}
	if (run->phase == PHASE_SEARCH) {
		for (size_t i = 0; i < model->object_count; i++)
			run->found |= (uint8_t)(!model->objects[i].is_gone << i);
		run->unread = run->found;
		run->phase = PHASE_READ;
	} else {
		read_object(model, run);
	}
	while (run->unread && !model->reads_singly)
		read_object(model, run);
	if (run->phase == PHASE_READ && !run->unread)
		decide_step(model, index);
}

static void check_safety(const struct model *model)
{
	unsigned used_numbers = 0;
	for (const struct model_object *object = model->objects;
	     object < model->objects + model->object_count; object++) {
		if (object->was_on && (object->is_gone || used_numbers & 1u << object->number))
			CU_FAIL_FATAL("a version that was on is destroyed, or shares its number");
		if (object->was_on && object->is_planted)
			CU_FAIL_FATAL("a planted version was switched on");
		used_numbers |= (unsigned)object->was_on << object->number;
	}
}

static void check_repair(struct model model)
{
	int before = find_newest_number(&model);
	/* an escrowed version is not adopted, and a version that is off has had a successor */
	bool may_skip = false;
	for (size_t i = 0; i < model.run_count; i++)
		may_skip |= model.runs[i].escrow == ESCROW_WANTED || model.reads_singly;
	model.reads_singly = false;
	model.runs[RUNS_MAX] = (struct model_run){ .is_rotation = before >= 0,
		                                   .escrow = ESCROW_DROPPED };
	while (model.runs[RUNS_MAX].phase != PHASE_END)
		advance_run(&model, RUNS_MAX);
	check_safety(&model);
	CU_ASSERT_EQUAL_FATAL(count_objects(&model, VERSION_PENDING), 0);
	CU_ASSERT_EQUAL_FATAL(count_objects(&model, VERSION_ON), 1);
	CU_ASSERT_FATAL(find_newest_number(&model) > before);
	if (!may_skip)
		CU_ASSERT_EQUAL_FATAL(find_newest_number(&model), before < 0 ? 1 : before + 1);
}

static void check_end(const struct model *model)
{
	size_t creations = 0, successes = 0, refusals = 0;
	for (size_t i = 0; i < model->run_count; i++) {
		const struct model_run *run = &model->runs[i];
		const struct model_object *result = &model->objects[run->target];
		refusals += run->action == VERSION_NEEDS_ESCROW;
		creations += !run->is_rotation;
		successes += !run->is_rotation && run->action == VERSION_DONE;
		if (run->is_rotation && run->action == VERSION_DONE)
			CU_ASSERT_FATAL(result->was_on && run->target > 0 &&
			                (run->escrow != ESCROW_WANTED || result->maker == i + 1));
		if (run->is_rotation && run->action != VERSION_DONE)
			CU_ASSERT_FATAL(run->action == VERSION_NEEDS_ESCROW &&
			                run->escrow == ESCROW_UNSAID);
	}
	CU_ASSERT_EQUAL_FATAL(successes, creations > 0);
	/* a refused run is repeated, and check_repair covers that */
	CU_ASSERT_FATAL(count_objects(model, VERSION_PENDING) <= refusals);
	CU_ASSERT_EQUAL_FATAL(count_objects(model, VERSION_ON), 1);
	end_count++;
}

/* False if these bytes were added before. */
static bool add_seen(const void *data, size_t size)
{
	uint64_t hash = 0xcbf29ce484222325; /* FNV-1a */
	for (size_t i = 0; i < size; i++)
		hash = (hash ^ ((const uint8_t *)data)[i]) * 0x100000001b3;
	size_t at = (hash >> 32) % SEEN_SIZE;
	while (seen[at] && seen[at] != hash)
		at = (at + 1) % SEEN_SIZE;
	if (seen[at])
		return false;
	if (++state_count > SEEN_SIZE / 2)
		CU_FAIL_FATAL("too many states");
	seen[at] = hash;
	return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the runs have steps */
static void explore_from(const struct model *model)
{
	bool has_ended = true;
	if (!add_seen(model, sizeof *model))
		return;
	check_safety(model);
	if (add_seen(model->objects, sizeof model->objects))
		check_repair(*model);
	for (size_t i = 0; i < model->run_count; i++) {
		struct model next = *model;
		if (model->runs[i].phase == PHASE_END)
			continue;
		has_ended = false;
		advance_run(&next, i);
		if (find_newest_number(&next) < find_newest_number(model))
			CU_FAIL_FATAL("the newest version went back, or none wraps");
		explore_from(&next);
	}
	if (has_ended)
		check_end(model);
}

static void explore_model(struct model model)
{
	memset(seen, 0, sizeof seen);
	state_count = end_count = 0;
	explore_from(&model);
	CU_ASSERT(end_count > 1);
}

#define ROTATION(escrow_) { .is_rotation = true, .escrow = (escrow_) }
#define IN_USE(number_) \
	.objects = { { .number = (number_), .state = VERSION_ON, .was_on = true } }, \
	.object_count = 1

static void three_rotations_leave_one_newest_version(void)
{
	explore_model((struct model){ IN_USE(1),
	                              .runs = { ROTATION(ESCROW_UNSAID), ROTATION(ESCROW_UNSAID),
	                                        ROTATION(ESCROW_UNSAID) },
	                              .run_count = 3 });
}

static void rotations_are_safe_when_versions_change_during_a_search(void)
{
	explore_model((struct model){ IN_USE(0),
	                              .runs = { ROTATION(ESCROW_UNSAID), ROTATION(ESCROW_UNSAID) },
	                              .run_count = 2, .reads_singly = true });
}

static void rotation_with_escrow_ends_with_its_own_file(void)
{
	explore_model((struct model){ IN_USE(1),
	                              .runs = { ROTATION(ESCROW_WANTED), ROTATION(ESCROW_WANTED) },
	                              .run_count = 2, .reads_singly = true });
	explore_model((struct model){ IN_USE(1),
	                              .runs = { ROTATION(ESCROW_WANTED), ROTATION(ESCROW_UNSAID) },
	                              .run_count = 2, .reads_singly = true });
}

static void rotations_never_switch_a_planted_version_on(void)
{
	struct model model = { IN_USE(1),
		               .runs = { ROTATION(ESCROW_UNSAID), ROTATION(ESCROW_WANTED) },
		               .run_count = 2, .reads_singly = true };
	model.objects[model.object_count++] =
		(struct model_object){ .number = 2, .state = VERSION_PENDING, .is_planted = true };
	explore_model(model);
}

static void one_of_several_creations_succeeds(void)
{
	explore_model((struct model){ .run_count = 3 });
	explore_model((struct model){ .run_count = 2, .reads_singly = true });
}

/* ---- single decisions */

#define GENERATED(number_, state_, ...) \
	{ .state = VERSION_##state_, \
	  .number = (number_), \
	  .is_generated = true, \
	  .is_suitable = true, \
	  __VA_ARGS__ }
#define IMPORTED(number_, state_, ...) \
	{ .state = VERSION_##state_, .number = (number_), .is_suitable = true, __VA_ARGS__ }
#define LIST(...) \
	(struct key_version[]) \
	{ \
		__VA_ARGS__ \
	}
#define VERSIONS(...) \
	(&(struct key_versions){ .list = LIST(__VA_ARGS__), \
	                         .count = sizeof(LIST(__VA_ARGS__)) / \
	                                  sizeof(struct key_version) })

static struct version_step plan_rotation(enum escrow_choice escrow, uint32_t goal,
                                         const struct key_versions *versions)
{
	return version_next(&(struct version_run){ true, escrow, goal }, versions);
}

static uint32_t find_next_number(const struct key_versions *versions)
{
	struct version_step step = plan_rotation(ESCROW_DROPPED, 0, versions);
	return step.action == VERSION_MAKE ? step.goal : 0;
}

static void rotation_keeps_the_escrow_unless_told(void)
{
	const struct key_versions *versions = VERSIONS(GENERATED(1, ON, .is_escrowed = true),
	                                               GENERATED(2, PENDING, .is_trusted = true));
	CHECK_EQUAL(plan_rotation(ESCROW_UNSAID, 0, versions).action, VERSION_NEEDS_ESCROW);
	CHECK_EQUAL(plan_rotation(ESCROW_DROPPED, 0, versions).action, VERSION_SWITCH_ON);
}

/* An undeleted version may share its number with a later one. */
static void rotation_destroys_no_version_that_had_a_use(void)
{
	struct key_versions *versions = VERSIONS(IMPORTED(0, ON, .is_fixed = true),
	                                         GENERATED(2, OFF), GENERATED(2, OFF),
	                                         GENERATED(3, ON));
	CHECK_EQUAL(plan_rotation(ESCROW_UNSAID, 3, versions).action, VERSION_DONE);
	versions->list[3].number = UINT32_MAX;
	CHECK_EQUAL(plan_rotation(ESCROW_UNSAID, 0, versions).action, VERSION_EXHAUSTED);
}

static void number_of_a_destroyed_version_is_not_given_again(void)
{
	struct key_versions *versions = VERSIONS(GENERATED(1, OFF));
	CHECK_EQUAL(find_next_number(versions), 3);
	versions->last_number = 7;
	CHECK_EQUAL(find_next_number(versions), 8);
	CHECK_EQUAL(find_next_number(VERSIONS(GENERATED(1, OFF, .is_retired = true))), 2);
	CHECK_EQUAL(find_next_number(
			    VERSIONS(GENERATED(1, ON), GENERATED(2, UNUSED), IMPORTED(3, OFF))),
	            4);
	CHECK_EQUAL(find_next_number(VERSIONS(IMPORTED(5, OFF))), 6);
}

static void planted_objects_neither_use_up_the_numbers_nor_stop_a_rotation(void)
{
	struct key_versions *versions = VERSIONS(GENERATED(1, ON),
	                                         IMPORTED(UINT32_MAX, ON, .is_fixed = true));
	versions->last_number = UINT32_MAX;
	CHECK_EQUAL(find_next_number(versions), 2);
	CHECK_EQUAL(find_next_number(VERSIONS(IMPORTED(1, ON), IMPORTED(UINT32_MAX, ON))), 2);
	CHECK_EQUAL(plan_rotation(ESCROW_UNSAID, 0,
	                          VERSIONS(GENERATED(1, ON),
	                                   GENERATED(UINT32_MAX, PENDING, .is_trusted = true)))
	                    .action,
	            VERSION_ABANDON);
	CHECK_EQUAL(plan_rotation(
			    ESCROW_UNSAID, 0,
			    VERSIONS(GENERATED(1, ON), GENERATED(1, PENDING, .is_permanent = true)))
	                    .action,
	            VERSION_ABANDON);
}

static void imported_key_wraps_only_alone_and_before_any_generated_version(void)
{
	const struct key_versions *versions = VERSIONS(GENERATED(1, ON), IMPORTED(9, ON));
	CU_ASSERT_PTR_EQUAL(version_find_newest(versions), &versions->list[0]);
	CU_ASSERT_PTR_EQUAL(version_find_superseded(versions), &versions->list[1]);
	versions = VERSIONS(IMPORTED(1, ON), GENERATED(2, PENDING));
	CU_ASSERT_PTR_EQUAL(version_find_newest(versions), &versions->list[0]);
	CU_ASSERT_PTR_NULL(version_find_newest(VERSIONS(GENERATED(1, OFF), IMPORTED(9, ON))));
	CU_ASSERT_PTR_NULL(version_find_newest(VERSIONS(IMPORTED(1, ON), IMPORTED(9, ON))));
}

static void later_key_with_the_same_number_does_not_take_over(void)
{
	const struct key_versions *versions = VERSIONS(GENERATED(2, ON), GENERATED(2, ON));
	CU_ASSERT_PTR_EQUAL(version_find_newest(versions), &versions->list[0]);
	CU_ASSERT_PTR_EQUAL(version_find_superseded(versions), &versions->list[1]);
}

static void added_version_lifts_no_limit(void)
{
	struct key_mechanisms limits = version_find_limits(
		VERSIONS(GENERATED(1, OFF, .mechanisms = { 2, { 10, 11 } }), GENERATED(2, OFF),
	                 GENERATED(3, ON, .mechanisms = { 2, { 11, 12 } }),
	                 GENERATED(4, ON, .mechanisms = { 1, { 13 } })));
	CHECK_EQUAL(limits.count, 1);
	CHECK_EQUAL(limits.list[0], 11);
	CU_ASSERT_FALSE(key_mechanisms_within(&(struct key_mechanisms){ .count = 0 }, &limits));
	CU_ASSERT_TRUE(key_mechanisms_within(&limits, &(struct key_mechanisms){ .count = 0 }));
}

TESTS("keys versions", SAY(three_rotations_leave_one_newest_version),
      SAY(rotations_are_safe_when_versions_change_during_a_search),
      SAY(rotation_with_escrow_ends_with_its_own_file),
      SAY(rotations_never_switch_a_planted_version_on), SAY(one_of_several_creations_succeeds),
      SAY(rotation_keeps_the_escrow_unless_told), SAY(rotation_destroys_no_version_that_had_a_use),
      SAY(number_of_a_destroyed_version_is_not_given_again),
      SAY(planted_objects_neither_use_up_the_numbers_nor_stop_a_rotation),
      SAY(imported_key_wraps_only_alone_and_before_any_generated_version),
      SAY(later_key_with_the_same_number_does_not_take_over), SAY(added_version_lifts_no_limit))
