/* The 3.2 interface, which exists with the setting post-quantum. Of the functions that 2.40 lacks,
 * only key encapsulation works. */
#include "tests/support/standin/module.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

static CK_FUNCTION_LIST_3_2 functions;
static CK_INTERFACE interface = { (char *)"PKCS 11", NULL, 0 };

static CK_RV refuse_call(void)
{
	return CKR_FUNCTION_NOT_SUPPORTED;
}

static void fill_functions(void)
{
	CK_RV (*refusal)(void) = refuse_call;
	CK_FUNCTION_LIST *older = NULL;
	if (C_GetFunctionList(&older) != CKR_OK || !switches_read_first(getenv("CRATON_STANDIN")))
		return;
	memcpy(&functions, older, sizeof *older);
	for (size_t offset = sizeof *older; offset < sizeof functions; offset += sizeof refusal)
		memcpy((char *)&functions + offset, &refusal, sizeof refusal);
	functions.version = (CK_VERSION){ 3, 2 };
	functions.C_GetInterface = C_GetInterface;
	functions.C_GetInterfaceList = C_GetInterfaceList;
	functions.C_EncapsulateKey = pq_encapsulate_key;
	functions.C_DecapsulateKey = pq_decapsulate_key;
	interface.pFunctionList = &functions;
}

/* NULL if the token has none. */
static CK_INTERFACE *load_interface(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, fill_functions);
	return interface.pFunctionList && switch_on(POST_QUANTUM) ? &interface : NULL;
}

__attribute__((visibility("default"))) CK_RV C_GetInterfaceList(CK_INTERFACE_PTR list,
                                                                CK_ULONG_PTR count)
{
	if (!load_interface())
		return CKR_FUNCTION_NOT_SUPPORTED;
	CK_RV rv = list && *count < 1 ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	if (list && rv == CKR_OK)
		*list = interface;
	*count = 1;
	return rv;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the standard's signature */
__attribute__((visibility("default"))) CK_RV C_GetInterface(CK_UTF8CHAR_PTR name,
                                                            CK_VERSION_PTR version,
                                                            CK_INTERFACE_PTR_PTR out,
                                                            CK_FLAGS flags)
{
	if (!load_interface())
		return CKR_FUNCTION_NOT_SUPPORTED;
	if ((name && strcmp((const char *)name, "PKCS 11") != 0) ||
	    (version && (version->major != 3 || version->minor != 2)) || flags)
		return CKR_ARGUMENTS_BAD;
	*out = &interface;
	return CKR_OK;
}
