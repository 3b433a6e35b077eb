/* The requirements that a token must meet to serve in a cluster, and their test for
 * `cratond domain check`. Each requirement is tried in the token with the functions that a node
 * uses, and is not just looked up in the token's list of mechanisms. The result for one requirement
 * is called a finding.
 *
 * The test leaves nothing in the token. It creates only session objects, except for token objects
 * with a special label. If it cannot remove those, the next check, creation or enrolment of domain
 * keys removes them. */
#pragma once
#include "backend/domain/level.h"
#include "backend/survey/survey.h"
#include "backend/token/module.h"
#include "backend/token/offered.h"

/* The requirements on a token, in the order in which they are tested. */
enum requirement_id {
	/* The module loads and initialises, and has the configured token. */
	REQUIREMENT_MODULE,

	/* The user can log in with the configured PIN. */
	REQUIREMENT_LOGIN,

	/* The token opens as many sessions as the node is configured to use. */
	REQUIREMENT_SESSIONS,

	/* The token wraps keys by AES key wrap with padding (RFC 5649). */
	REQUIREMENT_KEY_WRAP,

	/* A secret key keeps its length when it is wrapped and unwrapped. */
	REQUIREMENT_LENGTH,

	/* A key that is unwrapped with CKA_SENSITIVE true cannot be read. */
	REQUIREMENT_SENSITIVE,

	/* All sessions of a process see its session objects. */
	REQUIREMENT_SHARING,

	/* The token can store token objects: a private AES key, and the small records that a node
	 * keeps there, such as its count of starts. */
	REQUIREMENT_STORAGE,

	/* The token can wrap and unwrap the cluster's shared keys by RSA-OAEP with 4096 bits. These
	 * keys are copied to a new member's token in that way. */
	REQUIREMENT_TRANSPORT,

	/* The token's user can create working domain keys, under which the cluster wraps all other
	 * keys (protection level DOMAIN_USER). */
	REQUIREMENT_USER_LEVEL,

	/* The SO can create the cluster's wrapping keys with CKA_TRUSTED, and the token enforces
	 * the attributes that restrict their use (protection level DOMAIN_TRUSTED). */
	REQUIREMENT_TRUSTED_LEVEL,

	/* The token passes the test of backend/domain/disclosure_test.h. */
	REQUIREMENT_NO_PIECES,

	/* The token can generate, wrap, unwrap and use at least one kind of application key. */
	REQUIREMENT_KEYS,

	REQUIREMENT_COUNT
};

/* The fixed description of one requirement on a token. */
struct requirement {
	/* The requirement's name in machine-readable output, such as "key-wrap". */
	const char *name;

	/* The requirement in words for the operator, such as "The user logs in". */
	const char *text;

	/* A sentence for the operator on what follows if the token misses the requirement, or meets
	 * it only with a limitation. */
	const char *consequence;

	/* A sentence on what the operator can do if the requirement is not met, or NULL. If the
	 * test's result has advice of its own (finding.advice), that is shown instead. */
	const char *advice;

	/* The requirement that must be met before this one can be tested. A requirement without a
	 * precondition names itself. */
	enum requirement_id needs;

	/* True if a token must meet this requirement to be a member, however the operator chooses
	 * to protect the cluster's wrapping keys. */
	bool is_needed;
};

/* Returns the static description of the requirement `id`. */
const struct requirement *requirement_get(enum requirement_id id);

/* The result of testing one requirement on a token. */
enum finding_result {
	/* The requirement has not been tested yet. */
	FINDING_NONE,

	/* The requirement was not tested, because another requirement that it depends on is not
	 * met. */
	FINDING_SKIPPED,

	/* The token meets the requirement. */
	FINDING_MET,

	/* The token can be a member, but with a limitation, which the `consequence` text
	 * describes. */
	FINDING_LIMITED,

	/* The token does not meet the requirement. */
	FINDING_MISSED,

	/* The test could not be completed, for example because the token failed or the SO PIN was
	 * not given. */
	FINDING_UNKNOWN,
};

/* Returns the word for `result` in reports, such as "ok" or "missing". */
const char *finding_name(enum finding_result result);

/* Returns true if `result` is FINDING_MET or FINDING_LIMITED. */
bool finding_is_met(enum finding_result result);

/* The result of testing one requirement, with its texts for the operator. */
struct finding {
	enum finding_result result;

	/* A description of what the token did in the test. It may be empty. */
	char text[640];

	/* Static texts that replace the requirement's own `consequence` and `advice`. NULL keeps
	 * the requirement's text. */
	const char *consequence, *advice;

