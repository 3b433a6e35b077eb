/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
#include "tools/keys/version.h"

#define STATE(state) (1u << VERSION_##state)
#define SETTLED (STATE(ON) | STATE(OFF))
/* Imported keys and the record of the last number raise the next number by at most this, so that a
 * planted one cannot use up all numbers. */
#define CLAIMED_STEP_MAX 65535

/* ---- the versions in use */

/* The first version with the highest number, among those in these states. A renamed version is
 * never on. */
static const struct key_version *find_highest(const struct key_versions *versions, unsigned states,
                                              bool must_be_generated)
{
	const struct key_version *highest = NULL;
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++) {
		enum version_state state = version->is_renamed && version->state == VERSION_ON
		                                   ? VERSION_OFF
		                                   : version->state;
		if (states & 1u << state && (version->is_generated || !must_be_generated) &&
		    (!highest || version->number > highest->number))
			highest = version;
	}
	return highest;
}

size_t version_count_rivals(const struct key_versions *versions, bool counts_numbered)
{
	size_t count = 0;
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++)
		count += version->state == VERSION_ON && !version->is_renamed &&
		         (counts_numbered || !version->number);
	return find_highest(versions, SETTLED, true) ? 0 : count;
}

const struct key_version *version_find_newest(const struct key_versions *versions)
{
	return find_highest(versions, STATE(ON), version_count_rivals(versions, true) != 1);
}

const struct key_version *version_find_current(const struct key_versions *versions)
{
	const struct key_version *newest = version_find_newest(versions);
	return newest ? newest : find_highest(versions, SETTLED, true);
}

const struct key_version *version_find_labelled(const struct key_versions *versions)
{
	const struct key_version *current = version_find_current(versions);
	if (!current || !current->is_renamed)
		return current;

	const struct key_version *reverted = find_highest(versions, STATE(ON), false);
	return reverted ? reverted : current;
}

const struct key_version *version_find_superseded(const struct key_versions *versions)
{
	const struct key_version *kept = version_find_current(versions);
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++) {
		bool needs_name = versions->renames && !version->is_renamed &&
		                  (STATE(OFF) | STATE(UNUSED)) & 1u << version->state;
		if (kept && version != kept && !version->is_fixed &&
		    (version->state == VERSION_ON || needs_name))
			return version;
	}
	return NULL;
}

bool version_is_label_shared(const struct key_versions *versions)
{
	size_t count = 0;
	for (size_t i = 0; i < versions->count; i++)
		count += !versions->list[i].is_renamed &&
		         versions->list[i].state != VERSION_PENDING;
	return count > 1;
}

const struct key_version *version_find_top(const struct key_versions *versions)
{
	return find_highest(versions, SETTLED, true);
}

/* ---- mechanisms */

static bool is_allowed(const struct key_mechanisms *limits, CK_MECHANISM_TYPE mechanism)
{
	for (size_t i = 0; i < limits->count; i++)
		if (limits->list[i] == mechanism)
			return true;
	return !limits->count;
}

bool key_mechanisms_within(const struct key_mechanisms *mechanisms,
                           const struct key_mechanisms *limits)
{
	for (size_t i = 0; i < mechanisms->count; i++)
		if (!is_allowed(limits, mechanisms->list[i]))
			return false;
	return mechanisms->count || !limits->count;
}

/* A version that a holder of the PIN has added cannot lift the limits of the others. */
struct key_mechanisms version_find_limits(const struct key_versions *versions)
{
	struct key_mechanisms limits = { .count = 0 };
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++) {
		struct key_mechanisms common = { .count = 0 };
		for (size_t i = 0; i < version->mechanisms.count; i++)
			if (is_allowed(&limits, version->mechanisms.list[i]))
				common.list[common.count++] = version->mechanisms.list[i];
		if (common.count && SETTLED & 1u << version->state &&
		    (version->is_generated || version->number == 1))
			limits = common;
	}
	return limits;
}

/* ---- the protocol */

