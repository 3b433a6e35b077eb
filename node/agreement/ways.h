/* The ways in which a member's token can give a meaning: by the mechanism that the application
 * names, or by another that computes the same. Only the numbers of AES key wrap with padding stand
 * for each other: CKM_AES_KEY_WRAP_PAD is RFC 5649 on some tokens, and PKCS #7 padding on others.
 * Pure. */
#pragma once
#include "node/agreement/view.h"

#define WAY_DIRECT 0
#define WAY_COUNT 5

bool way_is_translated(CK_MECHANISM_TYPE mechanism);
bool way_is_wrong_input(uint64_t id);
/* The plain case of the same question. */
uint64_t way_find_plain(uint64_t id);

/* The mechanism that the member's token is given for the question in this way; 0: there is no such
 * way. */
CK_MECHANISM_TYPE way_find_mechanism(const struct member_answers *member, uint64_t id, size_t way);
/* The member's result in this way, as an answer to `id`. False if it gives none. */
bool way_find_answer(const struct member_answers *member, uint64_t id, size_t way,
                     struct question_answer *out);
/* Whether two results of one mechanism count as the same. A result that cannot be compared is taken
 * for the standard's. */
bool way_results_match(const struct question_answer *a, const struct question_answer *b);
bool way_gives_meaning(const struct member_answers *member, const struct question_answer *meaning,
                       size_t way);
