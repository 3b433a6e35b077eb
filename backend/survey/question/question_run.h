/* Asks a token the survey's questions (question.h) about one kind of key. */
#pragma once
#include "backend/survey/survey_private.h"

/* Adds the answers, and the mechanisms that work, to the survey's findings. `object` is the sample that the token has generated and sealed with these uses;
 * `public_object` is NULL for a secret key. The sample is unsealed first, within the caller's step, and the token's code for that is returned.
 * *is_usable: at least one mechanism works with the sample. The caller holds no session. */
CK_RV question_run(struct survey *survey, const struct trial_key *kind, CK_FLAGS uses, const Craton__Object *object, const Craton__Object *public_object,
                   bool *is_usable);
