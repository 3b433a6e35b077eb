/* Decides which result the cluster records for each question, that is, for each test call of the
 * token survey. The recorded result is called the question's meaning. Once recorded, a meaning
 * changes only by an administrator's choice. All functions are pure.
 *
 * In a cluster that was upgraded from an older release, members have served calls without comparing
 * their results. The answers of all members that served before the version gate opened are
 * recorded, so a question may have several meanings. Every other question gets one meaning before
 * any member serves it. That is the standard's result if some member gives it, and otherwise the
 * most common result. A result that ignores an option is not recorded (obedience.h), and replacing
 * an IV of zeros is preferred to keeping it (zero_iv.h). */
#pragma once
#include "node/agreement/view.h"

/* Stores pointers to the recorded results of the survey question `id` in `out`, and returns their
 * number. The pointers point into `meanings`. */
size_t meanings_find(const struct meanings *meanings, uint64_t id,
                     const struct question_answer *out[MEANINGS_MAX]);

/* Returns true if no result is recorded for the survey question `id` yet, but some member has an
 * answer that can be recorded. */
bool meanings_is_pending(const struct agreement_view *view, uint64_t id);

/* The inputs and outputs of meanings_update. */
struct meanings_step {
	/* Input: the ids of all nodes with a token, whether or not they have published answers. */
	const struct member_ids *configured;

	/* Input: true to delay recording a non-standard result while some node has not published
	 * its answers, because that node's token may give the standard's result. */
	bool is_patient;

	/* Output: true if view->meanings has changed, so that the caller must write it to the
	 * directory. */
	bool has_changed;

	/* Output: true if a result was not recorded yet because `is_patient` was set. */
	bool is_deferred;
};

/* Adds to view->meanings the results that can be recorded by now. Changes only `view` and the
 * outputs in `step`, and not the directory. Returns ERR_NO_MEMORY on failure. */
enum err meanings_update(struct agreement_view *view, struct meanings_step *step);

/* The value of meanings_choice.mechanism that applies the choice to every mechanism. */
#define MEANINGS_ALL_MECHANISMS CK_UNAVAILABLE_INFORMATION

/* An administrator's choice of the member whose results count (`craton cluster choose`). */
struct meanings_choice {
	/* The index of the chosen member in view->members. */
	size_t member;

	/* The mechanism to which the choice applies, or MEANINGS_ALL_MECHANISMS. */
	CK_MECHANISM_TYPE mechanism;

	/* True to replace even an undisputed result, that is, the only recorded result of a
	 * question while some member still gives it. */
	bool is_forced;

	/* Output: the number of survey questions whose recorded results were changed. */
	size_t changed;
};

/* Records the chosen member's result in view->meanings for each survey question that has several
 * recorded results, or only a result that no member gives. Questions about unwrapping keep their
 * earlier results as well, so that existing wrapped keys still unwrap. A question that no member
 * answers loses its recorded result. Returns ERR_NO_MEMORY on failure. */
enum err meanings_choose(struct agreement_view *view, struct meanings_choice *choice);
