/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* A logged-in session of any PKCS#11 module, as the other files of this module use it. */
#pragma once
#include "tools/keys/interface.h"
#include <stdbool.h>
#include <stddef.h>

#define KEY_ATTRIBUTE(type, variable) { (type), (void *)&(variable), sizeof(variable) }
#define KEY_ATTRIBUTE_TEXT(type, text) { (type), (void *)(text), strlen(text) }
#define KEY_ATTRIBUTE_BOOL(type, value) \
	{ (type), &(CK_BBOOL){ (value) ? CK_TRUE : CK_FALSE }, sizeof(CK_BBOOL) }
#define KEY_ATTRIBUTE_NUMBER(type, value) { (type), &(CK_ULONG){ (value) }, sizeof(CK_ULONG) }
/* The two arguments for an array of attributes. */
#define KEY_TEMPLATE(array) (array), (sizeof(array) / sizeof *(array))

struct key_slot {
	CK_FUNCTION_LIST *p11;
	/* NULL: another maker's module, a proxy, or a library of release 0.3.0 or earlier */
	const struct craton_functions *craton;
	CK_SESSION_HANDLE session;
};

/* `library` is from dlopen. NULL if it has no such interface. */
const struct craton_functions *key_slot_find_interface(void *library);
/* As in tools/keys/interface.h. Without the interface, the module's view counts as current, and the
 * state of backups is unknown. */
CK_RV key_slot_synchronize(const struct key_slot *slot, bool waits);
CK_RV key_slot_get_backup_state(const struct key_slot *slot, CK_OBJECT_HANDLE object,
                                CK_ULONG *state);

struct key_handles {
	CK_OBJECT_HANDLE *list; /* free(); NULL after an error */
	size_t count;
};

/* All matches. Craton HA returns token objects in the order of their creation. */
CK_RV key_slot_find(const struct key_slot *slot, CK_ATTRIBUTE *template, size_t count,
                    struct key_handles *out);
/* Several values of known sizes in one request. One that the object lacks, hides or has too long
 * leaves its variable as it is, and has ulValueLen CK_UNAVAILABLE_INFORMATION; that is no error. */
CK_RV key_slot_read(const struct key_slot *slot, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template,
                    size_t count);

/* CKA_CRATON_KMIP of common/cryptoki/kmip_head.h. An object that has it belongs to KMIP clients,
 * and is no part of a master key. */
#define KEY_ATTRIBUTE_KMIP_SIZE { CKA_VENDOR_DEFINED | 0x03720010UL, NULL, 0 }
CK_RV key_slot_detect_kmip(const struct key_slot *slot, CK_OBJECT_HANDLE object, bool *is_kmip);
