/* The token objects that a command can read: the cluster's inventory for an administrator or
 * auditor, or one slot through the module. Only the inventory has histories and destroyed
 * objects. */
#pragma once
#include "tools/cli/audit/flush.h"
#include "common/pki/key_name.h"
#include "tools/cli/key/object.h"
#include "tools/cli/key/module/session.h"

struct catalog {
	bool is_inventory;
	/* the inventory */
	struct admin admin;
	struct admin_connection connection; /* stays with the member that replied last */
	Craton__Reply *slots;
	struct audit_flush flush;
	/* the module */
	struct key_session session;
};

enum catalog_source {
	/* for a command that only reads: the inventory, or else the module; an outdated view is
	 * reported on stderr */
	CATALOG_ANY,
	/* ERR_REFUSED: the settings are a client's, or no node knows the request */
	CATALOG_INVENTORY,
	CATALOG_CURRENT_INVENTORY, /* the same, and it never reads a stale page */
	CATALOG_MODULE,            /* its view may be out of date */
	CATALOG_CURRENT_MODULE,
};
/* The inventory has all members propose their counts of uses, and the module logs in. `name` may be
 * NULL; a URI's slot and pin-source count as options. Close the catalog after an error, too, and do
 * not move it. */
enum err catalog_open(const struct options *options, enum catalog_source source,
                      const struct key_name *name, struct catalog *out,
                      struct complaint *complaint);
/* Says on stderr if a stale page was read. */
void catalog_close(struct catalog *catalog);

/* The slot of --slot or the URI. Without either: 0 for all slots if `name` is NULL, else the slot
 * of the settings or the only one, else 0. */
enum err catalog_choose_slot(struct catalog *catalog, const struct options *options,
                             const struct key_name *name, uint32_t *slot,
                             struct complaint *complaint);
/* Empty for an unknown slot. */
const char *catalog_get_slot_label(const struct catalog *catalog, uint32_t slot);
/* Says on stderr if the histories that were read may lack something. */
void catalog_print_doubts(const struct catalog *catalog);

/* The attributes by which a query finds the versions of master keys. */
#define CATALOG_MASTER_KEYS \
	KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY), \
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES), KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true)

struct catalog_query {
	uint32_t slot; /* 0: all */
	const CK_ATTRIBUTE *match;
	size_t match_count; /* 0: all objects, in the order of creation */
	bool is_destroyed;  /* the objects in their grace period instead */
	size_t count_max;   /* for each slot; 0: no limit */
};
/* May take the object with key_object_move, and may begin another walk. An error ends the walk. */
typedef enum err catalog_visitor(void *context, struct key_object *object,
                                 struct complaint *complaint);
/* The inventory is read page by page, and goes on at another member after a failure. */
enum err catalog_walk(struct catalog *catalog, const struct catalog_query *query,
                      catalog_visitor *visit, void *context, struct complaint *complaint);
/* Visits the object, which may be from another catalog, as this one has it now; not at all if it is
 * destroyed. */
enum err catalog_visit_object(struct catalog *catalog, const struct key_object *object,
                              catalog_visitor *visit, void *context, struct complaint *complaint);
