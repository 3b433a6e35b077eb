/* SoftHSM as a module that never recovers from an outage. Files beside SOFTHSM2_CONF steer it:
 *
 *	.outage       While it exists, C_SignInit fails with the code that it holds in hexadecimal.
 *A process that has met the outage keeps failing afterwards. .new-pin      A process that is loaded
 *while it exists gets CKR_PIN_INCORRECT. .own-login    A login counts only in its own session.
 *
 * Each C_Initialize and each refused login adds a line with the process id to the file .trace. */
#include "common/cryptoki/cryptoki.h"
#include <dlfcn.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SESSIONS_MAX 65536

static CK_FUNCTION_LIST *inner, outer;
static _Atomic CK_RV failure;
static bool has_new_pin, needs_own_login;
static _Atomic bool has_login[SESSIONS_MAX];

static FILE *open_file(const char *ending, const char *mode)
{
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s%s", getenv("SOFTHSM2_CONF"), ending);
	return fopen(path, mode);
}

static bool has_file(const char *ending)
{
	FILE *file = open_file(ending, "re");
	if (file)
		fclose(file);
	return file != NULL;
}

static void trace_event(const char *event)
{
	FILE *file = open_file(".trace", "ae");
	if (!file)
		abort();

	fprintf(file, "%s %d\n", event, (int)getpid());
	fclose(file);
}

static bool lacks_login(CK_SESSION_HANDLE session)
{
	return needs_own_login && !has_login[session % SESSIONS_MAX];
}

static CK_RV start_module(void *arguments)
{
	trace_event("start");
	return inner->C_Initialize(arguments);
}

static CK_RV log_in(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_BYTE *pin, CK_ULONG size)
{
	if (has_new_pin) {
		trace_event("refusal");
		return CKR_PIN_INCORRECT;
	}

	CK_RV rv = inner->C_Login(session, user, pin, size);
	if (rv == CKR_USER_ALREADY_LOGGED_IN && needs_own_login)
		rv = CKR_OK;
	has_login[session % SESSIONS_MAX] = rv == CKR_OK;
	return rv;
}

static CK_RV begin_search(CK_SESSION_HANDLE session, CK_ATTRIBUTE *match, CK_ULONG count)
{
	if (lacks_login(session))
		return CKR_USER_NOT_LOGGED_IN;
	return inner->C_FindObjectsInit(session, match, count);
}

static CK_RV begin_signing(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	char code[16];
	FILE *file = open_file(".outage", "re");
	if (file && fgets(code, sizeof code, file))
		failure = strtoul(code, NULL, 16);
	if (file)
		fclose(file);

	if (lacks_login(session))
		return CKR_USER_NOT_LOGGED_IN;
	return failure ? failure : inner->C_SignInit(session, mechanism, key);
}

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **function_list)
{
	void *library = dlopen(SOFTHSM, RTLD_NOW);
	if (!library)
		return CKR_GENERAL_ERROR;
	((CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList"))(&inner);

	has_new_pin = has_file(".new-pin");
	needs_own_login = has_file(".own-login");

	outer = *inner;
	outer.C_Initialize = start_module;
	outer.C_Login = log_in;
	outer.C_FindObjectsInit = begin_search;
	outer.C_SignInit = begin_signing;
	*function_list = &outer;
	return CKR_OK;
}
