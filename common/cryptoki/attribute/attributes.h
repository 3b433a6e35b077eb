/* PKCS#11 attributes as bytes, both ways. The canonical form of a
 * value is described in wire/craton.proto. Everything that arrives is judged here:
 * what comes out has the length its type demands. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>

#define ATTRIBUTES_MAX 256          /* in one template or object */
#define ATTRIBUTE_SIZE_MAX (4u << 20) /* bytes of one value */

enum attribute_shape {
	SHAPE_BYTES,     /* any length */
	SHAPE_BOOL,
	SHAPE_ULONG,
	SHAPE_DATE,      /* CK_DATE, eight bytes, or empty */
	SHAPE_TEMPLATE,  /* CK_ATTRIBUTE array */
	SHAPE_MECHANISMS /* CK_MECHANISM_TYPE array, or of other types made of CK_ULONG */
};
/* The shape the standard gives a type; SHAPE_BYTES for vendor's and unknown ones. */
enum attribute_shape attribute_shape(CK_ATTRIBUTE_TYPE type);

/* A growing list of attributes with values of its own: sorted by type, each once. */
struct attribute_list {
	Craton__Attribute **items; /* as protobuf-c wants them */
	size_t count;
};
void attribute_list_finish(struct attribute_list *list);
/* Copies the value; replaces one of the same type. `value` in canonical form. */
enum err attribute_list_set(struct attribute_list *list, CK_ATTRIBUTE_TYPE type,
                            const void *value, size_t size);
enum err attribute_list_set_bool(struct attribute_list *list, CK_ATTRIBUTE_TYPE type, bool value);
enum err attribute_list_set_ulong(struct attribute_list *list, CK_ATTRIBUTE_TYPE type, uint64_t value);
enum err attribute_list_set_all(struct attribute_list *list, const struct attribute_list *from);
/* An error of these functions as an application's code. */
CK_RV attribute_list_rv(enum err err);
void attribute_list_remove(struct attribute_list *list, CK_ATTRIBUTE_TYPE type);
/* NULL if absent. */
const Craton__Attribute *attribute_list_get(const struct attribute_list *list, CK_ATTRIBUTE_TYPE type);
/* A view of the value; empty for NULL, and if the list lacks it. */
struct bytes attribute_bytes(const Craton__Attribute *attribute);
struct bytes attribute_list_bytes(const struct attribute_list *list, CK_ATTRIBUTE_TYPE type);
/* The significant bits of a big integer. */
size_t attribute_count_bits(const Craton__Attribute *number);
/* The value, or `otherwise` when absent. */
bool attribute_list_bool(const struct attribute_list *list, CK_ATTRIBUTE_TYPE type, bool otherwise);
uint64_t attribute_list_ulong(const struct attribute_list *list, CK_ATTRIBUTE_TYPE type, uint64_t otherwise);
/* From the wire: every value checked against its shape, sorted; ERR_MALFORMED for a bad shape,
 * ERR_BUSY for a type that stands twice (CKR_TEMPLATE_INCONSISTENT). Copies. */
enum err attribute_list_copy(struct attribute_list *list, Craton__Attribute *const *items, size_t count);

/* An application's template → a list. CKR_ATTRIBUTE_VALUE_INVALID for a wrong length,
 * CKR_TEMPLATE_INCONSISTENT for one given twice with different values, CKR_ARGUMENTS_BAD for NULL
 * with a length, CKR_HOST_MEMORY. */
CK_RV attributes_from_template(const CK_ATTRIBUTE *template_, CK_ULONG count, struct attribute_list *out);
/* A canonical value → the application's buffer, with C_GetAttributeValue's rules for one
 * attribute: pValue NULL asks for the length; CKR_BUFFER_TOO_SMALL sets ulValueLen to
 * CK_UNAVAILABLE_INFORMATION. */
CK_RV attribute_to_application(const Craton__Attribute *attribute, CK_ATTRIBUTE *out);
/* A list → a native template for a token's function. Memory is one block: free(). CKR_HOST_MEMORY. */
CK_RV attributes_to_template(const struct attribute_list *list, CK_ATTRIBUTE **out, CK_ULONG *count);

/* ---- CK_ULONGs and templates in their canonical form. */

#define CANONICAL_ULONG_SIZE 8 /* bytes, little endian */

void canonical_put(uint8_t bytes[CANONICAL_ULONG_SIZE], uint64_t value);
uint64_t canonical_get(const uint8_t *bytes);
/* Between a machine's CK_ULONG and 64 bits; "unavailable" is all ones in both. */
uint64_t canonical_widen(CK_ULONG value);
CK_ULONG canonical_narrow(uint64_t value);
/* The attributes in a template's value, memory bounded; craton__attributes__free_unpacked(it, NULL). NULL if it is none. */
Craton__Attributes *canonical_template(const void *value, size_t size);
/* A view of the object's attributes, valid as long as they are. */
struct attribute_list object_list(const Craton__Object *object);
