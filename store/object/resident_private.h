/* The functions about resident keys (store/object/resident.h) that the files of store/ share. Only
 * the Raft thread calls those that take the directory. */
#pragma once
#include "store/parts.h"
#include "store/object/resident.h"

/* Unpacks the record of `object`, which the caller frees with
 * craton__resident_record__free_unpacked. Unlike resident_record_unpack, it tells ERR_MALFORMED,
 * which all nodes get, from ERR_NO_MEMORY. *out is NULL after an error. */
enum err resident_read_record(const Craton__Object *object, Craton__ResidentRecord **out);

/* Returns true if `record` lists the object `id` among its copies. */
bool resident_lists_copy(const Craton__ResidentRecord *record, const ProtobufCBinaryData *id);

/* Sets *is_resident to true if `slot` has a resident key with this `id`. */
enum err resident_find_key(struct directory *directory, uint32_t slot, const struct id *id,
                           bool *is_resident);

/* Sets *outcome to OUTCOME_DONE if `change` can be applied, apart from the slot's quota. Otherwise
 * it is OUTCOME_MALFORMED, OUTCOME_NOT_FOUND or OUTCOME_STALE. */
enum err resident_judge_attachment(struct directory *directory, const Craton__KeysAttached *change,
                                   enum outcome *outcome);

/* Checks `after`, which is to replace the stored object with the same `id`. Sets *outcome to
 * OUTCOME_MALFORMED if that would create, remove or alter a resident key's record, or give such a
 * key attributes that do not fit it. */
enum err resident_judge_update(struct directory *directory, const struct id *id,
                               const Craton__Object *after, enum outcome *outcome);

/* Has the directory's watch told if `slot` has resident keys. Call it before all objects of the
 * slot go, and after they have come back. */
enum err resident_note_slot(struct directory *directory, uint32_t slot);
