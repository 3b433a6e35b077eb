/* The ways in which a member's token can give the result that the cluster has recorded for a survey
 * question (a test call, see agreement.h). The direct way uses the mechanism that the application
 * names. Every other way is a translation, which uses another mechanism that computes the same.
 *
 * Only the mechanisms for AES key wrap with padding are translated. They need it because
 * CKM_AES_KEY_WRAP_PAD means RFC 5649 on some tokens and PKCS #7 padding on others. All functions
 * are pure. */
#pragma once
#include "node/agreement/view.h"

/* The way in which the token gets the mechanism that the application names. */
#define WAY_DIRECT 0

/* The number of ways to serve a call: the named mechanism, the three standard mechanisms for AES
 * key wrap with padding, and the vendor's own mechanism for RFC 5649. */
#define WAY_COUNT 5

/* Returns true for the three standard mechanisms for AES key wrap with padding, which are the only
 * mechanisms that can stand in for one another. */
bool way_is_translated(CK_MECHANISM_TYPE mechanism);

/* Returns true if the survey question `id` tests how a token treats a wrong input, such as a
 * damaged signature. */
bool way_is_wrong_input(uint64_t id);

/* Returns the id of the survey question that has the same mechanism, use and key type as `id`, but
 * tests the usual call (CASE_PLAIN). */
uint64_t way_find_plain(uint64_t id);

/* Returns the mechanism that the member's token gets if the member serves the survey question `id`
 * in this `way`. Returns 0 if the question cannot be served in that way. */
CK_MECHANISM_TYPE way_find_mechanism(const struct member_answers *member, uint64_t id, size_t way);

/* Stores in `out` the result that the member's token gives for the survey question `id` when it
 * uses the mechanism of `way`. Sets out->id to `id`. Returns false if the token gives no result in
 * that way. */
bool way_find_answer(const struct member_answers *member, uint64_t id, size_t way,
                     struct question_answer *out);

/* Returns true if two survey results of the same mechanism count as equal. A result that cannot be
 * compared is taken to be the standard's, unless it is known to differ from that. */
bool way_results_match(const struct question_answer *a, const struct question_answer *b);

/* Returns true if the member's token gives the recorded result `meaning` when it uses the mechanism
 * of `way`. For a translated mechanism the survey must have shown that the results are equal. It is
 * not enough that no difference is known. */
bool way_gives_meaning(const struct member_answers *member, const struct question_answer *meaning,
                       size_t way);
