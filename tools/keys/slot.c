/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
#include "tools/keys/slot.h"
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#define FIND_STEP 256 /* handles */

/* The minor versions of the vendor interface and of the library in KEY_LIBRARY_RELEASE_MIN. */
static constexpr CK_BYTE INTERFACE_MINOR_MIN = 3;
static constexpr CK_BYTE LIBRARY_MINOR_MIN = 6;

/* Older headers of p11-kit lack this type. */
#if CRYPTOKI_VERSION_MAJOR < 3
typedef struct ck_interface {
	char *pInterfaceName;
	void *pFunctionList;
	CK_FLAGS flags;
} CK_INTERFACE;
#endif

const struct craton_functions *key_slot_find_interface(void *library)
{
	CK_RV (*get_interface)(CK_UTF8CHAR *name, CK_VERSION *version, CK_INTERFACE **out,
	                       CK_FLAGS flags) = NULL;
	*(void **)&get_interface = dlsym(library, "C_GetInterface");

	CK_UTF8CHAR name[] = CRATON_INTERFACE_NAME;
	CK_INTERFACE *found = NULL;
	if (!get_interface || get_interface(name, NULL, &found, 0) != CKR_OK || !found)
		return NULL;

	const struct craton_functions *functions = found->pFunctionList;
	return functions->version.minor >= INTERFACE_MINOR_MIN ? functions : nullptr;
}

bool key_slot_library_is_too_old(CK_FUNCTION_LIST *p11)
{
	static const char manufacturer[] = "Craton                          ";
	CK_INFO info;
	static_assert(sizeof manufacturer - 1 == sizeof info.manufacturerID);

	return p11->C_GetInfo(&info) == CKR_OK &&
	       memcmp(info.manufacturerID, manufacturer, sizeof info.manufacturerID) == 0 &&
	       info.libraryVersion.major == 0 && info.libraryVersion.minor < LIBRARY_MINOR_MIN;
}

CK_RV key_slot_synchronize(const struct key_slot *slot, bool waits)
{
	return slot->craton ? slot->craton->synchronize(slot->session, waits) : CKR_OK;
}

CK_RV key_slot_get_backup_state(const struct key_slot *slot, CK_OBJECT_HANDLE object,
                                CK_ULONG *state)
{
	*state = CK_CRATON_BACKUP_UNKNOWN;
	return slot->craton ? slot->craton->get_backup_state(slot->session, object, state) : CKR_OK;
}

CK_RV key_slot_get_second_backup_state(const struct key_slot *slot, CK_OBJECT_HANDLE version,
                                       CK_ULONG *state)
{
	CK_BYTE value = CK_CRATON_BACKUP_UNKNOWN;
	CK_ATTRIBUTE attribute = KEY_ATTRIBUTE(CKA_CRATON_SECOND_BACKUP, value);
	CK_RV rv = slot->craton ? key_slot_read(slot, version, &attribute, 1) : CKR_OK;

	*state = value;
	return rv;
}

static CK_RV fetch_handles(const struct key_slot *slot, struct key_handles *out)
{
	for (size_t capacity = 0;;) {
		CK_ULONG found = 0;
		if (out->count + FIND_STEP > capacity) {
			capacity = 2 * (out->count + FIND_STEP);
			CK_OBJECT_HANDLE *list = reallocarray(out->list, capacity, sizeof *list);
			if (!list)
				return CKR_HOST_MEMORY;
			out->list = list;
		}
		CK_RV rv = slot->p11->C_FindObjects(slot->session, out->list + out->count,
		                                    FIND_STEP, &found);
		if (rv != CKR_OK || !found)
			return rv;
		out->count += found;
	}
}

CK_RV key_slot_find(const struct key_slot *slot, CK_ATTRIBUTE *template, size_t count,
                    struct key_handles *out)
{
	*out = (struct key_handles){ .list = NULL };
	CK_RV rv = slot->p11->C_FindObjectsInit(slot->session, template, count);
	if (rv != CKR_OK)
		return rv;
	rv = fetch_handles(slot, out);
	slot->p11->C_FindObjectsFinal(slot->session);
	if (rv != CKR_OK) {
		free(out->list);
		*out = (struct key_handles){ .list = NULL };
	}
	return rv;
}

CK_RV key_slot_read(const struct key_slot *slot, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template,
                    size_t count)
{
	CK_RV rv = slot->p11->C_GetAttributeValue(slot->session, object, template, count);
	return rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_ATTRIBUTE_SENSITIVE ||
	                       rv == CKR_BUFFER_TOO_SMALL
	               ? CKR_OK
	               : rv;
}

CK_RV key_slot_detect_kmip(const struct key_slot *slot, CK_OBJECT_HANDLE object, bool *is_kmip)
{
	CK_ATTRIBUTE record = KEY_ATTRIBUTE_KMIP_SIZE;
	CK_RV rv = key_slot_read(slot, object, &record, 1);
	*is_kmip = rv == CKR_OK && record.ulValueLen &&
	           record.ulValueLen != CK_UNAVAILABLE_INFORMATION;
	return rv;
}

CK_RV key_slot_list_destroyed(const struct key_slot *slot,
                              void (*visit)(void *context, const CK_BYTE *hash), void *context)
{
	if (!slot->craton)
		return CKR_FUNCTION_NOT_SUPPORTED;

	CK_RV rv = key_slot_synchronize(slot, true);
	return rv == CKR_OK ? slot->craton->list_destroyed(slot->session, visit, context) : rv;
}
