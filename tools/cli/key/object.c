#include "tools/cli/key/object.h"
#include "common/cryptoki/key/key_period.h"
#include "common/base/clock.h"
#include "tools/keys/version_store.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/cryptoki/key/resident_key.h"
#include "common/messages/bytes.h"
#include <string.h>

void key_object_finish(struct key_object *object)
{
	attribute_list_finish(&object->attributes);
	craton__object_history__free_unpacked(object->history, NULL);
	*object = (struct key_object){ .slot = 0 };
}

struct key_object key_object_move(struct key_object *object)
{
	struct key_object moved = *object;
	*object = (struct key_object){ .slot = 0 };
	return moved;
}

CK_OBJECT_CLASS key_object_class(const struct key_object *object)
{
	return attribute_list_ulong(&object->attributes, CKA_CLASS, CK_UNAVAILABLE_INFORMATION);
}

bool key_object_is_key(const struct key_object *object)
{
	CK_OBJECT_CLASS class = key_object_class(object);
	return class == CKO_SECRET_KEY || class == CKO_PRIVATE_KEY || class == CKO_PUBLIC_KEY ||
	       key_object_is_kmip(object);
}

bool key_object_is_half(const struct key_object *object)
{
	CK_OBJECT_CLASS class = key_object_class(object);
	return class == CKO_PRIVATE_KEY || class == CKO_PUBLIC_KEY;
}

bool key_object_is_kmip(const struct key_object *object)
{
	return kmip_head_of_object(&object->attributes, NULL);
}

struct bytes key_object_group(const struct key_object *object)
{
	return kmip_owner_of_object(&object->attributes);
}

struct bytes key_object_kmip_id(const struct key_object *object)
{
	struct bytes imported = key_object_bytes(object, CKA_CRATON_KMIP_ID);
	return imported.size ? imported : key_object_bytes(object, CKA_UNIQUE_ID);
}

enum kmip_state key_object_find_kmip_state(const struct key_object *object)
{
	struct kmip_head head;
	return kmip_head_of_object(&object->attributes, &head)
	               ? kmip_head_find_state(&head, clock_wall_ms() / 1000)
	               : 0;
}

struct bytes key_object_bytes(const struct key_object *object, CK_ATTRIBUTE_TYPE type)
{
	const Craton__Attribute *attribute = attribute_list_get(&object->attributes, type);
	return attribute && attribute->value.len
	               ? (struct bytes){ attribute->value.data, attribute->value.len }
	               : (struct bytes){ "", 0 };
}

bool key_object_is_resident(const struct key_object *object)
{
	return key_object_bytes(object, CKA_CRATON_RESIDENT).size >= RESIDENT_IDENTITY_SIZE;
}

struct bytes key_object_identity(const struct key_object *object)
{
	if (!key_object_is_resident(object))
		return (struct bytes){ "", 0 };

	struct bytes value = key_object_bytes(object, CKA_CRATON_RESIDENT);
	return (struct bytes){ value.data, RESIDENT_IDENTITY_SIZE };
}

struct bytes key_object_holders(const struct key_object *object)
{
	if (!key_object_is_resident(object))
		return (struct bytes){ "", 0 };

	struct bytes value = key_object_bytes(object, CKA_CRATON_RESIDENT);
	return (struct bytes){ (const char *)value.data + RESIDENT_IDENTITY_SIZE,
		               value.size - RESIDENT_IDENTITY_SIZE };
}

static bool is_same(const struct key_object *a, const struct key_object *b, CK_ATTRIBUTE_TYPE type)
{
	return bytes_equal(key_object_bytes(a, type), key_object_bytes(b, type));
}

enum value_comparison { VALUES_UNKNOWN, VALUES_EQUAL, VALUES_DIFFER };

static enum value_comparison compare_public_values(const struct key_object *a,
                                                   const struct key_object *b)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_MODULUS, CKA_PUBLIC_KEY_INFO };
	if (key_object_is_key(b) && !is_same(a, b, CKA_KEY_TYPE))
		return VALUES_DIFFER;
	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (key_object_bytes(a, types[i]).size && key_object_bytes(b, types[i]).size)
			return attribute_matches(&a->attributes,
			                         attribute_list_get(&b->attributes, types[i]))
			               ? VALUES_EQUAL
			               : VALUES_DIFFER;
	return VALUES_UNKNOWN;
}

