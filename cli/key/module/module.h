/* libcraton-pkcs11.so, loaded as an application loads it. */
#pragma once
#include "cli/key/module/module_settings.h"
#include "keys/slot.h"
#include "wire/cryptoki.h"

/* Loads and initialises the first of: `given` (--module), $CRATON_MODULE, the library beside this program, the installed one. It stays
 * loaded; C_Finalize is the caller's. The environment is as before afterwards. *craton is NULL for a library of release 0.3.0 or earlier. */
enum err key_module_load(const char *given, const struct module_settings *settings, CK_FUNCTION_LIST **out, const struct craton_functions **craton,
                         struct complaint *complaint);
/* Loads any module, and does not initialise it. `craton` may be NULL. ERR_CONFIG. */
enum err key_module_open(const char *path, CK_FUNCTION_LIST **out, const struct craton_functions **craton, struct complaint *complaint);

#define KEY_POST_QUANTUM_REMEDY \
	"`craton status` shows the members, and docs/post-quantum.md how to add tokens and upgrade nodes for it"

/* "WHAT: reason (CKR_…); remedy", where the format gives WHAT: "the key cannot be created". ERR_OK for CKR_OK, ERR_CLOSED if the
 * cluster did not answer, so that a change may still have happened, else ERR_REFUSED. */
enum err key_explain(CK_RV rv, struct complaint *complaint, const char *format, ...) __attribute__((format(printf, 3, 4)));
