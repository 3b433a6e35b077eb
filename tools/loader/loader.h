/* Helpers for programs that use Craton through PKCS#11, like any application. They find
 * the library, and turn its return codes into error messages. */
#pragma once
#include "common/base/err.h"
#include "tools/keys/slot.h"
#include "common/cryptoki/cryptoki.h"
#include <limits.h>

#define LIBRARY_NAME "libcraton-pkcs11.so"

/* Returns the path of the PKCS#11 module to load. It is `given` if that is not NULL, else
 * $CRATON_MODULE, else the library that belongs to this program (tools/loader/installation.h), else
 * the library in /usr/lib/craton. The result may point into the buffer `path`. */
const char *key_module_find(const char *given, char path[PATH_MAX]);

/* Turns a PKCS#11 return code into an error and a message of the form
 * "WHAT: reason (CKR_…); remedy". `format` gives WHAT, such as "the key cannot be created".
 *
 * Returns ERR_OK for CKR_OK. Returns ERR_CLOSED if the cluster did not answer, in which case a
 * change may still have happened. Returns ERR_REFUSED for any other code. */
enum err key_explain(CK_RV rv, struct complaint *complaint, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Returns the name of a return code that key_explain has words for, and otherwise NULL. */
const char *key_name_code(CK_RV rv);
