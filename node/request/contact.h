/* Decides whether this node's copy of the directory is recent enough to answer a request.
 *
 * A node is in contact while it holds a lease from a leader that has a majority. A node without
 * contact does not learn of keys that are destroyed. The cluster settings `minority` and `reads`
 * say what it does then. */
#pragma once
#include "node/request/context.h"

/* Returns true if the node may answer the request from its own state, and waits to catch up if
 * necessary. Call this before reading the directory or using a loaded key. The request then cannot
 * use an object that was destroyed or restricted before it arrived, as far as the settings
 * `minority` and `reads` promise that. Otherwise sets FAULT_NO_MAJORITY or FAULT_BEHIND, and
 * returns false. */
bool contact_may_answer(struct context *context);

/* If this node is out of contact and lags behind the others, as it does when its disk hangs, waits
 * up to the request's deadline until it has caught up. Call this before contact_may_answer if no
 * other member can serve the request. */
void contact_await_disk(struct context *context);

/* Waits until a majority has confirmed its leader, and this node has applied all entries that were
 * committed by then. If that fails within two election timeouts, sets FAULT_NO_MAJORITY and returns
 * false. */
bool contact_confirm(struct context *context);

/* Waits like contact_confirm until this node has applied all that the majority has committed.
 * Returns false on failure, but sets no fault. */
bool contact_catch_up(struct context *context);

/* Makes sure that the caller's certificate is not revoked, for a request that only administrators,
 * auditors or backup jobs may send. The node first catches up with a majority, and then checks the
 * certificate again. A local user on the Unix socket has no certificate, and always passes.
 *
 * Sets FAULT_REFUSED if the certificate is revoked. Without a majority, sets `fault` with the
 * advice to do `act` as root on the node's host. */
CK_RV contact_confirm_caller(struct context *context, Craton__Fault fault, const char *act);

/* Checks like contact_confirm_caller that the caller's certificate is not revoked, but usually
 * without waiting. It catches up with a majority first only if the node holds no lease and the
 * cluster has the setting `minority = refuse`. */
CK_RV contact_heed_minority(struct context *context, Craton__Fault fault, const char *act);

/* Waits until this node has applied the log entry `index`, for at most [limits] catch_up. If it has
 * not by then, sets FAULT_BEHIND and returns false. */
bool contact_reach(struct context *context, uint64_t index);

/* Returns the deadline for a wait that needs the majority, such as a commit. That is `deadline`,
 * with two exceptions:
 *
 * - With a majority, the request's own deadline is extended to two election timeouts, or to the
 *   client's whole timeout if that is shorter. The token may have used it up while heartbeats kept
 *   the client waiting.
 * - Without one, the request's waits that fail in a row share two election timeouts. A library's
 *   request waits only heartbeat_ms after any wait has failed (contact_is_lost), because a library
 *   retries until its own deadline. A command tries each member once.
 *
 * Consensus ends the wait sooner if the node loses its majority during it (raft/consensus.h). */
deadline_ms contact_begin_wait(struct context *context, deadline_ms deadline);

/* Returns true if the request comes from a library, and contact_is_lost is true. Such a request
 * must fail without being proposed. The node would wait only briefly, and the proposal could still
 * be committed after another member has refused the request for lack of space. */
bool contact_refuses_proposal(struct context *context);

/* Returns true if the client will not send this request to another member when it fails here. */
bool contact_is_last_resort(const struct context *context);

/* Records the result of a wait for the majority, for the waits that follow. */
void contact_end_wait(struct context *context, enum err err);

/* Returns true if an earlier request has waited in vain for the majority, and the node has had no
 * majority since. The caller can then fail at once instead of waiting too. */
bool contact_is_lost(struct node *node);

/* Records that a wait for the majority has timed out. If the node has no majority at this moment,
 * contact_is_lost returns true until it has one again. */
void contact_note_timeout(struct node *node);
