#include "common/status/spare.h"

/* Yearly checks stay below this age. */
#define CHECK_AGE_MS_MAX (INT64_C(400) * 24 * 60 * 60 * 1000)

enum spare_standing spare_judge(const Craton__SpareToken *spare, int64_t wall_ms)
{
	if (spare->needs_enrolment)
		return SPARE_OLD_DOMAIN;
	if (!spare->passed_ms)
		return SPARE_NEVER_CHECKED;
	if (spare->passed_ms < wall_ms - CHECK_AGE_MS_MAX)
		return SPARE_CHECK_OLD;
	return spare->is_check_outdated ? SPARE_CHECK_OUTDATED : SPARE_GOOD;
}
