/* Builds the objects that the directory stores when a resident key is attached: the key's record,
 * and copies of its public key and certificates. Their ids follow from the slot and the contents,
 * so attaching a key twice, or through two members, gives one record. */
#pragma once
#include "node/resident/catalog.h"
#include "store/directory.h"

/* Returns the CKF_ flags of the uses that the node can serve in the token of `key`. A second token
 * lacks the domain keys, so it can neither load a key to wrap nor seal a new one. */
CK_FLAGS attachment_limit_uses(const struct source_key *key);

/* Returns the object id that the key with this `identity` has in `slot`. */
struct id attachment_derive_id(const struct slot_record *slot, struct bytes identity);

/* Completes `record`, which source_key_identify has begun for `key`, and puts the objects into the
 * empty message `out`. The caller then adds the record and a MAC to the key's object, with
 * seal_resident. Returns CKR_HOST_MEMORY, or a code of rules_create if the token has reported
 * attributes that the standard forbids. */
CK_RV attachment_build(const struct slot_record *slot, const struct source_key *key,
                       Craton__ResidentRecord *record, Craton__AttachedKey *out);

/* Removes from `attached` each copy that the slot already has as an ordinary object, for example
 * from `craton key import --all`. An application would otherwise find that object twice. */
enum err attachment_drop_duplicates(struct directory *directory, Craton__AttachedKey *attached);
