/* The state of a key: active, old, pending, retired or destroyed. Only its private or secret object
 * and the other versions of its name decide it. */
#include "tools/cli/key/lookup.h"

static struct key_version convert_version(const struct key_object *object)
{
	const struct attribute_list *flags = &object->attributes;
	struct key_version version = { .number = key_object_version(object) };
	version.state = attribute_list_bool(flags, CKA_ENCRYPT, false) ? VERSION_ON
	                : key_object_is_pending(object)                ? VERSION_PENDING
	                                                               : VERSION_OFF;
	version.is_generated = version.number && attribute_list_bool(flags, CKA_LOCAL, false) &&
	                       attribute_list_bool(flags, CKA_SENSITIVE, false) &&
	                       !attribute_list_bool(flags, CKA_EXTRACTABLE, true);
	return version;
}

/* Compares a generated version with the newest so far, in the order of creation, which the
 * inventory does not keep. */
static enum err note_version(void *context, struct key_object *object, struct complaint *complaint)
{
	struct version_cache *cache = context;
	struct key_version version = convert_version(object),
			   pair[] = { cache->newest, cache->newest };
	struct key_version *own = &pair[object->place > cache->newest_place];
	(void)complaint;
	*own = version;
	cache->has_generated |= version.is_generated && version.state != VERSION_PENDING;
	if (version.is_generated &&
	    version_find_newest(&(struct key_versions){ .list = pair, .count = 2 }) == own) {
		cache->newest = version;
		cache->newest_place = object->place;
		cache->newest_id = object->id;
	}
	return ERR_OK;
}

static enum err look_for_versions(struct catalog *catalog, const struct key_object *object,
                                  struct version_cache *cache, struct complaint *complaint)
{
	struct bytes name = key_object_name(object);
	if (key_object_shares_versions(&cache->sample, object))
		return ERR_OK;
	key_object_finish(&cache->sample);
	*cache = (struct version_cache){ .is_listing = cache->is_listing,
		                         .sample = { .slot = object->slot } };
	if (attribute_list_copy(&cache->sample.attributes, object->attributes.items,
	                        object->attributes.count) != ERR_OK)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	const CK_ATTRIBUTE match[] = { { CKA_LABEL, (void *)name.data, name.size },
		                       CATALOG_MASTER_KEYS };
	return catalog_walk(catalog,
	                    &(struct catalog_query){ object->slot, KEY_TEMPLATE(match), false,
	                                             KEY_MATCHES_MAX },
	                    note_version, cache, complaint);
}

/* A key that was made only to decrypt, verify or derive is active. So is a pre-active KMIP key:
 * some clients use theirs without ever activating it. */
static enum key_state judge_state(const struct key_object *owner)
{
	if (owner->is_destroyed)
		return KEY_DESTROYED;
	if (key_object_is_kmip(owner))
		return key_object_find_kmip_state(owner) <= KMIP_ACTIVE ? KEY_ACTIVE : KEY_RETIRED;
	if (key_object_is_pending(owner))
		return KEY_PENDING;
	if (key_is_producing(&owner->attributes))
		return key_object_is_renamed(owner) ? KEY_OLD : KEY_ACTIVE;
	if (key_object_has_ended(owner))
		return KEY_RETIRED;
	if (key_object_is_renamed(owner) ||
	    (key_object_version(owner) && key_object_is_master(owner)))
		return KEY_OLD;
	return owner->history && owner->history->retired ? KEY_RETIRED : KEY_ACTIVE;
}

/* Only the other versions show that a key is version 0, or that one which still encrypts has been
 * superseded. An interrupted rotation and an undelete leave such a version. In a list, other
 * programs' keys that encrypt cost no search, since a slot may have millions. */
enum err key_lookup_state(struct catalog *catalog, struct found_key *key,
                          struct version_cache *cache, struct complaint *complaint)
{
	struct key_object *owner = &key->parts[0].object;
	struct key_version version = convert_version(owner);
	if (!catalog->is_inventory) /* after an error it is unknown */
		key_slot_get_backup_state(KEY_SLOT(&catalog->session), owner->handle,
		                          &owner->backup_state);
	key->state = judge_state(owner);
	bool is_settled = key->state != KEY_ACTIVE &&
	                  (key->state != KEY_RETIRED || key_object_has_ended(owner));
	if (is_settled || !key_object_is_master(owner) ||
	    (!version.number &&
	     (owner->is_alone || (cache->is_listing && key_is_producing(&owner->attributes)))))
		return ERR_OK;
	enum err err = look_for_versions(catalog, owner, cache, complaint);
	if (version.is_generated ? cache->newest.number && !id_equal(&cache->newest_id, &owner->id)
	                         : cache->has_generated)
		key->state = KEY_OLD;
	return err;
}
