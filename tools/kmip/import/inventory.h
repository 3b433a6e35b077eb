/* Lists the objects of another KMIP server with Locate (KMIP 1.4, section 4.9).
 *
 * A server may cut a reply short without a sign, and may ignore Offset Items. So a list counts as
 * complete only with evidence: the pages join and come to an end, the server states the total, or
 * the reply is shorter than another one. A search without such evidence is split by Object Type,
 * and then by State. */
#pragma once
#include "tools/kmip/import/remote.h"
#include <jansson.h>

/* The largest number of objects in an inventory. */
#define INVENTORY_OBJECTS_MAX 1000000

struct kmip_inventory {
	/* A JSON object, used as a set that keeps its order. Its keys are the identifiers. A value
	 * is false if no object of the slot can have that identifier, and the key is then escaped
	 * for printing. The caller creates and releases the object. */
	json_t *ids;

	/* True if there is evidence that the server has no further object for this client. */
	bool is_complete;
};

/* Adds `id` to the set `ids` of an inventory. Returns false if memory runs out. */
bool kmip_inventory_add(json_t *ids, struct bytes id);

/* Adds all objects that `source` lists. After an error, source->failure describes it. */
enum err kmip_inventory_take(struct kmip_inventory *inventory, struct kmip_remote *source);
