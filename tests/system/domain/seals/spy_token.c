/* A PKCS#11 module in front of $SPY_MODULE that follows the keys which a closed domain key unwraps.
 * It appends a word to the file $SPY_LOG for each event:
 *
 *     unwrapped, destroyed    such a key was made or removed
 *     unguarded               its template lacks CKA_SENSITIVE
 *     untrusted               its template lacks CKA_WRAP_WITH_TRUSTED
 *     read                    a call has requested its value
 *     exported                a key other than a closed domain key or RSA pair was to wrap it
 *
 * With $SPY_WRAPS_WRONGLY, the closed key of domain 2 wraps a random key in place of such a key.
 * Only one thread may call the module at a time. */
#include "common/cryptoki/cryptoki.h"
#include <dlfcn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The checks of a domain try to read their own test keys, whose wrappings are no longer than this
 * number of bytes. */
#define TEST_WRAPPING_MAX 48

/* More keys than this at a time end the process. */
#define FOLLOWED_MAX 8

static CK_FUNCTION_LIST *inner, outer;
static CK_OBJECT_HANDLE followed[FOLLOWED_MAX];
static size_t followed_count;

static void log_event(const char *word)
{
	FILE *log = fopen(getenv("SPY_LOG") ?: "", "ae");
	if (!log)
		abort();

	fprintf(log, "%s\n", word);
	fclose(log);
}

static CK_OBJECT_HANDLE *find_followed(CK_OBJECT_HANDLE key)
{
	for (size_t i = 0; i < followed_count; i++)
		if (followed[i] == key)
			return &followed[i];
	return NULL;
}

static bool has_in_label(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, const char *text)
{
	char label[64] = "";
	inner->C_GetAttributeValue(session, key,
	                           &(CK_ATTRIBUTE){ CKA_LABEL, label, sizeof label - 1 }, 1);
	return strstr(label, text);
}

static bool has_flag(const CK_ATTRIBUTE *list, CK_ULONG count, CK_ATTRIBUTE_TYPE type)
{
	for (CK_ULONG i = 0; i < count; i++)
		if (list[i].type == type)
			return *(CK_BBOOL *)list[i].pValue;
	return false;
}

static CK_RV spy_unwrap(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                        CK_OBJECT_HANDLE unwrapping, CK_BYTE *wrapped, CK_ULONG size,
                        CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	CK_RV rv = inner->C_UnwrapKey(session, mechanism, unwrapping, wrapped, size, list, count,
	                              out);
	if (rv != CKR_OK || size <= TEST_WRAPPING_MAX ||
	    !has_in_label(session, unwrapping, "closed"))
		return rv;

	if (followed_count == FOLLOWED_MAX)
		abort();
	followed[followed_count++] = *out;

	log_event("unwrapped");
	if (!has_flag(list, count, CKA_SENSITIVE))
		log_event("unguarded");
	if (!has_flag(list, count, CKA_WRAP_WITH_TRUSTED))
		log_event("untrusted");
	return rv;
}

static CK_OBJECT_HANDLE generate_other_key(CK_SESSION_HANDLE session)
{
	CK_OBJECT_HANDLE key = 0;
	CK_ATTRIBUTE list[] = {
		{ CKA_VALUE_LEN, &(CK_ULONG){ 64 }, sizeof(CK_ULONG) },
		{ CKA_EXTRACTABLE, &(CK_BBOOL){ CK_TRUE }, sizeof(CK_BBOOL) },
	};
	inner->C_GenerateKey(session, &(CK_MECHANISM){ CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 }, list,
	                     2, &key);
	return key;
}

static CK_RV spy_wrap(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE wrapping,
                      CK_OBJECT_HANDLE key, CK_BYTE *out, CK_ULONG *size)
{
	if (find_followed(key)) {
		if (!has_in_label(session, wrapping, "closed") &&
		    !has_in_label(session, wrapping, "pair"))
			log_event("exported");
		if (getenv("SPY_WRAPS_WRONGLY") && has_in_label(session, wrapping, "2 closed"))
			key = generate_other_key(session);
	}
	return inner->C_WrapKey(session, mechanism, wrapping, key, out, size);
}

static CK_RV spy_read(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *list,
                      CK_ULONG count)
{
	for (CK_ULONG i = 0; find_followed(object) && i < count; i++)
		if (list[i].type != CKA_VALUE_LEN)
			log_event("read");
	return inner->C_GetAttributeValue(session, object, list, count);
}

static CK_RV spy_destroy(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	CK_OBJECT_HANDLE *entry = find_followed(object);
	if (entry) {
		*entry = followed[--followed_count];
		log_event("destroyed");
	}
	return inner->C_DestroyObject(session, object);
}

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **list)
{
	void *module = dlopen(getenv("SPY_MODULE"), RTLD_NOW);
	if (!module || ((CK_C_GetFunctionList)dlsym(module, "C_GetFunctionList"))(&inner) != CKR_OK)
		return CKR_GENERAL_ERROR;

	outer = *inner;
	outer.C_UnwrapKey = spy_unwrap;
	outer.C_WrapKey = spy_wrap;
	outer.C_GetAttributeValue = spy_read;
	outer.C_DestroyObject = spy_destroy;
	*list = &outer;
	return CKR_OK;
}
