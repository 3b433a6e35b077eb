/* The inventory: token objects with their histories, and with KEY_INVENTORY_ATTRIBUTES (wire/encoding/key_state.h) only. Any thread may read it. */
#pragma once
#include "store/directory.h"

#define INVENTORY_ENTRIES_MAX 1000 /* on one page */

/* The next page (InventoryRequest in wire/craton.proto). A page is one short read transaction with bounded work, so it may be empty although `more` is
 * set. Its cursor is valid on every node. *out is the caller's. ERR_MALFORMED: an invalid request, such as a search by another attribute. */
enum err directory_inventory(struct directory *directory, const Craton__InventoryRequest *request, Craton__InventoryPage **out);
