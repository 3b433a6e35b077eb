/*
 * A catalog gives the `craton key` commands one way to read token objects from either of two
 * sources. The inventory is the nodes' list of all objects, which administrators and auditors may
 * request. The module is libcraton-pkcs11.so, through which a client sees one slot. Only the
 * inventory has the histories of objects, and destroyed objects.
 */
#pragma once
#include "tools/cli/audit/flush.h"
#include "common/pki/key_name.h"
#include "tools/cli/key/object.h"
#include "tools/cli/key/module/session.h"

struct catalog {
	/* True if the source is the cluster's inventory, and false if it is the PKCS#11 module. */
	bool is_inventory;

	/* The administrator's or auditor's access to the cluster. Only the inventory uses it. */
	struct admin admin;

	/* The inventory's connection, which stays open to the member that replied last. */
	struct admin_connection connection;

	/* The inventory's reply that lists the slots. */
	Craton__Reply *slots;

	/* The members whose latest key uses may be missing from the inventory's histories. */
	struct audit_flush flush;

	/* The PKCS#11 session on the slot. It is used only if `is_inventory` is false. */
	struct key_session session;
};

enum catalog_source {
	/*
	 * Use the inventory if the settings allow it, and otherwise the module. This is for
	 * commands that only read. If the data may be out of date, a warning goes to stderr.
	 */
	CATALOG_ANY,

	/*
	 * Use only the inventory. Opening fails with ERR_REFUSED if the settings are a client's, or
	 * if the nodes are too old to have an inventory.
	 */
	CATALOG_INVENTORY,

	/*
	 * As CATALOG_INVENTORY, but never read from a member that has no contact with a majority.
	 */
	CATALOG_CURRENT_INVENTORY,

	/* Use only the PKCS#11 module, and accept that its data may be out of date. */
	CATALOG_MODULE,

	/* Use only the PKCS#11 module, and first make sure that it sees all earlier changes. */
	CATALOG_CURRENT_MODULE,
};

/*
 * Opens a catalog on `source`. For the inventory, it has all members write their counts of key uses
 * first. For the module, it logs in. `name` is the key's name, or NULL. If it is a URI, its slot
 * and pin-source act like options.
 *
 * The caller calls catalog_close also after an error, and must not move or copy the open catalog.
 */
enum err catalog_open(const struct options *options, enum catalog_source source,
                      const struct key_name *name, struct catalog *out,
                      struct complaint *complaint);

/* Closes the catalog. It warns on stderr if a member without a majority has supplied data. */
void catalog_close(struct catalog *catalog);

/*
 * Sets `*slot` to the slot that --slot or the URI in `name` selects. If neither does and `name` is
 * not NULL, it takes the slot of the settings or the only slot. Otherwise `*slot` is 0, which means
 * all slots. A catalog on the module always gives the slot of its session.
 */
enum err catalog_choose_slot(struct catalog *catalog, const struct options *options,
                             const struct key_name *name, uint32_t *slot,
                             struct complaint *complaint);

/* Returns the label of `slot`, or "" if the catalog does not know the slot. */
const char *catalog_get_slot_label(const struct catalog *catalog, uint32_t slot);

/* Warns on stderr if recent key uses may be missing from the histories, and names the members. */
void catalog_print_doubts(const struct catalog *catalog);

/*
 * The attributes for a query's `match` that select possible versions of master keys, which are
 * private AES keys.
 */
#define CATALOG_MASTER_KEYS \
	KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY), \
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES), KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true)

/* The attributes for a query's `match` that select all resident keys, and few other objects. */
#define CATALOG_RESIDENT_KEYS \
	KEY_ATTRIBUTE_BOOL(CKA_DESTROYABLE, false), KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true)

struct catalog_query {
	/* The id of the slot to search, or 0 for all slots. */
	uint32_t slot;

	/* The attributes that an object must have, as in C_FindObjectsInit. */
	const CK_ATTRIBUTE *match;

	/* The number of attributes in `match`. 0 selects all objects, in the order of creation. */
	size_t match_count;

	/* If true, the query finds destroyed objects that can still be undeleted, and no others. */
	bool is_destroyed;

	/* The most objects to visit in each slot, or 0 for no limit. */
	size_t count_max;
};

/*
 * A callback that catalog_walk calls for each object. The object is freed afterwards, unless the
 * callback takes it with key_object_move. The callback may start another walk. If it returns an
 * error, the walk ends with that error.
 */
typedef enum err catalog_visitor(void *context, struct key_object *object,
                                 struct complaint *complaint);

/*
 * Calls `visit` for each object that matches `query`. The inventory is read page by page, and
 * another member takes over if one fails.
 */
enum err catalog_walk(struct catalog *catalog, const struct catalog_query *query,
                      catalog_visitor *visit, void *context, struct complaint *complaint);

/*
 * Looks up `object` by its id, and calls `visit` with its current state in this catalog. `object`
 * may come from another catalog. If it has been destroyed, `visit` is not called.
 */
enum err catalog_visit_object(struct catalog *catalog, const struct key_object *object,
                              catalog_visitor *visit, void *context, struct complaint *complaint);
