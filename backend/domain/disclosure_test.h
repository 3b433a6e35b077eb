/* Tests whether a token lets a holder of its user PIN read closed keys piece by piece
 * (common/cryptoki/mechanism/disclosure.h). The test seals a closed key of its own, and unseals it
 * as such a holder could: with CKA_DERIVE, and with a shorter length.
 *
 * It calls each copying mechanism, whether or not the token lists it. Any key that such a call
 * makes counts as a disclosure. Unlike an exposure (exposure.h), a disclosure prevents no
 * enrolment. */
#pragma once
#include "backend/domain/domain_keys.h"
#include "common/cryptoki/mechanism/disclosure.h"

struct disclosure {
	/* The result, as flags of enum disclosure_flag. */
	unsigned flags;

	/* Bit i is set if copying_mechanisms[i] has accepted the closed key. */
	unsigned mechanisms;

	/* The token's code that has caused DISCLOSURE_UNTESTED, or CKR_OK if none has. */
	CK_RV failure;
};

struct disclosure_test {
	const struct module *module;

	/* A session in which the user is logged in. The test creates only session objects. */
	CK_SESSION_HANDLE session;

	/* Domain keys that have passed domain_keys_check. */
	const struct domain_keys *keys;

	/* Bit i is set if copying_mechanisms[i] is known to crash or hang the module. The test does
	 * not call it, and reports DISCLOSURE_UNTESTED. */
	unsigned avoided;
};

struct disclosure disclosure_test_run(const struct disclosure_test *test);

/* Returns true if the test has found a way to read closed keys. */
bool disclosure_is_found(const struct disclosure *disclosure);

/* Returns a clause about the token, such as "it shortens a closed key when it unwraps it". The text
 * is empty if the token has passed. */
struct complaint disclosure_describe(const struct disclosure *disclosure);

/* Returns a static text that tells the operator what to do about a token that has not passed. */
const char *disclosure_advise(const struct disclosure *disclosure);
