/* The history of an object: its creation, its last use and its retirement (ObjectHistory in
 * common/messages/craton.proto). It has a table of its own, so it outlives the audit trail's
 * retention. A row has the object's place as its key, and is removed with the object.
 *
 * An object from before HISTORY_LEVEL has no row until it is used or retired. Below that level
 * every function does nothing, or reads an empty history. The functions that take a directory are
 * for the raft thread, inside a batch. */
#pragma once
#include "store/directory.h"

#define HISTORY_TABLE 'h'     /* for numbered_row_hash */
#define HISTORY_TEXT_MAX 128  /* bytes of a client or an action; a longer one is cut */
#define HISTORY_SIZE_MAX 1024 /* bytes, packed */

/* A packed ObjectHistory. Size 0: nothing is known. */
struct packed_history {
	size_t size;
	uint8_t data[HISTORY_SIZE_MAX];
};

/* Notes a use, unless a later one is known. `action` is the trail's word, such as "sign". ERR_OK
 * also if the object does not exist. */
enum err history_note_use(struct directory *directory, uint32_t slot, const struct id *id,
                          int64_t time_ms, const char *client, const char *action);

/* These two carry a history through destruction: read it before table_object_remove, and put it
 * after table_object_add, which has noted a creation. ERR_NOT_FOUND: no such object. */
enum err history_read(struct directory *directory, uint32_t slot, const struct id *id,
                      struct packed_history *out);
enum err history_put(struct directory *directory, uint32_t slot, const struct id *id,
                     const struct bytes *packed);

/* For a history from a backup. An empty one is well formed. */
bool history_is_well_formed(const struct bytes *packed);

/* ---- for the code that keeps the table of objects */

/* On any connection whose database has the table. */
enum err history_read_at(struct database *database, uint64_t place, struct packed_history *out);
/* The place has no row yet. */
enum err history_add_at(struct directory *directory, uint64_t place, const struct bytes *packed);
enum err history_note_creation(struct directory *directory, uint64_t place);
/* Notes a retirement if the change takes away the last use that makes ciphertexts, wraps or
 * signatures, and forgets it if one comes back. */
enum err history_note_change(struct directory *directory, const Craton__Object *before,
                             const Craton__Object *after);
/* Both come before the removal of the objects. */
enum err history_remove(struct directory *directory, uint32_t slot, const struct id *id);
enum err history_remove_all(struct directory *directory, uint32_t slot);

/* The inventory: token objects with their histories, and with KEY_INVENTORY_ATTRIBUTES
 * (common/cryptoki/key_state.h) and the head of a KMIP record only. Any thread may read it. */
#define INVENTORY_ENTRIES_MAX 1000 /* on one page */

/* The next page (InventoryRequest in common/messages/craton.proto). A page is one short read
 * transaction with bounded work, so it may be empty although `more` is set. Its cursor is valid on
 * every node. *out is the caller's. ERR_MALFORMED: an invalid request, such as a search by another
 * attribute. */
enum err directory_inventory(struct directory *directory, const Craton__InventoryRequest *request,
                             Craton__InventoryPage **out);
