/*
 * Loads libcraton-pkcs11.so into the `craton` command, in the same way as an application does.
 */
#pragma once
#include "tools/cli/key/module/module_settings.h"
#include "tools/loader/loader.h"

/*
 * Loads the library and calls C_Initialize with `settings`. It takes the first of `given`
 * (--module), $CRATON_MODULE, the library beside this program, and the installed one. The
 * environment is restored afterwards.
 *
 * The library stays loaded, and the caller calls C_Finalize. `*craton` is set to Craton's vendor
 * functions. Returns ERR_CONFIG for a library that is older than the previous release.
 */
enum err key_module_load(const char *given, const struct module_settings *settings,
                         CK_FUNCTION_LIST **out, const struct craton_functions **craton,
                         struct complaint *complaint);

/* The advice for an error message when too few members support a post-quantum key. */
#define KEY_POST_QUANTUM_REMEDY \
	"`craton status` shows the members, and docs/post-quantum.md how to add tokens for it"
