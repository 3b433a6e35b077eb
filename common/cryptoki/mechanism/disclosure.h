/* A disclosure is a way in which a holder of a token's user PIN can read closed keys piece by
 * piece, although the domain keys stay secret. backend/domain/disclosure_test.h looks for these
 * ways. This file has the results, and the words that all reports of them share. */
#pragma once

/* Nodes send these flags to each other. No flag means that the token has passed the test. */
enum disclosure_flag {
	/* A copying mechanism (copying.h) accepts a closed key. */
	DISCLOSURE_DERIVES = 1,

	/* C_UnwrapKey cuts a closed key to the template's CKA_VALUE_LEN. */
	DISCLOSURE_SHORTENS = 2,

	/* The test has not run yet, or a part of it has failed. */
	DISCLOSURE_UNTESTED = 4,
};

/* The line of softhsm2.conf that switches off the copying mechanisms of SoftHSM 2.7. The minus
 * applies to the whole list. SoftHSM 2.6 ignores these names. */
#define SOFTHSM_MECHANISMS_SETTING "slots.mechanisms"
#define SOFTHSM_COPYING_MECHANISMS \
	"CKM_CONCATENATE_BASE_AND_KEY,CKM_CONCATENATE_BASE_AND_DATA,CKM_CONCATENATE_DATA_AND_BASE"
#define SOFTHSM_NO_COPYING_LINE SOFTHSM_MECHANISMS_SETTING " = -" SOFTHSM_COPYING_MECHANISMS

#define DISCLOSURE_LOSS "read every sealed key, even one that is sensitive and not extractable"
#define DISCLOSURE_RISK \
	"root on the token's host, or any holder of its user PIN, can " DISCLOSURE_LOSS

#define DISCLOSURE_REMEDY_DERIVES \
	"switch off CKM_CONCATENATE_*, CKM_XOR_BASE_AND_DATA and CKM_EXTRACT_KEY_FROM_KEY in the " \
	"token's policy, and restart its node. For SoftHSM, add the line " \
	"`" SOFTHSM_NO_COPYING_LINE "` to its softhsm2.conf"
#define DISCLOSURE_REMEDY_SHORTENS \
	"ask the token's maker for a policy or firmware that refuses a short CKA_VALUE_LEN in " \
	"C_UnwrapKey, or change to another kind of token with `craton member replace`"
#define DISCLOSURE_PAGE "\"Keys that derive\" in protection.md"
