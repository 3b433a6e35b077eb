/* Approvals make dangerous changes depend on the votes of several administrators (docs/access.md).
 * The directory checks the votes when it applies an event from the log. So neither a modified
 * command nor a member that is out of date can evade the check.
 *
 * An *act* is a change that needs votes while the setting `approvals` is on. store/approval/words.c
 * decides which events are acts. The first time such an event arrives, the directory does not apply
 * it. It stores a description of the act with all its parameters (the act's *words*), and the
 * outcome is OUTCOME_WAITS. Approvers then vote for the act. Once it has enough votes, the same
 * administrator sends an event with the same words again. That event is applied, and the act is
 * removed in the same transaction.
 *
 * An *approver* is an administrator who may vote. An approver is identified by a public key,
 * because the certificate authority can issue any number of names. A vote counts as long as its key
 * belongs to an approver and is not revoked. An act expires after a day. It also ends when the
 * cluster is restored or recovered, so a restore cannot revive an old act. */
#pragma once
#include "common/base/text/quantity.h"
#include "store/directory.h"

/* The maximum number of approvers (administrators who may vote) in a cluster. */
#define APPROVERS_MAX 16

/* The maximum length of an approver's name, in bytes. */
#define APPROVER_NAME_MAX 32

/* The time after which an act (a change that waits for votes) expires. A request by root to switch
 * the voting off must first wait for the time in the setting approvals-wait, and expires that much
 * later. */
#define ACT_LIFE_MS QUANTITY_DAY_MS

/* The size in bytes of a buffer for the text that describes an act (a change that waits for
 * administrators' votes). */
#define ACT_WORDS_MAX (16u << 10)

/* The number of acts (changes that wait for votes) that one administrator, or root, may have
 * pending. A further act gets OUTCOME_TOO_MANY_ACTS. The limit is per administrator, so a stolen
 * certificate cannot keep the approvers or root from asking. */
#define ACTS_OF_ASKER_MAX 16

/* The maximum number of acts (changes that wait for votes) that all administrators without the
 * right to vote may have pending together. */
#define ACTS_OF_OTHERS_MAX 64

/* Reads the approvers (administrators who may vote), and the acts (changes that wait for votes)
 * that have not ended at `wall_ms`. Also fills in the fields that only replies have: Act.voters and
 * Act.is_approved. Any thread may call this. After ERR_OK the caller frees *out with
 * craton__approvals__free_unpacked. After an error *out is NULL. */
enum err approvals_read(struct directory *directory, int64_t wall_ms, Craton__Approvals **out);

/* Appends `value` to `text`, the description of a change that administrators will read before they
 * vote on it. The value is escaped and put in double quotes, so that text from a user cannot pose
 * as part of the description. */
void act_add_quoted(struct buf *text, const char *value);

/* Returns true if `set`, an event that adds, removes or renews an approver (an administrator who
 * may vote on changes), has the fields that its kind of change needs. A new approver must have an
 * administrator's identity. */
bool approver_set_is_well_formed(const Craton__ApproverSet *set);
