#include "backend/key/physical.h"
#include "common/messages/bytes.h"
#include <assert.h>

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;

static void put(struct physical *physical, CK_ATTRIBUTE_TYPE type, void *value, CK_ULONG size)
{
	assert(physical->count < PHYSICAL_MAX);
	physical->list[physical->count++] = (CK_ATTRIBUTE){ type, value, size };
}

void physical_flag(struct physical *physical, CK_ATTRIBUTE_TYPE type, bool value)
{
	put(physical, type, value ? &yes : &no, sizeof yes);
}

void physical_set_flag(struct physical *physical, CK_ATTRIBUTE_TYPE type, bool value)
{
	for (CK_ULONG i = 0; i < physical->count; i++)
		if (physical->list[i].type == type) {
			physical->list[i].pValue = value ? &yes : &no;
			return;
		}

	physical_flag(physical, type, value);
}

void physical_number(struct physical *physical, CK_ATTRIBUTE_TYPE type, CK_ULONG value)
{
	assert(physical->number_count < sizeof physical->numbers / sizeof *physical->numbers);

	CK_ULONG *number = &physical->numbers[physical->number_count++];
	*number = value;
	put(physical, type, number, sizeof *number);
}

void physical_bytes(struct physical *physical, CK_ATTRIBUTE_TYPE type, const void *value,
                    size_t size)
{
	/* PKCS#11's templates are not const, but a token does not write to them. */
	put(physical, type, (void *)value, size);
}

void physical_guard(struct physical *physical, bool is_sensitive, bool is_extractable)
{
	physical_flag(physical, CKA_PRIVATE, true);
	physical_flag(physical, CKA_SENSITIVE, is_sensitive);
	physical_flag(physical, CKA_EXTRACTABLE, is_extractable);
}

void physical_secret(struct physical *physical, CK_KEY_TYPE type, bool is_sensitive)
{
	physical_number(physical, CKA_CLASS, CKO_SECRET_KEY);
	physical_number(physical, CKA_KEY_TYPE, type);
	physical_flag(physical, CKA_TOKEN, false);
	physical_guard(physical, is_sensitive, true);
}

void physical_from(struct physical *physical, const Craton__Object *object, CK_ATTRIBUTE_TYPE type)
{
	const Craton__Attribute *attribute = object_get(object, type);
	if (!attribute)
		return;

	if (attribute_shape(type) == SHAPE_ULONG)
		physical_number(physical, type, object_number(object, type, 0));
	else
		physical_bytes(physical, type, attribute->value.data, attribute->value.len);
}

Craton__Object *object_copy(const Craton__Object *object)
{
	return wire_copy(&object->base);
}

void object_take_list(Craton__Object *object, const struct attribute_list *list)
{
	object->attributes = list->items;
	object->n_attributes = list->count;
}

CK_OBJECT_CLASS object_class(const Craton__Object *object)
{
	return object_number(object, CKA_CLASS, CK_UNAVAILABLE_INFORMATION);
}

CK_KEY_TYPE object_key_type(const Craton__Object *object)
{
	return object_number(object, CKA_KEY_TYPE, CK_UNAVAILABLE_INFORMATION);
}

bool object_flag(const Craton__Object *object, CK_ATTRIBUTE_TYPE type, bool otherwise)
{
	struct attribute_list list = object_list(object);
	return attribute_list_bool(&list, type, otherwise);
}

bool object_is_stored(const Craton__Object *object)
{
	return object_flag(object, CKA_TOKEN, false);
}

const Craton__Attribute *object_get(const Craton__Object *object, CK_ATTRIBUTE_TYPE type)
{
	struct attribute_list list = object_list(object);
	return attribute_list_get(&list, type);
}

uint64_t object_number(const Craton__Object *object, CK_ATTRIBUTE_TYPE type, uint64_t otherwise)
{
	struct attribute_list list = object_list(object);
	return attribute_list_ulong(&list, type, otherwise);
}

CK_RV object_set_value(Craton__Object *object, CK_ATTRIBUTE_TYPE type, struct bytes value)
{
	struct attribute_list list = object_list(object);
	enum err err = attribute_list_set(&list, type, value.data, value.size);
	object_take_list(object, &list);
	return err == ERR_OK ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV object_set_flag(Craton__Object *object, CK_ATTRIBUTE_TYPE type, bool value)
{
	return object_set_value(object, type, (struct bytes){ &(uint8_t){ value }, 1 });
}

CK_RV object_set_number(Craton__Object *object, CK_ATTRIBUTE_TYPE type, uint64_t value)
{
	uint8_t bytes[CANONICAL_ULONG_SIZE];
	canonical_put(bytes, value);
	return object_set_value(object, type, (struct bytes){ bytes, sizeof bytes });
}

void object_remove(Craton__Object *object, CK_ATTRIBUTE_TYPE type)
{
	struct attribute_list list = object_list(object);
	attribute_list_remove(&list, type);
	object_take_list(object, &list);
}
