/* No two KMIP objects of a slot have the same name, from KMIP_LEVEL on. Raft thread, inside a
 * batch. */
#pragma once
#include "store/parts.h"

/* The label of a KMIP object. Empty for any other object. */
struct bytes kmip_name_get(const struct directory *directory, const Craton__Object *object);
/* Sets OUTCOME_NAME_TAKEN if another object of its slot has the object's name. It reads only the
 * objects with that label. */
enum err kmip_name_check(struct directory *directory, const Craton__Object *object,
                         struct request_record *record);
