/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* Helpers for searching and reading objects in a logged-in PKCS#11 session. The other files in
 * keys/ use them. They work with any PKCS#11 module, and use Craton's vendor interface if the
 * module has it. */
#pragma once
#include "tools/keys/interface.h"
#include <stdbool.h>
#include <stddef.h>

/* Initialises a CK_ATTRIBUTE that points to `variable` and has its size. */
#define KEY_ATTRIBUTE(type, variable) { (type), (void *)&(variable), sizeof(variable) }

/* Initialises a CK_ATTRIBUTE that points to a string, without its NUL. */
#define KEY_ATTRIBUTE_TEXT(type, text) { (type), (void *)(text), strlen(text) }

/* Initialises a CK_ATTRIBUTE with a CK_BBOOL, which is valid until the end of the block. */
#define KEY_ATTRIBUTE_BOOL(type, value) \
	{ (type), &(CK_BBOOL){ (value) ? CK_TRUE : CK_FALSE }, sizeof(CK_BBOOL) }

/* Initialises a CK_ATTRIBUTE with a CK_ULONG, which is valid until the end of the block. */
#define KEY_ATTRIBUTE_NUMBER(type, value) { (type), &(CK_ULONG){ (value) }, sizeof(CK_ULONG) }

/* Expands an array of attributes to two arguments: the array and its number of items. */
#define KEY_TEMPLATE(array) (array), (sizeof(array) / sizeof *(array))

/* A logged-in session on a slot, with the functions of its PKCS#11 module. */
struct key_slot {
	CK_FUNCTION_LIST *p11;

	/* Craton's vendor interface. It is NULL for another vendor's module, and for a proxy. */
	const struct craton_functions *craton;

	CK_SESSION_HANDLE session;
};

/* The oldest release of Craton's library with which the programs work. */
#define KEY_LIBRARY_RELEASE_MIN "0.6.0"

/* Returns Craton's vendor interface of a PKCS#11 module, or NULL if the module lacks any of its
 * functions. `library` is the module's handle from dlopen. */
const struct craton_functions *key_slot_find_interface(void *library);

/* Returns true if the initialised module `p11` is Craton's library of a release before
 * KEY_LIBRARY_RELEASE_MIN. A program refuses it, because it would otherwise take the library for
 * another vendor's module, and wait neither for a current view nor for a backup. */
bool key_slot_library_is_too_old(CK_FUNCTION_LIST *p11);

/* Brings this process's view of the slot up to date, by calling `synchronize` of
 * tools/keys/interface.h. If `waits` is true, the call waits for a majority of the cluster. A
 * module without Craton's vendor interface counts as always up to date, and gives CKR_OK. */
CK_RV key_slot_synchronize(const struct key_slot *slot, bool waits);

/* Tells whether the cluster's latest backup contains `object`, by calling `get_backup_state` of
 * tools/keys/interface.h. For a module without Craton's vendor interface, *state is
 * CK_CRATON_BACKUP_UNKNOWN. */
CK_RV key_slot_get_backup_state(const struct key_slot *slot, CK_OBJECT_HANDLE object,
                                CK_ULONG *state);

/* Works like key_slot_get_backup_state for the backup before the latest one, and only for a version
 * of a master key. */
CK_RV key_slot_get_second_backup_state(const struct key_slot *slot, CK_OBJECT_HANDLE version,
                                       CK_ULONG *state);

struct key_handles {
	/* The handles that were found. The caller frees the array. It is NULL after an error. */
	CK_OBJECT_HANDLE *list;

	size_t count;
};

/* Finds all objects that match `template`. The caller frees out->list. Craton's library returns
 * token objects in the order of their creation. */
CK_RV key_slot_find(const struct key_slot *slot, CK_ATTRIBUTE *template, size_t count,
                    struct key_handles *out);

/* Reads several attributes into the caller's buffers, with one call of C_GetAttributeValue. It is
 * not an error if an attribute is missing, sensitive, or too long for its buffer. Its buffer is
 * then unchanged, and its ulValueLen is CK_UNAVAILABLE_INFORMATION. */
CK_RV key_slot_read(const struct key_slot *slot, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template,
                    size_t count);

/* A template entry that asks for the size of CKA_CRATON_KMIP (common/cryptoki/key/kmip_head.h). An
 * object with that attribute belongs to KMIP clients, and is never a version of a master key. */
#define KEY_ATTRIBUTE_KMIP_SIZE { CKA_VENDOR_DEFINED | 0x03720010UL, NULL, 0 }

/* Sets *is_kmip to true if the object belongs to KMIP clients, which means that it has a non-empty
 * CKA_CRATON_KMIP. */
CK_RV key_slot_detect_kmip(const struct key_slot *slot, CK_OBJECT_HANDLE object, bool *is_kmip);

/* Calls list_destroyed of Craton's vendor interface, after the slot's view has become current.
 * Returns CKR_FUNCTION_NOT_SUPPORTED if the module lacks that interface. */
CK_RV key_slot_list_destroyed(const struct key_slot *slot,
                              void (*visit)(void *context, const CK_BYTE *hash), void *context);
