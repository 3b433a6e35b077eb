/* What the token was told of attributes that SoftHSM shall not know, or can't take, is kept in
 * CKA_ID, unless that is used. */
#include "tests/support/standin/attributes.h"
#include "tests/support/standin/module.h"
#include "tests/support/standin/objects.h"
#include "tests/support/standin/pq_keys.h"
#include "tests/support/standin/rules.h"
#include <string.h>

static const CK_ATTRIBUTE_TYPE marked[] = { CKA_TRUSTED,    CKA_WRAP_WITH_TRUSTED,
	                                    CKA_MODIFIABLE, CKA_COPYABLE,
	                                    CKA_DERIVE,     CKA_DESTROYABLE };
#define MARKED (sizeof marked / sizeof *marked)
static const CK_BYTE marks_begin[MARKS - MARKED] = { 0xfe, 0xed };

const CK_ATTRIBUTE *attribute_find(const CK_ATTRIBUTE *list, CK_ULONG count, CK_ATTRIBUTE_TYPE type)
{
	for (CK_ULONG i = 0; i < count; i++)
		if (list[i].type == type)
			return &list[i];
	return NULL;
}

struct kind kind_named(const CK_ATTRIBUTE *list, CK_ULONG count, struct kind preset)
{
	const CK_ATTRIBUTE *class = attribute_find(list, count, CKA_CLASS),
			   *type = attribute_find(list, count, CKA_KEY_TYPE);
	if (class && class->ulValueLen == sizeof preset.class)
		memcpy(&preset.class, class->pValue, sizeof preset.class);
	if (type && type->ulValueLen == sizeof preset.type)
		memcpy(&preset.type, type->pValue, sizeof preset.type);
	return preset;
}

/* ---- uses that a type of key does not have */

static bool is_use_of_secret(CK_ATTRIBUTE_TYPE use, CK_KEY_TYPE type)
{
	bool is_plain = type == CKK_GENERIC_SECRET ||
	                (type >= CKK_SHA256_HMAC && type <= CKK_SHA224_HMAC) ||
	                type == CKK_SHA_1_HMAC;
	switch (use) {
	case CKA_SIGN:
	case CKA_VERIFY:
	case CKA_DERIVE:
		return true;
	case CKA_ENCRYPT:
	case CKA_DECRYPT:
	case CKA_WRAP:
	case CKA_UNWRAP:
		return !is_plain;
	default:
		return false;
	}
}

static bool is_use_of_half(CK_ATTRIBUTE_TYPE use, struct kind kind)
{
	/* SoftHSM's X25519 is of type CKK_EC_EDWARDS */
	bool is_public = kind.class == CKO_PUBLIC_KEY,
	     derives = kind.type != CKK_RSA && kind.type != CKK_DSA && !pq_is_kind(kind);
	bool signs = kind.type != CKK_DH && kind.type != CKK_EC_MONTGOMERY &&
	             kind.type != CKK_ML_KEM;
	switch (use) {
	case CKA_SIGN:
		return !is_public && signs;
	case CKA_VERIFY:
		return is_public && signs;
	case CKA_DERIVE:
		return !is_public && derives;
	case CKA_ENCRYPT:
	case CKA_WRAP:
	case CKA_VERIFY_RECOVER:
		return is_public && kind.type == CKK_RSA;
	default:
		return !is_public && kind.type == CKK_RSA;
	}
}

static bool is_foreign_use(CK_ATTRIBUTE_TYPE type, struct kind kind)
{
	switch (type) {
	case CKA_ENCRYPT:
	case CKA_DECRYPT:
	case CKA_SIGN:
	case CKA_VERIFY:
	case CKA_WRAP:
	case CKA_UNWRAP:
	case CKA_DERIVE:
	case CKA_SIGN_RECOVER:
	case CKA_VERIFY_RECOVER:
		return !(kind.class == CKO_SECRET_KEY ? is_use_of_secret(type, kind.type)
		                                      : is_use_of_half(type, kind));
	default:
		return false;
	}
}

/* ---- templates */

CK_ULONG template_number(const struct template *template_, CK_ATTRIBUTE_TYPE type)
{
	CK_ULONG number = 0;
	const CK_ATTRIBUTE *attribute = attribute_find(template_->list, template_->count, type);
	if (attribute && attribute->ulValueLen == sizeof number)
		memcpy(&number, attribute->pValue, sizeof number);
	return number;
}

