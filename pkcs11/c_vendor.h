/* The library's implementation of the vendor interface, which offers functions that PKCS#11 lacks.
 * tools/keys/interface.h defines the interface. Most of its functions are static in c_vendor.c.
 * This header declares the function table, and the two functions that are defined in other files.
 */
#pragma once
#include "tools/keys/interface.h"
#include "common/cryptoki/cryptoki.h"

/* Checks the user's PIN as C_Login does, but leaves the application's login state unchanged. A
 * wrong PIN counts towards locking the PIN. The function is defined in c_login.c. */
__attribute__((visibility("hidden"))) CK_RV vendor_check_pin(CK_SESSION_HANDLE handle,
                                                             CK_UTF8CHAR *pin, CK_ULONG size);

/* Destroys `object` as C_DestroyObject does, but only if its KMIP record still has the revision
 * `revision`. Otherwise it returns CKR_ATTRIBUTE_VALUE_INVALID. A `revision` of 0 matches any
 * object. The function is defined in c_objects.c. */
__attribute__((visibility("hidden"))) CK_RV vendor_destroy_kmip_object(CK_SESSION_HANDLE handle,
                                                                       CK_OBJECT_HANDLE object,
                                                                       CK_ULONG revision);

/* The function table that C_GetInterface returns for the name CRATON_INTERFACE_NAME. */
__attribute__((visibility("hidden"))) extern struct craton_functions vendor_functions;
