#include "tools/cli/verify/verdict.h"

size_t object_results_find_oldest(const struct object_results *results)
{
	size_t oldest = 0;
	for (size_t i = 0; i < results->count; i++) {
		const Craton__VerifiedObject *object = results->list[i];
		if (object &&
		    (!results->list[oldest] || object->version < results->list[oldest]->version))
			oldest = i;
	}
	return oldest;
}

bool verified_object_equal(const Craton__VerifiedObject *object,
                           const Craton__VerifiedObject *other)
{
	return other && other->version == object->version &&
	       other->fingerprint == object->fingerprint;
}

bool object_results_are_alike(const struct object_results *results)
{
	const Craton__VerifiedObject *oldest = results->list[object_results_find_oldest(results)];
	for (size_t i = 0; i < results->count; i++)
		if (!verified_object_equal(oldest, results->list[i]))
			return false;
	return true;
}

static bool has_result(const struct object_results *results, Craton__VerifyResult result)
{
	for (size_t i = 0; i < results->count; i++)
		if (results->list[i] && results->list[i]->result == result)
			return true;
	return false;
}

enum object_verdict object_results_judge(const struct object_results *results)
{
	bool is_opened = has_result(results, CRATON__VERIFY_RESULT__VERIFY_OPENED);
	bool is_held = has_result(results, CRATON__VERIFY_RESULT__VERIFY_HELD);
	bool is_resident = is_held || has_result(results, CRATON__VERIFY_RESULT__VERIFY_NOT_HELD);

	if (has_result(results, CRATON__VERIFY_RESULT__VERIFY_FAILED))
		return is_opened || is_resident ? OBJECT_FAILS_ON_SOME : OBJECT_FAILS_ON_ALL;
	if (is_opened)
		return OBJECT_OPENS;
	if (is_held)
		return OBJECT_IS_HELD;
	if (has_result(results, CRATON__VERIFY_RESULT__VERIFY_NO_SEAL))
		return OBJECT_IS_PUBLIC;

	if (!results->is_complete || !object_results_are_alike(results))
		return OBJECT_IS_UNTRIED;
	if (!is_resident)
		return OBJECT_IS_UNSUPPORTED;

	/* No member holds the keys of a removed slot. */
	return results->list[0]->is_destroyed ? OBJECT_IS_UNTRIED : OBJECT_HAS_NO_HOLDER;
}
