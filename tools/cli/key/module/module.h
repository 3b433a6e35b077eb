/* libcraton-pkcs11.so, loaded as an application loads it. */
#pragma once
#include "tools/cli/key/module/module_settings.h"
#include "tools/loader/loader.h"

/* Loads and initialises the first of: `given` (--module), $CRATON_MODULE, the library beside this
 * program, the installed one. It stays loaded; C_Finalize is the caller's. The environment is as
 * before afterwards. *craton is NULL for a library of release 0.3.0 or earlier. */
enum err key_module_load(const char *given, const struct module_settings *settings,
                         CK_FUNCTION_LIST **out, const struct craton_functions **craton,
                         struct complaint *complaint);

#define KEY_POST_QUANTUM_REMEDY \
	"`craton status` shows the members, and docs/post-quantum.md how to add tokens and " \
	"upgrade nodes for it"
