/* Keeps the names and the identifiers of a slot's KMIP objects unique. Only the Raft thread calls
 * these functions, while it applies a batch of log entries.
 *
 * From KMIP_LEVEL on, no two KMIP objects of a slot have the same non-empty CKA_LABEL. From
 * KMIP_EXTENDED_LEVEL on, there are two exceptions: objects of two different owners, and a private
 * key and a public key. Also, each CKA_CRATON_KMIP_ID differs from all others in the slot, and from
 * the CKA_UNIQUE_ID of every other object.
 *
 * From that level on, a new key may also have the name of its predecessor, so that ReKey never
 * leaves the name free. Both may keep the shared name, but neither can get it by a change or
 * by an undelete. */
#pragma once
#include "store/parts.h"

/* The values of one object that can conflict with those of another, as hashes (search_hash). A hash
 * is 0 if the object lacks the value, or if the cluster's level does not compare it. */
struct kmip_names {
	uint64_t name, owner, imported_id, unique_id, predecessor;

	/* The object's class if it is a KMIP object, and otherwise CKO_DATA. */
	CK_OBJECT_CLASS class;
};

/* Checks an object that an event adds to its slot, against the stored objects and against the
 * event's earlier objects. `names` has `count` elements for those, and the function fills in
 * names[count] for `object`. `is_undelete` is true if the object was destroyed before.
 *
 * A conflict sets record->outcome to OUTCOME_ID_TAKEN or, if only the name is taken, to
 * OUTCOME_NAME_TAKEN. It still returns ERR_OK, and an error means that a search failed. The
 * function reads only the objects with the same label or identifier. */
enum err kmip_names_check_new(struct directory *directory, const Craton__Object *object,
                              bool is_undelete, struct kmip_names *names, size_t count,
                              struct request_record *record);

/* Works like kmip_names_check_new for the new state of a stored object. It checks only the name,
 * because an identifier cannot change. */
enum err kmip_names_check_changed(struct directory *directory, const Craton__Object *object,
                                  struct request_record *record);
