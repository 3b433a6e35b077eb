/* The replacement of a member by a new host under the same name (`craton member replace`).
 *
 * One event, MemberReplaced, removes the old member, revokes its name, records the new host's
 * certificate, and invites that host with a new id. The event is one act (store/approvals.h).
 *
 * The new member's record keeps the description of the host in Member.replacement. The node that
 * later admits the member compares the host with it, and asks for no further votes if they agree.
 * So the admission can be repeated after any failure. */
#pragma once
#include "store/cluster/members.h"

/* Returns the outcome that `change` has for these `members`:
 *
 * - OUTCOME_DONE: the replacement is possible.
 * - OUTCOME_MALFORMED: a field is invalid, or the certificates are not those of the named member.
 * - OUTCOME_CONFLICT: the old member's record has changed, another member has the name or the
 *   address, or too few voters or no token would be left. */
enum outcome replacement_judge(const struct members *members, const Craton__MemberReplaced *change);

/* Returns true if `recorded`, which may be NULL, describes the host `met`. A host that has received
 * its keys and files has no transport key and no code any more, and still matches. */
bool replacement_names_host(const Craton__Replacement *recorded, const Craton__Replacement *met);

/* Returns true if `recorded` began less than ACT_LIFE_MS from `now_ms`. */
bool replacement_is_recent(const Craton__Replacement *recorded, int64_t now_ms);

/* Returns true if the votes for the replacement that invited `member` also approve the admission of
 * the host `met` at `now_ms`. */
bool replacement_approves_host(const Craton__Member *member, const Craton__Replacement *met,
                               int64_t now_ms);
