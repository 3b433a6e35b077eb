/* A token's answers to the survey's questions, which are test calls with fixed keys and inputs
 * (question.h). This file also packs the answers for the cache file and for other members.
 *
 * A question has no answer if the token lacks its mechanism or key type, refuses the usual call
 * with the same hash or KDF, or cannot import its key. The token then counts as refusing that call.
 * A question with a wrong input has no answer if the token refuses the correct input. */
#pragma once
#include "backend/survey/question/question.h"
#include "common/base/buf.h"
#include "common/base/err.h"

/* The way in which a token has responded to one test call. */
enum question_outcome {
	/* The token refused the call. question_answer.rv has its return code. */
	OUTCOME_REFUSED = 0,

	/* OpenSSL confirms that the token's result is the standard's. For CKM_AES_KEY_WRAP_PAD the
	 * reference is RFC 5649. */
	OUTCOME_STANDARD = 1,

	/* The token's result differs from the standard's, or the token accepted a wrong input. */
	OUTCOME_OTHER = 2,

	/* The token gave a result that could not be checked. OpenSSL lacks the algorithm, its
	 * policy forbids it, or the standard leaves the result open. */
	OUTCOME_NOT_JUDGED = 3,

	/* The token's results are consistent with each other, but cannot be compared with other
	 * tokens. The fixed test key could not be imported, so the token used its own key, or the
	 * resulting key could not be read. */
	OUTCOME_OWN_KEY = 4,

	/* The module crashed or hung in the call, or the token stopped working. */
	OUTCOME_CRASHED = 5,

	OUTCOME_COUNT
};

/* The way in which the multi-part form of a test call compares with its single-part form. */
enum question_parts {
	/* The call was not tested in multi-part form. */
	PARTS_NOT_ASKED = 0,

	/* The multi-part call gave the same result, or the same error, as the single-part call. */
	PARTS_SAME = 1,

	/* The multi-part call failed with question_answer.parts_rv, which differs from the
	 * single-part call's code. */
	PARTS_REFUSED = 2,

	/* The multi-part call succeeded with a different result than the single-part call, or
	 * crashed the module. */
	PARTS_DIFFER = 3,
};

/* ---- The special values of question_answer.meaning */

/* The test call gave no result, or a result that cannot be compared between tokens. */
#define MEANING_UNKNOWN 0

/* The test call's result is randomised, so it has no fixed digest, but OpenSSL accepts it. */
#define MEANING_STANDARD 1

/* The token takes a shortened derived key from the beginning of the result, whereas the standard
 * takes it from the end. */
#define MEANING_LEADING_BYTES 2

/* The token replaces the caller's IV with an IV of its own. */
#define MEANING_OWN_IV 3

/* The token refuses the test call's input, but accepts one that was made without the call's option
 * (backend/survey/option.h). The outcome is OUTCOME_REFUSED. */
#define MEANING_OPTION_IGNORED 4

/* The highest value that is reserved for the MEANING_ constants. The digest of a result is always
 * greater. */
#define MEANING_NAMED_MAX 15

/* A token's response to one of the test calls, with fixed keys and inputs, that show what the token
 * accepts and computes. */
struct question_answer {
	/* The question_id of the test call. */
	uint64_t id;

	/* A digest of the call's result, by which tokens are compared, or one of the MEANING_
	 * constants. An encryption and a decryption that undo each other have the same value, and
	 * so do a wrapping and an unwrapping. */
	uint32_t meaning;

	/* The token's return codes for the single-part call (`rv`) and for the multi-part call
	 * (`parts_rv`). */
	uint32_t rv, parts_rv;

	/* The way in which the token responded, as an enum question_outcome. */
	uint8_t outcome;

	/* The comparison of the multi-part call with the single-part call, as an enum
	 * question_parts. */
	uint8_t parts;
};

/* Returns true if the token gave a result for the test call, and neither refused it nor crashed.
 * Returns false if `answer` is NULL. */
bool question_is_answered(const struct question_answer *answer);

/* Returns true if `a` and `b`, two responses to a test call, are known to have different outputs.
 * Returns false if either result cannot be compared. question_is_answered must be true for both. */
bool question_meanings_differ(const struct question_answer *a, const struct question_answer *b);

/* A token's answers to all test calls, sorted by id. A zeroed structure is an empty list. */
struct question_answers {
	struct question_answer *list;
	size_t count;
};

/* The maximum number of a token's responses to test calls in one struct question_answers. */
#define QUESTION_ANSWERS_MAX 16384

/* Frees the list, and leaves `answers` empty. */
void question_answers_finish(struct question_answers *answers);

/* Returns the answer to the test call `id` by a binary search, or NULL if there is none. */
const struct question_answer *question_answers_find(const struct question_answers *answers,
                                                    uint64_t id);

/* Adds a copy of `answer` to the list, or replaces the answer with the same id. Returns
 * ERR_NO_MEMORY if memory runs out, or if the list already has QUESTION_ANSWERS_MAX entries. */
enum err question_answers_set(struct question_answers *answers,
                              const struct question_answer *answer);

/* Copies `answers` to `*out`, which the caller frees with question_answers_finish. Returns
 * ERR_NO_MEMORY on failure, and `*out` is then empty. */
enum err question_answers_copy(const struct question_answers *answers,
                               struct question_answers *out);

/* The maximum size in bytes of a token's responses to all test calls, as question_answers_pack
 * encodes them. */
#define QUESTION_ANSWERS_SIZE_MAX (128u << 10)

/* Appends `answers` to `out` in a packed form, for a protobuf `bytes` field. Equal lists give equal
 * bytes. Each answer is written as:
 *
 *   id minus the previous id ‖ u8 (outcome | parts << 3 | fields << 5) ‖ [u32 meaning] ‖ [rv] ‖
 *     [parts_rv]
 *
 * Numbers without a stated size are varints, as in protobuf. The three bits of `fields` say which
 * of the bracketed values are present. An absent value is 0. */
void question_answers_pack(const struct question_answers *answers, struct buf *out);

/* Parses the output of question_answers_pack into `*out`, which the caller frees with
 * question_answers_finish. It skips the entries whose test call or outcome only a later release
 * knows. Returns ERR_DAMAGED or ERR_NO_MEMORY on failure, and `*out` is then empty. */
enum err question_answers_unpack(const void *data, size_t size, struct question_answers *out);
