/* Approval by several administrators (docs/access.md). The directory decides when it applies an
 * event, so neither a command nor a member that is out of date can evade it.
 *
 * While the setting `approvals` is on, an event that is an *act* (approval/words.c) is not applied
 * at first. The directory stores the act in words, with all its parameters, and the outcome is
 * OUTCOME_WAITS. Approvers vote for it. When the same administrator then sends an event with the
 * same words, that is applied, and the act is removed in the same transaction.
 *
 * An approver is a key, because the authority can issue any number of names. A vote counts while
 * its key is that of an approver who is not revoked. An act expires after a day and at the end of
 * its era, so a restore cannot revive one. */
#pragma once
#include "common/base/text/quantity.h"
#include "store/directory.h"

#define APPROVERS_MAX 16
#define APPROVER_NAME_MAX 32
#define ACT_LIFE_MS QUANTITY_DAY_MS
#define ACT_WORDS_MAX (16u << 10)
/* Each approver, and root, has places of its own, so a stolen certificate cannot keep the others
 * from asking. Beyond them: OUTCOME_TOO_MANY_ACTS. */
#define ACTS_OF_ASKER_MAX 16
#define ACTS_OF_OTHERS_MAX 64 /* the places that all administrators share who are not approvers */

/* The approvers, and the acts that have not expired at that time, with the fields for replies. Any
 * thread. After ERR_OK *out is the caller's. */
enum err approvals_read(struct directory *directory, int64_t wall_ms, Craton__Approvals **out);

/* Appends a user's text to an act's words, so that it cannot pass for the words around it. */
void act_add_quoted(struct buf *text, const char *value);

/* Whether the event has the fields that its change needs. The identity must be an
 * administrator's. */
bool approver_set_is_well_formed(const Craton__ApproverSet *set);
