/* The input of all decisions about which member serves a call, and its form in the directory's
 * settings.
 *
 * A question is one test call of the token survey, and an answer is one token's result for it. A
 * meaning is a result that the cluster has recorded as the right one (agreement.h). The view is a
 * copy of all members' answers and of all meanings. */
#pragma once
#include "backend/survey/question/question_answers.h"
#include "raft/consensus.h"
#include "store/directory.h"

/* The largest size in bytes of one member's encoded token test results, and of the cluster's
 * encoded record of which results are right. */
#define AGREEMENT_RECORD_SIZE_MAX SETTING_SIZE_MAX

/* The largest number of results that the cluster can record as right for one survey question (a
 * test call to the tokens). */
#define MEANINGS_MAX 4

/* The results that one member's token gave for a fixed list of test calls (the survey), as the
 * member publishes them to the cluster. */
struct member_answers {
	uint64_t id;
	char name[IDENTITY_NAME_MAX + 1];

	/* The mechanism number under which the member's token implements AES key wrap with padding
	 * (RFC 5649). */
	CK_MECHANISM_TYPE key_wrap;

	/* The token's results for the test calls. member_answers_init has reduced them to the parts
	 * that are compared between members. */
	struct question_answers answers;
};

/* A set of member ids. */
struct member_ids {
	uint64_t list[NODES_MAX + 1];
	size_t count;
};

/* The cluster's record of which results count as right for each survey question (a test call that
 * every node makes to its token). */
struct meanings {
	/* The number of times that the record has been written. 0 means that there is none yet. */
	uint64_t version;

	/* The results that the cluster has recorded as right. lists[0] has the first result of each
	 * test call, lists[1] the second result of the test calls that have two, and so on. */
	struct question_answers lists[MEANINGS_MAX];

	/* The members that served calls before the cluster was upgraded to compare its tokens, and
	 * whose test results have yet to be added to the accepted results in `lists`. */
	struct member_ids awaited;

	/* The members that served calls before the cluster was upgraded to compare its tokens, and
	 * whose test results have been added to the accepted results in `lists`. */
	struct member_ids heard;

	/* True if this record has reached its size limit in the directory, so that further results
	 * could not be added. A kind of call without a recorded result is then served by every
	 * member whose token can perform it. */
	bool is_full;

	/* The request id of the last `craton cluster choose`, by which a retry is recognised. */
	struct id chosen_by;
};

/* A copy, read from the directory, of the results that each member's token gave for a fixed list of
 * test calls, and of the results that the cluster has recorded as right. Where a set of members is
 * a bit mask, bit i stands for members[i]. */
struct agreement_view {
	/* True if the cluster keeps records of its tokens' test results. It does once it is
	 * founded. */
	bool is_kept;

	/* True if the cluster was founded by an older release that did not compare the test results
	 * of the members' tokens. Its members may then have served calls with differing results. */
	bool is_upgraded;

	struct meanings meanings;

	/* The members that have published the test results of their tokens, sorted by id. */
	struct member_answers members[NODES_MAX];
	size_t count;

	/* The members that were removed from the cluster, but whose tokens' test results are still
	 * in the directory, or are still expected (meanings.awaited). */
	struct member_ids removed;
};

bool member_ids_have(const struct member_ids *ids, uint64_t id);

/* Adds `id` to the set. Does nothing if the set has it already, or is full. */
void member_ids_add(struct member_ids *ids, uint64_t id);

void member_ids_remove(struct member_ids *ids, uint64_t id);

/* Sets out->key_wrap, and copies into out->answers those parts of a token's test results (`survey`)
 * that are compared between members. If the token refused a deliberately invalid input, that counts
 * as the result that the standard requires. If the results would not fit into a setting of the
 * directory, those about the highest mechanism numbers are left out.
 *
 * The caller frees out->answers with question_answers_finish. Returns ERR_NO_MEMORY on failure. */
enum err member_answers_init(struct member_answers *out, const struct question_answers *survey,
                             CK_MECHANISM_TYPE key_wrap);

/* Replaces the contents of `out` with the test results of the member's token, encoded as the value
 * of its setting in the directory. Returns ERR_TOO_BIG if they exceed the buffer's limit, or
 * ERR_NO_MEMORY. */
enum err member_answers_pack(const struct member_answers *member, struct buf *out);

/* Replaces the contents of `out` with the token test results that the cluster has recorded as
 * right, encoded as the value of their setting in the directory. Returns ERR_TOO_BIG if they exceed
 * the buffer's limit, or ERR_NO_MEMORY. */
enum err meanings_pack(const struct meanings *meanings, struct buf *out);

/* Reads from the directory the test results of all members' tokens, and the results that the
 * cluster has recorded as right. The caller frees *out with agreement_view_free. If the cluster
 * keeps no such records (`is_kept` is false), the view is empty except for `is_upgraded`. Returns
 * ERR_NO_MEMORY, ERR_IO or ERR_DAMAGED on failure, and sets *out to NULL. */
enum err agreement_view_read(struct directory *directory, struct agreement_view **out);

/* Frees the view with all its answers. Accepts NULL. */
void agreement_view_free(struct agreement_view *view);

/* Computes a digest of the directory's settings from which agreement_view_read builds its view of
 * the tokens' test results. The digest changes whenever the view may have changed, so a caller can
 * avoid reading the same view again. */
enum err agreement_view_digest(struct directory *directory, uint8_t out[SHA256_SIZE]);

/* Adds `member` to the view, or replaces the entry with the same id. The view takes ownership of
 * member->answers. Returns the member's index in view->members. */
size_t agreement_view_set(struct agreement_view *view, const struct member_answers *member);

/* Returns the index in view->members of the member with this id, or view->count if the view has no
 * such member. */
size_t agreement_view_find(const struct agreement_view *view, uint64_t id);

/* Returns the sorted ids of all survey questions (test calls to the tokens) for which a member has
 * published a result or the cluster has recorded one as right, and sets *count. The caller frees
 * the array with free(). Returns NULL if memory runs out. */
uint64_t *agreement_view_list_questions(const struct agreement_view *view, size_t *count);
