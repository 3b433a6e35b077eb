/* The names of a slot's destroyed objects, with which an import notices that it would bring one
 * back.
 *
 * The cluster knows of a destruction during the grace period, and while the audit trail keeps its
 * record. A record has neither the object's value nor its class, and it shortens long names. So a
 * name is a hash of the label and the CKA_ID in the form that a record has. The label of a master
 * key's version counts without its ending "(version N)". An imported KMIP identifier is a second
 * name. Any other key that can still be undeleted has its label alone as a second name. An
 * equal name does not prove that two objects are the same. */
#pragma once
#include "common/audit/record.h"
#include "common/base/buf.h"
#include "common/cryptoki/attribute/attributes.h"

#define DESTROYED_NAME_SIZE 16

struct destroyed_name {
	uint8_t hash[DESTROYED_NAME_SIZE];
};

/* ---- For the node. Each function appends up to two names to `out`. */

void destroyed_names_write_object(const struct attribute_list *object, struct buf *out);

/* `record` must have the action object.destroy. A refused destruction has no name. */
void destroyed_names_write_record(const Craton__AuditRecord *record, struct buf *out);

/* ---- For a command */

/* A set of names. An empty set is all zero. The owner frees `list`. */
struct destroyed_names {
	struct destroyed_name *list;
	size_t count;

	bool is_sorted;

	/* True if a name was dropped because memory ran out. */
	bool is_incomplete;
};

/* Adds a hash to the struct destroyed_names in `context`. It is the callback for the library's
 * function list_destroyed (tools/keys/interface.h). */
void destroyed_names_add(void *context, const unsigned char *hash);

/* Returns true if the set has the label and the id of `object`, and these are not both empty. */
bool destroyed_names_have_object(struct destroyed_names *names,
                                 const struct attribute_list *object);

bool destroyed_names_have_kmip_id(struct destroyed_names *names, const char *id);

/* Returns true if a private or secret key with this label can still be undeleted. */
bool destroyed_names_have_kept_key(struct destroyed_names *names, const char *label);
