/* Start and end of the module, logins and sessions. */
#include "tests/support/standin/module.h"
#include "tests/support/standin/objects.h"
#include "tests/support/standin/operations.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define SESSIONS_MAX 4096

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
	CK_SESSION_HANDLE session;
	CK_SLOT_ID slot;
} open_sessions[SESSIONS_MAX];
static CK_ULONG open_count;

/* ---- start */

static bool arguments_are_right(const CK_C_INITIALIZE_ARGS *arguments)
{
	const char *wanted = getenv("CRATON_STANDIN_ARGUMENTS");
	return arguments && arguments->pReserved &&
	       (!wanted || !*wanted || strcmp(arguments->pReserved, wanted) == 0);
}

static CK_RV initialize(CK_VOID_PTR given)
{
	CK_C_INITIALIZE_ARGS arguments;
	if (!switches_read(getenv("CRATON_STANDIN")))
		return CKR_GENERAL_ERROR;
	if (!switch_on(INIT_ARGUMENTS))
		return real->C_Initialize(given);
	if (!arguments_are_right(given))
		return CKR_ARGUMENTS_BAD;
	arguments = *(CK_C_INITIALIZE_ARGS *)given;
	arguments.pReserved = NULL;
	return real->C_Initialize(&arguments);
}

static CK_RV finalize(CK_VOID_PTR reserved)
{
	CK_RV rv = real->C_Finalize(reserved);
	if (rv != CKR_OK)
		return rv;
	pthread_mutex_lock(&lock);
	open_count = 0;
	pthread_mutex_unlock(&lock);
	objects_forget(0);
	operations_forget(0);
	return CKR_OK;
}

/* ---- logins */

/* A token whose user has no PIN yet is just being initialised, which pkcs11-tool does as the
 * security officer. */
static bool is_new(CK_SESSION_HANDLE session)
{
	CK_SESSION_INFO info;
	CK_TOKEN_INFO token;
	return real->C_GetSessionInfo(session, &info) == CKR_OK &&
	       real->C_GetTokenInfo(info.slotID, &token) == CKR_OK &&
	       !(token.flags & CKF_USER_PIN_INITIALIZED);
}

static CK_RV login(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_UTF8CHAR_PTR pin, CK_ULONG size)
{
	bool is_refused = user == CKU_SO && switch_on(NO_SO_LOGIN) && !is_new(session);
	return is_refused ? switch_refuse(NO_SO_LOGIN, user, CKR_USER_TYPE_INVALID)
	                  : real->C_Login(session, user, pin, size);
}

CK_RV session_may_make(CK_SESSION_HANDLE session)
{
	CK_SESSION_INFO info;
	if (!switch_on(NO_SO_KEYS) || real->C_GetSessionInfo(session, &info) != CKR_OK ||
	    info.state != CKS_RW_SO_FUNCTIONS)
		return CKR_OK;
	return switch_refuse(NO_SO_KEYS, 0, CKR_USER_NOT_LOGGED_IN);
}

/* ---- sessions */

static CK_ULONG count_locked(CK_SLOT_ID slot)
{
	CK_ULONG count = 0;
	for (CK_ULONG i = 0; i < open_count; i++)
		count += open_sessions[i].slot == slot;
	return count;
}

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, CK_VOID_PTR application,
                          CK_NOTIFY notify, CK_SESSION_HANDLE_PTR out)
{
	if (switch_on(NO_READ_ONLY) && !(flags & CKF_RW_SESSION))
		return switch_refuse(NO_READ_ONLY, flags, CKR_FUNCTION_FAILED);
	pthread_mutex_lock(&lock);
	bool is_full = open_count == SESSIONS_MAX ||
	               (switch_on(SESSIONS) && count_locked(slot) >= switch_number(SESSIONS, 0));
	CK_RV rv = is_full ? switch_refuse(SESSIONS, open_count, CKR_SESSION_COUNT)
	                   : real->C_OpenSession(slot, flags, application, notify, out);
	if (rv == CKR_OK) {
		open_sessions[open_count].session = *out;
		open_sessions[open_count++].slot = slot;
	}
	pthread_mutex_unlock(&lock);
	return rv;
}

/* Those of `session`, or of a slot where that is 0. */
static void forget_sessions(CK_SESSION_HANDLE session, CK_SLOT_ID slot)
{
	pthread_mutex_lock(&lock);
	for (CK_ULONG i = open_count; i > 0; i--)
		if (session ? open_sessions[i - 1].session == session
		            : open_sessions[i - 1].slot == slot) {
			objects_forget(open_sessions[i - 1].session);
			operations_forget(open_sessions[i - 1].session);
			open_sessions[i - 1] = open_sessions[--open_count];
		}
	pthread_mutex_unlock(&lock);
}

static CK_RV close_session(CK_SESSION_HANDLE session)
{
	CK_RV rv = real->C_CloseSession(session);
	if (rv == CKR_OK)
		forget_sessions(session, 0);
	return rv;
}

static CK_RV close_all_sessions(CK_SLOT_ID slot)
{
	CK_RV rv = real->C_CloseAllSessions(slot);
	if (rv == CKR_OK)
		forget_sessions(0, slot);
	return rv;
}

static CK_RV get_token_info(CK_SLOT_ID slot, CK_TOKEN_INFO_PTR info)
{
	CK_RV rv = real->C_GetTokenInfo(slot, info);
	if (rv == CKR_OK && switch_on(SESSIONS))
		info->ulMaxSessionCount = info->ulMaxRwSessionCount = switch_number(SESSIONS, 0);
	if (rv == CKR_OK && switch_on(NO_PIN_FLAG))
		info->flags &= ~(CK_FLAGS)CKF_USER_PIN_INITIALIZED;
	return rv;
}

static CK_RV get_slot_info(CK_SLOT_ID slot, CK_SLOT_INFO_PTR info)
{
	CK_RV rv = real->C_GetSlotInfo(slot, info);
	if (rv == CKR_OK && switch_on(HARDWARE))
		info->flags |= CKF_HW_SLOT;
	return rv;
}

void sessions_take_place(CK_FUNCTION_LIST *list)
{
	list->C_Initialize = initialize;
	list->C_Finalize = finalize;
	list->C_Login = login;
	list->C_OpenSession = open_session;
	list->C_CloseSession = close_session;
	list->C_CloseAllSessions = close_all_sessions;
	list->C_GetSlotInfo = get_slot_info;
	list->C_GetTokenInfo = get_token_info;
}
