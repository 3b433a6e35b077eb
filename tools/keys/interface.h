/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* The vendor interface of libcraton-pkcs11.so, for what PKCS#11 cannot say (docs/functions.md).
 * C_GetInterface returns it for this name. Functions are only ever added at the end, with a higher
 * minor version. */
#pragma once
#include <p11-kit/pkcs11.h>

#define CRATON_INTERFACE_NAME "Vendor Craton"

/* No member is in contact with a majority. */
#define CKR_CRATON_NOT_CURRENT (CKR_VENDOR_DEFINED | 0x43720001UL)
/* Another KMIP object of the slot has this label. */
#define CKR_CRATON_NAME_TAKEN (CKR_VENDOR_DEFINED | 0x43720002UL)

/* A token object and the cluster's latest backup. */
#define CK_CRATON_BACKUP_UNKNOWN 0UL /* the cluster or the library cannot tell */
/* the backup does not have the object, or there is no backup */
#define CK_CRATON_BACKUP_LACKS 1UL
#define CK_CRATON_BACKUP_OLDER 2UL /* it has the object, which was changed afterwards */
#define CK_CRATON_BACKUP_HAS 3UL   /* it has the object as it is now */

struct craton_functions {
	CK_VERSION version; /* 1.0 */
	/* After CKR_OK, every call of this process sees all changes that had returned when this
	 * call began. With `waits` it waits for a majority as long as a change does; otherwise it
	 * tries each member once. CKR_CRATON_NOT_CURRENT, or the errors of C_FindObjectsInit. */
	CK_RV (*synchronize)(CK_SESSION_HANDLE session, CK_BBOOL waits);
	/* One of CK_CRATON_BACKUP_*. The errors of C_GetAttributeValue. */
	CK_RV (*get_backup_state)(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
	                          CK_ULONG *state);

	/* These three tell a process that stays logged in whether its successor could log in. */
	/* A number that changes with each change of the slot's PINs; 0 from a node of release 0.3.0
	 * or earlier. It leaves no audit record. */
	CK_RV (*get_pin_generation)(CK_SESSION_HANDLE session, CK_ULONG *generation);
	/* As C_Login of the user, also in the count of wrong PINs and the audit trail, but the
	 * application's login stays as it is. */
	CK_RV (*check_pin)(CK_SESSION_HANDLE session, CK_UTF8CHAR *pin, CK_ULONG size);
	/* CKR_GENERAL_ERROR if C_Initialize would now refuse craton.conf or its TLS files. It sends
	 * no request. */
	CK_RV (*check_settings)(void);

	/* As C_DestroyObject, but CKR_ATTRIBUTE_VALUE_INVALID unless the object's KMIP record still
	 * has this revision. 0 takes any object. */
	CK_RV (*destroy_kmip_object)(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
	                             CK_ULONG revision);
};
