/* The rules for an AES-GCM IV of zeros. Some tokens replace it with an IV of their own, and others
 * keep it. An application for the first kind passes zeros in every call, so a token of the second
 * kind would encrypt all its messages with one IV. All functions are pure. */
#pragma once
#include "node/agreement/view.h"

/* Returns true if the question `id` encrypts or wraps with an IV of zeros. */
bool zero_iv_is_in_question(uint64_t id);

/* Returns true if `answer`, which may be NULL, shows that a token replaces an IV of zeros. */
bool zero_iv_is_replaced(const struct question_answer *answer);

/* Returns the bit mask of the members that replace the zeros of the question `id`. */
uint32_t zero_iv_find_replacers(const struct agreement_view *view, uint64_t id);

/* Returns true if some member replaces the zeros of the question `id`, while the slot may keep
 * them: keeping is recorded, or view->members[member] keeps them and `is_serving` the call. */
bool zero_iv_may_repeat(const struct agreement_view *view, uint64_t id, size_t member,
                        bool is_serving);

/* Returns true if zero_iv_may_repeat holds for any question that view->members[member] serves. */
bool zero_iv_needs_routing(const struct agreement_view *view, size_t member);
