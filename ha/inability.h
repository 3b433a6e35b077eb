/* Routing of post-quantum requests. A member may have a token without these mechanisms. After it
 * has replied FAULT_UNABLE, it is tried last for similar requests for a while.
 *
 * These functions read no clock and never wait. The caller holds the group's lock. */
#pragma once
#include "ha/member.h"
#include "ha/request.h"

/* How long a member is tried last for similar requests after it has replied FAULT_UNABLE. */
#define INABILITY_MS 5000

/* Returns the subject of `request`: a hash that identifies similar post-quantum requests. It covers
 * the type of request, the mechanism, and the key's type and parameter set. Returns 0 if no token
 * has to create or use a post-quantum key for the request. */
uint64_t inability_hash_request(const struct request *request);

/* Records whether the member's token could serve a request with this `subject`. After a `reply`
 * with FAULT_UNABLE, the member is tried last for similar requests for INABILITY_MS. A successful
 * reply ends that period. */
void inability_learn(struct member *member, uint64_t subject, const Craton__Reply *reply,
                     int64_t now_ms);

/* Returns the members, as a bit mask, whose tokens were unable to serve a request with this
 * `subject` within the last INABILITY_MS. */
uint32_t inability_find_members(struct member *const *members, size_t count, uint64_t subject,
                                int64_t now_ms);
