/* SoftHSM, with habits of other makers' modules. A word in a key's label gives it one:
 *
 *	raw-list   CKA_ALLOWED_MECHANISMS names only the mechanisms that take a digest
 *	generic    an AES key calls itself a generic secret
 *	sha512     the key signs only with SHA-512, and other hashes get CKR_DEVICE_ERROR
 *	pss        the same for signatures other than PSS
 *	own-salt   PSS has a salt of 32 bytes, whatever the parameter says
 *	only       the file SOFTHSM2_CONF.objects gets a "+" for each object that the key makes or
 *	           wraps, and a "-" when that object is destroyed
 *
 * As a second token, it also lists CKF_VERIFY_RECOVER for CKM_RSA_PKCS. */
#include "common/cryptoki/cryptoki.h"
#include <dlfcn.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SHA512_SIZE 64
#define SHA512_INFO_SIZE 83

static CK_FUNCTION_LIST *inner, outer;

/* The thread's current signature must be of a SHA-512 digest. */
static _Thread_local bool needs_sha512;

/* The object that the thread has last made or wrapped with a key of the owner. */
static _Thread_local CK_OBJECT_HANDLE made;

static bool has_habit(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, const char *word)
{
	char label[64] = "";
	CK_ATTRIBUTE attribute = { CKA_LABEL, label, sizeof label - 1 };
	return inner->C_GetAttributeValue(session, key, &attribute, 1) == CKR_OK &&
	       strstr(label, word);
}

static void put_value(CK_ATTRIBUTE *attribute, const void *value, size_t size)
{
	if (attribute->pValue)
		memcpy(attribute->pValue, value, size);
	attribute->ulValueLen = size;
}

static CK_RV get_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_ATTRIBUTE *list,
                            CK_ULONG count)
{
	static const CK_MECHANISM_TYPE raw[] = { CKM_RSA_PKCS, CKM_RSA_PKCS_PSS, CKM_ECDSA };
	static const CK_KEY_TYPE generic = CKK_GENERIC_SECRET;

	CK_RV rv = inner->C_GetAttributeValue(session, key, list, count);
	for (CK_ULONG i = 0; i < count; i++) {
		if (list[i].type == CKA_ALLOWED_MECHANISMS && has_habit(session, key, "raw-list"))
			put_value(&list[i], raw, sizeof raw);
		if (list[i].type == CKA_KEY_TYPE && has_habit(session, key, "generic"))
			put_value(&list[i], &generic, sizeof generic);
	}
	return rv;
}

static CK_RV describe_mechanism(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *info)
{
	const char *settings = getenv("SOFTHSM2_CONF");
	CK_RV rv = inner->C_GetMechanismInfo(slot, type, info);
	if (rv == CKR_OK && type == CKM_RSA_PKCS && settings && strstr(settings, "/second/"))
		info->flags |= CKF_VERIFY_RECOVER;
	return rv;
}

static CK_RV begin_signing(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	CK_MECHANISM_TYPE type = mechanism->mechanism;
	bool takes_digest = type == CKM_RSA_PKCS || type == CKM_RSA_PKCS_PSS || type == CKM_ECDSA;
	needs_sha512 = has_habit(session, key, "sha512");
	if (needs_sha512 && !takes_digest)
		return CKR_DEVICE_ERROR;
	if (type != CKM_RSA_PKCS_PSS)
		return has_habit(session, key, "pss") ? CKR_DEVICE_ERROR
		                                      : inner->C_SignInit(session, mechanism, key);

	CK_RSA_PKCS_PSS_PARAMS pss = *(CK_RSA_PKCS_PSS_PARAMS *)mechanism->pParameter;
	if (has_habit(session, key, "own-salt"))
		pss.sLen = 32;
	return inner->C_SignInit(session, &(CK_MECHANISM){ type, &pss, sizeof pss }, key);
}

static CK_RV sign_data(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, CK_BYTE *out,
                       CK_ULONG *out_size)
{
	bool is_refused = needs_sha512 && size != SHA512_SIZE && size != SHA512_INFO_SIZE;
	needs_sha512 = false;

	CK_RV rv = inner->C_Sign(session, data, size, out, out_size);
	return is_refused ? CKR_DEVICE_ERROR : rv;
}

/* ---- Objects that a proof makes */

static void note_object(char sign)
{
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s.objects", getenv("SOFTHSM2_CONF"));
	FILE *file = fopen(path, "ae");
	if (!file)
		abort();

	fputc(sign, file);
	fclose(file);
}

static CK_RV note_made(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_OBJECT_HANDLE object,
                       CK_RV rv)
{
	if (rv == CKR_OK && has_habit(session, key, "only")) {
		made = object;
		note_object('+');
	}
	return rv;
}

static CK_RV unwrap_key(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key,
                        CK_BYTE *wrapped, CK_ULONG size, CK_ATTRIBUTE *list, CK_ULONG count,
                        CK_OBJECT_HANDLE *out)
{
	CK_RV rv = inner->C_UnwrapKey(session, mechanism, key, wrapped, size, list, count, out);
	return note_made(session, key, *out, rv);
}

static CK_RV derive_key(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key,
                        CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	CK_RV rv = inner->C_DeriveKey(session, mechanism, key, list, count, out);
	return note_made(session, key, *out, rv);
}

static CK_RV wrap_key(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key,
                      CK_OBJECT_HANDLE object, CK_BYTE *out, CK_ULONG *size)
{
	return note_made(session, key, object,
	                 inner->C_WrapKey(session, mechanism, key, object, out, size));
}

static CK_RV destroy_object(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	if (object == made)
		note_object('-');
	return inner->C_DestroyObject(session, object);
}

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **list)
{
	void *library = dlopen(SOFTHSM, RTLD_NOW);
	if (!library)
		return CKR_GENERAL_ERROR;
	((CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList"))(&inner);

	outer = *inner;
	outer.C_GetAttributeValue = get_attributes;
	outer.C_GetMechanismInfo = describe_mechanism;
	outer.C_SignInit = begin_signing;
	outer.C_Sign = sign_data;
	outer.C_UnwrapKey = unwrap_key;
	outer.C_DeriveKey = derive_key;
	outer.C_WrapKey = wrap_key;
	outer.C_DestroyObject = destroy_object;
	*list = &outer;
	return CKR_OK;
}
