/* SoftHSM, with handles that come to mean another key, as on an HSM that reuses them.
 *
 * While the file SOFTHSM2_CONF.swap exists, the handle of a key means the key of the same class
 * whose label has a "~" appended, if there is one. The file's first letter says which attributes
 * show that:
 *
 *	a   all
 *	v   all but the label and the id, as if the key was replaced under its name
 *	n   none */
#include "common/cryptoki/cryptoki.h"
#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

static CK_FUNCTION_LIST *inner, outer;

/* Returns EOF while nothing is swapped. */
static int read_mode(void)
{
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s.swap", getenv("SOFTHSM2_CONF"));
	FILE *file = fopen(path, "re");
	if (!file)
		return EOF;

	int mode = fgetc(file);
	fclose(file);
	return mode;
}

static CK_OBJECT_HANDLE swap_handle(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key)
{
	char label[64];
	CK_OBJECT_CLASS class;
	CK_ATTRIBUTE name[] = { { CKA_LABEL, label, sizeof label - 1 },
		                { CKA_CLASS, &class, sizeof class } };
	if (read_mode() == EOF || inner->C_GetAttributeValue(session, key, name, 2) != CKR_OK)
		return key;

	CK_ULONG count;
	label[name[0].ulValueLen++] = '~';
	if (inner->C_FindObjectsInit(session, name, 2) == CKR_OK) {
		inner->C_FindObjects(session, &key, 1, &count);
		inner->C_FindObjectsFinal(session);
	}
	return key;
}

static CK_RV get_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *list,
                            CK_ULONG count)
{
	int mode = read_mode();
	CK_OBJECT_HANDLE other = mode == 'n' ? object : swap_handle(session, object);
	CK_RV rv = inner->C_GetAttributeValue(session, other, list, count);
	if (mode != 'v' || other == object)
		return rv;

	/* The other key's names are at least as long, so the buffers suffice. */
	for (CK_ULONG i = 0; i < count; i++) {
		if (list[i].type == CKA_LABEL || list[i].type == CKA_ID)
			inner->C_GetAttributeValue(session, object, &list[i], 1);
	}
	return rv;
}

static CK_RV begin_signing(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	return inner->C_SignInit(session, mechanism, swap_handle(session, key));
}

static CK_RV begin_encrypting(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                              CK_OBJECT_HANDLE key)
{
	return inner->C_EncryptInit(session, mechanism, swap_handle(session, key));
}

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **list)
{
	void *library = dlopen(SOFTHSM, RTLD_NOW);
	if (!library)
		return CKR_GENERAL_ERROR;
	((CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList"))(&inner);

	outer = *inner;
	outer.C_GetAttributeValue = get_attributes;
	outer.C_SignInit = begin_signing;
	outer.C_EncryptInit = begin_encrypting;
	*list = &outer;
	return CKR_OK;
}
