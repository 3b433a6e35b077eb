/* The parts of a survey: its order and its list of mechanisms (survey.c), one kind of key
 * (survey_key.c), and one key with one mechanism. */
#pragma once
#include "backend/key/trial.h"
#include "backend/survey/survey.h"

/* The uses of a key that a slot offers for any mechanism. Others need the mechanism's row. */
#define SURVEY_USES \
	(CKF_SIGN | CKF_VERIFY | CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER | CKF_ENCRYPT | \
	 CKF_DECRYPT | CKF_WRAP | CKF_UNWRAP | CKF_DERIVE)

struct survey {
	struct domain *domain;
	const struct survey_settings *settings;
	struct mechanism *offered; /* by the token */
	size_t offered_count;
	struct capabilities *out;
	struct survey_part part;
	bool is_abandoned; /* the supervisor no longer listens, so all further steps are left out */
};

/* survey_worker.c: comes before each part. `key` is a row of trial_keys(), or NO_TRIAL_KEY. */
void survey_begin_part(struct survey *survey, uint32_t key);
/* survey_worker.c: comes before each call that the module may not survive. False: it did not
 * survive it earlier, so the step is left out. */
bool survey_begin_step(struct survey *survey, const struct survey_step *step, enum token_work work);
/* survey_worker.c: after a crash, the next worker continues from the findings as they are now. */
void survey_save(struct survey *survey);

/* The row of a key in trial_keys(). */
uint32_t survey_key_place(const struct trial_key *key);
/* As the token lists it; all zero if it does not. */
CK_MECHANISM_INFO survey_listed(const struct survey *survey, CK_MECHANISM_TYPE type);
/* The uses of a mechanism that are to be tried with this kind of key. */
CK_FLAGS survey_uses(const struct survey *survey, CK_MECHANISM_TYPE type,
                     const struct trial_key *key);
/* Adds these uses of a mechanism to the findings. `key` is the one that they worked with, or
 * NULL. */
void survey_offer(struct survey *survey, CK_MECHANISM_TYPE type, CK_FLAGS flags,
                  const struct trial_key *key);
/* The findings become doubtful if this failure of a second try may be transient.
 * CKR_DEVICE_ERROR is then a refusal if the token is well, because some tokens (NSS) have no other
 * code for it. */
void survey_note_repeated_failure(struct survey *survey, CK_RV rv);

/* survey_key.c: adds the mechanisms, the samples or the shortfall of one kind of key. */
void survey_key(struct survey *survey, const struct trial_key *key);

/* question_run.c: asks the token the survey's questions (question.h) about one kind of key.
 * Adds the answers, and the mechanisms that work, to the survey's findings. `object` is the sample
 * that the token has generated and sealed with these uses; `public_object` is NULL for a secret
 * key. The sample is unsealed first, within the caller's step, and the token's code for that is
 * returned. *is_usable: at least one mechanism works with the sample. The caller holds no
 * session. */
CK_RV question_run(struct survey *survey, const struct trial_key *kind, CK_FLAGS uses,
                   const Craton__Object *object, const Craton__Object *public_object,
                   bool *is_usable);
