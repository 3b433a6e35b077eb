/*
 * SoftHSM with two faults, which the label of the key that is being wrapped selects. The key
 * "wrong" is exchanged for a new one. At the key "halt", the process gets the signal $HALT_SIGNAL.
 */
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

static CK_FUNCTION_LIST *softhsm, functions;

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
	char label[16] = "";
	const char *halt = getenv("HALT_SIGNAL");
	softhsm->C_GetAttributeValue(session, key,
	                             &(CK_ATTRIBUTE){ CKA_LABEL, label, sizeof label - 1 }, 1);

	if (halt && strcmp(label, "halt") == 0) {
		raise((int)strtol(halt, NULL, 10));
		unsetenv("HALT_SIGNAL");
	}
	if (strcmp(label, "wrong") == 0)
		key = generate_key(session);
	return softhsm->C_WrapKey(session, mechanism, wrapping_key, key, out, size);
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
	functions.C_WrapKey = wrap_key;
	*function_list = &functions;
	return CKR_OK;
}