static bool may_own(CK_OBJECT_CLASS owner, CK_OBJECT_CLASS part)
{
	return (owner == CKO_PRIVATE_KEY && part == CKO_PUBLIC_KEY) ||
	       ((owner == CKO_PRIVATE_KEY || owner == CKO_PUBLIC_KEY) && part == CKO_CERTIFICATE);
}

static bool is_created_after(const struct key_object *object, const struct key_object *other)
{
	return other->is_destroyed && object->history && object->history->created &&
	       object->history->created->time_ms > other->destroyed_ms;
}

bool key_object_owns(const struct key_object *owner, const struct key_object *part)
{
	if (owner->slot != part->slot || owner->is_destroyed != part->is_destroyed ||
	    !may_own(key_object_class(owner), key_object_class(part)))
		return false;
	if (key_object_is_kmip(owner) != key_object_is_kmip(part) ||
	    !bytes_equal(key_object_group(owner), key_object_group(part)))
		return false;
	if (is_created_after(part, owner) || is_created_after(owner, part))
		return false;
	if (!is_same(owner, part, CKA_ID) ||
	    (!key_object_bytes(owner, CKA_ID).size && !is_same(owner, part, CKA_LABEL)))
		return false;
	enum value_comparison likeness = compare_public_values(owner, part);
	return likeness == VALUES_EQUAL ||
	       (likeness == VALUES_UNKNOWN && key_find_link(&owner->attributes));
}

bool key_object_is_master(const struct key_object *object)
{
	const struct attribute_list *attributes = &object->attributes;
	return key_object_class(object) == CKO_SECRET_KEY &&
	       attribute_list_ulong(attributes, CKA_KEY_TYPE, CKK_GENERIC_SECRET) == CKK_AES &&
	       attribute_list_bool(attributes, CKA_PRIVATE, false) &&
	       key_object_bytes(object, CKA_LABEL).size && !key_object_is_kmip(object);
}

/* Empty unless it has the size of a version's. */
static struct key_id read_version_id(const struct key_object *object)
{
	struct bytes bytes = key_object_bytes(object, CKA_ID);
	struct key_id id = { .size = bytes.size == VERSION_ID_SIZE ? bytes.size : 0 };
	memcpy(id.bytes, bytes.data, id.size);
	return id;
}

struct bytes key_object_name(const struct key_object *object)
{
	struct bytes label = key_object_bytes(object, CKA_LABEL);
	struct key_id id = read_version_id(object);
	if (key_object_is_master(object))
		label.size = version_label_measure_name(label.data, label.size, &id);
	return label;
}

bool key_object_is_renamed(const struct key_object *object)
{
	return key_object_name(object).size != key_object_bytes(object, CKA_LABEL).size;
}

bool key_object_shares_versions(const struct key_object *a, const struct key_object *b)
{
	return key_object_is_master(a) && key_object_is_master(b) && a->slot == b->slot &&
	       bytes_equal(key_object_name(a), key_object_name(b));
}

uint32_t key_object_version(const struct key_object *object)
{
	struct key_id id = read_version_id(object);
	return attribute_list_bool(&object->attributes, CKA_PRIVATE, false) &&
	                       !key_object_is_kmip(object)
	               ? version_id_number(&id)
	               : 0;
}

bool key_object_is_pending(const struct key_object *object)
{
	return key_object_version(object) && key_object_class(object) != CKO_PUBLIC_KEY &&
	       !key_is_producing(&object->attributes) &&
	       !attribute_list_bool(&object->attributes, CKA_DECRYPT, false) &&
	       !attribute_list_bool(&object->attributes, CKA_DECAPSULATE, false) &&
	       !key_object_bytes(object, CKA_START_DATE).size &&
	       !key_object_bytes(object, CKA_END_DATE).size;
}

bool key_object_has_ended(const struct key_object *object)
{
	struct bytes end = key_object_bytes(object, CKA_END_DATE);
	if (end.size != sizeof(CK_DATE))
		return false;
	CK_DATE today = version_format_today();
	return memcmp(end.data, &today, sizeof today) <= 0;
}

bool key_object_refuses_rotation(const struct key_object *object)
{
	return key_refuses_rotation(&object->attributes) && !key_object_is_renamed(object);
}
