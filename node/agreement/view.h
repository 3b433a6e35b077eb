/* The members' answers to the survey's questions, and the meanings that the cluster has recorded:
 * the input of all decisions in this part, and its form in the directory's settings. */
#pragma once
#include "backend/survey/question/question_answers.h"
#include "raft/consensus.h"
#include "store/directory.h"

#define AGREEMENT_RECORD_SIZE_MAX SETTING_SIZE_MAX
#define MEANINGS_MAX 4 /* of one question */

struct member_answers {
	uint64_t id;
	char name[IDENTITY_NAME_MAX + 1];
	CK_MECHANISM_TYPE key_wrap;      /* its token's number for RFC 5649 */
	struct question_answers answers; /* as from member_answers_init */
};

struct member_ids {
	uint64_t list[NODES_MAX + 1];
	size_t count;
};

struct meanings {
	uint64_t version; /* counts the changes; 0: there is no record yet */
	/* a question's meaning is in the first; its further ones in the next */
	struct question_answers lists[MEANINGS_MAX];
	/* served before the gate opened, and their answers are not in the lists yet */
	struct member_ids awaited;
	struct member_ids heard; /* the same, but their answers are */
	bool is_full;            /* further meanings did not fit into the setting */
	struct id chosen_by;     /* the request of the administrator's last choice */
};

/* Sets of members are bit masks: bit i is members[i]. */
struct agreement_view {
	/* the cluster keeps such records: its gate is open, or it has never run an older release */
	bool is_kept;
	/* an older release founded it, so members have served calls without comparing answers */
	bool is_upgraded;
	struct meanings meanings;
	struct member_answers members[NODES_MAX]; /* those that have published, by id */
	size_t count;
	/* members that were removed and still have answers, or are awaited */
	struct member_ids removed;
};

bool member_ids_have(const struct member_ids *ids, uint64_t id);
void member_ids_add(struct member_ids *ids, uint64_t id);
void member_ids_remove(struct member_ids *ids, uint64_t id);

/* Takes from a token's answers what members compare. A refused wrong input counts as the standard's
 * result. The answers about the highest mechanisms are left out if they would not fit into a
 * setting. ERR_NO_MEMORY. */
enum err member_answers_init(struct member_answers *out, const struct question_answers *survey,
                             CK_MECHANISM_TYPE key_wrap);
/* The value of the setting. ERR_NO_MEMORY, ERR_TOO_BIG. */
enum err member_answers_pack(const struct member_answers *member, struct buf *out);
enum err meanings_pack(const struct meanings *meanings, struct buf *out);

/* ERR_NO_MEMORY, ERR_IO, ERR_DAMAGED. The view has only is_upgraded unless is_kept. */
enum err agreement_view_read(struct directory *directory, struct agreement_view **out);
void agreement_view_free(struct agreement_view *view); /* accepts NULL */
/* Changes whenever the view may have. */
enum err agreement_view_digest(struct directory *directory, uint8_t out[SHA256_SIZE]);
/* Adds a member, or replaces the one with its id. Takes its answers. Returns its index. */
size_t agreement_view_set(struct agreement_view *view, const struct member_answers *member);
/* view->count if there is none. */
size_t agreement_view_find(const struct agreement_view *view, uint64_t id);
/* The questions that have an answer or a meaning, sorted. NULL without memory; free(). */
uint64_t *agreement_view_list_questions(const struct agreement_view *view, size_t *count);
