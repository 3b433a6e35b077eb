/* Helpers for the two forms of a key. The virtual key is the Craton__Object that the cluster
 * stores, with the attributes that applications see. The physical key is a session object in the
 * token, whose attributes may differ.
 *
 * The physical_ functions build the template of a physical key, and backend/key/make/plan.h decides
 * what goes into it. The object_ functions read and change the attributes of a virtual key. Only
 * backend/ uses this header. */
#pragma once
#include "backend/key/seal.h"
#include "common/cryptoki/attribute/attributes.h"

/* The maximum number of attributes in a struct physical. */
#define PHYSICAL_MAX 40

/* A PKCS#11 template for a key in the token. It is empty when zeroed. An assertion fails if it
 * overflows, because the node alone chooses its attributes. */
struct physical {
	CK_ATTRIBUTE list[PHYSICAL_MAX];
	CK_ULONG count;

	/* Storage for the values of the CK_ULONG attributes, to which `list` points. */
	CK_ULONG numbers[8];

	size_t number_count;
};

/* Appends a boolean attribute to the template. */
void physical_flag(struct physical *physical, CK_ATTRIBUTE_TYPE type, bool value);

/* Sets a boolean attribute: replaces its value if the template has it, and otherwise appends it. */
void physical_set_flag(struct physical *physical, CK_ATTRIBUTE_TYPE type, bool value);

/* Appends a CK_ULONG attribute to the template, which keeps a copy of `value`. */
void physical_number(struct physical *physical, CK_ATTRIBUTE_TYPE type, CK_ULONG value);

/* Appends an attribute of `size` bytes to the template. `value` is not copied, and must outlive the
 * template. */
void physical_bytes(struct physical *physical, CK_ATTRIBUTE_TYPE type, const void *value,
                    size_t size);

/* Appends CKA_PRIVATE true to the template, and CKA_SENSITIVE and CKA_EXTRACTABLE with the given
 * values. */
void physical_guard(struct physical *physical, bool is_sensitive, bool is_extractable);

/* Appends to the template the attributes of a secret key of this `type` that is a private,
 * extractable session object. The key's value can be read unless `is_sensitive` is true. */
void physical_secret(struct physical *physical, CK_KEY_TYPE type, bool is_sensitive);

/* Appends the attribute `type` of `object` to the template, if the object has it. The template
 * points to the object's value, unless that is a CK_ULONG. */
void physical_from(struct physical *physical, const Craton__Object *object, CK_ATTRIBUTE_TYPE type);

/* Returns a deep copy of `object`, or NULL if memory runs out. The caller frees it with
 * craton__object__free_unpacked. */
Craton__Object *object_copy(const Craton__Object *object);

/* Makes `list` the attributes of `object`. Call it after adding or removing attributes in a list
 * from object_list, because the array may have moved or changed its size. */
void object_take_list(Craton__Object *object, const struct attribute_list *list);

/* Returns the object's CKA_CLASS, or CK_UNAVAILABLE_INFORMATION if it has none. */
CK_OBJECT_CLASS object_class(const Craton__Object *object);

/* Returns the object's CKA_KEY_TYPE, or CK_UNAVAILABLE_INFORMATION if it has none. */
CK_KEY_TYPE object_key_type(const Craton__Object *object);

/* Returns the value of the object's boolean attribute `type`, or `otherwise` if the object lacks
 * it. */
bool object_flag(const Craton__Object *object, CK_ATTRIBUTE_TYPE type, bool otherwise);

/* Returns true for a token object, which the cluster stores. */
bool object_is_stored(const Craton__Object *object);

/* Returns the object's attribute `type`, or NULL if the object lacks it. The attribute belongs to
 * the object. */
const Craton__Attribute *object_get(const Craton__Object *object, CK_ATTRIBUTE_TYPE type);

/* Returns the value of the object's CK_ULONG attribute `type`, or `otherwise` if the object lacks
 * it. */
uint64_t object_number(const Craton__Object *object, CK_ATTRIBUTE_TYPE type, uint64_t otherwise);

/* Adds or replaces the object's attribute `type` with a copy of `value`. Returns CKR_HOST_MEMORY on
 * failure. */
CK_RV object_set_value(Craton__Object *object, CK_ATTRIBUTE_TYPE type, struct bytes value);

/* Adds or replaces the object's boolean attribute `type`. Returns CKR_HOST_MEMORY on failure. */
CK_RV object_set_flag(Craton__Object *object, CK_ATTRIBUTE_TYPE type, bool value);

/* Adds or replaces the object's CK_ULONG attribute `type`. Returns CKR_HOST_MEMORY on failure. */
CK_RV object_set_number(Craton__Object *object, CK_ATTRIBUTE_TYPE type, uint64_t value);

/* Removes the attribute `type` from the object, if it is there. */
void object_remove(Craton__Object *object, CK_ATTRIBUTE_TYPE type);
