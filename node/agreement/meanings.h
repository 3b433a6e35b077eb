/* Decides which meaning the cluster records for each question. A recorded meaning changes only by
 * an administrator's choice. Pure.
 *
 * In an upgraded cluster, the answers of the members that served before the gate opened are all
 * recorded, so a question may have several meanings. Every other question gets one meaning before
 * any member serves it: the standard's if a member gives it, else the most common. */
#pragma once
#include "node/agreement/view.h"

/* The question's meanings. Returns their number. */
size_t meanings_find(const struct meanings *meanings, uint64_t id,
                     const struct question_answer *out[MEANINGS_MAX]);
/* Whether the question has no meaning yet, and will get one. */
bool meanings_is_pending(const struct agreement_view *view, uint64_t id);

struct meanings_step {
	/* the nodes of the cluster, whether they have published or not */
	const struct member_ids *configured;
	bool is_patient;  /* a member that has not published may yet give the standard's meaning */
	bool has_changed; /* out: view->meanings is to be written */
	bool is_deferred; /* out: a meaning waits for such a member */
};
/* Adds to view->meanings what is due. ERR_NO_MEMORY. */
enum err meanings_update(struct agreement_view *view, struct meanings_step *step);

#define MEANINGS_ALL_MECHANISMS CK_UNAVAILABLE_INFORMATION
struct meanings_choice {
	size_t member; /* its index in the view */
	CK_MECHANISM_TYPE mechanism;
	bool is_forced; /* also for questions that have one meaning, which a member gives */
	size_t changed; /* out: questions */
};
/* Gives the member's meaning to the questions that have several, or one that no member gives.
 * Unwrapping keeps its earlier meanings as well. A question that no member answers loses its
 * meaning. ERR_NO_MEMORY. */
enum err meanings_choose(struct agreement_view *view, struct meanings_choice *choice);
