/* The findings of a survey: the mechanisms that a slot may offer through a token, its answers, its
 * samples, and the steps that its module did not survive. All zero is a survey that has not
 * begun. */
#pragma once
#include "backend/survey/question/question_answers.h"
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SAMPLE_KINDS_MAX 64 /* rows of trial_keys() */
#define SAMPLES_MAX (2 * SAMPLE_KINDS_MAX)
#define EXCLUSIONS_MAX 256
#define NO_TRIAL_KEY UINT32_MAX
#define TRIED_ALL UINT32_MAX

enum key_stage { KEY_STAGE_MAKE, KEY_STAGE_UNSEAL, KEY_STAGE_USE };
const char *key_stage_name(enum key_stage stage); /* "make and seal" */

/* Why a kind of key is not offered. */
struct shortfall {
	enum key_stage stage;
	CK_RV why; /* CKR_OK: it is offered, or the token does not list it */
};

/* Calls to the token that are left out together if the module crashes or hangs in one of them. */
struct survey_step {
	CK_MECHANISM_TYPE mechanism;
	/* CKF_SIGN | CKF_VERIFY …; with a generation mechanism, see sample_make_step */
	CK_FLAGS uses;
	uint64_t key;      /* a row of trial_keys(), or NO_TRIAL_KEY */
	uint64_t question; /* 0: the plain use */
};

struct capabilities {
	Craton__MechanismInfo *list; /* sorted by type */
	size_t count;
	struct question_answers answers;
	Craton__KeySample *samples[SAMPLES_MAX];
	size_t sample_count;
	struct shortfall shortfalls[SAMPLE_KINDS_MAX]; /* by row of trial_keys() */
	struct survey_step exclusions[EXCLUSIONS_MAX];
	size_t exclusion_count;
	unsigned held; /* enum held: keys that the node makes, because the token can't seal them */
	bool is_doubtful; /* a failure may have been transient: the token may be able to do more */
	/* rows of trial_keys() that are done; TRIED_ALL: the survey is complete */
	uint32_t keys_tried;
};
void capabilities_finish(struct capabilities *capabilities);

/* NULL if it is not offered. */
const Craton__MechanismInfo *capabilities_find(const struct capabilities *capabilities,
                                               CK_MECHANISM_TYPE type);
bool capabilities_take_bytes(const struct capabilities *capabilities, CK_MECHANISM_TYPE type);
/* Whether any kind of key works. */
bool capabilities_have_keys(const struct capabilities *capabilities);
/* A step is excluded for itself, and if it is excluded with two other kinds of keys and generates
 * none. */
bool capabilities_exclude(const struct capabilities *capabilities, const struct survey_step *step);

/* Adds a mechanism, or replaces the one of its type. Without memory the findings become
 * doubtful. */
void capabilities_set(struct capabilities *capabilities, const Craton__MechanismInfo *info);

/* As bytes, for the worker's messages and the cache. Only the program that wrote them reads
 * them. */
void capabilities_write(const struct capabilities *capabilities, struct buf *out);
/* ERR_DAMAGED, also without memory: there is nothing to finish. */
enum err capabilities_read(struct cursor *cursor, struct capabilities *out);
/* The order of Craton__MechanismInfo by type, for qsort and bsearch. */
int capabilities_compare_types(const void *a, const void *b);
