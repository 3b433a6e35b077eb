/* Routing of requests that use PKCS#11 3.2, which not every member can serve. A request's "demand"
 * says how much it needs a member that supports 3.2. A member can fall short in two ways:
 *
 * - An outdated member runs release 0.2.0 or earlier. It would refuse such a request with a final
 *   error code, or treat the request's keys as vendor-defined. So a call keeps the request away
 *   from outdated members.
 * - A current member may have a token without post-quantum mechanisms. After it has replied
 *   FAULT_UNABLE, it is tried last for similar requests for a while.
 *
 * These functions read no clock and never wait. The caller holds the group's lock. */
#pragma once
#include "ha/member.h"
#include "ha/request.h"

/* The least time between two new connections that check whether an outdated member has been
 * upgraded. */
#define RELEASE_CHECK_MS 2000

/* How long a member is tried last for similar requests after it has replied FAULT_UNABLE. */
#define INABILITY_MS 5000

/* A request's need for a member that supports PKCS#11 3.2. Members of release 0.2.0 or earlier lack
 * that support, and are called outdated. */
struct demand {
	enum {
		/* The request uses nothing of PKCS#11 3.2, so any member may get it. */
		DEMAND_NONE,

		/* A member that lacks PKCS#11 3.2 gets the request only after all other members
		 * have been tried. */
		DEMAND_PREFERRED,

		/* A member that lacks PKCS#11 3.2 gets the request only if no member is known to
		 * support 3.2. */
		DEMAND_REQUIRED,
	} level;

	/* If this is not CKR_OK, the request is never sent to a member that lacks PKCS#11 3.2. The
	 * call returns this code if only such members are available. */
	CK_RV refusal;

	/* A hash that identifies similar post-quantum requests. It covers the type of request, the
	 * mechanism, and the key's type and parameter set. It is 0 if no token has to create or use
	 * a post-quantum key for the request. */
	uint64_t subject;
};

/* Returns how much `request` needs a member that supports PKCS#11 3.2, judging by the request's
 * type, key, mechanism and templates. */
struct demand demand_of(const struct request *request);

/* Records whether the member's token could serve a post-quantum request. After a `reply` with
 * FAULT_UNABLE, the member is tried last for similar requests for INABILITY_MS. A successful reply
 * ends that period. */
void demand_learn(struct member *member, const struct demand *demand, const Craton__Reply *reply,
                  int64_t now_ms);

/* Returns the members, as a bit mask, whose tokens were unable to serve a request with the same
 * demand->subject within the last INABILITY_MS. */
uint32_t demand_find_unable(struct member *const *members, size_t count,
                            const struct demand *demand, int64_t now_ms);
