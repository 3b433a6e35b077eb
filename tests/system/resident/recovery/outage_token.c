/* SoftHSM as a module that never recovers from an outage. Files beside SOFTHSM2_CONF steer it:
 *
 * While .outage exists, C_SignInit fails with the code that it holds in hexadecimal. A process that
 * has met the outage keeps failing afterwards.
 *
 * While .hidden exists, searches miss the objects with the label that it holds. The module keeps
 * missing them afterwards, until the next C_Initialize.
 *
 * A process that is loaded while .new-pin exists gets CKR_PIN_INCORRECT. With .own-login, a login
 * counts only in its own session.
 *
 * Each C_Initialize and each refused login adds a line with the process id to the file .trace. */
#include "common/cryptoki/cryptoki.h"
#include <dlfcn.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SESSIONS_MAX 65536

static CK_FUNCTION_LIST *inner, outer;
static _Atomic CK_RV failure;
static bool has_new_pin, needs_own_login;
static _Atomic bool has_login[SESSIONS_MAX];

static pthread_mutex_t hidden_lock = PTHREAD_MUTEX_INITIALIZER;
static char hidden_label[64];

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
	*hidden_label = '\0';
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

static bool is_hidden(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	char label[sizeof hidden_label] = "";
	CK_ATTRIBUTE attribute = { CKA_LABEL, label, sizeof label - 1 };
	inner->C_GetAttributeValue(session, object, &attribute, 1);

	pthread_mutex_lock(&hidden_lock);
	FILE *file = open_file(".hidden", "re");
	if (file && !fgets(hidden_label, sizeof hidden_label, file))
		abort();
	if (file)
		fclose(file);

	bool is_equal = *label && strcmp(label, hidden_label) == 0;
	pthread_mutex_unlock(&hidden_lock);
	return is_equal;
}

static CK_RV continue_search(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *objects,
                             CK_ULONG count_max, CK_ULONG *count)
{
	for (*count = 0; *count < count_max;) {
		CK_ULONG found = 0;
		CK_RV rv = inner->C_FindObjects(session, &objects[*count], 1, &found);
		if (rv != CKR_OK || !found)
			return rv;
		*count += !is_hidden(session, objects[*count]);
	}
	return CKR_OK;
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
	outer.C_FindObjects = continue_search;
	outer.C_SignInit = begin_signing;
	*function_list = &outer;
	return CKR_OK;
}
