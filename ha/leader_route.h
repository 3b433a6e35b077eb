/* Creations go to the leader first while it says that it makes them quickly (Created.is_quick_leader). That saves three messages between nodes.
 * Work that takes a token longer stays spread over the members. Pure; the group's lock is held. */
#pragma once
#include "ha/member.h"

#define LEADER_ROUTE_MS 100      /* for which a reply counts */
#define LEADER_BACKLOG_US 10000  /* the mean age of its outstanding requests, above which the leader is not preferred */

/* The same number for requests that create objects in the same way; 0 for all others. */
uint64_t leader_route_classify(const Craton__Request *request);
void leader_route_learn(struct member *member, uint64_t creation, const Craton__Reply *reply, int64_t now_ms);
/* members_pick for a creation. */
struct member *leader_route_pick(struct member *const *members, size_t count, const struct picking *picking, uint64_t creation);
