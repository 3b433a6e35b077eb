/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
#include "keys/version.h"

#define STATE(state) (1u << VERSION_##state)
#define SETTLED (STATE(ON) | STATE(OFF))

/* The first version with the highest number, among those in these states. */
static const struct key_version *find_highest(const struct key_versions *versions, unsigned states)
{
	const struct key_version *highest = NULL;
	for (const struct key_version *version = versions->list; version < versions->list + versions->count; version++)
		if (states & 1u << version->state && (!highest || version->number > highest->number))
			highest = version;
	return highest;
}

const struct key_version *version_find_newest(const struct key_versions *versions)
{
	return find_highest(versions, STATE(ON));
}

/* A version that is not the first of its number never becomes the first, so no run can switch it on. */
static const struct key_version *find_loser(const struct key_versions *versions, const struct key_version *winner)
{
	for (const struct key_version *version = versions->list; version < versions->list + versions->count; version++)
		if (version->state == VERSION_PENDING && version != winner)
			return version;
	return NULL;
}

static const struct key_version *find_superseded(const struct key_versions *versions)
{
	const struct key_version *newest = version_find_newest(versions);
	for (const struct key_version *version = versions->list; version < versions->list + versions->count; version++)
		if (version->state == VERSION_ON && version != newest && !version->is_fixed)
			return version;
	return NULL;
}

/* Another run's version serves as well, unless this run's escrow file is missing for it. */
static const struct key_version *find_result(const struct version_run *run, const struct key_versions *versions, uint32_t goal)
{
	const struct key_version *result = NULL;
	for (const struct key_version *version = versions->list; version < versions->list + versions->count; version++)
		if (SETTLED & 1u << version->state && version->number >= goal && (run->escrow != ESCROW_WANTED || version->has_escrow_file))
			result = version;
	return result;
}

static struct version_step plan_creation(const struct key_versions *versions, const struct key_version *top, const struct key_version *winner)
{
	if (top)
		return (struct version_step){ top->is_own ? VERSION_DONE : VERSION_LABEL_TAKEN, top, 1 };
	if (winner)
		return (struct version_step){ VERSION_SWITCH_ON, winner, 1 };
	return (struct version_step){ versions->count ? VERSION_LABEL_TAKEN : VERSION_MAKE, NULL, 1 };
}

static struct version_step plan_rotation(const struct version_run *run, const struct key_versions *versions, const struct key_version *top,
                                         const struct key_version *winner)
{
	if (!top && !winner)
		return (struct version_step){ VERSION_NO_KEY, NULL, run->goal };
	uint32_t next = top ? top->number + 1 : 1, goal = run->goal ? run->goal : next;
	const struct key_version *result = goal ? find_result(run, versions, goal) : NULL, *superseded = find_superseded(versions);
	if (result)
		return superseded ? (struct version_step){ VERSION_SWITCH_OFF, superseded, goal } : (struct version_step){ VERSION_DONE, result, goal };
	if (winner)
		return (struct version_step){ VERSION_SWITCH_ON, winner, goal };
	if (!next)
		return (struct version_step){ VERSION_EXHAUSTED, top, goal };
	if (top->is_escrowed && run->escrow == ESCROW_UNSAID)
		return (struct version_step){ VERSION_NEEDS_ESCROW, top, goal };
	return (struct version_step){ VERSION_MAKE, NULL, next };
}

struct version_step version_next(const struct version_run *run, const struct key_versions *versions)
{
	const struct key_version *top = find_highest(versions, SETTLED), *winner = find_highest(versions, STATE(PENDING));
	if (winner && top && winner->number <= top->number)
		winner = NULL;
	const struct key_version *loser = find_loser(versions, winner);
	if (loser)
		return (struct version_step){ VERSION_DESTROY, loser, run->goal };
	return run->is_rotation ? plan_rotation(run, versions, top, winner) : plan_creation(versions, top, winner);
}
