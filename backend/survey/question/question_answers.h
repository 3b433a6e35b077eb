/* A token's answers to the survey's questions (question.h), and their packed form for the cache and
 * for other members.
 *
 * A question has no answer if the token lacks its mechanism or key type, refuses the plain case of
 * its variant, or can't be given its key. The token then counts as refusing it. A wrong input has
 * no answer if the right one is refused. */
#pragma once
#include "backend/survey/question/question.h"
#include "common/base/buf.h"
#include "common/base/err.h"

enum question_outcome {
	OUTCOME_REFUSED = 0, /* with `rv` */
	/* OpenSSL confirms the result. For CKM_AES_KEY_WRAP_PAD that is RFC 5649 */
	OUTCOME_STANDARD = 1,
	/* another result than the standard's; also a wrong input that is accepted */
	OUTCOME_OTHER = 2,
	/* OpenSSL lacks the algorithm, its policy forbids it, or the standard leaves the result
	 * open */
	OUTCOME_NOT_JUDGED = 3,
	/* the fixed key could not be brought in: the token agrees with itself on a key of its
	 * own */
	OUTCOME_OWN_KEY = 4,
	OUTCOME_CRASHED = 5, /* the module crashed or hung, or the token stopped working */
	OUTCOME_COUNT
};

enum question_parts {
	PARTS_NOT_ASKED = 0,
	PARTS_SAME = 1,    /* as in a single part: the same result, or the same code */
	PARTS_REFUSED = 2, /* with `parts_rv`, which is not `rv` */
	PARTS_DIFFER = 3,  /* CKR_OK with another result, or a crash */
};

/* Any other meaning is a digest of the result. Wrapping and unwrapping, or encryption and
 * decryption, that undo each other have the same one. */
#define MEANING_UNKNOWN 0  /* no result, or one that can't be compared */
#define MEANING_STANDARD 1 /* a randomised result that OpenSSL accepts */
/* a derived key is the beginning of the result, where the standard takes its end */
#define MEANING_LEADING_BYTES 2
#define MEANING_OWN_IV 3     /* the token replaces the caller's IV */
#define MEANING_NAMED_MAX 15 /* no digest is this small */

struct question_answer {
	uint64_t id;
	uint32_t meaning;
	uint32_t rv, parts_rv; /* the token's codes */
	uint8_t outcome;       /* enum question_outcome */
	uint8_t parts;         /* enum question_parts */
};

/* Whether the token gives a result. Accepts NULL. */
bool question_is_answered(const struct question_answer *answer);
/* Whether two results are known to differ. Both are answered. */
bool question_meanings_differ(const struct question_answer *a, const struct question_answer *b);

/* Sorted by id. All zero is empty. */
struct question_answers {
	struct question_answer *list;
	size_t count;
};
#define QUESTION_ANSWERS_MAX 16384

void question_answers_finish(struct question_answers *answers);
/* NULL if there is none. A binary search. */
const struct question_answer *question_answers_find(const struct question_answers *answers,
                                                    uint64_t id);
/* Adds or replaces. ERR_NO_MEMORY, also beyond QUESTION_ANSWERS_MAX. */
enum err question_answers_set(struct question_answers *answers,
                              const struct question_answer *answer);
/* `out` is empty after ERR_NO_MEMORY. */
enum err question_answers_copy(const struct question_answers *answers,
                               struct question_answers *out);

/* The packed form, for a `bytes` field. Equal answers give equal bytes. Numbers are varints as in
 * protobuf. For each answer:
 *   id minus the id before ‖ u8 outcome | parts << 3 | fields << 5 ‖ [u32 meaning] ‖ [rv] ‖
 *     [parts_rv]
 * The bits of `fields` say which of the three are present; the others are 0. */
#define QUESTION_ANSWERS_SIZE_MAX (128u << 10)
void question_answers_pack(const struct question_answers *answers, struct buf *out);
/* Drops the questions and outcomes of later releases. ERR_DAMAGED, ERR_NO_MEMORY: `out` is
 * empty. */
enum err question_answers_unpack(const void *data, size_t size, struct question_answers *out);
