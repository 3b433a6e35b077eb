/* The decisions of the directory that depend on the members' Holdings (store/events.proto).
 *
 * Root on a node offers keys to a slot, and trusts that slot's PINs to guard them. An administrator
 * can attach these keys at any time, and can give a client access to the slot. So an administrator
 * must have no way to a PIN of a slot with offers, whether a key is attached at present or not. */
#pragma once
#include "store/parts.h"

/* Sets *has to true if a member has a second token, so that a sealed key is a software key. */
enum err holdings_find_second_token(struct directory *directory, bool *has);

/* Sets *is_offered to true if a member offers keys to `slot`. */
enum err holdings_find_offer(struct directory *directory, const struct slot_record *slot,
                             bool *is_offered);

/* Sets *is_restricted to true if a member offers keys to `slot`, and `event` does not come from
 * root on a node. Votes do not lift this, because a thief can switch approvals on as the only
 * approver. */
enum err holdings_judge_sender(struct directory *directory, const Craton__Event *event,
                               const struct slot_record *slot, bool *is_restricted);

/* Sets *is_late to true if `name` is the setting with the Holdings of a removed member. Such a
 * member may have proposed it just before its removal. */
enum err holdings_judge_setting(struct directory *directory, const char *name, bool *is_late);

/* If `name` is the setting with a member's Holdings, takes the keys that `value` lists off the
 * lists of the removed members of the same name. The member has taken those keys over, so a later
 * loss of one has nothing to do with the replacement. */
enum err holdings_note_setting(struct directory *directory, const char *name,
                               const struct bytes *value);
