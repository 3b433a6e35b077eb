#include "tools/cli/key/module/module.h"
#include "common/token/library.h"
#include <stdlib.h>
#include <string.h>

static enum err initialise_library(CK_FUNCTION_LIST *functions,
                                   const struct module_settings *settings,
                                   struct complaint *complaint)
{
	const char *variable = getenv("CRATON_CONF");
	char *before = variable ? strdup(variable) : NULL;
	enum err err = module_settings_export(settings, complaint);
	if (err == ERR_OK)
		err = key_explain(token_library_start(functions, NULL, TOKEN_LOCKING_THREADS),
		                  complaint, "the library cannot start with %s",
		                  settings->client.config.file);
	if (before)
		setenv("CRATON_CONF", before, 1);
	else
		unsetenv("CRATON_CONF");
	free(before);
	return err;
}

/* Another maker's module would get the slot's PIN, and count it as a wrong one. */
static bool is_our_library(CK_FUNCTION_LIST *functions)
{
	CK_INFO info;
	return functions->C_GetInfo(&info) == CKR_OK &&
	       memcmp(info.manufacturerID, "Craton", strlen("Craton")) == 0;
}

enum err key_module_load(const char *given, const struct module_settings *settings,
                         CK_FUNCTION_LIST **out, const struct craton_functions **craton,
                         struct complaint *complaint)
{
	char beside[PATH_MAX];
	const char *path = key_module_find(given, beside);
	struct token_library library;
	if (token_library_load(path, NULL, &library, complaint) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "%s; install " LIBRARY_NAME ", or name it with --module",
		                complaint->text);

	CK_FUNCTION_LIST *functions = library.p11;
	enum err err = initialise_library(functions, settings, complaint);
	if (err != ERR_OK)
		return err;
	if (!is_our_library(functions)) {
		functions->C_Finalize(NULL);
		return complain(complaint, ERR_CONFIG,
		                "%s is another maker's module; --module and $CRATON_MODULE "
		                "name " LIBRARY_NAME,
		                path);
	}

	*craton = key_slot_find_interface(library.file);
	if (!*craton) {
		functions->C_Finalize(NULL);
		return complain(complaint, ERR_CONFIG,
		                "%s is too old for this craton, or is a proxy that hides Craton's "
		                "own functions; upgrade it, or name " LIBRARY_NAME
		                " itself with --module",
		                path);
	}
	*out = functions;
	return ERR_OK;
}
