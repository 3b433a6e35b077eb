#include "backend/survey/requirements.h"
#include "backend/key/trial.h"
#include "backend/token/answer.h"
#include "common/cryptoki/mechanism/disclosure.h"
#include <stdio.h>
#include <string.h>

#define POLICY_WARNING " On some HSMs, that change erases every key."

static const struct requirement requirements[REQUIREMENT_COUNT] = {
	[REQUIREMENT_MODULE] = {
		.name = "module", .needs = REQUIREMENT_MODULE, .is_needed = true,
		.text = "The module starts, and has the token",
		.consequence = "Nothing else can be tried.",
	},
	[REQUIREMENT_LOGIN] = {
		.name = "login", .needs = REQUIREMENT_MODULE, .is_needed = true,
		.text = "The user logs in",
		.consequence = "Nothing else can be tried.",
	},
	[REQUIREMENT_SESSIONS] = {
		.name = "sessions", .needs = REQUIREMENT_LOGIN,
		.text = "Gives as many sessions as [token] sessions asks for",
		.consequence = "The node works with fewer, so fewer calls run at once.",
		.advice = "Allow more of them with the tool of the token's maker.",
	},
	[REQUIREMENT_KEY_WRAP] = {
		.name = "key-wrap", .needs = REQUIREMENT_LOGIN, .is_needed = true,
		.text = "Wraps keys by AES key wrap with padding (RFC 5649)",
		.consequence = "It can't be a member: no token could open another one's keys.",
		.advice = "If the policy of the token or partition forbids wrapping, allow "
		          "it." POLICY_WARNING,
	},
	[REQUIREMENT_LENGTH] = {
		.name = "length", .needs = REQUIREMENT_KEY_WRAP,
		.text = "A secret key keeps its length when wrapped and unwrapped",
		.consequence = "Secret keys of more than 64 bytes need the domain's RSA pair if "
		               "their length is no multiple of 8.",
	},
	[REQUIREMENT_SENSITIVE] = {
		.name = "sensitive", .needs = REQUIREMENT_KEY_WRAP,
		.text = "Keys unwrapped as sensitive can't be read",
		.consequence = "The node makes them sensitive right afterwards.",
	},
	[REQUIREMENT_SHARING] = {
		.name = "sharing", .needs = REQUIREMENT_KEY_WRAP,
		.text = "All sessions of a process see its session objects",
		.consequence = "The node uses one session for all calls, which run one after the "
		               "other.",
	},
	[REQUIREMENT_STORAGE] = {
		.name = "storage", .needs = REQUIREMENT_KEY_WRAP, .is_needed = true,
		.text = "Keeps a private AES key and the node's records as token objects",
		.consequence = "It can't hold the domain keys, so it can't be a member.",
		.advice = "If it is full or write-protected, make room with its own tool.",
	},
	[REQUIREMENT_TRANSPORT] = {
		.name = "transport", .needs = REQUIREMENT_KEY_WRAP,
		.text = "Gives and takes the domain keys by RSA-OAEP with 4096 bits",
		.consequence = "`domain enroll` and `domain admit` don't work with it: only level "
		               "adopted is left.",
		.advice = "If the policy of the token or partition forbids wrapping or unwrapping "
		          "by RSA keys, allow it." POLICY_WARNING,
	},
	[REQUIREMENT_USER_LEVEL] = {
		.name = "level-user", .needs = REQUIREMENT_KEY_WRAP,
		.text = "The user makes domain keys, and they work (level user)",
		.consequence = "Level user is not available.",
		.advice = "If the policy of the token or partition forbids extractable keys, allow "
		          "them." POLICY_WARNING,
	},
	[REQUIREMENT_TRUSTED_LEVEL] = {
		.name = "level-trusted", .needs = REQUIREMENT_KEY_WRAP,
		.text = "The SO makes trusted domain keys, and the token enforces their limits "
		        "(level trusted)",
		.consequence = "Level trusted is not available.",
		.advice = "Take another level: see \"Protection levels\" in protection.md.",
	},
	[REQUIREMENT_NO_PIECES] = {
		.name = "no-pieces", .needs = REQUIREMENT_KEY_WRAP,
		.text = "Neither derives nor unwraps a piece of a closed key",
		.consequence = "It may reveal closed keys to a holder of its user PIN.",
	},
	[REQUIREMENT_KEYS] = {
		.name = "keys", .needs = REQUIREMENT_KEY_WRAP, .is_needed = true,
		.text = "Makes, seals, opens and uses keys of applications",
		.consequence = "It would serve no key, so it can't be a member.",
	},
};

