/* The walk over the objects: it fills each member's window, and merges the windows by place. */
#include "common/messages/bytes.h"
#include "tools/cli/verify/verify_private.h"

static bool takes_part(const struct verify_member *member)
{
	return member->err == ERR_OK && !member->is_witness;
}

static uint64_t find_highest_index(const struct verify_run *run)
{
	uint64_t index = 0;
	for (size_t i = 0; i < run->count; i++)
		if (run->members[i].index > index)
			index = run->members[i].index;
	return index;
}

/* ---- one member's window */

static enum err fetch_page(struct verify_member *member, Craton__VerifyObjects *range,
                           uint64_t index_min, Craton__Reply **out)
{
	Craton__Request *request = REQUEST_FOR(verify_objects, range);
	range->is_destroyed = member->run->walks_destroyed;
	request->index_min = index_min;
	return verify_exchange(member, request, out);
}

static bool is_page_in_range(const Craton__VerifyPage *page, const Craton__VerifyObjects *range)
{
	uint64_t after = range->after;
	for (size_t i = 0; i < page->n_objects; i++) {
		const Craton__VerifiedObject *object = page->objects[i];
		if (object->place <= after ||
		    (unsigned)object->result > CRATON__VERIFY_RESULT__VERIFY_NOT_HELD)
			return false;
		after = object->place;
	}
	return after <= range->last && page->n_objects <= range->count_max &&
	       (page->n_objects || !page->more);
}

static enum err take_page(struct verify_member *member, const Craton__VerifyPage *page)
{
	for (size_t i = 0; i < page->n_objects; i++) {
		Craton__VerifiedObject *object = wire_copy(&page->objects[i]->base);
		if (!object)
			return complain(&member->complaint, ERR_NO_MEMORY, "out of memory");

		member->window[(member->first + member->count++) % VERIFY_WINDOW] = object;
		member->after = object->place;
	}

	member->has_more = page->more;
	return ERR_OK;
}

static enum err extend_window(struct verify_member *member)
{
	Craton__VerifyObjects range = CRATON__VERIFY_OBJECTS__INIT;
	range.after = member->after;
	range.last = member->run->last_place;
	range.count_max = (uint32_t)(VERIFY_WINDOW - member->count);

	Craton__Reply *reply = NULL;
	enum err err = fetch_page(member, &range, member->run->index_min, &reply);
	if (err == ERR_OK && !is_page_in_range(reply->verify_objects, &range))
		err = complain(&member->complaint, ERR_MALFORMED,
		               "%s: its list of objects does not match the request", member->name);
	if (err == ERR_OK)
		err = take_page(member, reply->verify_objects);

	reply_free(reply);
	return err;
}

/* Returns NULL unless the member's next result has this place. */
static Craton__VerifiedObject *peek_result(const struct verify_member *member, uint64_t place)
{
	Craton__VerifiedObject *object = member->count ? member->window[member->first] : NULL;
	return object && object->place == place ? object : NULL;
}

static void drop_result(struct verify_member *member)
{
	Craton__VerifiedObject *object = member->window[member->first];
	member->opened += object->result == CRATON__VERIFY_RESULT__VERIFY_OPENED;
	member->failed += object->result == CRATON__VERIFY_RESULT__VERIFY_FAILED;
	member->unsupported += object->result == CRATON__VERIFY_RESULT__VERIFY_UNSUPPORTED;

	craton__verified_object__free_unpacked(object, NULL);
	member->first = (member->first + 1) % VERIFY_WINDOW;
	member->count--;
}

/* ---- members that disagree */

static enum err look_for_doubted(struct verify_member *member)
{
	const Craton__VerifiedObject *doubted = member->run->doubted;
	Craton__VerifyObjects range = CRATON__VERIFY_OBJECTS__INIT;
	range.after = doubted->place - 1;
	range.last = doubted->place;
	range.count_max = 1;

	Craton__Reply *reply = NULL;
	enum err err = fetch_page(member, &range, find_highest_index(member->run), &reply);
	if (err == ERR_OK && reply->verify_objects->n_objects)
		member->has_doubted = verified_object_equal(doubted,
		                                            reply->verify_objects->objects[0]);

	reply_free(reply);
	return err;
}

/* Members answer at different moments. But if `object` is older than the walk, and `member` still
 * has it after all replies so far, then every member should have reported it. */
static bool confirm_difference(struct verify_run *run, struct verify_member *member,
                               const Craton__VerifiedObject *object)
{
	if (object->version > run->index_min || !takes_part(member))
		return false;

	run->doubted = object;
	member->has_doubted = false;
	member->step = look_for_doubted;
	verify_run_steps(run);
	return member->has_doubted;
}

/* ---- all windows */

/* Returns the lowest place that is not judged yet. Returns 0 if there is none, or if a member may
 * still report a lower one. */
static uint64_t find_next_place(const struct verify_run *run)
{
	uint64_t lowest = 0;
	for (size_t i = 0; i < run->count; i++) {
		const struct verify_member *member = &run->members[i];
		if (!member->count && member->has_more && takes_part(member))
			return 0;
		if (member->count && (!lowest || member->window[member->first]->place < lowest))
			lowest = member->window[member->first]->place;
	}
	return lowest;
}

/* The results that a member has sent before its error still count. */
static void judge_place(struct verify_run *run, uint64_t place)
{
	struct object_results results = { .is_complete = true };
	struct verify_member *members[MEMBERS_MAX];
	for (size_t i = 0; i < run->count; i++) {
		struct verify_member *member = &run->members[i];
		if (!takes_part(member) && !member->count) {
			results.is_complete &= member->is_witness;
			continue;
		}

		members[results.count] = member;
		results.names[results.count] = member->name;
		results.list[results.count++] = peek_result(member, place);
	}

	enum object_verdict verdict = object_results_judge(&results);
	size_t oldest = object_results_find_oldest(&results);
	if (!object_results_are_alike(&results) &&
	    confirm_difference(run, members[oldest], results.list[oldest]))
		verdict = OBJECT_DIFFERS;

	run->objects++;
	run->verdicts[verdict]++;
	if (verdict >= OBJECT_FAILS_ON_SOME)
		verify_report_object(run, &results, verdict);

	for (size_t i = 0; i < results.count; i++)
		if (results.list[i])
			drop_result(members[i]);
}

/* Returns false if no member has more objects. */
static bool extend_windows(struct verify_run *run)
{
	bool has_step = false;
	for (size_t i = 0; i < run->count; i++) {
		struct verify_member *member = &run->members[i];
		if (takes_part(member) && member->has_more && member->count < VERIFY_WINDOW) {
			member->step = extend_window;
			has_step = true;
		}
	}

	verify_run_steps(run);
	return has_step;
}

static void walk_objects(struct verify_run *run)
{
	run->index_min = find_highest_index(run);
	for (size_t i = 0; i < run->count; i++) {
		run->members[i].after = 0;
		run->members[i].has_more = true;
	}

	while (extend_windows(run)) {
		for (uint64_t place = find_next_place(run); place; place = find_next_place(run))
			judge_place(run, place);
		verify_show_progress(run);
	}
}

/* Each walk has a fixed end, so busy applications cannot prolong it. The destroyed objects come
 * last, and include those that were destroyed during the first walk. */
void verify_check_objects(struct verify_run *run)
{
	for (size_t i = 0; i < run->count; i++)
		if (run->members[i].last_place > run->last_place)
			run->last_place = run->members[i].last_place;
	walk_objects(run);

	run->walks_destroyed = true;
	run->last_place = find_highest_index(run);
	walk_objects(run);
}