	/* The error that prevented the test, if `result` is FINDING_UNKNOWN because the token
	 * failed. Otherwise it is ERR_OK. */
	enum err err;
};

/* The information that a token reports about itself, and its behaviour as found by experiment
 * (traits). It contains no pointers, because a child process fills it in for its parent. */
struct token_description {
	/* The result of the module's C_GetInfo, or zeros if that call failed. */
	CK_INFO library;

	/* True if the token's slot has the flag CKF_HW_SLOT. */
	bool is_hardware;

	/* True if `traits` is valid. That requires that the user could log in, and that the token
	 * wraps keys. */
	bool has_traits;

	struct traits traits;
	size_t mechanism_count;

	/* The mechanisms that the token lists, in the token's own order. */
	struct mechanism mechanisms[MECHANISMS_MAX];
};

/* The maximum number of kinds of keys in each list of a requirements_report. */
#define REPORT_KINDS_MAX 64

/* The results of testing a token against all requirements. A child process fills it in for its
 * parent, in shared memory, so it contains no pointers to allocated memory. */
struct requirements_report {
	/* The result for each requirement, indexed by enum requirement_id. */
	struct finding findings[REQUIREMENT_COUNT];

	/* The requirement that is being tested. After a crash or hang of the module, it shows which
	 * test was running. */
	enum requirement_id at;

	/* A vendor-defined mechanism that was found to implement RFC 5649, and that the operator
	 * still has to configure. It is 0 if there is none. */
	CK_MECHANISM_TYPE wrap_mechanism;

	/* The result of the token's C_GetTokenInfo. */
	CK_TOKEN_INFO token;

	struct token_description description;

	/* True if the token already holds domain keys, the wrapping and HMAC keys that a cluster's
	 * tokens share. */
	bool has_domain;

	/* The way in which the token protects the cluster's wrapping keys: user, adopted or
	 * trusted. It is valid only if `has_domain` is true. */
	enum domain_level level;

	/* The number of sessions that could be open at once, up to the configured number. */
	size_t sessions;

	/* The names of the kinds of keys that work on the token (`served`), and of those that do
	 * not (`unserved`). The strings are static. */
	const char *served[REPORT_KINDS_MAX], *unserved[REPORT_KINDS_MAX];

	size_t served_count, unserved_count;

	/* The code with which the test of each entry of `unserved` failed. CKR_OK means that the
	 * token does not list that kind of key. */
	CK_RV why[REPORT_KINDS_MAX];

	/* A message that says why the first failing kind of key does not work, or an empty
	 * string. */
	char shortfall[256];
};

/* The inputs for testing a token against the requirements. */
struct requirements_task {
	const struct token_config *token;

	/* The token's SO PIN, or NULL if the operator has not given it. It is needed to test
	 * whether the SO can create wrapping keys with CKA_TRUSTED. */
	const struct secret *so_pin;

	const struct survey_settings *settings;

	/* The results so far of testing each kind of key on the token. requirements_try continues
	 * from them, and adds to them. */
	struct capabilities *found;
};

/* Tests each requirement whose result in `report` is still FINDING_NONE, and records the results
 * there. Call it in a worker process (backend/worker/worker.h). If the module crashes or hangs,
 * `report->at` names the requirement that was being tested. */
void requirements_try(const struct requirements_task *task, struct requirements_report *report);

/* Marks the requirement `report->at` as missed, because the module crashed or hung during its test.
 * The parent process calls this after the worker has ended. `how` completes the sentence "the
 * module …", and `advice` must be a static text. */
void requirements_note_end(struct requirements_report *report, const char *how, const char *advice);

/* Judges from `report` whether the token can hold the cluster's wrapping keys with the protection
 * `level` (user, adopted or trusted). Returns FINDING_MET, FINDING_MISSED or FINDING_UNKNOWN. */
enum finding_result requirements_level(const struct requirements_report *report,
                                       enum domain_level level);

/* Returns true if the token lists RSA or EC keys, and fails with sealed ones. */
bool requirements_lack_pairs(const struct requirements_report *report);

/* Looks for a serious limitation of a token that can be a member. Returns true, and describes it in
 * `text`, if the token lists RSA or EC keys that do not work. It does the same if the cluster's
 * shared keys cannot be copied to or from the token by RSA-OAEP, unless the operator has installed
 * them with the vendor's tool (DOMAIN_ADOPTED). */
bool requirements_find_gap(const struct requirements_report *report, char *text, size_t size);