const struct requirement *requirement_get(enum requirement_id id)
{
	return &requirements[id];
}

const char *finding_name(enum finding_result result)
{
	static const char *const names[] = {
		[FINDING_NONE] = "untried",   [FINDING_SKIPPED] = "untried",
		[FINDING_MET] = "ok",         [FINDING_LIMITED] = "limited",
		[FINDING_MISSED] = "missing", [FINDING_UNKNOWN] = "unknown",
	};
	return names[result];
}

bool finding_is_met(enum finding_result result)
{
	return result == FINDING_MET || result == FINDING_LIMITED;
}

void requirements_note_end(struct requirements_report *report, const char *how, const char *advice)
{
	struct finding *finding = &report->findings[report->at];
	finding->result = FINDING_MISSED;
	snprintf(finding->text, sizeof finding->text, "the module %s", how);
	finding->advice = advice;
}

/* Combines the results `a` and `b` of two requirements into one result, which says whether both are
 * met. */
static enum finding_result weaker(enum finding_result a, enum finding_result b)
{
	return a == FINDING_MISSED || b == FINDING_MISSED ? FINDING_MISSED
	       : finding_is_met(a) && finding_is_met(b)   ? FINDING_MET
	                                                  : FINDING_UNKNOWN;
}

enum finding_result requirements_level(const struct requirements_report *report,
                                       enum domain_level level)
{
	const struct finding *findings = report->findings;
	enum finding_result result = weaker(findings[REQUIREMENT_KEY_WRAP].result,
	                                    findings[REQUIREMENT_KEYS].result);
	if (report->has_domain && report->level == level)
		return result;

	result = weaker(result, findings[REQUIREMENT_STORAGE].result);
	if (level == DOMAIN_ADOPTED)
		return result;

	result = weaker(result, findings[REQUIREMENT_TRANSPORT].result);
	return weaker(result, findings[level == DOMAIN_TRUSTED ? REQUIREMENT_TRUSTED_LEVEL
	                                                       : REQUIREMENT_USER_LEVEL]
	                              .result);
}

/* ---- Serious limitations of a token that can be a member */

/* Looks at the first test key in trial_keys() that the mechanism `generation` makes. Returns the
 * code with which the token has failed on that key, and sets *name to the key's name. Returns
 * CKR_OK if the key works, or if the token does not list the mechanism. Further curves are not
 * looked at, because a token lists EC key generation even if it supports only some curves. */
static CK_RV find_failure(const struct requirements_report *report, CK_MECHANISM_TYPE generation,
                          const char **name)
{
	size_t count, row = 0;
	const struct trial_key *keys = trial_keys(&count);
	while (row < count && keys[row].generation != generation)
		row++;

	for (size_t i = 0; row < count && i < report->unserved_count; i++)
		if (strcmp(report->unserved[i], keys[row].name) == 0) {
			*name = keys[row].name;
			return report->why[i];
		}
	return CKR_OK;
}

bool requirements_lack_pairs(const struct requirements_report *report)
{
	const char *name;
	return find_failure(report, CKM_RSA_PKCS_KEY_PAIR_GEN, &name) != CKR_OK ||
	       find_failure(report, CKM_EC_KEY_PAIR_GEN, &name) != CKR_OK;
}

bool requirements_find_gap(const struct requirements_report *report, char *text, size_t size)
{
	static const CK_MECHANISM_TYPE generations[] = { CKM_RSA_PKCS_KEY_PAIR_GEN,
		                                         CKM_EC_KEY_PAIR_GEN };
	const char *name = "";
	*text = '\0';

	for (size_t i = 0; !*text && i < sizeof generations / sizeof *generations; i++) {
		CK_RV rv = find_failure(report, generations[i], &name);
		if (rv != CKR_OK)
			snprintf(text, size, "it lists %s keys but serves none: %s", name,
			         answer_describe(rv).text);
	}

	bool is_adopted = report->has_domain && report->level == DOMAIN_ADOPTED;
	if (!*text && !is_adopted &&
	    report->findings[REQUIREMENT_TRANSPORT].result == FINDING_MISSED)
		snprintf(text, size, "it can neither be enrolled nor enrol another token");
	return *text;
}