void template_drop(struct template *template_, CK_ATTRIBUTE_TYPE type)
{
	CK_ULONG kept = 0;
	for (CK_ULONG i = 0; i < template_->count; i++)
		if (template_->list[i].type != type)
			template_->list[kept++] = template_->list[i];
	template_->count = kept;
}

void template_set(struct template *template_, CK_ATTRIBUTE_TYPE type, void *value, CK_ULONG size)
{
	template_drop(template_, type);
	if (template_->count < TEMPLATE_MAX)
		template_->list[template_->count++] = (CK_ATTRIBUTE){ type, value, size };
}

/* False where the object has an id of its own. */
static bool read_marks(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_BYTE marks[MARKS])
{
	CK_ATTRIBUTE attribute = { CKA_ID, marks, MARKS };
	CK_RV rv = object ? real->C_GetAttributeValue(session, object, &attribute, 1) : CKR_OK;
	bool is_there = object && rv == CKR_OK && attribute.ulValueLen == MARKS &&
	                memcmp(marks, marks_begin, sizeof marks_begin) == 0;
	if (is_there)
		return true;
	memset(marks, 0, MARKS);
	memcpy(marks, marks_begin, sizeof marks_begin);
	return !object || (rv == CKR_OK && attribute.ulValueLen == 0);
}

static bool has_marks(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_BYTE marks[MARKS])
{
	return (switch_on(IGNORES) || switch_on(LAX_COPY)) && read_marks(session, object, marks);
}

/* SoftHSM takes CKA_COPYABLE for a new key, not for a copy. */
static bool is_marked(CK_ATTRIBUTE_TYPE type, CK_OBJECT_HANDLE before)
{
	return switch_lists(IGNORES, type) ||
	       (type == CKA_COPYABLE && before && switch_on(LAX_COPY));
}

static void mark(struct template *out, const CK_ATTRIBUTE *attribute)
{
	for (size_t i = 0; i < MARKED; i++)
		if (marked[i] == attribute->type && attribute->ulValueLen == 1)
			out->marks[sizeof marks_begin + i] = *(CK_BYTE *)attribute->pValue ? 'y'
			                                                                   : 'n';
}

static void take_allowed(struct template *out, const CK_ATTRIBUTE *attribute)
{
	size_t count = attribute->ulValueLen / sizeof(CK_MECHANISM_TYPE);
	for (size_t i = 0; i < count && i < TEMPLATE_MAX; i++)
		out->allowed[i] = mechanism_inside(((CK_MECHANISM_TYPE *)attribute->pValue)[i]);
	template_set(out, CKA_ALLOWED_MECHANISMS, out->allowed, attribute->ulValueLen);
}

/* SoftHSM presets a secret's uses to true, also those that its type does not have. */
static void preset_foreign_uses(struct template *out, struct kind kind)
{
	static const CK_ATTRIBUTE_TYPE uses[] = { CKA_ENCRYPT, CKA_DECRYPT, CKA_WRAP, CKA_UNWRAP };
	static CK_BBOOL no = CK_FALSE;
	for (size_t i = 0; kind.class == CKO_SECRET_KEY && i < sizeof uses / sizeof *uses; i++)
		if (is_foreign_use(uses[i], kind))
			template_set(out, uses[i], &no, sizeof no);
}

CK_RV template_take(struct template *out, const CK_ATTRIBUTE *list, CK_ULONG count,
                    struct kind kind, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE before)
{
	CK_BYTE marks[MARKS];
	out->count = 0;
	CK_RV rv = rules_check(session, list, count, kind);
	if (rv != CKR_OK)
		return rv;
	bool takes_marks = has_marks(session, before, out->marks) &&
	                   !attribute_find(list, count, CKA_ID);
	if (takes_marks)
		memcpy(marks, out->marks, sizeof marks);
	for (CK_ULONG i = 0; i < count; i++) {
		if (switch_lists(REFUSES, list[i].type))
			return switch_refuse(
				REFUSES, list[i].type,
				switch_number(REFUSES_WITH, CKR_ATTRIBUTE_TYPE_INVALID));
		if (switch_on(STRICT_USES) && is_foreign_use(list[i].type, kind))
			return switch_refuse(STRICT_USES, list[i].type, CKR_ATTRIBUTE_TYPE_INVALID);
		if (is_marked(list[i].type, before))
			mark(out, &list[i]);
		else if (list[i].type == CKA_ALLOWED_MECHANISMS && list[i].pValue)
			take_allowed(out, &list[i]);
		else if (out->count < TEMPLATE_MAX)
			out->list[out->count++] = list[i];
	}
	if (!before)
		rules_preset(out, kind);
	if (switch_on(STRICT_USES) && !before)
		preset_foreign_uses(out, kind);
	if (takes_marks && memcmp(marks, out->marks, sizeof marks) != 0)
		template_set(out, CKA_ID, out->marks, sizeof out->marks);
	return CKR_OK;
}

