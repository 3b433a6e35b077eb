/* Declarations that the files of the survey share. The survey is the node's test of what its token
 * accepts and computes. survey.c sets its order and lists the mechanisms, survey_key.c tests one
 * kind of key, and question_run.c tests that key with each mechanism. The survey runs in a worker
 * (a child process), which reports each step to its supervisor, the parent process. */
#pragma once
#include "backend/key/trial.h"
#include "backend/survey/survey.h"

/* The operations that the slot can offer for any mechanism. Other operations are offered only for
 * mechanisms that have an entry in the table of mechanisms. */
#define SURVEY_USES \
	(CKF_SIGN | CKF_VERIFY | CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER | CKF_ENCRYPT | \
	 CKF_DECRYPT | CKF_WRAP | CKF_UNWRAP | CKF_DERIVE)

/* The state of a running survey of a token. */
struct survey {
	struct domain *domain;
	const struct survey_settings *settings;

	/* The mechanisms that the token lists. */
	struct mechanism *offered;

	size_t offered_count;

	/* The results of the survey so far. */
	struct capabilities *out;

	/* The part of the survey that is running, for progress reports. */
	struct survey_part part;

	/* True if the parent process has stopped listening. All further steps are then skipped. */
	bool is_abandoned;

	/* True if the pair that the token has generated for the present kind of key has failed a
	 * round trip, such as signing and verifying. Its two keys may not belong together. */
	bool doubts_pair;

	/* True if a serving node repeats questions (backend/selftest/self_test.h). There is no
	 * parent process then, and the token must not be restarted. */
	bool is_self_test;
};

/* Tells the parent process that the next part of the survey begins (survey_worker.c). `key` is the
 * index in trial_keys() of the kind of key that the part tests, or NO_TRIAL_KEY. */
void survey_begin_part(struct survey *survey, uint32_t key);

/* Announces `step` to the parent process, before a token call that may crash or hang the module
 * (survey_worker.c). `work` selects the time limit. Returns false if the caller must skip the step,
 * because the module did not survive it earlier or the survey is abandoned. */
bool survey_begin_step(struct survey *survey, const struct survey_step *step, enum token_work work);

/* Sends the results so far to the parent process (survey_worker.c). After a crash, the next worker
 * continues from them. */
void survey_save(struct survey *survey);

/* Returns the index of `key` in trial_keys(). */
uint32_t survey_key_place(const struct trial_key *key);

/* Returns the token's own CK_MECHANISM_INFO for `type`, or all zeros if the token does not list the
 * mechanism. */
CK_MECHANISM_INFO survey_listed(const struct survey *survey, CK_MECHANISM_TYPE type);

/* Returns the operations (CKF_ flags) of the mechanism `type` that are to be tested with this kind
 * of key, or 0 if there are none. */
CK_FLAGS survey_uses(const struct survey *survey, CK_MECHANISM_TYPE type,
                     const struct trial_key *key);

/* Adds the operations `flags` of the mechanism `type` to the survey's results. `key` is the kind of
 * key with which they worked, or NULL. */
void survey_offer(struct survey *survey, CK_MECHANISM_TYPE type, CK_FLAGS flags,
                  const struct trial_key *key);

/* Marks the survey's results as doubtful if `rv`, the error of a call's second try, may be
 * transient. CKR_DEVICE_ERROR counts as a permanent refusal if the token still works, because some
 * tokens (NSS) have no other code for a refusal. */
void survey_note_repeated_failure(struct survey *survey, CK_RV rv);

/* Tests one kind of key (survey_key.c). Adds to the survey's results the mechanisms that work and
 * sample keys, or the reason why the token cannot provide this kind. */
void survey_key(struct survey *survey, const struct trial_key *key);

/* Runs the survey's test calls (backend/survey/question/question.h) for one kind of key, and adds
 * the answers and the working mechanisms to the survey's results (question_run.c). `object` is the
 * sample key that the token has generated and sealed with the operations `uses`. `public_object` is
 * NULL for a secret key.
 *
 * The sample is unsealed first, within the caller's step, and the token's code for that is
 * returned. Sets *is_usable if at least one mechanism works with the sample. The caller must hold
 * no token session. */
CK_RV question_run(struct survey *survey, const struct trial_key *kind, CK_FLAGS uses,
                   const Craton__Object *object, const Craton__Object *public_object,
                   bool *is_usable);
