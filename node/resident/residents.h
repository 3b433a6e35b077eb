/* The resident keys of this node, which stay in their owner's token (docs/resident.md). That token
 * is the node's second token if it has one, and otherwise its own.
 *
 * A background thread does the work in periodic passes, called turns. In a turn it follows the
 * offers in cratond.conf, checks or searches the token if that is due, proves the attached keys
 * that it has newly found, and publishes which keys the node holds. A request does not wait until
 * the thread reaches its key, but proves that key itself. */
#pragma once
#include "node/resident/catalog.h"

/* Returns NULL if memory runs out. `node->directory` must be set. If the node has a second token,
 * this call begins to open it in the background. */
struct residents *residents_create(struct node *node);

/* Starts the thread. Consensus must be running. */
bool residents_start(struct residents *residents);

/* Ends all use of consensus and of the second token. It does not wait for a call into the node's
 * own token, which may hang. Accepts NULL. */
void residents_stop(struct residents *residents);

/* Joins the thread, and frees the state. No thread may be in the token. Accepts NULL. */
void residents_destroy(struct residents *residents);

/* ---- Any thread may call the functions below. */

/* Tells the thread that keys may have been attached or detached. It never blocks. */
void residents_wake(struct residents *residents);

/* Tells the thread that the token differs from the last search. It never blocks. */
void residents_ask_for_search(struct residents *residents);

/* Reports that a call of the node's own has failed, so that the token is tested soon. It never
 * blocks. */
void residents_suspect_token(struct residents *residents);

/* Takes a turn on the calling thread. With `is_fresh` the token is searched even if that is not
 * due. Returns false if work is left at `deadline`. */
bool residents_update(struct residents *residents, bool is_fresh, deadline_ms deadline);

/* Returns the result of the last search, which the caller releases. */
struct key_catalog *residents_borrow_catalog(struct residents *residents);

/* Returns a copy of `entry->binding`, which a turn may be changing. */
struct catalog_binding residents_get_binding(struct residents *residents,
                                             const struct catalog_entry *entry);

/* Fills the empty message `out` with the offers and their keys, and compares `planned_uri`, which
 * may be empty, with the token. Returns false if memory runs out. */
bool residents_list(struct residents *residents, const char *planned_uri, Craton__OfferList *out);

/* Whether this node has the key of a record in the directory. */
enum key_presence {
	KEY_PRESENT,
	KEY_ABSENT,

	/* The node does not know yet, because it is about to open or search the token, or to repeat
	 * a proof. */
	KEY_PENDING,
};

/* Looks for the key of the directory's `object` among the keys that are offered to its slot. It
 * verifies the object's MAC, and proves the key unless that is done. It begins no further proof
 * after `deadline`. With KEY_PRESENT, the caller releases *out. */
enum key_presence residents_find(struct residents *residents, const Craton__Object *object,
                                 deadline_ms deadline, struct source_key **out);

/* Proves again that `key`, a result of residents_find, is the key of `object`, unless its last
 * proof is younger than `age_max_ms`. After a failure the key is dropped, unless the token was only
 * busy. */
bool residents_prove_again(struct residents *residents, struct source_key *key,
                           const Craton__Object *object, int64_t age_max_ms);

enum retest_verdict { RETEST_NOT_RUN, RETEST_PASSED, RETEST_FAILED };

/* Finds out whether `key` still works after a client's call with it has failed. It waits for a new
 * proof, as residents_prove_again makes it. Such proofs are RECOVERY_TEST_PAUSE_MS apart on
 * average. Threads take turns, and those that wait for the same key share one proof. Returns
 * RETEST_NOT_RUN if there is no turn by `deadline`. */
enum retest_verdict residents_test_key(struct residents *residents, struct source_key *key,
                                       const Craton__Object *object, deadline_ms deadline);

/* Counts a proof in the audit trail. `id` and `attributes` are those of the directory's key in
 * `slot`, and `rv` is the proof's result. */
void residents_count_proof(struct residents *residents, uint32_t slot,
                           const ProtobufCBinaryData *id, const struct attribute_list *attributes,
                           CK_RV rv);
