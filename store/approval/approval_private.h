/* The internals of approvals, shared by the files of store/approval and by store/apply/apply.c. An
 * *act* is a change that needs votes, and an *approver* is an administrator who may vote.
 * store/approvals.h explains the procedure.
 *
 * A parameter `state` holds all approvers and pending acts, as approvals_prune returns them. A
 * function returns an error only if the disk or the memory fails. */
#pragma once
#include "store/event.h"
#include "store/approvals.h"

/* ---- store/approval/state.c */

/* Deletes the acts (changes that wait for votes) that have ended, for example by expiry. Then
 * returns the remaining acts and all approvers in *out, with Approver.is_revoked set. Only the Raft
 * thread calls this. The caller frees *out with craton__approvals__free_unpacked, also after an
 * error. */
enum err approvals_prune(struct directory *directory, Craton__Approvals **out);

/* Returns true if `act` has the required number of votes from approvers that are not revoked.
 * Root's request to switch approvals off also counts as approved once `now_ms` reaches its
 * due_ms. */
bool act_is_approved(const Craton__Approvals *state, const Craton__Act *act, int64_t now_ms);

/* Returns true if `a` and `b` are the same SHA-256 key hash. An empty value equals nothing. */
bool approval_key_equal(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b);

/* Returns the approver with the key hash `key`. Returns NULL if there is none, or if that approver
 * is revoked. */
const Craton__Approver *approvals_find_voter(const Craton__Approvals *state,
                                             const ProtobufCBinaryData *key);

/* Returns the approver who has both the key and the identity of `actor`, the certificate of the
 * client that sent an event. Returns NULL if there is none, if that approver is revoked, or if
 * `actor` is NULL. */
const Craton__Approver *approvals_find_actor(const Craton__Approvals *state,
                                             const Craton__CertificateInfo *actor);

/* Returns the approver called `name`, even if revoked, or NULL if there is none. */
const Craton__Approver *approvals_find_name(const Craton__Approvals *state, const char *name);

/* Returns the number of approvers that are not revoked. */
size_t approvals_count_voters(const Craton__Approvals *state);

/* Stores `act` as the pending act `id`, or deletes that act if `act` is NULL. Only the Raft thread
 * calls this. */
enum err table_act_write(struct directory *directory, uint32_t id, const Craton__Act *act);

/* Stores `approver` under `name`, or deletes the approver of that name if `approver` is NULL. Only
 * the Raft thread calls this. */
enum err table_approver_write(struct directory *directory, const char *name,
                              const Craton__Approver *approver);

/* ---- store/approval/words.c */

/* The description of an event as approvers will read it, and the event's effect on approvals. */
struct act_words {
	/* The description of the change with all its parameters, terminated by a NUL. The buffer is
	 * empty if the event needs no approval. */
	struct buf text;

	/* The number of approvers that are not revoked, as it would be after the event. */
	size_t approvers_left;

	/* The number of votes that the setting `approvals` would require after the event. */
	uint64_t required;
};

/* Returns true if an event of this kind can need approval, or can change the number of approvers.
 * Changes of members and settings that the nodes make by themselves never do. */
bool event_may_be_act(const Craton__Event *event);

/* Decides whether `event` is an act (a change that needs votes), and describes it in `out`.
 * event_may_be_act must be true for `event`. The caller frees out->text with buf_finish, also after
 * an error. */
enum err act_describe(struct directory *directory, const Craton__Approvals *state,
                      const Craton__Event *event, struct act_words *out);

/* Appends to `text` the description of the act that records `token` as a spare token. */
void act_describe_spare(const Craton__SpareToken *token, struct buf *text);

/* ---- store/approval/slot_words.c, member_words.c and certificate_words.c */

/* The arguments of act_describe. `text` is &out->text. */
struct act_description {
	struct directory *directory;
	const Craton__Approvals *state;
	const Craton__Event *event;
	struct act_words *out;
	struct buf *text;
};

/* Each of these functions handles one kind of event. It appends the act's words to `text`, or
 * nothing if the event needs no votes. ERR_NOT_FOUND means that the event's subject is missing. */
enum err act_describe_slot_removal(const struct act_description *description);
enum err act_describe_access(const struct act_description *description);
enum err act_describe_limits(const struct act_description *description);
enum err act_describe_unlock(const struct act_description *description);
enum err act_describe_pin(const struct act_description *description);
enum err act_describe_so_pin_reset(const struct act_description *description);
enum err act_describe_undelete(const struct act_description *description);
enum err act_describe_attachment(const struct act_description *description);
enum err act_describe_member(const struct act_description *description);
enum err act_describe_replacement(const struct act_description *description);
enum err act_describe_recording(const struct act_description *description);
enum err act_describe_revocation(const struct act_description *description);
enum err act_describe_approver(const struct act_description *description);

/* ---- store/approval/key_words.c */

/* Appends to `text` the label and the identity of each key in `change`, which must have passed
 * resident_judge_attachment. The order of the keys in the event does not matter. */
enum err act_describe_keys(const Craton__KeysAttached *change, struct buf *text);

/* ---- store/approval/votes.c */

/* Returns true if `event` comes from an administrator on a node's Unix socket, who has no
 * certificate. That is root, or the user that the node runs as. */
bool event_is_from_root(const Craton__Event *event);

/* Applies `event` with audit_apply_event, unless it needs votes that it does not have yet. In that
 * case the event is stored as a pending act, record->outcome becomes OUTCOME_WAITS, and
 * record->slot becomes the act's id. An event that succeeds uses up its approval. */
enum err approvals_apply_event(struct directory *directory, const struct event_kind *kind,
                               const Craton__Event *event, struct request_record *record);

/* ---- store/approval/approvers.c */

/* Returns the outcome that the ApproverSet `event` would have, without changing anything. The
 * result is OUTCOME_DONE, or one of these:
 *
 * - OUTCOME_MALFORMED: the event lacks a field that it needs.
 * - OUTCOME_NOT_FOUND: the approver to remove or renew does not exist.
 * - OUTCOME_CONFLICT: another approver has the same name, identity or key.
 * - OUTCOME_OVER_QUOTA: there are APPROVERS_MAX approvers already. */
enum outcome approver_judge_change(const Craton__Approvals *state, const Craton__Event *event);
