/* The results of a survey, which tests what a token can do (survey.h). They list the mechanisms
 * that the cluster may offer through this token, and the token's answers to detailed test calls
 * (backend/survey/question/question.h). They also hold its sealed test keys (sample.h), and the
 * steps in which its module crashed or hung. */
#pragma once
#include "backend/survey/question/question_answers.h"
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The maximum number of kinds of keys that the survey, the test of what a token can do, tries. Each
 * kind is an entry of trial_keys(). */
#define SAMPLE_KINDS_MAX 64

/* The maximum number of wrapped test keys that a node keeps from testing its token, for other
 * members to try on theirs. */
#define SAMPLES_MAX (2 * SAMPLE_KINDS_MAX)

/* The maximum number of steps (groups of token calls) that the test of a token can skip because the
 * module crashed or hung in them. */
#define EXCLUSIONS_MAX 256

/* The value that means "no key" in place of an index into trial_keys(), the table of the kinds of
 * keys with which a token is tested. */
#define NO_TRIAL_KEY UINT32_MAX

/* The value of capabilities.keys_tried when all tests of the token are complete. */
#define TRIED_ALL UINT32_MAX

/* The stages in the test of one kind of key: generating and sealing (wrapping) the key, unsealing
 * it into the token again, and using it. */
enum key_stage { KEY_STAGE_MAKE, KEY_STAGE_UNSEAL, KEY_STAGE_USE };

/* Returns the name of `stage` for messages: "make and seal", "unseal" or "use". */
const char *key_stage_name(enum key_stage stage);

/* The reason why one kind of key is not offered through this token. */
struct shortfall {
	/* The stage of the key's test that failed. */
	enum key_stage stage;

	/* The code with which the test failed. It is CKR_OK if the kind of key is offered, or if
	 * the token does not list its generation mechanism. */
	CK_RV why;
};

/* One step of the survey, which tests what a token can do. A step is a group of token calls. If the
 * module crashes or hangs in one of the calls, later attempts skip the whole step. */
struct survey_step {
	CK_MECHANISM_TYPE mechanism;

	/* The uses that the step tests, such as CKF_SIGN | CKF_VERIFY. In a step that generates or
	 * unwraps a test key, the flags only serve to tell such steps apart (sample.h). */
	CK_FLAGS uses;

	/* The index in trial_keys() of the kind of key that the step uses, or NO_TRIAL_KEY. */
	uint64_t key;

	/* A number that distinguishes several tests of the same mechanism, uses and key. It is 0
	 * for the test with a typical parameter and input. Despite the field's name, it is not a
	 * value of question_id(). */
	uint64_t question;
};

/* The results of testing what one token can do. A zeroed structure stands for a survey that has not
 * begun. */
struct capabilities {
	/* The `count` mechanisms that work on the token, sorted by type. */
	Craton__MechanismInfo *list;

	size_t count;

	/* The token's results for test calls with fixed keys and inputs, which show the parameters
	 * that it accepts and the outputs that it computes. */
	struct question_answers answers;

	/* The test keys that the token has generated and sealed (wrapped under a domain key). Other
	 * members check that their tokens can load them. */
	Craton__KeySample *samples[SAMPLES_MAX];

	size_t sample_count;

	/* The reason why each kind of key in trial_keys() is not offered, if there is one. */
	struct shortfall shortfalls[SAMPLE_KINDS_MAX];

	/* The steps of the test (groups of token calls) in which the module has crashed or hung.
	 * Later attempts skip them. */
	struct survey_step exclusions[EXCLUSIONS_MAX];

	size_t exclusion_count;

	/* The kinds of keys that the node generates itself, because the token cannot wrap them. It
	 * is a mask of enum held (backend/key/held.h). */
	unsigned held;

	/* True if a failure during the survey may have been transient, so that the token may be
	 * able to do more than these results say. */
	bool is_doubtful;

	/* The number of kinds of keys (entries of trial_keys()) that have been tested so far, or
	 * TRIED_ALL if all tests of the token are complete. */
	uint32_t keys_tried;
};

/* Frees the memory that `capabilities` owns, and zeroes the structure. */
void capabilities_finish(struct capabilities *capabilities);

/* Returns the entry for the mechanism `type`, or NULL if the mechanism is not offered through this
 * token. */
const Craton__MechanismInfo *capabilities_find(const struct capabilities *capabilities,
                                               CK_MECHANISM_TYPE type);

/* Returns true if the mechanism `type` is offered, and the operator has declared that its parameter
 * is a plain byte string. */
bool capabilities_take_bytes(const struct capabilities *capabilities, CK_MECHANISM_TYPE type);

/* Returns true if at least one kind of key works on the token. */
bool capabilities_have_keys(const struct capabilities *capabilities);

/* Returns true if `step`, a group of calls in the test of a token, must be skipped because the
 * module has crashed or hung in it. A step that generates no key is also skipped if the same step
 * has crashed or hung with two other kinds of keys. This function changes nothing. */
bool capabilities_exclude(const struct capabilities *capabilities, const struct survey_step *step);

/* Adds the mechanism `info` to the list, or replaces the entry of the same type. If memory runs
 * out, it sets `is_doubtful` instead. */
void capabilities_set(struct capabilities *capabilities, const Craton__MechanismInfo *info);

/* Serialises `capabilities` and appends the bytes to `out`, for a message from the child process
 * that tests the token, or for the file that saves its results. The format is not stable, so only
 * the same program may read it. */
void capabilities_write(const struct capabilities *capabilities, struct buf *out);

/* Parses the bytes of capabilities_write into `*out`, which the caller frees with
 * capabilities_finish. Returns ERR_DAMAGED if they are malformed or memory runs out, and there is
 * then nothing to free. */
enum err capabilities_read(struct cursor *cursor, struct capabilities *out);

/* Compares two Craton__MechanismInfo by their mechanism type, for qsort and bsearch. */
int capabilities_compare_types(const void *a, const void *b);
