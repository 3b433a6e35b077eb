/* The steps of a move. A function that returns an error has written move->complaint. */
#pragma once
#include "tools/cli/key/move/move.h"
#include "tools/cli/key/transfer/key_proof.h"

/* ---- move.c */

void move_show_progress(struct move *move, const char *step, size_t done, size_t count);

enum err move_report_memory(struct move *move);

/* Sets the outcome of an object that does not move. */
enum err move_leave_object(struct move *move, struct move_object *object, enum move_outcome outcome,
                           const char *reason);

/*
 * Handles the code `rv` of a call on `side`. Returns an error if no further object could move. Any
 * other failure sets the outcome of `object`. `what` completes the sentence "the slot ...".
 */
enum err move_check_code(struct move *move, struct move_object *object,
                         const struct key_session *side, CK_RV rv, const char *what);

/* ---- admission.c */

/* Reads the current move->limits. */
enum err move_fetch_limits(struct move *move);

/* Returns false if no key may be sent to the target, not even for a trial. */
bool move_may_send_keys(const struct move *move);

/* Returns the reason why the attributes of `key` keep it in its token, or NULL. */
const char *move_explain_staying(const struct move_object *key);

/* Sets move->refusal if the target's limits do not admit all pending objects that can leave. */
void move_predict_refusal(struct move *move);

/* Sets the outcome of the keys that must stay. Returns an error if the target refuses the rest. */
enum err move_admit_pending(struct move *move);

/* ---- inventory.c */

/* Appends the token objects of `side` that have the attributes `wanted`, without reading them. */
enum err move_search_objects(struct move *move, const struct key_session *side,
                             const CK_ATTRIBUTE *wanted, size_t count);

/* Appends the token objects of `side` that have `value` as their attribute `type`. */
enum err move_search_value(struct move *move, const struct key_session *side,
                           CK_ATTRIBUTE_TYPE type, struct bytes value);

/* Keeps the first entry of each handle that the searches on `side` have found. */
enum err move_merge_searches(struct move *move, const struct key_session *side);

/* Merges the searches on `side`, and reads the new objects. Earlier objects keep their places. */
enum err move_read_objects(struct move *move, const struct key_session *side);

void move_objects_finish(struct move_objects *objects);

/* Returns the attribute that tells objects with one label apart: CKA_ID, or CKA_APPLICATION. */
struct bytes move_object_get_id(const struct move_object *object);

/* Returns the hashes of the label and id that `object` would have as an object of `class`. */
struct move_hashes move_hash_name(const struct move_object *object, CK_OBJECT_CLASS class);

void move_hash_content(const struct attribute_list *attributes, uint8_t out[SHA256_SIZE]);
bool move_hash_is_known(const uint8_t hash[SHA256_SIZE]);

/* ---- index.c */

/* The hashes that a look-up compares. An index by BY_CONTENT also serves the two before it. */
enum move_order { BY_LABEL, BY_NAME, BY_CONTENT, BY_ID };

/* Objects in the order of their hashes, and then of their places. The owner frees `list`. */
struct move_index {
	struct move_object **list;
	size_t count;
};

typedef bool move_filter(const struct move_object *object);

/* Sorts the objects that pass `filter`, which may be NULL. Returns false if memory runs out. */
bool move_index_build(const struct move_objects *objects, move_filter *filter,
                      enum move_order order, struct move_index *out);

/* Returns the part of `index` that has these hashes, which the caller does not free. */
struct move_index move_index_find(const struct move_index *index, enum move_order order,
                                  const struct move_hashes *hashes);

/* ---- match.c and conflict.c */

/* Fills move->existing with the handles of a current search. */
enum err move_search_target(struct move *move);

/* Reads move->existing, and pairs each selected object with its oldest free copy there. */
enum err move_match_objects(struct move *move);

/* Destroys this move's copies of the objects that another move has stored first. */
enum err move_remove_surplus(struct move *move);

/* Applies move->sharing to the pending objects, and remarks on names that are shared. */
enum err move_find_conflicts(struct move *move);

/* ---- pipeline.c */

/* A thread that copies objects. `pipeline` is NULL for a trial outside move_copy_pending. */
struct move_thread {
	struct move_pipeline *pipeline;

	/* The thread's own session of the target. */
	const struct key_session *session;

	/* The position of its present object in the order of storing. */
	size_t ticket;
};

/* Copies the pending objects, of which there are `count`. */
enum err move_copy_pending(struct move *move, size_t count);

/* Between these two calls other threads run, and this one uses only its object and its session. */
void move_thread_unlock(struct move_thread *thread);
void move_thread_lock(struct move_thread *thread);

/* Waits, unlocked, until all earlier objects are stored. It fails if the move has stopped. */
enum err move_thread_await_turn(struct move_thread *thread);

/* Lets the next object be stored. A repeated call does nothing. */
void move_thread_pass_turn(struct move_thread *thread);

/* ---- copy.c */

/*
 * Sets object->hashes.content. Many tokens do not show a private key's public key, so the key is
 * tried in the target for this, and gains its CKA_PUBLIC_KEY_INFO. If no key may be sent, its
 * attributes must do.
 */
enum err move_identify_object(struct move *move, struct move_object *object);

/* Gives `key` the content hash and the CKA_PUBLIC_KEY_INFO of its `copy`. */
enum err move_adopt_identity(struct move *move, struct move_object *key,
                             const struct attribute_list *copy);

enum err move_prove_key(struct move *move, const struct move_object *key, CK_OBJECT_HANDLE copy,
                        enum key_proof *out);

/* Sets the remarks that follow from the attributes of the object's `copy`. */
void move_remark_on_copy(struct move_object *object, const struct attribute_list *copy);

/* Copies one pending object, and sets its outcome. */
enum err move_copy_object(struct move *move, struct move_thread *thread,
                          struct move_object *object);
