#include "common/token/library.h"
#include "common/token/softhsm_guard.h"
#include <dlfcn.h>
#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* NSS's structure has one more field than the standard's. That field is NULL. */
struct init_arguments {
	CK_C_INITIALIZE_ARGS standard;
	void *reserved;
};

static void *open_file(const char *path)
{
	return dlopen(path, RTLD_NOW | RTLD_LOCAL);
}

enum err token_library_load(const char *path, const char *entry_point, struct token_library *out,
                            struct complaint *complaint)
{
	softhsm_guard_reset();

	*out = (struct token_library){ .file = open_file(path) };
	if (!out->file)
		return complain(complaint, ERR_CONFIG, "%s", dlerror());

	bool is_standard = !entry_point || !*entry_point;
	CK_C_GetFunctionList get_list = NULL;
	*(void **)&get_list = dlsym(out->file, is_standard ? "C_GetFunctionList" : entry_point);
	if (get_list && get_list(&out->p11) == CKR_OK && out->p11)
		return ERR_OK;

	token_library_unload(out);
	if (is_standard)
		return complain(complaint, ERR_CONFIG, "%s is not a PKCS#11 module", path);
	return complain(complaint, ERR_CONFIG,
	                "the PKCS#11 module %s has no function %s that gives a function list", path,
	                entry_point);
}

void token_library_unload(struct token_library *library)
{
	if (library->file)
		dlclose(library->file);
	*library = (struct token_library){ .file = NULL };
}

char *token_library_locate(const char *name)
{
	void *file = open_file(name);
	if (!file)
		return NULL;

	struct link_map *map = NULL;
	char *path = NULL;
	if (dlinfo(file, RTLD_DI_LINKMAP, (void *)&map) == 0)
		path = strdup(map->l_name);

	dlclose(file);
	return path;
}

CK_RV token_library_start(const CK_FUNCTION_LIST *p11, const char *init_arguments,
                          enum token_locking locking)
{
	struct init_arguments arguments = { .reserved = NULL };
	if (init_arguments && *init_arguments)
		arguments.standard.pReserved = (void *)(uintptr_t)init_arguments;
	else if (locking == TOKEN_LOCKING_DEFAULT)
		return p11->C_Initialize(NULL);

	if (locking != TOKEN_LOCKING_NONE)
		arguments.standard.flags = CKF_OS_LOCKING_OK;
	return p11->C_Initialize(&arguments);
}
