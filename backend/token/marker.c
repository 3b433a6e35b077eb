#include "backend/token/marker.h"
#include "backend/token/adapt.h"
#include "common/base/buf.h"
#include <string.h>

#define VALUE_SIZE (ID_SIZE + 8)
#define FOUND_MAX 8

static CK_OBJECT_CLASS class_data = CKO_DATA;
static CK_BBOOL yes = CK_TRUE;
static char application[] = "Craton HA";

/* A marker is a token object that stores an id and a number. NAME gives the first FIND_COUNT
 * attributes of its template, by which the marker is found again. */
#define FIND_COUNT 2
#define NAME(label) \
	{ CKA_TOKEN, &yes, sizeof yes }, \
	{ \
		CKA_LABEL, (void *)(uintptr_t)(label), strlen(label) \
	}

static CK_RV find_objects(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, const char *label,
                          CK_OBJECT_HANDLE found[FOUND_MAX], CK_ULONG *count)
{
	CK_ATTRIBUTE name[FIND_COUNT] = { NAME(label) };
	*count = 0;
	CK_RV rv = p11->C_FindObjectsInit(session, name, FIND_COUNT);
	if (rv != CKR_OK)
		return rv;

	rv = p11->C_FindObjects(session, found, FOUND_MAX, count);
	CK_RV rv_final = p11->C_FindObjectsFinal(session);
	return rv == CKR_OK ? rv_final : rv;
}

static bool read_value(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                       CK_ATTRIBUTE wanted)
{
	return p11->C_GetAttributeValue(session, object, &wanted, 1) == CKR_OK &&
	       wanted.ulValueLen == VALUE_SIZE;
}

/* Reads the marker in `object` into `out`, unless `out` has a higher number already. An object
 * without a value of the right size is ignored: it is not a marker, or was left half-written. */
static void read_one(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                     struct marker *out)
{
	uint8_t value[VALUE_SIZE];
	if (!read_value(p11, session, object, (CK_ATTRIBUTE){ CKA_ID, value, sizeof value }) &&
	    !read_value(p11, session, object, (CK_ATTRIBUTE){ CKA_VALUE, value, sizeof value }))
		return;

	struct cursor cursor = cursor_over(value + ID_SIZE, sizeof value - ID_SIZE);
	uint64_t number = cursor_u64(&cursor);
	if (number < out->number)
		return;

	memcpy(out->id.bytes, value, ID_SIZE);
	out->number = number;
}

CK_RV marker_read(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, const char *label,
                  struct marker *out)
{
	CK_OBJECT_HANDLE found[FOUND_MAX];
	CK_ULONG count;
	*out = (struct marker){ .number = 0 };
	CK_RV rv = find_objects(p11, session, label, found, &count);
	for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++)
		read_one(p11, session, found[i], out);
	return rv;
}

/* Stores `value` in a new data object. Some tokens store only keys, so if that fails, it generates
 * an AES key that is never used and has `value` as its CKA_ID. */
static CK_RV make_object(const struct module *module, CK_SESSION_HANDLE session, const char *label,
                         uint8_t value[VALUE_SIZE])
{
	CK_OBJECT_HANDLE made;
	CK_ULONG size = 32;
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ATTRIBUTE data[] = {
		NAME(label),
		{ CKA_CLASS, &class_data, sizeof class_data },
		{ CKA_APPLICATION, application, sizeof application - 1 },
		{ CKA_PRIVATE, &yes, sizeof yes },
		{ CKA_VALUE, value, VALUE_SIZE },
	};
	CK_ATTRIBUTE key[] = {
		NAME(label),
		{ CKA_PRIVATE, &yes, sizeof yes },
		{ CKA_SENSITIVE, &yes, sizeof yes },
		{ CKA_VALUE_LEN, &size, sizeof size },
		{ CKA_ID, value, VALUE_SIZE },
	};

	if (module_create_object(module, session, data, sizeof data / sizeof *data, &made) ==
	    CKR_OK)
		return CKR_OK;
	return module_generate_key(module, session, &generation, key, sizeof key / sizeof *key,
	                           &made);
}

/* Replaces the markers called `label` by `marker`. The new object is created before the old ones
 * are destroyed. If the process is killed in between, both remain, and marker_read takes the one
 * with the higher number. */
CK_RV marker_write(const struct module *module, CK_SESSION_HANDLE session, const char *label,
                   const struct marker *marker)
{
	CK_FUNCTION_LIST *p11 = module->p11;
	CK_OBJECT_HANDLE found[FOUND_MAX];
	CK_ULONG count;
	uint8_t value[VALUE_SIZE];
	memcpy(value, marker->id.bytes, ID_SIZE);
	for (unsigned i = 0; i < 8; i++)
		value[ID_SIZE + i] = (uint8_t)(marker->number >> (56 - 8 * i));

	CK_RV rv = find_objects(p11, session, label, found, &count);
	if (rv == CKR_OK)
		rv = make_object(module, session, label, value);

	for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++)
		rv = p11->C_DestroyObject(session, found[i]);
	return rv;
}