/* ---- what the token tells */

CK_RV attribute_put(CK_ATTRIBUTE *attribute, const void *value, size_t size)
{
	CK_RV rv = attribute->pValue && attribute->ulValueLen < size ? CKR_BUFFER_TOO_SMALL
	                                                             : CKR_OK;
	if (rv == CKR_OK && attribute->pValue)
		memcpy(attribute->pValue, value, size);
	attribute->ulValueLen = rv == CKR_OK ? size : CK_UNAVAILABLE_INFORMATION;
	return rv;
}

static bool tell_marked(CK_ATTRIBUTE *attribute, const CK_BYTE marks[MARKS], CK_RV *rv)
{
	for (size_t i = 0; i < MARKED; i++)
		if (marked[i] == attribute->type && marks[sizeof marks_begin + i]) {
			*rv = attribute_put(attribute,
			                    &(CK_BBOOL){ marks[sizeof marks_begin + i] == 'y' },
			                    sizeof(CK_BBOOL));
			return true;
		}
	return false;
}

static bool tell_readable(CK_ATTRIBUTE *attribute, CK_OBJECT_HANDLE handle, CK_RV *rv)
{
	struct object object;
	bool is_value = attribute->type == CKA_VALUE || attribute->type == CKA_PRIVATE_EXPONENT;
	bool is_asked = is_value || attribute->type == CKA_SENSITIVE ||
	                attribute->type == CKA_ALWAYS_SENSITIVE;
	if (!switch_on(READABLE_KEYS) || !is_asked || !object_find(handle, &object) ||
	    !object.is_readable)
		return false;
	*rv = is_value ? attribute_put(attribute, object.value, object.size)
	               : attribute_put(attribute, &(CK_BBOOL){ CK_FALSE }, sizeof(CK_BBOOL));
	return true;
}

/* SoftHSM 2.6.1 does not know how long an unwrapped secret is. */
static bool tell_length(CK_ATTRIBUTE *attribute, CK_OBJECT_HANDLE handle, CK_RV *rv)
{
	struct object object;
	if (attribute->type != CKA_VALUE_LEN || !values_are_needed() ||
	    !object_find(handle, &object) || !object.size || object.is_private)
		return false;
	*rv = attribute_put(attribute, &(CK_ULONG){ object.size }, sizeof(CK_ULONG));
	return true;
}

static CK_RV tell_real(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *attribute)
{
	CK_RV rv = real->C_GetAttributeValue(session, object, attribute, 1);
	if (rv == CKR_OK && attribute->type == CKA_ALLOWED_MECHANISMS && attribute->pValue)
		for (size_t i = 0; i < attribute->ulValueLen / sizeof(CK_MECHANISM_TYPE); i++)
			((CK_MECHANISM_TYPE *)attribute->pValue)[i] =
				mechanism_outside(((CK_MECHANISM_TYPE *)attribute->pValue)[i]);
	return rv == CKR_ATTRIBUTE_SENSITIVE ? switch_code(SENSITIVE_WITH, rv) : rv;
}

CK_RV attributes_tell(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_PTR list,
                      CK_ULONG count)
{
	CK_BYTE marks[MARKS];
	CK_RV answer = CKR_OK;
	bool tells_marks = has_marks(session, object, marks);
	for (CK_ULONG i = 0; i < count; i++) {
		CK_RV rv = CKR_OK;
		if (switch_lists(HIDES, list[i].type)) {
			list[i].ulValueLen = CK_UNAVAILABLE_INFORMATION;
			rv = CKR_ATTRIBUTE_TYPE_INVALID;
		} else if (tells_marks && list[i].type == CKA_ID) {
			list[i].ulValueLen = 0;
		} else if (!(tells_marks && tell_marked(&list[i], marks, &rv)) &&
		           !tell_readable(&list[i], object, &rv) &&
		           !tell_length(&list[i], object, &rv)) {
			rv = tell_real(session, object, &list[i]);
		}
		if (rv != CKR_OK)
			answer = rv;
	}
	return answer;
}
