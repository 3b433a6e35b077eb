#include "backend/domain/discard.h"
#include "backend/domain/ceremony.h"
#include "backend/domain/domain_pair.h"
#include <string.h>

#define OBJECTS_MAX 8 /* with one label; a pair has two, and a trial may leave a second of each */

static CK_RV destroy_labelled(const struct ceremony *ceremony, const char *label)
{
	CK_FUNCTION_LIST *p11 = ceremony->module.p11;
	CK_ATTRIBUTE wanted = { CKA_LABEL, (char *)(uintptr_t)label, strlen(label) };
	CK_OBJECT_HANDLE found[OBJECTS_MAX] = { 0 };
	CK_ULONG count = 0;
	CK_RV rv = p11->C_FindObjectsInit(ceremony->session, &wanted, 1);
	if (rv != CKR_OK)
		return rv;
	rv = p11->C_FindObjects(ceremony->session, found, OBJECTS_MAX, &count);
	p11->C_FindObjectsFinal(ceremony->session);
	for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++)
		rv = p11->C_DestroyObject(ceremony->session, found[i]);
	return rv;
}

static CK_RV destroy_level(const struct ceremony *ceremony, enum domain_level level)
{
	CK_RV rv = CKR_OK;
	for (int i = 0; rv == CKR_OK && i < DOMAIN_KEY_COUNT; i++)
		rv = destroy_labelled(ceremony, domain_key_label(level, (enum domain_key)i));
	return rv == CKR_OK ? destroy_labelled(ceremony, domain_pair_label(level)) : rv;
}

/* A token that fails to answer keeps its keys. */
static enum err discard_keys(const struct ceremony *ceremony, bool needs_pair, struct complaint *complaint)
{
	struct domain_keys keys;
	struct domain_pair pair = { 0 };
	enum domain_level level;
	bool has_half = false;
	enum err err = domain_keys_find(&ceremony->module, ceremony->session, &keys, complaint);
	if (err != ERR_OK && err != ERR_CONFIG && err != ERR_NOT_FOUND)
		return err;
	CK_RV rv = domain_pair_look(&ceremony->module, ceremony->session, &level, &has_half);
	if (rv == CKR_OK && err == ERR_OK)
		rv = domain_pair_find(&ceremony->module, ceremony->session, keys.level, &pair);
	if (rv == CKR_OK && err == ERR_OK && (pair.private_half || (!has_half && !needs_pair)))
		return ERR_OK;
	if (rv == CKR_OK)
		rv = destroy_level(ceremony, DOMAIN_TRUSTED);
	if (rv == CKR_OK)
		rv = destroy_level(ceremony, DOMAIN_USER);
	return rv == CKR_OK ? ERR_OK : module_complain(&ceremony->module, complaint, "incomplete domain keys cannot be removed", rv);
}

enum err domain_discard_incomplete(const struct token_config *config, bool needs_pair, struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin(config, NULL, &ceremony, complaint);
	if (err != ERR_OK)
		return err;
	err = ceremony_be_user(&ceremony, complaint);
	if (err == ERR_OK)
		err = discard_keys(&ceremony, needs_pair, complaint);
	ceremony_end(&ceremony);
	return err;
}