static bool is_number_taken(const struct key_versions *versions, uint32_t number)
{
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++)
		if (version->number == number && (SETTLED | STATE(UNUSED)) & 1u << version->state)
			return true;
	return false;
}

/* 0: there is none. A version that is off, but not retired, has had a successor. */
static uint32_t choose_number(const struct key_versions *versions, const struct key_version *top)
{
	uint64_t last = top ? (uint64_t)top->number +
	                                (top->state == VERSION_OFF && !top->is_retired)
	                    : 0,
		 claimed_max = last + CLAIMED_STEP_MAX;
	if (versions->last_number > last && versions->last_number <= claimed_max)
		last = versions->last_number;
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++)
		if (!top && SETTLED & 1u << version->state && version->number > last &&
		    version->number <= claimed_max)
			last = version->number;
	while (last < UINT32_MAX && is_number_taken(versions, (uint32_t)last + 1))
		last++;
	return last < UINT32_MAX ? (uint32_t)last + 1 : 0;
}

/* A version that is not the first of its number never becomes the first, so no run can switch it
 * on. A pair gives up its number when it wins. */
static const struct key_version *find_loser(const struct key_versions *versions)
{
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++)
		for (const struct key_version *earlier = versions->list;
		     version->state == VERSION_PENDING && earlier < version; earlier++) {
			bool are_pairs = earlier->class == CKO_PRIVATE_KEY &&
			                 version->class == CKO_PRIVATE_KEY;
			if (earlier->state != VERSION_FOREIGN && !version->is_permanent &&
			    (earlier->number == version->number || are_pairs))
				return version;
		}
	return NULL;
}

static const struct key_version *find_result(const struct key_versions *versions, uint32_t goal)
{
	const struct key_version *result = NULL;
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++)
		if (SETTLED & 1u << version->state && version->is_generated &&
		    version->is_suitable && version->number >= goal)
			result = version;
	return result;
}

static struct version_step plan_creation(const struct key_versions *versions)
{
	const struct key_version *top = find_highest(versions, SETTLED, false),
				 *pending = find_highest(versions, STATE(PENDING), false);
	if (top)
		return (struct version_step){ top->is_own ? VERSION_DONE : VERSION_LABEL_TAKEN, top,
			                      1 };
	if (pending && pending->is_trusted && pending->number == 1)
		return (struct version_step){ VERSION_SWITCH_ON, pending, 1 };
	return (struct version_step){ versions->count ? VERSION_LABEL_TAKEN : VERSION_MAKE, pending,
		                      1 };
}

static struct version_step plan_rotation(const struct version_run *run,
                                         const struct key_versions *versions)
{
	const struct key_version *top = find_highest(versions, SETTLED, true),
				 *pending = find_highest(versions, STATE(PENDING), true);
	if (!find_highest(versions, ~STATE(FOREIGN), false))
		return (struct version_step){ VERSION_NO_KEY, NULL, run->goal };
	uint32_t next = choose_number(versions, top), goal = run->goal ? run->goal : next;
	const struct key_version *result = goal ? find_result(versions, goal) : NULL,
				 *superseded = version_find_superseded(versions);
	if (result)
		return superseded ? (struct version_step){ VERSION_SWITCH_OFF, superseded, goal }
		                  : (struct version_step){ VERSION_DONE, result, goal };
	if (!next)
		return (struct version_step){ VERSION_EXHAUSTED, top, goal };
	if (top && top->is_escrowed && run->escrow == ESCROW_UNSAID)
		return (struct version_step){ VERSION_NEEDS_ESCROW, top, goal };
	if (pending)
		return (struct version_step){ pending->is_trusted && pending->number == next
			                              ? VERSION_SWITCH_ON
			                              : VERSION_ABANDON,
			                      pending, goal };
	return (struct version_step){ VERSION_MAKE, NULL, next };
}

struct version_step version_next(const struct version_run *run, const struct key_versions *versions)
{
	const struct key_version *loser = find_loser(versions);
	if (loser)
		return (struct version_step){ VERSION_DESTROY, loser, run->goal };
	return run->is_rotation ? plan_rotation(run, versions) : plan_creation(versions);
}
