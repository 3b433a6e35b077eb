/* Shared by the files of store/approval, and store/apply/apply.c. An error of a function is the
 * disk's or the memory's. */
#pragma once
#include "store/event.h"
#include "store/approvals.h"

/* ---- state.c */

/* Removes the acts that have ended, and reads the others and all approvers, with is_revoked. Raft
 * thread. *out is the caller's, also after an error. */
enum err approvals_prune(struct directory *directory, Craton__Approvals **out);
bool act_is_approved(const Craton__Approvals *state, const Craton__Act *act, int64_t now_ms);
bool approval_key_equal(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b);
/* The approver with this key, unless it is revoked. */
const Craton__Approver *approvals_find_voter(const Craton__Approvals *state,
                                             const ProtobufCBinaryData *key);
/* The same for a client's certificate, which must also have the approver's identity. Accepts
 * NULL. */
const Craton__Approver *approvals_find_actor(const Craton__Approvals *state,
                                             const Craton__CertificateInfo *actor);
const Craton__Approver *approvals_find_name(const Craton__Approvals *state, const char *name);
size_t approvals_count_voters(const Craton__Approvals *state);

/* Raft thread. A NULL message removes the record. */
enum err table_act_write(struct directory *directory, uint32_t id, const Craton__Act *act);
enum err table_approver_write(struct directory *directory, const char *name,
                              const Craton__Approver *approver);

/* ---- words.c */

struct act_words {
	struct buf text;       /* empty: the event is no act. Otherwise it ends with a NUL */
	size_t approvers_left; /* those that are not revoked, after the event */
	uint64_t required;     /* the setting after the event */
};
/* Whether an event of this kind can be an act, or change the number of approvers. */
bool event_may_be_act(const Craton__Event *event);
/* The caller finishes out->text, also after an error. */
enum err act_describe(struct directory *directory, const Craton__Approvals *state,
                      const Craton__Event *event, struct act_words *out);
void act_describe_spare(const Craton__SpareToken *token, struct buf *text);

/* ---- votes.c */

/* From an administrator on a node's Unix socket. */
bool event_is_from_root(const Craton__Event *event);
/* As audit_apply_event, but an act waits for its votes. */
enum err approvals_apply_event(struct directory *directory, const struct event_kind *kind,
                               const Craton__Event *event, struct request_record *record);

/* ---- approvers.c */

/* OUTCOME_DONE, or why the change is impossible: OUTCOME_NOT_FOUND; OUTCOME_CONFLICT if another
 * approver has the name, identity or key; OUTCOME_OVER_QUOTA. */
enum outcome approver_judge_change(const Craton__Approvals *state, const Craton__Event *event);
