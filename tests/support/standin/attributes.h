/* Templates as the imitated token takes them, turned into SoftHSM's; and attributes as it tells
 * them. */
#pragma once
#include "tests/support/standin/switches.h"

#define TEMPLATE_MAX 48
#define MARKS 8

struct kind {
	CK_OBJECT_CLASS class;
	CK_KEY_TYPE type;
};
struct template
{
	CK_ATTRIBUTE list[TEMPLATE_MAX];
	CK_ULONG count;
	CK_BYTE marks[MARKS];
	CK_MECHANISM_TYPE allowed[TEMPLATE_MAX];
};

/* By CKA_CLASS and CKA_KEY_TYPE, where the template names them; otherwise `preset`. */
struct kind kind_named(const CK_ATTRIBUTE *list, CK_ULONG count, struct kind preset);
const CK_ATTRIBUTE *attribute_find(const CK_ATTRIBUTE *list, CK_ULONG count,
                                   CK_ATTRIBUTE_TYPE type);
/* 0 if the template lacks it. */
CK_ULONG template_number(const struct template *template_, CK_ATTRIBUTE_TYPE type);
/* `before`: the object that is copied or changed, or 0. What the token refuses is refused here. */
CK_RV template_take(struct template *out, const CK_ATTRIBUTE *list, CK_ULONG count,
                    struct kind kind, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE before);
/* Replaces what the template has of this type. */
void template_set(struct template *template_, CK_ATTRIBUTE_TYPE type, void *value, CK_ULONG size);
void template_drop(struct template *template_, CK_ATTRIBUTE_TYPE type);
CK_RV attributes_tell(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_PTR list,
                      CK_ULONG count);
/* Answers one attribute of C_GetAttributeValue. */
CK_RV attribute_put(CK_ATTRIBUTE *attribute, const void *value, size_t size);
