/* The ways in which a member's token can give the result that the cluster has recorded for a survey
 * question (a test call, see agreement.h). The direct way uses the mechanism that the application
 * names. Every other way is a translation, which uses another mechanism that computes the same.
 *
 * Only the mechanisms for AES key wrap with padding are translated. They need it because
 * CKM_AES_KEY_WRAP_PAD means RFC 5649 on some tokens and PKCS #7 padding on others. All functions
 * are pure. */
#pragma once
#include "node/agreement/view.h"

/* The number of the direct way to serve a call, in which the token gets the very mechanism that the
 * application names. The other ways substitute an equivalent mechanism. */
#define WAY_DIRECT 0

/* The number of ways to serve a call: the named mechanism, the three standard mechanisms for AES
 * key wrap with padding, and the vendor's own mechanism for RFC 5649. */
#define WAY_COUNT 5

/* Returns true for the three standard mechanisms for AES key wrap with padding, which are the only
 * mechanisms that can stand in for one another. */
bool way_is_translated(CK_MECHANISM_TYPE mechanism);

/* Returns true if the survey question (test call) with this `id` tests how a token treats a wrong
 * input, such as a damaged signature. */
bool way_is_wrong_input(uint64_t id);

/* Returns the id of the survey question (test call to a token) that has the same mechanism, use and
 * key type as `id`, but tests an ordinary call (CASE_PLAIN) instead of a special case. */
uint64_t way_find_plain(uint64_t id);

/* Returns the mechanism that the member's token gets for calls like the test call (survey question)
 * `id`. `way` selects either the test call's own mechanism (WAY_DIRECT) or one of the mechanisms
 * that may stand in for it. Returns 0 if `way` selects no mechanism for this call. */
CK_MECHANISM_TYPE way_find_mechanism(const struct member_answers *member, uint64_t id, size_t way);

/* Stores in `out` the result that the member's token gave for the test call (survey question) `id`.
 * `way` selects either the test call's own mechanism (WAY_DIRECT) or one that may stand in for it.
 * Sets out->id to `id`. Returns false if the token gave no result with the selected mechanism. */
bool way_find_answer(const struct member_answers *member, uint64_t id, size_t way,
                     struct question_answer *out);

/* Returns true if two results of a test call to a token, both with the same mechanism, count as
 * equal. If either result has no value that can be compared, they count as equal when both are
 * known to differ from the standard's result, or when neither is. */
bool way_results_match(const struct question_answer *a, const struct question_answer *b);

/* Returns true if the member's token gives `meaning`, the result that the cluster has recorded as
 * right for a test call. `way` selects either the test call's own mechanism (WAY_DIRECT) or a
 * substitute. For a substitute, the token's test must have shown that the results are equal. It is
 * not enough that no difference is known. */
bool way_gives_meaning(const struct member_answers *member, const struct question_answer *meaning,
                       size_t way);
