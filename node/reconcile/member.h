/* Changes the members' records in the directory, and describes members for administrators. A record
 * says what the cluster wants for a member, and membership.h makes the Raft configuration follow
 * it. */
#pragma once
#include "common/base/clock.h"
#include "node/reconcile/membership.h"

/* Commits `member` as that member's record, for a change that the node makes without a client's
 * request. `version` is the version of the record on which the change is based, or 0 for a new
 * record.
 *
 * Returns ERR_BUSY if another change of the record came first, or if another member has the same
 * name or address. After ERR_TIMEOUT the record may still be committed later. */
enum err member_write(struct node *node, const Craton__Member *member, uint64_t version,
                      deadline_ms deadline);

/* Records that the member `id` is ready to join, because its token holds the domain keys or because
 * it is a witness. Its stage changes from MEMBER_INVITED to MEMBER_ADMITTED, and the leader then
 * adds it to the Raft configuration. `source` names the administrator, for the audit trail.
 *
 * Returns ERR_OK also if the member was admitted before. Returns ERR_NOT_FOUND if no member has
 * this id, or if that member was removed. */
enum err member_admitted(struct node *node, uint64_t id, bool is_witness,
                         Craton__EventSource *source, deadline_ms deadline);

/* Returns all that this node knows about the member `id`: its record, its role in the Raft
 * configuration, and a text that says what it waits for. The caller frees the result with
 * craton__member__free_unpacked. Returns NULL if memory runs out, or if neither the records nor the
 * configuration have that member. */
Craton__Member *member_describe(struct node *node, const struct membership_state *state,
                                uint64_t id);

/* Appends the result of member_describe to `list`, and returns it. The list owns the new entry.
 * Returns NULL and appends nothing if the member is unknown or memory runs out. */
Craton__Member *member_append(struct node *node, const struct membership_state *state, uint64_t id,
                              Craton__MemberListReply *list);
