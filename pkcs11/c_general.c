/* General-purpose functions (PKCS#11 2.40, 5.4; 3.0, 5.4), function lists and interfaces. The lists of all versions point to
 * the same functions. */
#include "pkcs11/operation/operations.h"
#include "common/wire/product.h"
#include "common/base/array.h"
#include "pkcs11/c_vendor.h"
#include "pkcs11/session/gate.h"
#include "pkcs11/session/request.h"
#include "pkcs11/session/text.h"
#include <string.h>

/* All functions except C_GetInfo and C_OpenSession, which differ between the lists. */
#define FUNCTIONS_OF_2_40(EACH) \
	EACH(C_Initialize) EACH(C_Finalize) EACH(C_GetFunctionList) EACH(C_GetSlotList) EACH(C_GetSlotInfo) \
	EACH(C_GetTokenInfo) EACH(C_GetMechanismList) EACH(C_GetMechanismInfo) EACH(C_InitToken) \
	EACH(C_InitPIN) EACH(C_SetPIN) EACH(C_CloseSession) EACH(C_CloseAllSessions) \
	EACH(C_GetSessionInfo) EACH(C_GetOperationState) EACH(C_SetOperationState) EACH(C_Login) EACH(C_Logout) \
	EACH(C_CreateObject) EACH(C_CopyObject) EACH(C_DestroyObject) EACH(C_GetObjectSize) \
	EACH(C_GetAttributeValue) EACH(C_SetAttributeValue) EACH(C_FindObjectsInit) EACH(C_FindObjects) \
	EACH(C_FindObjectsFinal) EACH(C_EncryptInit) EACH(C_Encrypt) EACH(C_EncryptUpdate) EACH(C_EncryptFinal) \
	EACH(C_DecryptInit) EACH(C_Decrypt) EACH(C_DecryptUpdate) EACH(C_DecryptFinal) EACH(C_DigestInit) \
	EACH(C_Digest) EACH(C_DigestUpdate) EACH(C_DigestKey) EACH(C_DigestFinal) EACH(C_SignInit) EACH(C_Sign) \
	EACH(C_SignUpdate) EACH(C_SignFinal) EACH(C_SignRecoverInit) EACH(C_SignRecover) EACH(C_VerifyInit) \
	EACH(C_Verify) EACH(C_VerifyUpdate) EACH(C_VerifyFinal) EACH(C_VerifyRecoverInit) EACH(C_VerifyRecover) \
	EACH(C_DigestEncryptUpdate) EACH(C_DecryptDigestUpdate) EACH(C_SignEncryptUpdate) \
	EACH(C_DecryptVerifyUpdate) EACH(C_GenerateKey) EACH(C_GenerateKeyPair) EACH(C_WrapKey) \
	EACH(C_UnwrapKey) EACH(C_DeriveKey) EACH(C_SeedRandom) EACH(C_GenerateRandom) EACH(C_GetFunctionStatus) \
	EACH(C_CancelFunction) EACH(C_WaitForSlotEvent)
#define FUNCTIONS_OF_3_0(EACH) \
	EACH(C_GetInterfaceList) EACH(C_GetInterface) EACH(C_LoginUser) EACH(C_SessionCancel) \
	EACH(C_MessageEncryptInit) EACH(C_EncryptMessage) EACH(C_EncryptMessageBegin) \
	EACH(C_EncryptMessageNext) EACH(C_MessageEncryptFinal) EACH(C_MessageDecryptInit) \
	EACH(C_DecryptMessage) EACH(C_DecryptMessageBegin) EACH(C_DecryptMessageNext) \
	EACH(C_MessageDecryptFinal) EACH(C_MessageSignInit) EACH(C_SignMessage) EACH(C_SignMessageBegin) \
	EACH(C_SignMessageNext) EACH(C_MessageSignFinal) EACH(C_MessageVerifyInit) EACH(C_VerifyMessage) \
	EACH(C_VerifyMessageBegin) EACH(C_VerifyMessageNext) EACH(C_MessageVerifyFinal)
#define FUNCTIONS_OF_3_2(EACH) \
	EACH(C_EncapsulateKey) EACH(C_DecapsulateKey) EACH(C_VerifySignatureInit) EACH(C_VerifySignature) \
	EACH(C_VerifySignatureUpdate) EACH(C_VerifySignatureFinal) EACH(C_GetSessionValidationFlags) \
	EACH(C_AsyncComplete) EACH(C_AsyncGetID) EACH(C_AsyncJoin) EACH(C_WrapKeyAuthenticated) \
	EACH(C_UnwrapKeyAuthenticated)
#define ENTRY(name) .name = name,

static CK_RV get_info(CK_INFO *info, CK_VERSION version)
{
	const struct slot_set *slots;
	CK_RV rv = gate_enter(&slots);
	if (rv != CKR_OK)
		return rv;
	gate_leave();
	if (!info)
		return CKR_ARGUMENTS_BAD;
	*info = (CK_INFO){ .cryptokiVersion = version, .libraryVersion = { CRATON_MAJOR, CRATON_MINOR } };
	PAD(info->manufacturerID, PRODUCT_MANUFACTURER);
	PAD(info->libraryDescription, PRODUCT_NAME);
	return CKR_OK;
}

