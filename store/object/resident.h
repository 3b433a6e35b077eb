/* The directory's records of resident keys, which stay in their owner's tokens
 * (common/cryptoki/key/resident_key.h). The event KeysAttached adds such records, and KeyDetach
 * removes them. Both tell the node through directory_watch.setting_changed, as does any other event
 * that brings such a record back. */
#pragma once
#include "common/cryptoki/key/resident_key.h"
#include "store/directory.h"

/* The place of one resident key's record in the directory. */
struct resident_entry {
	struct id id;
	uint32_t slot;
};

/* Lists the resident keys of all slots, in ascending order of their ids. The time does not depend
 * on the number of other objects. Any thread may call this. The caller frees *out with free(). */
enum err directory_resident_keys(struct directory *directory, struct resident_entry **out,
                                 size_t *count);

/* Sets *has to true if `slot` has a private or secret key that is not resident. The time does not
 * depend on the number of such keys. Any thread may call this. */
enum err directory_has_sealed_keys(struct directory *directory, uint32_t slot, bool *has);

/* Returns true if `attributes` are permitted for the resident key with this `record`. CKA_TOKEN,
 * CKA_PRIVATE and CKA_SENSITIVE must be true, and CKA_EXTRACTABLE, CKA_COPYABLE and CKA_DESTROYABLE
 * false. The key must have no use that the record lacks. */
bool resident_attributes_fit(const Craton__ResidentRecord *record,
                             const struct attribute_list *attributes);

/* Returns true if `detach` names 1 to ATTACH_KEYS_MAX object ids, each once. */
bool key_detach_is_well_formed(const Craton__KeyDetach *detach);
