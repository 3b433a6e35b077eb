/* Ensures that no two KMIP objects of a slot have the same name, once the cluster has reached
 * KMIP_LEVEL. Only the Raft thread calls these functions, while it applies a batch of log
 * entries. */
#pragma once
#include "store/parts.h"

/* Returns the name of a KMIP object, which is its CKA_LABEL, without copying it. The result is
 * empty for any other object, and while the cluster is below KMIP_LEVEL. */
struct bytes kmip_name_get(const struct directory *directory, const Craton__Object *object);

/* Sets record->outcome to OUTCOME_NAME_TAKEN if another KMIP object in the same slot has the name
 * of `object`. It reads only the objects with that label. A taken name still returns ERR_OK, and an
 * error means that the search failed. */
enum err kmip_name_check(struct directory *directory, const Craton__Object *object,
                         struct request_record *record);
