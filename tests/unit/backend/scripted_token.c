#include "tests/unit/backend/scripted_token.h"
#include "backend/worker/worker.h"
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

/* PKCS#11 fixes the signatures of these functions. NOLINTBEGIN(readability-non-const-parameter) */

/* The token never uses a session handle twice. */
#define SESSIONS_MAX 4096

static struct token_script *script;
static _Atomic CK_SESSION_HANDLE last_session;
static _Atomic CK_OBJECT_HANDLE loaded_key;
static bool is_active[SESSIONS_MAX], has_found[SESSIONS_MAX], has_login[SESSIONS_MAX];

static void suffer_fault(_Atomic enum scripted_fault *fault)
{
	if (*fault == SCRIPTED_CRASHES) {
		signal(SIGABRT, SIG_DFL);
		abort();
	}
	if (*fault == SCRIPTED_GARBLES)
		send(WORKER_FIRST_FD, "garbage", strlen("garbage"), 0);
	if (*fault != SCRIPTED_HANGS)
		return;

	script->hanging++;
	while (*fault == SCRIPTED_HANGS)
		usleep(2000);
}

static CK_RV start_module(void *argument)
{
	const CK_C_INITIALIZE_ARGS *arguments = argument;
	const char *path = getenv("TOKEN_SCRIPT");
	int fd = path ? open(path, O_RDWR) : -1;
	script = mmap(NULL, sizeof *script, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	if (script == MAP_FAILED || script->is_dead)
		return CKR_GENERAL_ERROR;
	if (script->lacks_locking && arguments && (arguments->flags || arguments->CreateMutex))
		return CKR_CANT_LOCK;
	if (*script->store && open(script->store, O_RDWR) < 0)
		return CKR_GENERAL_ERROR;

	puts("the scripted token prints to stdout");
	fflush(stdout);
	script->pid = getpid();
	script->sessions = 0;
	script->is_logged_in = false;
	return CKR_OK;
}

static CK_RV stop_module(void *reserved)
{
	(void)reserved;
	return CKR_OK;
}

static CK_RV list_slots(CK_BBOOL is_present, CK_SLOT_ID *slots, CK_ULONG *count)
{
	(void)is_present;
	if (slots)
		slots[0] = 0;
	*count = 1;
	return CKR_OK;
}

static CK_RV describe_module(CK_INFO *info)
{
	*info = (CK_INFO){ .cryptokiVersion = { 2, 40 } };
	return CKR_OK;
}

static CK_RV describe_slot(CK_SLOT_ID slot, CK_SLOT_INFO *info)
{
	(void)slot;
	*info = (CK_SLOT_INFO){ .flags = CKF_HW_SLOT };
	if (!script->is_absent)
		info->flags |= CKF_TOKEN_PRESENT;
	return CKR_OK;
}

static CK_RV describe_token(CK_SLOT_ID slot, CK_TOKEN_INFO *info)
{
	(void)slot;
	*info = (CK_TOKEN_INFO){ .label = "scripted", .flags = script->flags };
	info->flags |= CKF_TOKEN_INITIALIZED | CKF_LOGIN_REQUIRED | CKF_RNG;
	return CKR_OK;
}

static CK_RV list_mechanisms(CK_SLOT_ID slot, CK_MECHANISM_TYPE *types, CK_ULONG *count)
{
	(void)slot;
	types[0] = CKM_AES_GCM;
	types[1] = CKM_ECDSA;
	*count = 2;
	return CKR_OK;
}

static CK_RV describe_mechanism(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *info)
{
	(void)slot;
	(void)type;
	*info = (CK_MECHANISM_INFO){ .flags = CKF_HW };
	return CKR_OK;
}

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *reserved, CK_NOTIFY notify,
                          CK_SESSION_HANDLE *session)
{
	(void)slot;
	(void)reserved;
	(void)notify;
	if (!(flags & CKF_RW_SESSION) && script->lacks_read_only)
		return CKR_FUNCTION_FAILED;
	if ((flags & CKF_RW_SESSION) && !script->lacks_read_only)
		return CKR_TOKEN_WRITE_PROTECTED;
	if ((script->has_one_session && script->sessions) || last_session + 1 == SESSIONS_MAX)
		return CKR_SESSION_COUNT;

	script->sessions++;
	*session = ++last_session;
	return CKR_OK;
}

static CK_RV close_session(CK_SESSION_HANDLE session)
{
	(void)session;
	if (--script->sessions == 0)
		script->is_logged_in = false;
	return CKR_OK;
}

static CK_RV describe_session(CK_SESSION_HANDLE session, CK_SESSION_INFO *info)
{
	(void)session;
	info->state = script->is_logged_in ? CKS_RO_USER_FUNCTIONS : CKS_RO_PUBLIC_SESSION;
	return script->sessions ? CKR_OK : CKR_SESSION_HANDLE_INVALID;
}

