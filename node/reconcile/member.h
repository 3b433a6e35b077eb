/* Members' records as administrators and nodes change them, and as they are shown. */
#pragma once
#include "common/base/clock.h"
#include "node/reconcile/membership.h"

/* Commits a record that no request asks for. `version`: of the record it is based on, 0 for a new
 * one. ERR_BUSY: another change of the record came first, or another member has the name or
 * address; ERR_TIMEOUT (it may yet be committed). */
enum err member_write(struct node *node, const Craton__Member *member, uint64_t version,
                      deadline_ms deadline);
/* The member's token holds the domain's keys, or it is a witness: MEMBER_INVITED becomes
 * MEMBER_ADMITTED, and the leader adds the node. ERR_OK also if it was admitted before;
 * ERR_NOT_FOUND: no present member has this id. */
enum err member_admitted(struct node *node, uint64_t id, bool is_witness,
                         Craton__EventSource *source, deadline_ms deadline);

/* A member with all that is known of it here: its record, its place in the configuration, and what
 * it waits for. NULL without memory, or where there is neither record nor place.
 * craton__member__free_unpacked. */
Craton__Member *member_describe(struct node *node, const struct membership_state *state,
                                uint64_t id);
/* The same at the end of a list, which owns it. */
Craton__Member *member_append(struct node *node, const struct membership_state *state, uint64_t id,
                              Craton__MemberListReply *list);
