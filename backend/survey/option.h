/* An option is a field of a mechanism's parameter that changes the result, and that most calls
 * leave at its default. A token may accept an option and compute as if it were not there. This file
 * finds the options of a call, and tells from the survey's answers (question_answers.h) whether a
 * token obeys them. All functions are pure. */
#pragma once
#include "backend/survey/question/question_answers.h"

/* Each option is one bit of a set. */
enum parameter_option {
	/* OAEP has a label that is not empty. */
	OPTION_OAEP_LABEL = 1 << 0,

	/* OAEP has another hash than SHA-1. */
	OPTION_OAEP_HASH = 1 << 1,

	/* The mask uses another hash than the rest of the parameter. */
	OPTION_OAEP_MASK = 1 << 2,
	OPTION_PSS_MASK = 1 << 3,

	/* A signature has a context that is not empty. */
	OPTION_CONTEXT = 1 << 4,

	/* EdDSA signs a hash of the message. */
	OPTION_PREHASH = 1 << 5,

	/* The tag of GCM has fewer than 128 bits. */
	OPTION_TAG_LENGTH = 1 << 6,

	/* The IV of CKM_AES_KEY_WRAP, _KWP or _PAD differs from the RFC's default. */
	OPTION_KW_IV = 1 << 7,
	OPTION_KWP_IV = 1 << 8,
	OPTION_KW_PAD_IV = 1 << 9,

	/* CBC wraps or unwraps with an IV that is not all zeros. */
	OPTION_CBC_IV = 1 << 10,
};

/* Returns the set of options in the parameter of `mechanism`, except those of an IV. */
unsigned option_list(const Craton__Mechanism *mechanism);

/* Returns all options of a call. `use` is one CKF_ flag. */
unsigned option_list_for_use(const Craton__Mechanism *mechanism, CK_FLAGS use);

/* Returns true if such a call wraps or unwraps by AES or DES in CBC mode, with or without padding.
 */
bool option_wraps_by_cbc(CK_MECHANISM_TYPE mechanism, CK_FLAGS use);

/* Returns true if the test call of the question `id` has an option and a correct input. */
bool option_is_in_question(uint64_t id);

/* Returns the question that tests the same option as `id`, with the usual hash and with a mechanism
 * that does not hash the data itself. Its answers count for `id` where that was not asked. */
uint64_t option_find_general_question(uint64_t id);

/* Returns true if `answer`, which may be NULL, shows that a token does not obey an option. It may
 * come from the survey of any release. `others` has the same token's answers to other questions. */
bool option_is_ignored(const struct question_answer *answer, const struct question_answers *others);
