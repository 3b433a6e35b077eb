/* Judges one object from the results of all members. The functions are pure. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include "common/wire/client_config.h"

/* The results for one place in the order of objects, from the members that still take part. */
struct object_results {
	/* An item is NULL if its member has no object at this place. At least one is not. */
	const Craton__VerifiedObject *list[MEMBERS_MAX];
	const char *names[MEMBERS_MAX];
	size_t count;

	/* True if every member with a token is among them. */
	bool is_complete;
};

enum object_verdict {
	/* Every member whose token supports the object has opened it. */
	OBJECT_OPENS,
	OBJECT_IS_PUBLIC,
	OBJECT_IS_HELD,

	/* Only a member without a result could have opened or held the object. */
	OBJECT_IS_UNTRIED,

	/* This and the following verdicts are failures. */
	OBJECT_FAILS_ON_SOME,
	OBJECT_FAILS_ON_ALL,
	OBJECT_IS_UNSUPPORTED,
	OBJECT_HAS_NO_HOLDER,
	OBJECT_DIFFERS,
	OBJECT_VERDICT_COUNT
};

/* Returns the index of the result with the lowest version. */
size_t object_results_find_oldest(const struct object_results *results);

/* Returns true if `other`, which may be NULL, describes the same bytes as `object`. */
bool verified_object_equal(const Craton__VerifiedObject *object,
                           const Craton__VerifiedObject *other);

/* Returns true if all members have the same object. */
bool object_results_are_alike(const struct object_results *results);

/* Never returns OBJECT_DIFFERS, because the object may only have changed between two replies. */
enum object_verdict object_results_judge(const struct object_results *results);
