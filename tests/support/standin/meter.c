/* The time that each call takes on a network HSM, and a trace of the calls. With the setting
 * `trace`, each call appends a line to $CRATON_STANDIN_TRACE:
 *
 *   MILLISECONDS PID THREAD FUNCTION RV RSA-BITS SESSION-OBJECTS TOKEN-OBJECTS
 *
 * RSA-BITS is 0 unless the call has generated an RSA pair. The objects are those that the process
 * sees after a call that has made one; otherwise 0. */
#include "tests/support/standin/module.h"
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define OBJECTS_MAX 1024

static CK_FUNCTION_LIST inner;
static __thread CK_ULONG rsa_bits; /* of the running call */

void meter_wait_ms(CK_ULONG ms)
{
	struct timespec left = { (time_t)(ms / 1000), (long)(ms % 1000) * 1000000 };
	while (ms && nanosleep(&left, &left) != 0)
		;
}

static bool makes_object(const char *function)
{
	static const char *const makers[] = { "C_CreateObject",    "C_CopyObject", "C_GenerateKey",
		                              "C_GenerateKeyPair", "C_UnwrapKey",  "C_DeriveKey" };
	for (size_t i = 0; i < sizeof makers / sizeof *makers; i++)
		if (strcmp(makers[i], function) == 0)
			return true;
	return false;
}

/* In a session of its own, because the caller's may have an operation. */
static CK_ULONG count_objects(CK_SESSION_HANDLE beside, CK_BBOOL is_stored)
{
	CK_ATTRIBUTE wanted = { CKA_TOKEN, &is_stored, sizeof is_stored };
	CK_OBJECT_HANDLE found[OBJECTS_MAX];
	CK_SESSION_HANDLE session = 0;
	CK_SESSION_INFO info;
	CK_ULONG count = 0;
	if (real->C_GetSessionInfo(beside, &info) != CKR_OK ||
	    real->C_OpenSession(info.slotID, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
	                        &session) != CKR_OK ||
	    real->C_FindObjectsInit(session, &wanted, 1) != CKR_OK ||
	    real->C_FindObjects(session, found, OBJECTS_MAX, &count) != CKR_OK)
		abort();
	real->C_CloseSession(session);
	return count;
}

static void trace_call(const char *function, CK_SESSION_HANDLE session, CK_RV rv)
{
	const char *path = getenv("CRATON_STANDIN_TRACE");
	int fd = path ? open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
	char thread[16] = "";
	struct timespec now;
	if (fd < 0)
		abort();
	bool has_made = rv == CKR_OK && makes_object(function);
	prctl(PR_GET_NAME, thread);
	clock_gettime(CLOCK_MONOTONIC, &now);
	dprintf(fd, "%ld %d %s %s 0x%lx %lu %lu %lu\n", now.tv_sec * 1000 + now.tv_nsec / 1000000,
	        getpid(), thread, function, rv, rsa_bits,
	        has_made ? count_objects(session, CK_FALSE) : 0,
	        has_made ? count_objects(session, CK_TRUE) : 0);
	close(fd);
}

void meter_wait_for_storage(void)
{
	CK_ULONG ms = switch_number(SLOW_STORAGE, 0);
	if (ms && switch_on(TRACE))
		trace_call("stored", CK_INVALID_HANDLE, CKR_OK);
	meter_wait_ms(ms);
}

static CK_RV end_call(const char *function, CK_SESSION_HANDLE session, CK_RV rv)
{
	meter_wait_ms(switch_number(SLOW_CALLS, 0));
	if (switch_on(TRACE))
		trace_call(function, session, rv);
	rsa_bits = 0;
	return rv;
}

#define FIRST_OF(...) FIRST_OF_MANY(__VA_ARGS__, 0)
#define FIRST_OF_MANY(first, ...) first
#define FUNCTION(name, kind, parameters, arguments) \
	static CK_RV meter_##name parameters \
	{ \
		return end_call(#name, (uintptr_t)(FIRST_OF arguments), inner.name arguments); \
	}
#include "tests/fault/token/functions.h"
#undef FUNCTION

void meter_note_rsa(CK_ULONG bits)
{
	CK_ULONG multiple = bits / 2048;
	rsa_bits = bits;
	meter_wait_ms(switch_number(SLOW_RSA, 0) * multiple * multiple * multiple);
}

void meter_takes_place(CK_FUNCTION_LIST *list)
{
	inner = *list;
#define FUNCTION(name, kind, parameters, arguments) list->name = meter_##name;
#include "tests/fault/token/functions.h"
#undef FUNCTION
}
