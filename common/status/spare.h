/* Decides how far a spare token can be relied on. Every command that lists spare tokens, or counts
 * them as holders of the domain keys, uses this decision. */
#pragma once
#include "common/messages/craton.pb-c.h"

enum spare_standing {
	/* The token has recently opened a backup of the present domain. */
	SPARE_GOOD,

	/* The domain keys were replaced since the token's enrolment, so it opens no new backup. */
	SPARE_OLD_DOMAIN,

	SPARE_NEVER_CHECKED,

	/* The last check is more than 400 days old. */
	SPARE_CHECK_OLD,

	/* The cluster was restored or recovered since the last check. The record comes from an
	 * earlier state, which does not show what was done to the token afterwards. */
	SPARE_CHECK_OUTDATED,
};

/* `wall_ms` is the current time. */
enum spare_standing spare_judge(const Craton__SpareToken *spare, int64_t wall_ms);
