/* Makes the slot give the same result for a call, whichever member serves it, although the members'
 * tokens may differ.
 *
 * Each node tests its token with a fixed list of calls. This test is the survey, each test call is
 * a question, and the token's result is its answer. Every member publishes its answers in the
 * directory. The cluster records which result counts for each question, and that result is the
 * question's meaning (meanings.h). A member serves a call only if its token gives the recorded
 * meaning (judge.h).
 *
 * One thread writes these records, but requests do not depend on that thread. A request is judged
 * by the present directory and by the answers of the node's own token. So a node that starts alone,
 * or with another token, decides as the other members would. No function here calls the token. */
#pragma once
#include "node/agreement/judge.h"
#include "node/node.h"
#include "store/events.pb-c.h"

struct agreement;

/* Creates the module's state without starting its thread. The node's directory must be open.
 * Returns NULL if memory runs out. */
struct agreement *agreement_create(struct node *node);

/* Starts the thread that publishes this node's answers and records the meanings. Consensus must be
 * running. Returns false if the thread cannot be started. */
bool agreement_start(struct agreement *agreement);

/* Stops the thread. Call this before consensus stops. Accepts NULL. */
void agreement_stop(struct agreement *agreement);

/* Frees the module's state, after agreement_stop. Accepts NULL. */
void agreement_destroy(struct agreement *agreement);

/* Tells the module that a setting in the directory has changed, or that the token has begun to
 * serve. The next request is judged by the new state. Any thread may call this, and it does not
 * wait. Accepts NULL. */
void agreement_wake(struct agreement *agreement);

/* ---- Functions for request handlers. They may be called only while the token serves. */

/* Returns true if this member is known to serve every call itself, with the mechanism that the
 * application names. The caller can then skip agreement_route, unless the call has an option
 * (backend/survey/option.h). Costs one atomic load. */
bool agreement_is_direct(const struct agreement *agreement);

/* Returns the word in which node/crypt/option_check.c keeps the results of its trials with public
 * keys. They complete this node's answers, but are not published. */
atomic_uint *agreement_get_option_results(struct agreement *agreement);

/* Decides whether this member serves `call`, and with which mechanism, and stores the decision in
 * `out`. If the directory cannot be read, the last state that was read decides. Without such a
 * state, returns the directory's error or ERR_NO_MEMORY. */
enum err agreement_route(struct agreement *agreement, const struct route_call *call,
                         struct route *out);

/* Sets *out to the result of obedience_are_holders_unable. It fails as agreement_route does. */
enum err agreement_are_holders_unable(struct agreement *agreement, const struct route_call *call,
                                      bool *out);

/* Returns true if some member serves this `use` (a CKF_ flag) of `mechanism` by translation, that
 * is, by giving its token another mechanism that computes the same result. */
bool agreement_translates(struct agreement *agreement, CK_MECHANISM_TYPE mechanism, CK_FLAGS use);

/* Returns the mechanisms that the slot lists. `offered` holds the `*count` mechanisms of the
 * members' tokens, sorted by type. The function adds the uses that a member serves through an
 * equivalent mechanism, removes the uses that no member serves, and updates `*count`.
 *
 * It takes ownership of `offered`, and the caller frees the result with free(). Returns NULL if
 * `offered` is NULL, memory runs out or the directory cannot be read. */
Craton__MechanismInfo *agreement_list_served(struct agreement *agreement,
                                             Craton__MechanismInfo *offered, size_t *count);

/* ---- Functions for administrators' requests and for the thread. */

/* Fills status->call_notes, which tell operators about the calls on which the members' tokens
 * differ. Returns ERR_NO_MEMORY or the directory's error on failure. */
enum err agreement_describe(struct agreement *agreement, Craton__Status *status);

/* Proposes view->meanings as the next version of the cluster's record of meanings. The proposal has
 * no effect if the record has changed since `view` was read. The function returns ERR_OK in both
 * cases, so the caller must read the record again. Other errors are those of node_propose.
 *
 * `since` is the applied log index from before `view` was read. `source` names the administrator
 * who chose the meanings, for the audit trail. It is NULL if the node itself writes. */
enum err agreement_write_meanings(struct node *node, struct agreement_view *view, uint64_t since,
                                  Craton__EventSource *source, deadline_ms deadline);