static CK_RV log_in(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_BYTE *pin, CK_ULONG size)
{
	(void)user;
	if (script->is_logged_in && !script->logs_in_each_session)
		return CKR_USER_ALREADY_LOGGED_IN;

	script->logins++;
	suffer_fault(&script->in_login);
	CK_RV rv = script->login_rv;
	if (rv != CKR_OK)
		return rv;
	if (size != strlen(SCRIPTED_PIN) || memcmp(pin, SCRIPTED_PIN, size) != 0)
		return CKR_PIN_INCORRECT;

	script->is_logged_in = has_login[session] = true;
	return CKR_OK;
}

static CK_RV log_out(CK_SESSION_HANDLE session)
{
	(void)session;
	script->is_logged_in = false;
	script->has_lost_keys = false;
	loaded_key = 0;
	return CKR_OK;
}

static CK_RV draw_random(CK_SESSION_HANDLE session, CK_BYTE *bytes, CK_ULONG length)
{
	(void)session;
	(void)bytes;
	(void)length;
	return script->is_dead ? CKR_GENERAL_ERROR : CKR_OK;
}

static CK_RV begin_search(CK_SESSION_HANDLE session, CK_ATTRIBUTE *match, CK_ULONG length)
{
	(void)match;
	(void)length;
	has_found[session] = false;
	return is_active[session] ? CKR_OPERATION_ACTIVE : CKR_OK;
}

static CK_RV continue_search(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *handles, CK_ULONG length,
                             CK_ULONG *count)
{
	(void)length;
	handles[0] = 1;
	handles[1] = 2;
	*count = script->is_logged_in && !has_found[session] ? 2 : 0;
	has_found[session] = true;
	return CKR_OK;
}

static CK_RV end_search(CK_SESSION_HANDLE session)
{
	(void)session;
	return CKR_OK;
}

/* Each attribute is a number, whose value is the object's handle. */
static CK_RV read_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                             CK_ATTRIBUTE *attributes, CK_ULONG count)
{
	(void)session;
	for (CK_ULONG i = 0; i < count; i++)
		memcpy(attributes[i].pValue, &object, sizeof object);
	return CKR_OK;
}

static CK_RV begin_operation(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                             CK_OBJECT_HANDLE key)
{
	if (!script->sessions)
		return CKR_SESSION_HANDLE_INVALID;
	if (is_active[session])
		return CKR_OPERATION_ACTIVE;
	if (script->logs_in_each_session && !has_login[session])
		return CKR_USER_NOT_LOGGED_IN;
	if (!script->is_logged_in || key > 2)
		return CKR_KEY_HANDLE_INVALID;
	if (script->is_dead || (script->loads_one_key && loaded_key && loaded_key != key))
		return CKR_GENERAL_ERROR;

	if (mechanism->mechanism == CKM_AES_GCM) {
		const CK_GCM_PARAMS *parameter = mechanism->pParameter;
		memset(parameter->pIv, SCRIPTED_IV_BYTE, parameter->ulIvLen);
	}
	loaded_key = key;
	is_active[session] = true;
	script->unfinished++;
	return CKR_OK;
}

static CK_RV echo_input(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, CK_BYTE *out,
                        CK_ULONG *out_size)
{
	suffer_fault(&script->in_operation);
	if (script->has_lost_keys || size > *out_size || (size && data[0] == SCRIPTED_BAD_INPUT))
		return CKR_GENERAL_ERROR;

	memcpy(out, data, size);
	*out_size = size;
	is_active[session] = false;
	script->unfinished--;
	return CKR_OK;
}

/* NOLINTEND(readability-non-const-parameter) */

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **function_list)
{
	static CK_FUNCTION_LIST functions = {
		.version = { 2, 40 },
		.C_Initialize = start_module,
		.C_Finalize = stop_module,
		.C_GetInfo = describe_module,
		.C_GetSlotList = list_slots,
		.C_GetSlotInfo = describe_slot,
		.C_GetTokenInfo = describe_token,
		.C_GetMechanismList = list_mechanisms,
		.C_GetMechanismInfo = describe_mechanism,
		.C_OpenSession = open_session,
		.C_CloseSession = close_session,
		.C_GetSessionInfo = describe_session,
		.C_Login = log_in,
		.C_Logout = log_out,
		.C_GenerateRandom = draw_random,
		.C_FindObjectsInit = begin_search,
		.C_FindObjects = continue_search,
		.C_FindObjectsFinal = end_search,
		.C_GetAttributeValue = read_attributes,
		.C_SignInit = begin_operation,
		.C_Sign = echo_input,
		.C_EncryptInit = begin_operation,
		.C_Encrypt = echo_input,
	};

	*function_list = &functions;
	return CKR_OK;
}
