/* Decides which members serve a call, from the recorded meanings and the members' answers. All
 * members come to the same result. Pure. */
#pragma once
#include "node/agreement/ways.h"

/* One question. Sets of members are bit masks, as in the view. */
struct ruling {
	uint64_t id;
	uint32_t servers[WAY_COUNT];   /* the members that give one of its meanings in this way */
	uint32_t givers[MEANINGS_MAX]; /* the members that give this meaning in some way */
	size_t meaning_count;
	bool is_pending; /* no member may serve it before its meaning is recorded */
};
uint32_t ruling_find_servers(const struct ruling *ruling); /* in any way */

/* Sorted by id. A question that every member refuses and that has no meaning has no ruling: the
 * tokens get such calls. */
struct rulings {
	struct ruling *list;
	size_t count;
};
/* Empty while the view's cluster serves as an older release did. ERR_NO_MEMORY. */
enum err rulings_judge(const struct agreement_view *view, struct rulings *out);
void rulings_finish(struct rulings *rulings);
/* NULL if there is none */
const struct ruling *rulings_find(const struct rulings *rulings, uint64_t id);
/* Whether the member serves every call as it is named, so that no call needs a route. */
bool rulings_are_direct(const struct rulings *rulings, const struct agreement_view *view,
                        size_t member);

/* The uses of a mechanism that some member serves by a translation; and those that have a meaning,
 * and no member that serves it. */
struct ruled_uses {
	CK_FLAGS translated, unserved;
};
struct ruled_uses rulings_find_uses(const struct rulings *rulings, CK_MECHANISM_TYPE mechanism);

struct route {
	enum route_action {
		ROUTE_SERVE,
		ROUTE_LEAVE,  /* to another member */
		ROUTE_WAIT,   /* until the meaning is recorded */
		ROUTE_REFUSE, /* with `rv`: no member gives the meaning */
	} action;
	CK_RV rv;
	uint64_t question; /* that keeps this member from serving */
	/* for the token; several only for unwrapping, to be tried in this order */
	CK_MECHANISM_TYPE mechanisms[WAY_COUNT];
	size_t mechanism_count;
	/* another member knows a format of wrapped keys that this one does not */
	bool others_unwrap_more;
};

/* The questions that a call depends on. */
struct route_call {
	CK_MECHANISM_TYPE mechanism;
	bool has_parameter;
	struct question_set questions, wrong_inputs;
};
/* `is_trial`: the call only begins an operation, and has no input. */
void route_classify(const struct question_call *call, bool is_trial, struct route_call *out);
struct route route_direct(CK_MECHANISM_TYPE mechanism);
struct route route_find(const struct rulings *rulings, const struct agreement_view *view,
                        size_t member, const struct route_call *call);

/* Tells operators which calls the members leave to each other, and what they have to decide.
 * Pure. */

/* Both fill status->call_notes, which is empty before, and to be freed also after ERR_NO_MEMORY. */
enum err report_cluster(const struct rulings *rulings, const struct agreement_view *view,
                        Craton__Status *status);
/* Of a token by itself: the calls that it refuses, or answers otherwise than the standard. */
enum err report_token(const struct question_answers *survey, Craton__Status *status);
