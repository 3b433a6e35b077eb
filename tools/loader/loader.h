/* Finding and loading the library, and its return values in words. */
#pragma once
#include "common/base/err.h"
#include "tools/keys/slot.h"
#include "common/cryptoki/cryptoki.h"
#include <limits.h>

#define LIBRARY_NAME "libcraton-pkcs11.so"

/* The first of: `given`, $CRATON_MODULE, the library beside this program, the installed one. The
 * result may be in `path`. */
const char *key_module_find(const char *given, char path[PATH_MAX]);
/* Loads any module, and does not initialise it. `craton` may be NULL. ERR_CONFIG. */
enum err key_module_open(const char *path, CK_FUNCTION_LIST **out,
                         const struct craton_functions **craton, struct complaint *complaint);

/* "WHAT: reason (CKR_…); remedy", where the format gives WHAT: "the key cannot be created". ERR_OK
 * for CKR_OK, ERR_CLOSED if the cluster did not answer, so that a change may still have happened,
 * else ERR_REFUSED. */
enum err key_explain(CK_RV rv, struct complaint *complaint, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
