/*
 * SoftHSM with faults that labels select. When it is wrapped, the key "wrong" is exchanged for a
 * new one, and the key "halt" raises the signal $HALT_SIGNAL. The object "vendor" has a vendor's
 * class. The module allows one session, and aborts if it wraps or reads in two threads at once.
 * With $KEEP_KEYS it aborts if a key with a label is wrapped, and with $HARDWARE it has
 * CKF_HW_SLOT. With $CERTIFICATES it allows several sessions, and creates certificates only as
 * token objects, or, if that is "none", not at all. With $TWIN it stores each unwrapped key twice,
 * as if a second program did so.
 */
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

static CK_FUNCTION_LIST *softhsm, functions;
static atomic_bool is_busy, has_session;

static void begin_call(void)
{
	if (atomic_exchange(&is_busy, true))
		abort();
}

static CK_RV end_call(CK_RV rv)
{
	is_busy = false;
	return rv;
}

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *application, CK_NOTIFY notify,
                          CK_SESSION_HANDLE *out)
{
	if (atomic_exchange(&has_session, true) && !getenv("CERTIFICATES"))
		return CKR_SESSION_COUNT;
	return softhsm->C_OpenSession(slot, flags, application, notify, out);
}

static bool has_label(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, const char *wanted)
{
	char label[16] = "";
	CK_ATTRIBUTE attribute = { CKA_LABEL, label, sizeof label - 1 };

	softhsm->C_GetAttributeValue(session, object, &attribute, 1);
	return strcmp(label, wanted) == 0;
}

static CK_RV get_values(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template,
                        CK_ULONG count)
{
	begin_call();
	CK_RV rv = softhsm->C_GetAttributeValue(session, object, template, count);

	for (size_t i = 0; i < count; i++)
		if (template[i].type == CKA_CLASS && template[i].pValue &&
		    has_label(session, object, "vendor"))
			*(CK_OBJECT_CLASS *)template[i].pValue = CKO_VENDOR_DEFINED | 1;
	return end_call(rv);
}

static CK_OBJECT_HANDLE generate_key(CK_SESSION_HANDLE session)
{
	CK_MECHANISM mechanism = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_OBJECT_HANDLE key = 0;
	CK_BBOOL yes = CK_TRUE;
	CK_ULONG size = 32;
	CK_ATTRIBUTE template[] = { { CKA_EXTRACTABLE, &yes, sizeof yes },
		                    { CKA_VALUE_LEN, &size, sizeof size } };

	softhsm->C_GenerateKey(session, &mechanism, template, 2, &key);
	return key;
}

static CK_RV wrap_key(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                      CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, CK_BYTE *out,
                      CK_ULONG *size)
{
	const char *halt = getenv("HALT_SIGNAL");

	begin_call();
	if (getenv("KEEP_KEYS") && !has_label(session, key, ""))
		abort();
	if (halt && has_label(session, key, "halt")) {
		raise((int)strtol(halt, NULL, 10));
		unsetenv("HALT_SIGNAL");
	}
	if (has_label(session, key, "wrong"))
		key = generate_key(session);
	return end_call(softhsm->C_WrapKey(session, mechanism, wrapping_key, key, out, size));
}

static CK_RV create_object(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count,
                           CK_OBJECT_HANDLE *out)
{
	const char *rule = getenv("CERTIFICATES");
	bool is_certificate = false, is_stored = false;

	for (size_t i = 0; i < count; i++) {
		if (template[i].type == CKA_CLASS)
			is_certificate = *(CK_OBJECT_CLASS *)template[i].pValue == CKO_CERTIFICATE;
		if (template[i].type == CKA_TOKEN)
			is_stored = *(CK_BBOOL *)template[i].pValue;
	}

	if (rule && is_certificate && (!is_stored || strcmp(rule, "none") == 0))
		return CKR_ATTRIBUTE_VALUE_INVALID;
	return softhsm->C_CreateObject(session, template, count, out);
}

static CK_RV unwrap_key(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key,
                        CK_BYTE *wrapped, CK_ULONG size, CK_ATTRIBUTE *template, CK_ULONG count,
                        CK_OBJECT_HANDLE *out)
{
	if (getenv("TWIN"))
		softhsm->C_UnwrapKey(session, mechanism, key, wrapped, size, template, count, out);
	return softhsm->C_UnwrapKey(session, mechanism, key, wrapped, size, template, count, out);
}

static CK_RV get_slot_info(CK_SLOT_ID slot, CK_SLOT_INFO *info)
{
	CK_RV rv = softhsm->C_GetSlotInfo(slot, info);
	if (rv == CKR_OK && getenv("HARDWARE"))
		info->flags |= CKF_HW_SLOT;
	return rv;
}

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **function_list)
{
	CK_C_GetFunctionList get_list = NULL;
	void *library = dlopen(SOFTHSM, RTLD_NOW | RTLD_LOCAL);
	if (library)
		*(void **)&get_list = dlsym(library, "C_GetFunctionList");
	if (!get_list || get_list(&softhsm) != CKR_OK)
		return CKR_GENERAL_ERROR;

	functions = *softhsm;
	functions.C_CreateObject = create_object;
	functions.C_GetAttributeValue = get_values;
	functions.C_GetSlotInfo = get_slot_info;
	functions.C_OpenSession = open_session;
	functions.C_UnwrapKey = unwrap_key;
	functions.C_WrapKey = wrap_key;
	*function_list = &functions;
	return CKR_OK;
}
