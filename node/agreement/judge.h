/* Decides which members may serve a call when their tokens differ.
 *
 * A question is one test call of the token survey, and its meaning is the result that the cluster
 * has recorded as the right one (agreement.h). A ruling lists the members whose tokens give that
 * result, and a route tells one member what to do with one real call. All functions are pure, so
 * all members come to the same decisions. */
#pragma once
#include "node/agreement/ways.h"

/* The members that may serve one kind of call. Each node tests its token with a fixed list of calls
 * (survey questions), and a member may serve the real calls that resemble a test call only if its
 * token gave the result that the cluster has recorded as right. Sets of members are bit masks, in
 * which bit i stands for view->members[i]. */
struct ruling {
	/* The id of the survey question, that is, of one test call to the tokens (question_id). */
	uint64_t id;

	/* The members, as bit masks, whose tokens give a result for this test call that the cluster
	 * has recorded as right. Entry 0 is for the mechanism that the application names, and each
	 * other entry is for one equivalent mechanism (ways.h). */
	uint32_t servers[WAY_COUNT];

	/* For each result that the cluster has recorded as right for this test call, the bit mask
	 * of the members whose tokens give that result, with the mechanism that the application
	 * names or with an equivalent one. */
	uint32_t givers[MEANINGS_MAX];

	/* The number of results that the cluster has recorded as right for this test call. */
	size_t meaning_count;

	/* True if the cluster is about to record which result of this test call is right. Until
	 * then, no member may serve the real calls that the test call stands for. */
	bool is_pending;

	/* True if the ruling keeps an option from being ignored (obedience.h). `givers` is then
	 * empty, and `meaning_count` is 1 if a recorded result has lost its members, and otherwise
	 * 0. */
	bool is_about_option;

	/* The bit mask of the members that ignore the option, but still serve the call so that
	 * ciphertexts from releases up to 0.5.0 open. */
	uint32_t old_openers;

	/* The members that obey the option, and those that ignore it. All of them give the right
	 * result for a call that passes the default IV. */
	uint32_t default_iv_servers;
};

/* Returns the bit mask of all members that may serve the kind of call which `ruling` is about,
 * whether with the mechanism that the application names or with an equivalent one. */
uint32_t ruling_find_servers(const struct ruling *ruling);

/* The rulings, sorted by id. Each says which members may serve the calls that one test call to the
 * tokens (a survey question) stands for. A question has no ruling if every member's token refuses
 * it and no result is recorded for it. Such calls are passed to the token. */
struct rulings {
	struct ruling *list;
	size_t count;
};

/* Computes which members may serve each kind of call. It compares the results of the members' token
 * tests in `view` with the results that the cluster has recorded as right. The caller frees `out`
 * with rulings_finish. In a cluster that an older release founded and that has recorded no
 * results yet, the list has only the rulings about ignored options. Returns ERR_NO_MEMORY on
 * failure. */
enum err rulings_judge(const struct agreement_view *view, struct rulings *out);

void rulings_finish(struct rulings *rulings);

/* Returns the ruling for the survey question (test call to the tokens) with this `id`, or NULL if
 * there is none. The ruling says which members may serve such calls. */
const struct ruling *rulings_find(const struct rulings *rulings, uint64_t id);

/* Returns true if view->members[member] may serve every call with the mechanism that the
 * application names. That member then need not ask route_find, for each call, whether to use
 * another mechanism or to leave the call to another member. Calls with an option (obedience.h) are
 * not covered. */
bool rulings_are_direct(const struct rulings *rulings, const struct agreement_view *view,
                        size_t member);

/* The corrections to the uses (CKF_ flags) that the slot lists for one mechanism. They follow from
 * comparing the test results of the members' tokens. */
struct ruled_uses {
	/* `translated` holds the uses that some member serves with an equivalent mechanism.
	 * `unserved` holds the uses that were tested, but for which no member's token gives the
	 * result that the cluster has recorded as right. */
	CK_FLAGS translated, unserved;
};

