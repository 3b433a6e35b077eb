/* Helpers for mutations, the requests that change the directory. A mutation takes effect exactly
 * once, however often and through whichever nodes the client retries it. For that, the directory
 * records each mutation's outcome under a key that is derived from the request id.
 *
 * The functions that take a `key` bind it to the request's content and client (binding.h). So
 * another request with the same id does not get that outcome.
 *
 * The last three functions check a client's credentials. */
#pragma once
#include "node/request/context.h"

/* Returns the unbound key for the outcome of a client's request. The key
 * includes `slot`, because clients choose their request ids themselves. `attempt` is 0 at first. A
 * handler increments it when it proposes the same request again after OUTCOME_CONFLICT or
 * OUTCOME_STALE. */
struct id change_key(uint32_t slot, const ProtobufCBinaryData *request_id, unsigned attempt);

/* Returns the id of the object number `ordinal`, counted from 0, that the request creates. The id
 * is bound like a key, so a retry on another node gives the same id, and another request does not.
 */
struct id change_object_id(struct context *context, uint8_t ordinal);

/* Returns true if the client is logged in, or if the request's slot allows changes of objects
 * without a login. Otherwise puts the error into the reply, usually CKR_USER_NOT_LOGGED_IN, and
 * returns false. If only token objects need the login, it sets context->asker.lacks_login, and
 * leaves the refusal to node/rules. */
bool change_is_permitted(struct context *context);

/* Returns true, and fills `out`, if the directory has recorded an outcome under `key`, so that an
 * earlier attempt of the request has been applied. If that outcome is a refusal for lack of
 * approval, also sets FAULT_REFUSED. */
bool change_is_known(struct context *context, const struct id *key, struct request_record *out);

/* Works like directory_carried, for the outcome that change_is_known finds under `key`. */
enum err change_read_carried(struct context *context, const struct id *key, Craton__Object **out);

/* Proposes `event` under `key`, waits until it is applied on this node, and stores its outcome in
 * `out`. If the same request was applied first through another node, `out` gets that outcome. The
 * function adds context->since to the event, and names the request as its source unless it has one.
 *
 * CKR_OK means only that `out` is filled, so the caller must check the outcome with change_rv.
 * Returns CKR_SESSION_READ_ONLY if the client may not change the slot, and CKR_DEVICE_MEMORY if the
 * event is too large. Sets FAULT_NO_MAJORITY at the deadline, or earlier if this node has lost its
 * majority (contact_begin_wait). The event may then have been applied, or may be applied later, but
 * only once. The client finds out by retrying the request. */
CK_RV change_commit(struct context *context, const struct id *key, const Craton__Event *event,
                    deadline_ms deadline, struct request_record *out);

/* Works like change_commit, but does not bind `key`. It is for a key that the node derives from the
 * change itself, so that several requests make that change only once. */
CK_RV change_commit_shared(struct context *context, const struct id *key,
                           const Craton__Event *event, struct request_record *out);

/* Checks whether the handler's error `rv` was caused by the request's own success. For example, an
 * object is missing because a retry through another node has just destroyed it. If the directory
 * has an outcome under `key`, the function fills `out`, clears the reply's fault and returns
 * CKR_OK. Otherwise it returns `rv`. */
CK_RV change_after_all(struct context *context, const struct id *key, CK_RV rv,
                       struct request_record *out);

/* Waits until every node that holds a lease has applied the change in `record`. After this apply
 * barrier, no such node acts on the earlier state. Sets FAULT_NO_MAJORITY when change_commit would,
 * although the change stays committed. */
CK_RV change_settle(struct context *context, const struct request_record *record);

/* Works like change_settle, for the change or destruction of an object. It does not wait for
 * witnesses, which have no token and use no objects. */
CK_RV change_settle_object(struct context *context, const struct request_record *record);

/* Waits until every connected member with a token has applied the creation in `record`, so that the
 * client finds the new objects on each of them. Does not wait for disconnected members. */
CK_RV change_spread(struct context *context, const struct request_record *record);

/* Handles a whole mutation whose `event` depends only on the request. Commits the event unless an
 * earlier attempt has done so, waits with change_settle, and gives the reply an empty body.
 * `not_found` is the code to return for OUTCOME_NOT_FOUND. Unless `out` is NULL, it gets the
 * request's record, whose outcome is 0 if none is known. */
CK_RV change_once(struct context *context, const Craton__Event *event, CK_RV not_found,
                  struct request_record *out);

/* Returns the PKCS#11 code for the outcome in `record`. OUTCOME_NOT_FOUND gives `not_found`, and an
 * outcome without a code of its own gives CKR_FUNCTION_FAILED. */
CK_RV change_rv(const struct request_record *record, CK_RV not_found);

/* ---- A client's credentials (credentials.c).
 *
 * These are the client's name, which the slot's access list must allow, and its ticket, the proof
 * of a login. They are checked for each request that needs them. The connection caches the result
 * for as long as the directory is unchanged. */

/* Returns true if the client may see the slot that the request names. Sets client->rights and
 * context->asker.read_only. If the client has no access, the reply gets CKR_SLOT_ID_INVALID, as for
 * a slot that does not exist, and the function returns false. */
bool credentials_slot(struct context *context);

/* Checks the request's ticket, the proof of a login. Returns true if the request has no ticket.
 * Also returns true for a valid ticket, and then sets context->ticket and context->asker.role.
 * Otherwise sets FAULT_TICKET and returns false. */
bool credentials_ticket(struct context *context);

/* Counts and logs a refusal that an honest client does not cause, such as a forged ticket. The line
 * with `reason` is logged at most once for each connection, and at most once a second on the node.
 * Does not change the reply. */
void credentials_refused(struct context *context, const char *reason);
