/* The history of an object tells when and by which client the object was created, last used and
 * retired (ObjectHistory in common/messages/craton.proto). A key is *retired* when it loses its
 * last permission to encrypt, wrap, sign or encapsulate.
 *
 * Histories have their own table, so they outlast the audit records of the same events. A row's key
 * is the object's *place*, which is its rowid in the table `objects`. The row is removed together
 * with the object.
 *
 * Histories are kept once the cluster's level (the version of its formats) has reached
 * HISTORY_LEVEL. An older object has no row until it is used or retired. Below that level the
 * history_ functions that take a directory write nothing, and read an empty history. Only the Raft
 * thread calls them, inside the transaction that applies log entries. */
#pragma once
#include "store/directory.h"

/* The letter that stands for the table `history` in the hashes of its rows (numbered_row_hash). */
#define HISTORY_TABLE 'h'

/* The maximum length in bytes of a client's name or an action in an object's history (the record of
 * its creation, last use and retirement). A longer text is truncated. */
#define HISTORY_TEXT_MAX 128

/* The maximum size in bytes of a packed ObjectHistory. */
#define HISTORY_SIZE_MAX 1024

/* A packed ObjectHistory message. `size` is 0 if nothing is known about the object. */
struct packed_history {
	size_t size;
	uint8_t data[HISTORY_SIZE_MAX];
};

/* Records that `client` used the object `id` at the wall clock time `time_ms`, unless a later use
 * is recorded already. `action` is the audit trail's word for the use, such as "sign". Does nothing
 * and returns ERR_OK if the object does not exist. */
enum err history_note_use(struct directory *directory, uint32_t slot, const struct id *id,
                          int64_t time_ms, const char *client, const char *action);

/* Reads the history of the object `id` (the record of its creation, last use and retirement) into
 * `out`. To keep the history of a destroyed object, call this before table_object_remove. Returns
 * ERR_NOT_FOUND if the object does not exist. */
enum err history_read(struct directory *directory, uint32_t slot, const struct id *id,
                      struct packed_history *out);

/* Replaces the history of the object `id` with `packed`. To give an undeleted object its history
 * back, call this after table_object_add, which has recorded a new creation. Returns ERR_NOT_FOUND
 * if the object does not exist. */
enum err history_put(struct directory *directory, uint32_t slot, const struct id *id,
                     const struct bytes *packed);

/* Returns true if `packed`, which comes from a backup, is an ObjectHistory within the size limits
 * and without unknown fields. An empty history is well-formed. */
bool history_is_well_formed(const struct bytes *packed);

/* Sets *is_retired if the history of the object `id` has a retirement. Any thread may call this.
 * Returns ERR_NOT_FOUND if the object does not exist. */
enum err directory_has_retirement(struct directory *directory, uint32_t slot, const struct id *id,
                                  bool *is_retired);

/* ---- For the code that maintains the table `objects` */

/* Reads the history of the object whose rowid is `place`. out->size is 0 if the object has no
 * history. `database` may be any connection, but the table `history` must exist. */
enum err history_read_at(struct database *database, uint64_t place, struct packed_history *out);

/* Stores `packed` as the history of the object whose rowid is `place`. That object must not have a
 * history yet. An empty `packed` stores nothing. */
enum err history_add_at(struct directory *directory, uint64_t place, const struct bytes *packed);

/* Begins the history of the new object whose rowid is `place`. The time, the client and the action
 * of the creation are taken from the log entry that is being applied. */
enum err history_note_creation(struct directory *directory, uint64_t place);

/* Updates an object's history when its attributes change from `before` to `after`. Records a
 * retirement if the key loses its last permission to encrypt, wrap, sign or encapsulate. Clears the
 * retirement if the key regains such a permission. */
enum err history_note_change(struct directory *directory, const Craton__Object *before,
                             const Craton__Object *after);

/* Deletes the history of the object `id`. It must be called before the object itself is removed. */
enum err history_remove(struct directory *directory, uint32_t slot, const struct id *id);

/* Deletes the histories of all objects of `slot`. It must be called before the objects themselves
 * are removed. */
enum err history_remove_all(struct directory *directory, uint32_t slot);

/* ---- The inventory lists token objects with their histories. Of each object it shows only the
 * attributes KEY_INVENTORY_ATTRIBUTES (common/cryptoki/key/key_state.h), CKA_CRATON_KMIP_ID, and
 * the summary of its KMIP record (kmip_record_summarize). Any thread may read it. */

/* The maximum number of entries on one page of the inventory, the listing of objects that
 * directory_inventory reads. */
#define INVENTORY_ENTRIES_MAX 1000

/* Reads the next page of the list of objects or slots that `request` asks for (InventoryRequest in
 * common/messages/craton.proto). A page is one short read transaction that looks at a limited
 * number of rows, so it can be empty although its field `more` is set. The position at which a page
 * ends is valid on every node.
 *
 * The caller frees *out with craton__inventory_page__free_unpacked. Returns ERR_MALFORMED for an
 * invalid request, such as a search by an attribute that the inventory does not show. */
enum err directory_inventory(struct directory *directory, const Craton__InventoryRequest *request,
                             Craton__InventoryPage **out);
