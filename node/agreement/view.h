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

/* The largest size in bytes of one member's packed answers, and of the packed meanings. */
#define AGREEMENT_RECORD_SIZE_MAX SETTING_SIZE_MAX

/* The largest number of results that can be recorded for one survey question. */
#define MEANINGS_MAX 4

/* One member's results in the token survey, as the member publishes them. */
struct member_answers {
	uint64_t id;
	char name[IDENTITY_NAME_MAX + 1];

	/* The mechanism number under which the member's token implements AES key wrap with padding
	 * (RFC 5649). */
	CK_MECHANISM_TYPE key_wrap;

	/* The token's results, which member_answers_init has reduced to what members compare. */
	struct question_answers answers;
};

/* A set of member ids. */
struct member_ids {
	uint64_t list[NODES_MAX + 1];
	size_t count;
};

/* The cluster's record of which results count for the survey's questions. */
struct meanings {
	/* The number of times that the record has been written. 0 means that there is none yet. */
	uint64_t version;

	/* The recorded results. lists[0] has the first result of each question, lists[1] the second
	 * result of the questions that have two, and so on. */
	struct question_answers lists[MEANINGS_MAX];

	/* The members that served before the version gate opened, and whose results have not been
	 * added to `lists` yet. */
	struct member_ids awaited;

	/* The members that served before the version gate opened, and whose results have been added
	 * to `lists`. */
	struct member_ids heard;

	/* True if further results did not fit into the directory's setting. A question without a
	 * recorded result is then served by every member that answers it. */
	bool is_full;

	/* The request id of the last `craton cluster choose`, by which a retry is recognised. */
	struct id chosen_by;
};

/* A copy of the members' survey results and of the recorded results, read from the directory. Where
 * a set of members is a bit mask, bit i stands for members[i]. */
struct agreement_view {
	/* True if the cluster keeps records of survey results. It does if its version gate is open,
	 * or if it has never run a release from before these records. */
	bool is_kept;

	/* True if a release from before these records founded the cluster. Its members have then
	 * served calls without comparing their results. */
	bool is_upgraded;

	struct meanings meanings;

	/* The members that have published their survey results, sorted by id. */
	struct member_answers members[NODES_MAX];
	size_t count;

	/* The members that were removed from the cluster, but whose results are still in the
	 * directory, or that are still listed in meanings.awaited. */
	struct member_ids removed;
};

bool member_ids_have(const struct member_ids *ids, uint64_t id);

/* Adds `id` to the set. Does nothing if the set has it already, or is full. */
void member_ids_add(struct member_ids *ids, uint64_t id);

void member_ids_remove(struct member_ids *ids, uint64_t id);

/* Sets out->key_wrap, and copies into out->answers those parts of a token's `survey` that members
 * compare. If the token refused a wrong input, that counts as the standard's result. If the answers
 * would not fit into a setting of the directory, those about the highest mechanism numbers are left
 * out.
 *
 * The caller frees out->answers with question_answers_finish. Returns ERR_NO_MEMORY on failure. */
enum err member_answers_init(struct member_answers *out, const struct question_answers *survey,
                             CK_MECHANISM_TYPE key_wrap);

/* Replaces the contents of `out` with the member's survey results, encoded as the value of its
 * setting in the directory. Returns ERR_TOO_BIG if they exceed the buffer's limit, or
 * ERR_NO_MEMORY. */
enum err member_answers_pack(const struct member_answers *member, struct buf *out);

/* Replaces the contents of `out` with the recorded results, encoded as the value of their setting
 * in the directory. Returns ERR_TOO_BIG if they exceed the buffer's limit, or ERR_NO_MEMORY. */
enum err meanings_pack(const struct meanings *meanings, struct buf *out);

/* Reads a view from the directory. The caller frees it with agreement_view_free. If the cluster
 * keeps no such records (`is_kept` is false), the view is empty except for `is_upgraded`. Returns
 * ERR_NO_MEMORY, ERR_IO or ERR_DAMAGED on failure, and sets *out to NULL. */
enum err agreement_view_read(struct directory *directory, struct agreement_view **out);

/* Frees the view with all its answers. Accepts NULL. */
void agreement_view_free(struct agreement_view *view);

/* Computes a digest of the settings from which a view is read. The digest changes whenever the view
 * may have changed, so a caller can avoid reading the same view again. */
enum err agreement_view_digest(struct directory *directory, uint8_t out[SHA256_SIZE]);

/* Adds `member` to the view, or replaces the entry with the same id. The view takes ownership of
 * member->answers. Returns the member's index in view->members. */
size_t agreement_view_set(struct agreement_view *view, const struct member_answers *member);

/* Returns the index in view->members of the member with this id, or view->count if the view has no
 * such member. */
size_t agreement_view_find(const struct agreement_view *view, uint64_t id);

/* Returns the sorted ids of all survey questions for which a member has an answer or the cluster
 * has a recorded result, and sets *count. The caller frees the array with free(). Returns NULL if
 * memory runs out. */
uint64_t *agreement_view_list_questions(const struct agreement_view *view, size_t *count);
