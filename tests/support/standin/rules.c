/* The values that a strict token demands in a template, and those that it presets. */
#include "tests/support/standin/rules.h"
#include "tests/support/standin/module.h"
#include <string.h>

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;

static bool is_secret(struct kind kind)
{
	return kind.class == CKO_SECRET_KEY || kind.class == CKO_PRIVATE_KEY;
}

static CK_RV check_flag(CK_ATTRIBUTE_TYPE type, bool is_true, struct kind kind)
{
	if (!is_true && switch_lists(ONLY_TRUE, type))
		return switch_refuse(ONLY_TRUE, type, CKR_ATTRIBUTE_VALUE_INVALID);
	if (!is_true && is_secret(kind) && switch_lists(SECRET_ONLY_TRUE, type))
		return switch_refuse(SECRET_ONLY_TRUE, type, CKR_ATTRIBUTE_VALUE_INVALID);
	if (is_true && kind.class == CKO_PUBLIC_KEY && switch_lists(PUBLIC_ONLY_FALSE, type))
		return switch_refuse(PUBLIC_ONLY_FALSE, type, CKR_TEMPLATE_INCONSISTENT);
	return CKR_OK;
}

/* The size of the key in bits, if this attribute gives it; otherwise 0. */
static CK_ULONG read_bits(const CK_ATTRIBUTE *attribute)
{
	CK_ULONG number = 0;
	if (attribute->ulValueLen == sizeof number)
		memcpy(&number, attribute->pValue, sizeof number);
	switch (attribute->type) {
	case CKA_MODULUS_BITS:
		return number;
	case CKA_VALUE_LEN:
		return 8 * number;
	case CKA_MODULUS:
	case CKA_VALUE:
		return 8 * attribute->ulValueLen;
	default:
		return 0;
	}
}

static CK_RV check_size(const CK_ATTRIBUTE *attribute, struct kind kind)
{
	const CK_ULONG *range = NULL;
	CK_ULONG bits = read_bits(attribute);
	if (bits && kind.type == CKK_RSA && switch_values(RSA_BITS, &range) == 2 &&
	    (bits < range[0] || bits > range[1]))
		return switch_refuse(RSA_BITS, bits, CKR_ATTRIBUTE_VALUE_INVALID);
	if (kind.class == CKO_SECRET_KEY && switch_on(SECRET_MAX_SIZE) &&
	    bits / 8 > switch_number(SECRET_MAX_SIZE, 0))
		return switch_refuse(SECRET_MAX_SIZE, bits / 8, CKR_ATTRIBUTE_VALUE_INVALID);
	return CKR_OK;
}

static CK_RV check_id(CK_SESSION_HANDLE session, CK_ATTRIBUTE id)
{
	CK_OBJECT_HANDLE other = 0;
	CK_ULONG count = 0;
	if (!switch_on(UNIQUE_IDS) || !id.ulValueLen ||
	    real->C_FindObjectsInit(session, &id, 1) != CKR_OK)
		return CKR_OK;
	real->C_FindObjects(session, &other, 1, &count);
	real->C_FindObjectsFinal(session);
	return count ? switch_refuse(UNIQUE_IDS, CKA_ID, CKR_ATTRIBUTE_VALUE_INVALID) : CKR_OK;
}

CK_RV rules_check(CK_SESSION_HANDLE session, const CK_ATTRIBUTE *list, CK_ULONG count,
                  struct kind kind)
{
	CK_RV rv = CKR_OK;
	for (CK_ULONG i = 0; i < count && rv == CKR_OK; i++) {
		if (!list[i].pValue)
			continue;
		rv = list[i].type == CKA_ID ? check_id(session, list[i])
		                            : check_size(&list[i], kind);
		if (rv == CKR_OK && list[i].ulValueLen == sizeof(CK_BBOOL))
			rv = check_flag(list[i].type, *(const CK_BBOOL *)list[i].pValue != CK_FALSE,
			                kind);
	}
	return rv;
}

static void preset_flags(struct template *template_, enum setting setting, CK_BBOOL *value,
                         struct kind kind)
{
	const CK_ULONG *types = NULL;
	size_t count = switch_values(setting, &types);
	for (size_t i = 0; i < count; i++)
		if (!attribute_find(template_->list, template_->count, types[i]) &&
		    (types[i] != CKA_SENSITIVE || is_secret(kind)))
			template_set(template_, types[i], value, sizeof *value);
}

void rules_preset(struct template *template_, struct kind kind)
{
	if ((kind.class == CKO_SECRET_KEY && switch_on(HIDDEN_SECRETS)) ||
	    (kind.class == CKO_PRIVATE_KEY && switch_on(HIDDEN_PRIVATE_KEYS)))
		template_set(template_, CKA_SENSITIVE, &yes, sizeof yes);
	preset_flags(template_, ONLY_TRUE, &yes, kind);
	if (is_secret(kind))
		preset_flags(template_, SECRET_ONLY_TRUE, &yes, kind);
	if (kind.class == CKO_PUBLIC_KEY)
		preset_flags(template_, PUBLIC_ONLY_FALSE, &no, kind);
}
