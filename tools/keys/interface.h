/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* The vendor interface of libcraton-pkcs11.so, which offers functions that PKCS#11 lacks
 * (docs/functions.md). An application gets it by passing CRATON_INTERFACE_NAME to C_GetInterface.
 * New functions are only ever added at the end, with a higher minor version. */
#pragma once
#include <p11-kit/pkcs11.h>

#define CRATON_INTERFACE_NAME "Vendor Craton"

/* No member is in contact with a majority of the cluster, so the library's view of the objects may
 * be out of date. */
#define CKR_CRATON_NOT_CURRENT (CKR_VENDOR_DEFINED | 0x43720001UL)

/* Another KMIP object in the slot already has this label. */
#define CKR_CRATON_NAME_TAKEN (CKR_VENDOR_DEFINED | 0x43720002UL)

/* Another object in the slot already has this KMIP identifier. */
#define CKR_CRATON_ID_TAKEN (CKR_VENDOR_DEFINED | 0x43720003UL)

/* The audit record is on a member's disk, and joins the trail when the cluster can commit it. */
#define CKR_CRATON_RECORD_PENDING (CKR_VENDOR_DEFINED | 0x43720004UL)

/* No member has written the audit record. Of two members' codes, the library returns the lower. */
#define CKR_CRATON_NOT_RECORDED (CKR_VENDOR_DEFINED | 0x43720005UL)

/* A result of get_backup_state: the cluster or the library cannot tell whether the latest backup
 * contains the object. */
#define CK_CRATON_BACKUP_UNKNOWN 0UL

/* The cluster's latest backup does not contain the object, or there is no backup. */
#define CK_CRATON_BACKUP_LACKS 1UL

/* The cluster's latest backup contains the object, but the object was changed afterwards. */
#define CK_CRATON_BACKUP_OLDER 2UL

/* The cluster's latest backup contains the object in its current state. */
#define CK_CRATON_BACKUP_HAS 3UL

/* A computed attribute of a master key's version: one byte with a CK_CRATON_BACKUP_* value for the
 * backup before the latest one. With CK_CRATON_BACKUP_HAS, both backups have the version. */
#define CKA_CRATON_SECOND_BACKUP (CKA_VENDOR_DEFINED | 0x03720033UL)

/* A computed attribute of a KMIP object: the SHA-256 of its CKA_VALUE, or of an RSA private key in
 * the DER of PKCS #1. It is empty for other private keys, and if the client may not read the
 * value. */
#define CKA_CRATON_KMIP_DIGEST (CKA_VENDOR_DEFINED | 0x03720018UL)

/* The length of the longest name that set_kmip_client accepts, in bytes. */
#define CK_CRATON_KMIP_NAME_MAX 64

/* The length of the longest recipient that record_export accepts, in bytes. */
#define CK_CRATON_RECIPIENT_MAX 400

/* A result of get_exposure: the call has failed. */
#define CK_CRATON_EXPOSURE_UNKNOWN 0UL

/* Only the node's token has had the key's value. */
#define CK_CRATON_EXPOSURE_NONE 1UL

/* The key's value has passed through the node's memory. */
#define CK_CRATON_EXPOSURE_NODE 2UL

struct craton_functions {
	/* The version of this interface, which is 1.3. */
	CK_VERSION version;

	/* Brings this process up to date. After CKR_OK, all its calls see every change that any
	 * process had completed before this call began. If `waits` is true, the function waits for
	 * a majority of the cluster, with the same timeout as a call that changes an object.
	 * Otherwise it tries each member once.
	 *
	 * Returns CKR_CRATON_NOT_CURRENT if no member is in contact with a majority. The other
	 * errors are those of C_FindObjectsInit. */
	CK_RV (*synchronize)(CK_SESSION_HANDLE session, CK_BBOOL waits);

	/* Tells whether the cluster's latest backup contains a token object, by storing one of the
	 * CK_CRATON_BACKUP_* values in *state. The errors are those of C_GetAttributeValue. */
	CK_RV (*get_backup_state)(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
	                          CK_ULONG *state);

