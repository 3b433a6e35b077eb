/* What a member needs of its token, as a table. Each requirement is tried in the token with the
 * functions that a node uses, not looked up in its list of mechanisms. Nothing is left in the
 * token: all objects are session objects, but for one with a label of its own, which the next
 * check, creation or enrolment removes if this one could not. For `cratond domain check`. */
#pragma once
#include "backend/domain/level.h"
#include "backend/survey/survey.h"
#include "backend/token/module.h"
#include "backend/token/offered.h"

enum requirement_id {
	REQUIREMENT_MODULE,
	REQUIREMENT_LOGIN,
	REQUIREMENT_SESSIONS,
	REQUIREMENT_KEY_WRAP,
	REQUIREMENT_LENGTH,
	REQUIREMENT_SENSITIVE,
	REQUIREMENT_SHARING,
	REQUIREMENT_STORAGE,
	REQUIREMENT_TRANSPORT,
	REQUIREMENT_USER_LEVEL,
	REQUIREMENT_TRUSTED_LEVEL,
	REQUIREMENT_KEYS,
	REQUIREMENT_COUNT
};

struct requirement {
	const char *name; /* for programs: "key-wrap" */
	const char *text; /* "Key wrap by RFC 5649" */
	/* of a finding that is not FINDING_MET; the finding's own advice comes after it, */
	const char *consequence;
	const char *advice;        /* or this one; NULL: there is none */
	enum requirement_id needs; /* what must be met before it can be tried; itself: nothing */
	bool is_needed;            /* at every level */
};
const struct requirement *requirement_get(enum requirement_id id);

enum finding_result {
	FINDING_NONE,    /* not tried yet */
	FINDING_SKIPPED, /* not tried, because another requirement is not met */
	FINDING_MET,
	FINDING_LIMITED, /* the token can be a member; the consequence says with which limit */
	FINDING_MISSED,
	FINDING_UNKNOWN, /* could not be tried */
};
const char *finding_name(enum finding_result result); /* "ok" */
bool finding_is_met(enum finding_result result);      /* perhaps with a limit */

struct finding {
	enum finding_result result;
	char text[640];                   /* what the token does */
	const char *consequence, *advice; /* in place of the requirement's; static, or NULL */
	enum err err;                     /* of FINDING_UNKNOWN, if the token failed */
};

/* A token's own statements about itself, and its traits. Without pointers: a child process fills it
 * for its parent. */
struct token_description {
	CK_INFO library;
	bool is_hardware;
	bool has_traits; /* the user has logged in, and the token wraps keys */
	struct traits traits;
	size_t mechanism_count;
	struct mechanism mechanisms[MECHANISMS_MAX]; /* in the token's order */
};

#define REPORT_KINDS_MAX 64

/* Without pointers to allocated memory: a child process fills it for its parent, in shared
 * memory. */
struct requirements_report {
	struct finding findings[REQUIREMENT_COUNT];
	enum requirement_id at; /* is being tried */
	/* a number of the maker's for RFC 5649, which the settings lack; 0: none */
	CK_MECHANISM_TYPE wrap_mechanism;
	CK_TOKEN_INFO token;
	struct token_description description;
	bool has_domain;         /* it holds a domain's keys already, */
	enum domain_level level; /* at this level */
	size_t sessions;
	/* kinds of keys, by name; static */
	const char *served[REPORT_KINDS_MAX], *unserved[REPORT_KINDS_MAX];
	size_t served_count, unserved_count;
	/* of each that is not served; CKR_OK: the token does not have it */
	CK_RV why[REPORT_KINDS_MAX];
	char shortfall[256]; /* of the first that is not served: why */
};

struct requirements_task {
	const struct token_config *token;
	const struct secret *so_pin; /* NULL: not known */
	const struct survey_settings *settings;
	struct capabilities *found; /* the survey continues from here */
};

/* In a worker (backend/worker/worker.h): tries what has FINDING_NONE. If the module crashes or
 * hangs, report->at says at what. */
void requirements_try(const struct requirements_task *task, struct requirements_report *report);
/* In the supervisor: the worker's end is the finding for report->at. */
void requirements_note_end(struct requirements_report *report, const char *how, const char *advice);
/* Whether the token can hold the domain keys at this level: FINDING_MET, FINDING_MISSED or
 * FINDING_UNKNOWN. */
enum finding_result requirements_level(const struct requirements_report *report,
                                       enum domain_level level);
/* Of a token that can be a member: true, with a text, if RSA or EC keys that it lists do not work,
 * or if enrolment fails and its domain keys are not adopted. */
bool requirements_find_gap(const struct requirements_report *report, char *text, size_t size);
