/* Decides who serves a call with an option (backend/survey/option.h), such as an OAEP label, where
 * a token ignores that option or a recorded meaning does. Only the members that obey it serve the
 * call, whatever was recorded.
 *
 * There is one exception. Releases up to 0.5.0 encrypted and wrapped on tokens that ignore an
 * option, and recorded that result. The record is never rewritten, and no such result is recorded
 * any more. So it shows that such ciphertexts may exist, and the members that made them go on
 * opening them. All functions are pure. */
#pragma once
#include "node/agreement/judge.h"

/* Returns true if the member's token ignores the option of the question `id`, in that direction or
 * in the opposite one. Its answer must then not become a meaning. */
bool obedience_is_lacking(const struct member_answers *member, uint64_t id);

/* Returns the bit mask of the members that ignore the option of the question `id`, and are needed
 * to open what an older release has encrypted or wrapped with it. `id` may have either
 * direction. */
uint32_t obedience_find_old_openers(const struct agreement_view *view, uint64_t id);

/* Fills `ruling`, of which only the id is set. Returns false, and changes nothing, if the recorded
 * meanings decide the question as usual. */
bool obedience_judge(const struct agreement_view *view, struct ruling *ruling);

/* Returns true if each of call->holders is known to refuse or ignore an option of the call. That is
 * not known of a member whose survey does not cover the mechanism. */
bool obedience_are_holders_unable(const struct agreement_view *view, const struct route_call *call);