	/* ---- checks for a process that stays logged in
	 *
	 * With get_pin_generation, check_pin and check_settings, such a process can find out
	 * whether it could log in again after a restart. */

	/* Stores a number in *generation that changes whenever one of the slot's PINs changes. The
	 * call leaves no audit record. */
	CK_RV (*get_pin_generation)(CK_SESSION_HANDLE session, CK_ULONG *generation);

	/* Checks the user's PIN without changing the application's login state. In all other
	 * respects it acts like C_Login: a wrong PIN is counted, and the audit trail records the
	 * call. */
	CK_RV (*check_pin)(CK_SESSION_HANDLE session, CK_UTF8CHAR *pin, CK_ULONG size);

	/* Reads craton.conf and its TLS files again, and returns CKR_GENERAL_ERROR if C_Initialize
	 * would refuse them. It sends no request to the cluster. */
	CK_RV (*check_settings)(void);

	/* Works like C_DestroyObject, but only if the object's KMIP record (its state in the KMIP
	 * server, stored in an attribute) still has this `revision`. Otherwise returns
	 * CKR_ATTRIBUTE_VALUE_INVALID. A `revision` of 0 destroys any object without this check. */
	CK_RV (*destroy_kmip_object)(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
	                             CK_ULONG revision);

	/* ---- from version 1.1 on */

	/* Names the KMIP client for which the session's next calls are made. The audit trail shows
	 * `client` as the application's claim. If `group` is not empty, the secrets of another
	 * group's KMIP objects appear as sensitive. Either name may be empty. The function sends no
	 * request. It returns CKR_ARGUMENTS_BAD for a name that is NULL or too long. */
	CK_RV (*set_kmip_client)(CK_SESSION_HANDLE session, const char *client, const char *group);

	/* Has a member count the action kmip.`operation` in the audit trail, for the session's KMIP
	 * client. `refusal` is the outcome, or empty for a success. `object` may be
	 * CK_INVALID_HANDLE. The user must be logged in. The call needs no majority, and gives up
	 * after two seconds. */
	CK_RV (*report_kmip_result)(CK_SESSION_HANDLE session, const char *operation,
	                            CK_OBJECT_HANDLE object, const char *refusal,
	                            const char *detail);

	/* Writes the CKA_UNIQUE_ID of a token object to `id`, as 32 hex digits and a NUL. The
	 * function sends no request, so it may succeed although another process has destroyed the
	 * object. It returns CKR_OBJECT_HANDLE_INVALID for a session object. */
	CK_RV (*get_unique_id)(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, char id[33]);

	/* ---- from version 1.2 on */

	/* Adds the record key.export to the audit trail, with `recipient` as the application's
	 * claim. The user must be logged in with all rights, and `key` must be extractable. After
	 * CKR_OK a majority has the record on disk. The call waits only a few seconds for that, and
	 * may return CKR_CRATON_RECORD_PENDING, CKR_CRATON_NOT_RECORDED or an error of C_WrapKey.
	 */
	CK_RV (*record_export)(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
	                       const char *recipient);

	/* Stores a CK_CRATON_EXPOSURE_* value in *exposure, for the key of the session's latest
	 * call, which must be C_WrapKey or C_UnwrapKey. The function sends no request. */
	CK_RV (*get_exposure)(CK_SESSION_HANDLE session, CK_ULONG *exposure);

	/* ---- from version 1.3 on */

	/* Calls `visit` with a hash of 16 bytes for each name of an object that was destroyed in
	 * the slot, as far as the cluster still knows (common/audit/destroyed_names.h). A hash may
	 * come twice. `visit` must not call the library. The user must be logged in. */
	CK_RV (*list_destroyed)(CK_SESSION_HANDLE session,
	                        void (*visit)(void *context, const CK_BYTE *hash), void *context);
};
