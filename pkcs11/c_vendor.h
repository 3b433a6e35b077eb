/* The functions of the vendor interface (tools/keys/interface.h). */
#pragma once
#include "tools/keys/interface.h"
#include "common/cryptoki/cryptoki.h"

/* In c_login.c. */
__attribute__((visibility("hidden"))) CK_RV vendor_check_pin(CK_SESSION_HANDLE handle,
                                                             CK_UTF8CHAR *pin, CK_ULONG size);
/* In c_objects.c. */
__attribute__((visibility("hidden"))) CK_RV vendor_destroy_kmip_object(CK_SESSION_HANDLE handle,
                                                                       CK_OBJECT_HANDLE object,
                                                                       CK_ULONG revision);
__attribute__((visibility("hidden"))) extern struct craton_functions vendor_functions;
