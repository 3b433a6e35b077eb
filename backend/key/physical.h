/* Templates for keys in the token, and access to the virtual attributes that they are made of. What
 * stands in a template is decided in plan.h. Inside backend/ only. */
#pragma once
#include "backend/key/seal.h"
#include "common/cryptoki/attributes.h"

#define PHYSICAL_MAX 40

struct physical {
	CK_ATTRIBUTE list[PHYSICAL_MAX];
	CK_ULONG count;
	CK_ULONG numbers[8];
	size_t number_count;
};

/* Values pointed to must outlive it. Filling is asserted to stay within bounds: what goes in is our
 * own choice. */
void physical_flag(struct physical *physical, CK_ATTRIBUTE_TYPE type, bool value);
/* Replaces the flag if the template has it. */
void physical_set_flag(struct physical *physical, CK_ATTRIBUTE_TYPE type, bool value);
void physical_number(struct physical *physical, CK_ATTRIBUTE_TYPE type, CK_ULONG value);
void physical_bytes(struct physical *physical, CK_ATTRIBUTE_TYPE type, const void *value,
                    size_t size);
/* CKA_PRIVATE, and these two flags. */
void physical_guard(struct physical *physical, bool is_sensitive, bool is_extractable);
/* An extractable session key. Its value can be read unless it is sensitive. */
void physical_secret(struct physical *physical, CK_KEY_TYPE type, bool is_sensitive);
/* The object's value of `type`, if it has one, byte by byte. */
void physical_from(struct physical *physical, const Craton__Object *object, CK_ATTRIBUTE_TYPE type);

Craton__Object *object_copy(const Craton__Object *object); /* NULL without memory */
/* After the list has grown or shrunk. */
void object_take_list(Craton__Object *object, const struct attribute_list *list);
/* CK_UNAVAILABLE_INFORMATION if it has none */
CK_OBJECT_CLASS object_class(const Craton__Object *object);
CK_KEY_TYPE object_key_type(const Craton__Object *object); /* likewise */
bool object_flag(const Craton__Object *object, CK_ATTRIBUTE_TYPE type, bool otherwise);
/* As the functions of attribute_list. CKR_HOST_MEMORY. */
const Craton__Attribute *object_get(const Craton__Object *object, CK_ATTRIBUTE_TYPE type);
uint64_t object_number(const Craton__Object *object, CK_ATTRIBUTE_TYPE type, uint64_t otherwise);
CK_RV object_set_value(Craton__Object *object, CK_ATTRIBUTE_TYPE type, struct bytes value);
CK_RV object_set_flag(Craton__Object *object, CK_ATTRIBUTE_TYPE type, bool value);
CK_RV object_set_number(Craton__Object *object, CK_ATTRIBUTE_TYPE type, uint64_t value);
void object_remove(Craton__Object *object, CK_ATTRIBUTE_TYPE type);