/* Returns the uses (CKF_ flags) that the slot must add to its information about `mechanism`,
 * because a member serves them with an equivalent mechanism, and the uses that it must remove,
 * because no member may serve them. */
struct ruled_uses rulings_find_uses(const struct rulings *rulings, CK_MECHANISM_TYPE mechanism);

/* The decision whether one member serves one call, and with which mechanism. */
struct route {
	enum route_action {
		/* This member passes the call to its token. */
		ROUTE_SERVE,

		/* This member leaves the call to another member. */
		ROUTE_LEAVE,

		/* The call must wait until the cluster has recorded which result is right. */
		ROUTE_WAIT,

		/* The call fails with `rv`, because no member's token gives the result that the
		 * cluster has recorded as right for such calls. */
		ROUTE_REFUSE,
	} action;

	/* The code for the application if the action is ROUTE_REFUSE. */
	CK_RV rv;

	/* The id of the test call to the tokens (survey question) whose results keep this member
	 * from serving the application's call. */
	uint64_t question;

	/* The mechanisms to give to the token if the action is ROUTE_SERVE. Only unwrapping can
	 * have more than one, and they are then tried in this order. */
	CK_MECHANISM_TYPE mechanisms[WAY_COUNT];
	size_t mechanism_count;

	/* True if another member can unwrap or decrypt a format that this member cannot. */
	bool others_unwrap_more;

	/* True if an older release may have made the input on a token that ignores its option. */
	bool has_old_format;

	/* True if the action is ROUTE_REFUSE, but the answers of other members are not known. */
	bool may_differ;
};

/* An application's call, described by the test calls to the tokens (survey questions) that resemble
 * it. The tokens' results in these tests decide which members may serve the call. */
struct route_call {
	/* The mechanism that the application names. */
	CK_MECHANISM_TYPE mechanism;

	/* True if the mechanism has a byte string as its parameter, such as an initial value. Such
	 * a call is never translated to another mechanism. */
	bool has_parameter;

	/* True if that parameter contains no option (backend/survey/option.h), as a default IV. */
	bool has_plain_parameter;

	/* True if the call's key is a token key, or a session copy of one. */
	bool has_token_key;

	/* The test calls to the tokens (survey questions) whose results decide which members may
	 * serve this call. `questions` holds the tests with valid input. `wrong_inputs` holds the
	 * tests with a kind of invalid input that this call has or may have, such as a damaged
	 * signature. */
	struct question_set questions, wrong_inputs;

	/* The members that have the call's key, or NULL if all have it. */
	const struct member_ids *holders;
};

/* Fills `out` with the test calls to the tokens (survey questions) whose results decide which
 * members may serve the application's `call`. `is_trial` means that the call only begins an
 * operation and has no input, so the questions about the input are left out. */
void route_classify(const struct question_call *call, bool is_trial, struct route_call *out);

/* Returns the decision that this member passes a call to its own token, with `mechanism`
 * unchanged. */
struct route route_direct(CK_MECHANISM_TYPE mechanism);

/* Decides whether view->members[member] serves `call`, leaves it to another member, delays it or
 * refuses it. */
struct route route_find(const struct rulings *rulings, const struct agreement_view *view,
                        size_t member, const struct route_call *call);

/* Fills status->call_notes with notes for operators. They say which calls the members leave to each
 * other, and where an administrator has to choose between results. The list must be empty at first.
 * The caller frees it with `status`, also after ERR_NO_MEMORY. */
enum err report_cluster(const struct rulings *rulings, const struct agreement_view *view,
                        Craton__Status *status);

/* Fills status->call_notes with notes about a single token. They list the calls that the token
 * refused in `survey`, the results of the node's test of the token, and the calls for which its
 * result differs from the standard's. The list must be empty at first. The caller frees it with
 * `status`, also after ERR_NO_MEMORY. */
enum err report_token(const struct question_answers *survey, Craton__Status *status);