CK_RV C_GetInfo(CK_INFO_PTR info)
{
	return get_info(info, (CK_VERSION){ 2, 40 });
}

static CK_RV get_info_3_0(CK_INFO_PTR info)
{
	return get_info(info, (CK_VERSION){ 3, 0 });
}

static CK_RV get_info_3_2(CK_INFO_PTR info)
{
	return get_info(info, (CK_VERSION){ 3, 2 });
}

/* The earlier versions do not define CKF_ASYNC_SESSION, so their C_OpenSession ignores that bit. */
static CK_RV open_session_3_2(CK_SLOT_ID slot, CK_FLAGS flags, void *application, CK_NOTIFY notify, CK_SESSION_HANDLE_PTR session)
{
	const struct slot_set *slots;
	if (!(flags & CKF_ASYNC_SESSION))
		return C_OpenSession(slot, flags, application, notify, session);
	CK_RV rv = gate_enter(&slots);
	if (rv != CKR_OK)
		return rv;
	gate_leave();
	return CKR_SESSION_ASYNC_NOT_SUPPORTED;
}

static CK_FUNCTION_LIST functions = {
	.version = { 2, 40 }, .C_GetInfo = C_GetInfo, .C_OpenSession = C_OpenSession, FUNCTIONS_OF_2_40(ENTRY)
};
static CK_FUNCTION_LIST_3_0 functions_3_0 = {
	.version = { 3, 0 }, .C_GetInfo = get_info_3_0, .C_OpenSession = C_OpenSession, FUNCTIONS_OF_2_40(ENTRY) FUNCTIONS_OF_3_0(ENTRY)
};
static CK_FUNCTION_LIST_3_2 functions_3_2 = {
	.version = { 3, 2 }, .C_GetInfo = get_info_3_2, .C_OpenSession = open_session_3_2,
	FUNCTIONS_OF_2_40(ENTRY) FUNCTIONS_OF_3_0(ENTRY) FUNCTIONS_OF_3_2(ENTRY)
};

CK_RV C_GetFunctionList(CK_FUNCTION_LIST_PTR_PTR list)
{
	if (!list)
		return CKR_ARGUMENTS_BAD;
	*list = &functions;
	return CKR_OK;
}

/* The first interface is the default. None has CKF_INTERFACE_FORK_SAFE, which means that "when the application forks, each
 * process will get its own copy of all session objects, session states, login states": here a child process has to call
 * C_Initialize, and starts without sessions and logged out. */
static char interface_name[] = "PKCS 11", vendor_name[] = CRATON_INTERFACE_NAME;
static CK_INTERFACE interfaces[] = {
	{ interface_name, &functions_3_2, 0 },
	{ interface_name, &functions_3_0, 0 },
	{ interface_name, &functions, 0 },
	{ vendor_name, &vendor_functions, 0 },
};

CK_RV C_GetInterfaceList(CK_INTERFACE_PTR list, CK_ULONG_PTR count)
{
	return count ? copy_output(interfaces, COUNT(interfaces), sizeof *interfaces, list, count) : CKR_ARGUMENTS_BAD;
}

/* Every function list begins with its version. A caller that gives no name expects the functions of the standard. */
static bool is_wanted(const CK_INTERFACE *interface, const CK_UTF8CHAR *name, const CK_VERSION *version, CK_FLAGS flags)
{
	const CK_VERSION *offered = interface->pFunctionList;
	bool has_name = strcmp(name ? (const char *)name : interface_name, interface->pInterfaceName) == 0;
	bool has_version = !version || (version->major == offered->major && version->minor == offered->minor);

	/* The vendor interface only grows at its end, so it also serves its earlier versions. */
	if (version && interface->pFunctionList == &vendor_functions)
		has_version = version->major == offered->major && version->minor <= offered->minor;
	return has_name && has_version && (flags & interface->flags) == flags;
}

CK_RV C_GetInterface(CK_UTF8CHAR_PTR name, CK_VERSION_PTR version, CK_INTERFACE_PTR_PTR found, CK_FLAGS flags)
{
	if (!found)
		return CKR_ARGUMENTS_BAD;
	for (size_t i = 0; i < COUNT(interfaces); i++)
		if (is_wanted(&interfaces[i], name, version, flags)) {
			*found = &interfaces[i];
			return CKR_OK;
		}
	return CKR_FUNCTION_FAILED;
}

CK_RV C_Initialize(void *init_args)
{
	return gate_open(init_args, &operation_functions);
}

CK_RV C_Finalize(void *reserved)
{
	return reserved ? CKR_ARGUMENTS_BAD : gate_close();
}

/* "Legacy function which should simply return the value CKR_FUNCTION_NOT_PARALLEL": the arguments are not checked. */
CK_RV C_GetFunctionStatus(CK_SESSION_HANDLE session)
{
	(void)session;
	return CKR_FUNCTION_NOT_PARALLEL;
}

CK_RV C_CancelFunction(CK_SESSION_HANDLE session)
{
	(void)session;
	return CKR_FUNCTION_NOT_PARALLEL;
}
