/* A change of what the cluster agrees on, made exactly once however often it is asked for. */
#pragma once
#include "node/request/context.h"

/* What the directory knows a client's request by. A client names its requests itself, so the slot
 * is part of it; `attempt` counts the tries of one request after OUTCOME_CONFLICT or OUTCOME_STALE,
 * 0 for the first. */
struct id change_key(uint32_t slot, const ProtobufCBinaryData *request_id, unsigned attempt);
/* The id of the object that request makes as its `ordinal`th, the same on whichever node it is
 * tried. */
struct id change_object_id(uint32_t slot, const ProtobufCBinaryData *request_id, uint8_t ordinal);

/* Whether the client is logged in, or its slot lets it change objects without a login. If not, the
 * reply says so. */
bool change_is_permitted(struct context *context);

/* Has this been done already? */
bool change_is_known(struct context *context, const struct id *key, struct request_record *out);
/* Proposes the event, as of when its answer began (Event.since) and with the request as its source
 * unless it has one, and reads what became of the request (ours, or the same one through another
 * node, if that was first). CKR_OK with *out filled; else a fault is set: FAULT_NO_MAJORITY at the
 * deadline, or before it where this node is out of contact for longer than elections take. It may
 * have been done, or be done yet, and then once: the same request has to be asked again to know. */
CK_RV change_commit(struct context *context, const struct id *key, const Craton__Event *event,
                    deadline_ms deadline, struct request_record *out);
/* What stood in a change's way (`rv`) may be its own doing: the same request, through another node,
 * since we last looked. Then CKR_OK, and the fault is taken back. */
CK_RV change_after_all(struct context *context, const struct id *key, CK_RV rv,
                       struct request_record *out);
/* Until every member in contact has applied what was done: from here on none of them acts on what
 * was before. */
CK_RV change_settle(struct context *context, const struct request_record *record);
/* The same for a change or destruction of an object, which does not wait for a witness. */
CK_RV change_settle_object(struct context *context, const struct request_record *record);
/* Until every member that has a token and is connected finds what was created. */
CK_RV change_spread(struct context *context, const struct request_record *record);
/* The whole walk of a change that is made of the request alone: done once, whoever asks again,
 * everywhere, and answered. `out` may be NULL; its outcome is 0 where nobody knows one. */
CK_RV change_once(struct context *context, const Craton__Event *event, CK_RV not_found,
                  struct request_record *out);
/* What an outcome is called in PKCS#11; `not_found` is for OUTCOME_NOT_FOUND. */
CK_RV change_rv(const struct request_record *record, CK_RV not_found);

/* What an asker brings along: a name that its slot must allow, and a ticket. Judged with every
 * request; what was found is remembered with the connection for as long as the directory has not
 * changed. */

/* May this client see the slot it names? If not the reply says what it says of a slot that does not
 * exist. Sets the client's rights, and asker.read_only. */
bool credentials_slot(struct context *context);
/* No ticket, or a good one: then context->asker and context->ticket are set. `voids`: when done,
 * the request makes its own ticket void, so that its retry comes with one. false: FAULT_TICKET. */
bool credentials_ticket(struct context *context, bool voids);
/* Counted, and told once per connection and not more often than once a second: what an honest
 * client does not do. */
void credentials_refused(struct context *context, const char *reason);
