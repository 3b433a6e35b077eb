/* Requests that not every member can serve: those that use PKCS#11 3.2. A node of 0.2.0 or earlier
 * refuses them with a final code, or treats their keys like a vendor's, so a call keeps them from
 * it (ha/call.c). Among later nodes, only some may have a token with post-quantum mechanisms: a
 * member that has replied FAULT_UNABLE is tried last for a while. Pure; the group's lock is
 * held. */
#pragma once
#include "ha/member.h"
#include "ha/request.h"

/* between new connections to an outdated member, which may have been upgraded */
#define RELEASE_CHECK_MS 2000
#define INABILITY_MS 5000 /* for which a member is tried last */

struct demand {
	enum {
		DEMAND_NONE,
		/* an outdated member gets the request after each of the others has had its turn */
		DEMAND_PREFERRED,
		/* an outdated member gets it only if no member is known to be current */
		DEMAND_REQUIRED,
	} level;
	/* if set, an outdated member never gets the request, and this is the call's result
	 * instead */
	CK_RV refusal;
	/* hash of request type, mechanism and parameter set; 0: the request uses no post-quantum
	 * key */
	uint64_t subject;
};
struct demand demand_of(const struct request *request);

/* Notes whether the member's token could serve the request. */
void demand_learn(struct member *member, const struct demand *demand, const Craton__Reply *reply,
                  int64_t now_ms);
/* The members, a bit each, that were lately unable to serve such a request. */
uint32_t demand_find_unable(struct member *const *members, size_t count,
                            const struct demand *demand, int64_t now_ms);
