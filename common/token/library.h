/* Loads and initialises a PKCS#11 module (PKCS#11 3.1, 5.4). This is the first step of opening a
 * token, before choice.h and login.h. */
#pragma once
#include "common/base/err.h"
#include "common/cryptoki/cryptoki.h"

struct token_library {
	/* The handle from dlopen. */
	void *file;

	CK_FUNCTION_LIST *p11;
};

/* Loads the module at `path`, without initialising it. `entry_point` names the function that gives
 * the function list. NULL or "" means C_GetFunctionList. Returns ERR_CONFIG on failure, and the
 * caller adds to the complaint which setting is to be corrected. */
enum err token_library_load(const char *path, const char *entry_point, struct token_library *out,
                            struct complaint *complaint);

/* Undoes token_library_load. A command that ends soon need not call it. */
void token_library_unload(struct token_library *library);

/* Returns the path at which the dynamic linker finds any library `name`, or NULL. The path may be a
 * symbolic link. The caller frees it. */
char *token_library_locate(const char *name);

enum token_locking {
	/* C_Initialize gets NULL, which every module accepts. With init arguments, this is the same
	 * as TOKEN_LOCKING_THREADS. */
	TOKEN_LOCKING_DEFAULT,

	/* Several threads call the module, which uses the locks of the operating system. */
	TOKEN_LOCKING_THREADS,

	/* Only one thread calls the module. */
	TOKEN_LOCKING_NONE,
};

/* Calls C_Initialize. Unless `init_arguments` is NULL or "", the module gets that text in
 * pReserved, as NSS expects it. After CKR_OK the caller calls C_Finalize. */
CK_RV token_library_start(const CK_FUNCTION_LIST *p11, const char *init_arguments,
                          enum token_locking locking);
